package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"forebay/gateway/internal/recovery/rewind"
	"forebay/internal/api"
	"forebay/internal/test/await"
)

const typoValue = "string(int(value))"

func oldest() api.RewindOrder { return api.RewindOrder{To: "oldest"} }

// repairRows wants an error with the words, or none if they are "".
func (r *running) repairRows(order api.RewindOrder, words string) (done api.SinkRepaired) {
	r.t.Helper()
	r.untilLed(func() (err error) {
		done, err = r.RepairSink(r.t.Context(), "rows", order, func(string) {})
		return err
	}, words)
	return done
}

func TestARepairRefusesBeforeItChangesAnything(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.execute("CREATE TABLE rows (v TEXT NOT NULL, t TEXT, p INTEGER, o INTEGER)")
	r := p.up()
	p.take(r, b, 0, 5)
	for words, edit := range map[string][]string{
		"refuses 5 records that were delivered": {rightValue, typoValue},
		"is NOT NULL":                           {rightValue, "nil"},
		"cannot be used":                        {rightValue, "string("},
		"no column named w":                     {`name = "v"`, `name = "w"`},
		"produces only 2":                       {"columns =", "when = 'offset < 2'\ncolumns ="},
	} {
		p.save(edit...)
		r.repairRows(oldest(), words)
	}
	p.save(rightValue, wrongValue)
	if plan := r.repairRows(api.RewindOrder{To: "oldest", DryRun: true}, ""); plan.Deleted != 5 {
		t.Errorf("the dry run says %+v", plan)
	}
	p.execute("INSERT INTO rows VALUES ('older', 'clicks', 0, 3)")
	r.repairRows(oldest(), "matches 6 rows, and the batches to be redelivered wrote 5")
	p.take(r, b, 5, 5)
	p.wantRowsOnce(append(numbers(0, 10), "older"))

	p.save()
	if done := r.rewindRows(oldest()); len(done.Statements) > 0 || *done.Matches != 11 {
		t.Errorf("the rewind says %+v", done)
	}
	r.repairRows(api.RewindOrder{To: "oldest", AcceptMissing: true}, "")
	p.wantRowsOnce(numbers(0, 10))
}

// Each round fails at one more request to a leader, or step of the command.
func TestAnInterruptedRepairIsFinishedByItsRepetition(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	r := p.up()
	p.take(r, b, 0, 5)
	for steps, err := 1, context.Canceled; err != nil; steps++ {
		p.execute("UPDATE rows SET v = 'wrong'")
		ctx, cancel := context.WithCancel(t.Context())
		left := steps
		step := func(string) {
			if left--; left == 0 {
				cancel()
			}
		}
		sink := r.InAllLanes("rows")
		sink.Ask = func(ctx context.Context, lane uint32, q rewind.Request) (rewind.Answer, error) {
			defer step("")
			return r.InAllLanes("rows").Ask(ctx, lane, q)
		}
		_, err = sink.Repair(ctx, r.RepairCluster("rows"), oldest(), step)
		cancel()
		r.stop()
		r = p.up()
		r.repairRows(oldest(), "")
		p.wantRowsOnce(numbers(0, 5))
	}
}

func TestARepairOfSeveralTablesWithSeveralRowsForARecord(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.sinks = strings.NewReplacer(`table = "rows"`, `table = "of_{topic}"`, "columns =", "each = '[1, 2]'\ncolumns =").Replace(p.sinks)
	r := p.up()
	p.take(r, b, 0, 5)
	p.execute("UPDATE of_clicks SET v = 'wrong'", "CREATE VIEW rows AS SELECT v, 1 AS rowid FROM of_clicks")
	if done := r.rewindRows(oldest()); !strings.Contains(fmt.Sprint(done.Statements), `FROM "of_clicks"`) {
		t.Errorf("the rewind says %+v", done)
	}
	r.repairRows(oldest(), "")
	p.wantRowsOnce(slices.Repeat(numbers(0, 5), 2))
}

func TestTotalsThatTheSinkHasFoundAreNotDeleted(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.execute("CREATE TABLE rows (v INTEGER, t TEXT PRIMARY KEY, p INTEGER, o INTEGER)", "INSERT INTO rows VALUES (100, 'clicks', 0, 0)")
	p.sinks = tracedSink(p.path("rows.db"), "1") + "mode = 'accumulate'\nkey = ['t']\nupdate = { v = 'v + excluded.v' }\n"
	r := p.up()
	p.take(r, b, 0, 5)
	r.repairRows(oldest(), "older rows")
	p.wantRowsOnce([]string{"105"})
}

func TestARewindDropsNoDeliveredRecord(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.sinks = strings.Replace(p.sinks, `"park"`, `"drop"`, 1)
	r := p.up()
	p.take(r, b, 0, 5)
	p.execute(r.rewindRows(oldest()).Statements...)
	p.save(rightValue, typoValue)
	r.resumeRewound("rows", "")
	if s := r.awaitSink("rows", "blocked"); s.Dropped > 0 || !strings.Contains(s.LastError, "--accept-refusals") {
		t.Errorf("the status says %+v", s)
	}
	r.untilLed(func() error {
		return resumeError(r.ResumeSink(t.Context(), "rows", api.SinkResumption{AcceptRefusals: true}))
	}, "")
	r.awaitCaughtUp()
	p.save()
	if done := r.repairRows(oldest(), ""); done.Retriable != 5 {
		t.Errorf("the repair says %+v", done)
	}
	r.repairRows(api.RewindOrder{To: "oldest", WithRefused: true}, "")
	p.wantRowsOnce(numbers(0, 5))
}

func TestRefusedRecordsComeOnce(t *testing.T) {
	t.Parallel()
	for _, pace := range []string{"", "maxRate = 100000"} {
		p, b := tracedPlace(t)
		p.sinks = strings.Replace(tracedSink(p.path("rows.db"), "offset < 3 ? "+typoValue+" : "+rightValue), "refused", pace+"\nrefused", 1)
		r := p.up()
		p.take(r, b, 0, 5)
		p.save("offset < 3", "offset < 1")
		r.reload()
		l, lead := r.view()
		parked := l.ParkedIDs("rows")
		if n, err := lead.Term.Redrive(t.Context(), parked[2:]); n != 1 {
			t.Fatalf("%d records were redriven: %v", n, err)
		}
		p.take(r, b, 5, 5)
		for range 2 {
			r.repairRows(api.RewindOrder{To: "oldest", WithRefused: true}, "")
			p.wantRowsOnce(numbers(1, 9))
			if now := l.ParkedIDs("rows"); !slices.Equal(now, parked[:1]) {
				t.Errorf("%v are parked, and at first %v were", now, parked)
			}
		}
	}
}

func TestARewindToBeforeTheStartGathers(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.sinks = p.fileSink("files", "")
	r := p.up()
	for n := range 5 {
		p.take(r, b, n, 1)
	}
	p.sinks += strings.Replace(tracedSink(p.path("rows.db"), rightValue), `refused = "park"`, "startFrom = 'newest'\ngather.time = '1h'", 1)
	p.save()
	r.reload()
	p.take(r, b, 5, 1)
	r.repairRows(oldest(), "")
	p.wantRowsOnce(numbers(0, 6))
	l, _ := r.view()
	if first, last := l.RunOf("rows", 3); first != 2 || last != 5 {
		t.Errorf("the run is %d to %d, want 2 to 5", first, last)
	}
}

func TestARewindIncludesAHalfSentBatch(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.sinks = fmt.Sprintf("[sinks.rows]\nmapping.value = %q\nstdout = {}\n", typoValue)
	r := p.up()
	b.produce("clicks", 0, "no number")
	r.awaitSink("rows", "blocked")
	if done := r.rewindRows(oldest()); !slices.Equal(done.Partitions, []api.RewoundPartition{{Topic: "clicks"}}) {
		t.Errorf("the rewind says %+v", done)
	}
}

func TestAnUpsertEndsWithEachKeysLastRecord(t *testing.T) {
	t.Parallel()
	const trigger = "CREATE TRIGGER seen AFTER UPDATE ON users BEGIN SELECT 1; END"
	for name, c := range map[string]struct{ keys, before, after string }{
		"whole rows":   {after: "SELECT 1", before: "SELECT 1"},
		"emptied":      {after: "DELETE FROM users", before: "SELECT 1"},
		"triggers":     {after: "SELECT 1", before: trigger},
		"partial rows": {after: "SELECT 1", before: "SELECT 1", keys: ", absent = 'keep'"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, b := tracedPlace(t)
			p.execute("CREATE TABLE users (id INTEGER PRIMARY KEY, email TEXT UNIQUE, n INTEGER)", c.before,
				"CREATE VIEW rows AS SELECT id || email || n AS v, id AS rowid FROM users")
			p.sinks = fmt.Sprintf("[sinks.rows]\nmapping.fields = 'json'\nsqlite = { path = %q, table = 'users', mode = 'upsert'%s }\n", p.path("rows.db"), c.keys)
			second := `{"id":1,"email":"b","n":7}`
			if c.keys != "" {
				second = `{"id":1,"email":"b"}`
			}
			r := p.up()
			for i, value := range []string{`{"id":1,"email":"a","n":7}`, second, `{"id":2,"email":"a","n":8}`} {
				b.produce("clicks", 0, value)
				p.take(r, b, i+1, 0)
			}
			p.execute("UPDATE users SET n = 0", c.after)
			r.repairRows(oldest(), "")
			p.save("mapping.fields", "mapping.columns = [{ name = 'email', value = 'topic' }]\nmapping.fields")
			r.repairRows(oldest(), "the same value in a unique index as the latest record of another key")
			p.wantRowsOnce([]string{"1b7", "2a8"})
		})
	}
}

func TestInflatedVersionsStopARepairAndAResume(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.sinks = tracedSink(p.path("rows.db"), "offset * 1000") + "mode = 'upsert'\nkey = ['t']\nversion = 'v'\n"
	r := p.up()
	p.take(r, b, 0, 5)
	p.save("* 1000", "+ 0")
	r.repairRows(oldest(), "higher version")
	r.rewindRows(oldest())
	r.resumeRewound("rows", "higher version")
	r.repairRows(api.RewindOrder{To: "oldest", AcceptMissing: true}, "")
	p.wantRowsOnce([]string{"4"})
}

func TestAnUpsertIsNotDeletedIfThatReachesOtherTables(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.sinks = tracedSink(p.path("rows.db"), "offset * 1000") + "mode = 'upsert'\nkey = ['t']\nversion = 'v'\n"
	r := p.up()
	p.take(r, b, 0, 5)
	p.execute("CREATE TABLE notes (t)", "CREATE TRIGGER gone AFTER DELETE ON rows BEGIN DELETE FROM notes; END")
	p.save("* 1000", "+ 0")
	r.repairRows(oldest(), "To leave them unchanged, add --accept=outdated")
	if done := r.repairRows(api.RewindOrder{To: "oldest", AcceptMissing: true}, ""); done.Deleted > 0 || len(done.Warnings) == 0 {
		t.Errorf("the repair says %+v", done)
	}
}

func TestARepairOfACluster(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	p := c.places[0]
	for _, each := range c.places {
		each.sinks += tracedSink(p.path("rows.db"), rightValue) + "mode = 'upsert'\nkey = ['t']\n"
	}
	c.start()
	c.awaitReady()
	c.produce(0, 2)
	r := c.nodes[1]
	await.That(t, "one key in several lanes", func() bool {
		_, err := r.RewindSink(t.Context(), "rows", api.RewindOrder{To: "oldest", DryRun: true})
		return errors.Is(err, api.ErrConflict) && strings.Contains(err.Error(), "several lanes")
	})
	r.repairRows(oldest(), "several lanes")
	p.save(rightValue, wrongValue)
	r.repairRows(oldest(), "the mapping in the configuration file of")
}
