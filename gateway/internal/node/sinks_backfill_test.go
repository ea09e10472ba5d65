package node

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/recovery/rewind"
	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/internal/test/fakekafka"
)

// thirdRecord is the timestamp that broker.produce gives its third value.
const thirdRecord = "1970-01-01T00:00:00.002Z"

func allOfKafka() api.RewindOrder { return api.RewindOrder{From: "oldest"} }

// upWithHistory starts a node whose sinks have five records that the log has released.
func (p *place) upWithHistory(b *broker) *running {
	p.t.Helper()
	p.run(b, 0, 5)
	p.release()
	return p.up()
}

func (r *running) awaitRowsOnTheLog() {
	r.t.Helper()
	l, _ := r.view()
	await.That(r.t, "the sink to join the log", func() bool {
		known, _ := l.Sink("rows")
		return !known.Detached
	}, func() string { return fmt.Sprintf("%+v", r.sink("rows")) })
	r.awaitCaughtUp()
}

func TestABackfillRepairsATable(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	r := p.upWithHistory(b)
	r.refusesRewind("rows", oldest(), "sinks backfill rows --from oldest")
	r.refusesRewind("rows", api.RewindOrder{To: "2020-01-01"}, "sinks backfill rows --from 2020-01-01T")
	r.refusesRewind("files", allOfKafka(), `backfill = "oldest"`)
	for i, mishap := range []string{"DELETE FROM rows", "UPDATE rows SET v = 'wrong'", "DROP TABLE rows"} {
		p.execute(mishap)
		r.repairRows(allOfKafka(), "")
		p.take(r, b, 5+i, 1)
		p.wantRowsOnce(numbers(0, 6+i))
	}
	r.refusesRewind("rows", api.RewindOrder{To: "2020-01-01"}, "sinks backfill")
	if done := r.repairRows(oldest(), ""); done.Deleted != 1 {
		t.Errorf("a rewind after the backfill says %+v", done)
	}
	p.wantRowsOnce(numbers(0, 8))
}

func TestABackfillFillsARestoredDatabase(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.run(b, 0, 5)
	p.execute(fmt.Sprintf("VACUUM INTO '%s'", p.path("copy.db")))
	p.run(b, 5, 5)
	p.release()
	p.move("copy.db", "rows.db")
	r := p.start()
	r.awaitLead()
	r.repairRows(api.RewindOrder{From: thirdRecord}, "may be older than this backfill")
	r.repairRows(allOfKafka(), "")
	p.wantRowsOnce(numbers(0, 10))
}

func TestABackfillByHand(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	r := p.up()
	p.take(r, b, 0, 5)
	r.rewindRows(oldest())
	r.rewindRows(allOfKafka())
	r.refusesRewind("rows", oldest(), "until its backfill has finished")
	r.rewindRows(api.RewindOrder{Undo: true})
	r.resumeRewound("rows", "")
	r.awaitRowsOnTheLog()
	p.wantRowsOnce(numbers(0, 5))

	p.execute("UPDATE rows SET v = 'wrong'")
	r.rewindRows(api.RewindOrder{From: thirdRecord})
	b.produce("clicks", 0, numbers(5, 2)...)
	r.awaitNext("clicks", 0, 7)
	done := r.rewindRows(api.RewindOrder{From: "1s"})
	if !slices.Equal(done.Partitions, []api.RewoundPartition{{Topic: "clicks", First: 2, Last: 4}}) || done.Expires == nil {
		t.Errorf("a repetition with a later time says %+v", done)
	}
	r.resumeRewound("rows", "Delete them first; `forebay sinks backfill")
	p.execute(done.Statements...)
	r.refusesRewind("rows", api.RewindOrder{Undo: true}, "have been deleted")
	r.resumeRewound("rows", "")
	r.awaitRowsOnTheLog()
	p.wantRowsOnce(append(numbers(2, 5), "wrong", "wrong"))
}

func TestABackfillLowersThePositionsBeforeItPrintsAStatement(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	r := p.up()
	p.take(r, b, 0, 5)
	r.rewindRows(api.RewindOrder{From: thirdRecord})
	r.stop()
	p.execute("DELETE FROM rows", "INSERT INTO rows (v) SELECT positions FROM forebay_positions")
	stored, err := positions.Parse(p.rows(patientRows)[0])
	if err != nil || !stored.Rewound || stored.Offsets[positions.Partition{Topic: "clicks"}].Next != 2 {
		t.Errorf("the destination has %+v: %v", stored, err)
	}
}

func TestABackfillCoversADeliveryWithoutItsDoneEntry(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	r := p.up()
	p.take(r, b, 0, 5)
	p.take(r, b, 5, 1)
	l, lead := r.view()
	r.stopAfter(func(*destinations.Rewinder) []destinations.Step {
		return []destinations.Step{func(ctx context.Context) error {
			return lead.Term.SetSinkBack(ctx, "rows", l.LastSeq()+1, l.LastSeq())
		}}
	})
	p.up().repairRows(allOfKafka(), "")
	p.wantRowsOnce(numbers(0, 6))
}

func TestABackfillDeletesOnlyWhatKafkaHas(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	r := p.up()
	p.take(r, b, 0, 5)
	b.expire("clicks", 0, 2)
	r.repairRows(allOfKafka(), "sinks rewind rows --to oldest")
	r.stop()
	p.release()
	r = p.up()
	if done := r.repairRows(allOfKafka(), ""); done.Deleted != 3 || !strings.Contains(fmt.Sprint(done.Warnings), "starts at offset 2") {
		t.Errorf("the backfill says %+v", done)
	}
	p.execute("INSERT INTO rows VALUES ('older', 'clicks', 0, 3)")
	r.repairRows(allOfKafka(), "matches 4 rows, and the records in Kafka account for 3")
	if _, err := b.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "cleanup.policy", Value: new("compact,delete")}}, "clicks"); err != nil {
		t.Fatal(err)
	}
	r.repairRows(allOfKafka(), "is compacted")

	r.untilLed(func() error { return r.PauseSink(t.Context(), "rows", true) }, "")
	r.awaitSink("rows", "paused")
	b.produce("clicks", 0, numbers(5, 3)...)
	r.awaitNext("clicks", 0, 8)
	b.expire("clicks", 0, 7)
	r.repairRows(allOfKafka(), "not yet received 2 records that are not available from Kafka")
	p.wantRowsOnce(append(numbers(0, 5), "older"))
}

func TestABackfillOfTotalsNeedsAllRecordsOrAnEmptyTable(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.sinks = tracedSink(p.path("rows.db"), "1") + "mode = 'accumulate'\nkey = ['t']\nupdate = { v = 'v + excluded.v' }\n"
	r := p.upWithHistory(b)
	r.repairRows(api.RewindOrder{From: thirdRecord}, "--from oldest")
	r.repairRows(allOfKafka(), "")
	p.take(r, b, 5, 1)
	r.repairRows(oldest(), "sinks backfill rows --from oldest")
	b.expire("clicks", 0, 3)
	r.repairRows(allOfKafka(), "Kafka does not have all")
	p.wantRowsOnce([]string{"6"})
	p.execute("DELETE FROM rows")
	r.repairRows(allOfKafka(), "")
	p.wantRowsOnce([]string{"3"})
}

func TestABackfillByCommandAndRefusedRecords(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.sinks = tracedSink(p.path("rows.db"), "offset < 1 ? "+typoValue+" : "+rightValue)
	r := p.up()
	p.take(r, b, 0, 5)
	if done := r.repairRows(allOfKafka(), ""); !strings.Contains(fmt.Sprint(done.Warnings), "1 parked") {
		t.Errorf("the backfill says %+v", done)
	}
	p.save("offset < 1", "offset < 3")
	r.repairRows(allOfKafka(), "refuses 2 of the records")
	p.save("offset < 1", "offset < 3", `"park"`, `"drop"`)
	r.reload()
	r.repairRows(allOfKafka(), "refuses 2 of the records")
	p.execute(r.rewindRows(allOfKafka()).Statements...)
	r.resumeRewound("rows", "")
	r.awaitSink("rows", "blocked")
	r.rewindRows(allOfKafka()) // in mid-backfill
	r.untilLed(func() error {
		return resumeError(r.ResumeSink(t.Context(), "rows", api.SinkResumption{AcceptRefusals: true}))
	}, "")
	r.awaitRowsOnTheLog()
	if done := r.repairRows(api.RewindOrder{From: "oldest", AcceptRefusals: true}, ""); done.Refused != 2 {
		t.Errorf("the backfill says %+v", done)
	}
	p.wantRowsOnce(numbers(3, 2))
}

func TestABackfillGivesAnUpsertItsParkedRecordsInTheirPlaces(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := reloadablePlace(t, b, "clicks")
	p.sinks = fmt.Sprintf(`[sinks.rows]
refused = "park"
mapping.columns = [{ name = "k", value = "offset %% 2" }, { name = "v", value = "string(int(string(value)))" }]
sqlite = { path = %q, table = "rows", mode = "upsert", key = ["k"] }
`, p.path("rows.db"))
	r := p.up()
	b.produce("clicks", 0, "old", "1", "2", "new")
	r.awaitNext("clicks", 0, 4)
	r.awaitCaughtUp()
	p.save("string(int(string(value)))", "string(value)")
	r.repairRows(api.RewindOrder{From: "oldest", AcceptMissing: true}, "--from oldest --with-refused")

	order := api.RewindOrder{From: "oldest", WithRefused: true}
	r.rewindRows(order)
	if parked := r.parked(); len(parked) != 2 {
		t.Errorf("before the resume, these are parked: %v", parked)
	}
	r.repairRows(order, "")
	p.wantRowsOnce([]string{"2", "new"})
	if parked := r.parked(); len(parked) > 0 {
		t.Errorf("these are delivered and parked: %v", parked)
	}
}

func TestABackfilledUpsertSkipsWhatLaterRecordsReplace(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "clicks")
	p := reloadablePlace(t, b, "clicks")
	p.execute("CREATE TABLE users (id INTEGER PRIMARY KEY, email TEXT UNIQUE, n INTEGER)",
		"CREATE VIEW rows AS SELECT id || email || n AS v, id AS rowid FROM users")
	p.sinks = fmt.Sprintf("[sinks.rows]\nmapping.fields = 'json'\nsqlite = { path = %q, table = 'users', mode = 'upsert' }\n", p.path("rows.db"))
	r := p.up()
	var next [2]int64
	take := func(partition int32, value string) {
		b.produce("clicks", partition, value)
		next[partition]++
		r.awaitNext("clicks", partition, next[partition])
		r.awaitCaughtUp()
	}
	take(1, `{"id":1,"email":"a","n":7}`)
	take(1, `{"id":1,"email":"b","n":7}`)
	take(0, `{"id":2,"email":"a","n":8}`)
	for _, mishap := range []string{"UPDATE users SET n = 0", "DELETE FROM users"} {
		p.execute(mishap)
		r.repairRows(allOfKafka(), "")
		p.wantRowsOnce([]string{"1b7", "2a8"})
	}
	take(0, `{"id":1,"email":"c","n":9}`)
	r.repairRows(allOfKafka(), "several partitions")
	r.refusesRewind("rows", allOfKafka(), "several partitions")
}

func TestABackfillByCommandSurvivesACrashAfterEachStep(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	r := p.up()
	p.take(r, b, 0, 5)
	for taken, all := 2, 2; taken <= all; taken++ {
		some := func(w *destinations.Rewinder) []destinations.Step {
			steps := w.Backfill("crashed", destinations.Options{}, func(ctx context.Context) (backfill.Progress, error) {
				s, err := w.Standing(ctx)
				for partition, at := range s.Next {
					at.Next = 0
					s.Next[partition] = at
				}
				return backfill.Progress{Cause: backfill.Ordered, Start: s.Next, Had: s.Had}, err
			})
			all = len(steps)
			return steps[:taken]
		}
		r.stopAfter(some)
		r = p.up()
		r.rewindRows(api.RewindOrder{Undo: true})
		r.resumeRewound("rows", "")
		r.awaitRowsOnTheLog()
		p.wantRowsOnce(numbers(0, 5))

		p.execute("UPDATE rows SET v = 'wrong'")
		r.stopAfter(some)
		r = p.up()
		r.repairRows(allOfKafka(), "")
		p.wantRowsOnce(numbers(0, 5))
	}
}

func TestAnInterruptedBackfillOfTwoLanesIsFinishedByItsRepetition(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 2, "clicks")
	fakekafka.SetRetention(t, b.cl, "clicks", fakekafka.Century)
	p := reloadablePlace(t, b, "clicks")
	p.node = newClusterOfOne(t, nil).node + "\nlanes = 2"
	p.sinks = tracedSink(p.path("rows.db"), rightValue)
	p.execute("CREATE TABLE rows (v TEXT, t TEXT, p INTEGER, o INTEGER)")
	b.produce("clicks", 0, numbers(0, 3)...)
	b.produce("clicks", 1, numbers(3, 3)...)
	r := p.up()
	await.That(t, "all rows", func() bool { return len(p.rows(patientRows)) == 6 })
	r.repairRows(api.RewindOrder{From: "oldest", DryRun: true}, "") // this waits for the cluster's version
	for _, failing := range []rewind.Verb{"back", "watch"} {
		p.execute("UPDATE rows SET v = 'wrong'")
		sink := r.InAllLanes("rows")
		sink.Ask = func(ctx context.Context, lane uint32, q rewind.Request) (rewind.Answer, error) {
			if lane == 1 && q.Verb == failing {
				return rewind.Answer{}, fmt.Errorf("interrupted: %w", api.ErrConflict)
			}
			return r.InAllLanes("rows").Ask(ctx, lane, q)
		}
		r.untilLed(func() error {
			_, err := sink.Repair(t.Context(), r.RepairCluster("rows"), allOfKafka(), func(string) {})
			return err
		}, "interrupted")
		if failing == "back" {
			r.resumeRewound("rows", "only partly")
		}
		r.repairRows(allOfKafka(), "")
		p.wantRowsOnce(numbers(0, 6))
	}
}

func TestABackfillByCommandKeepsPostedRows(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.sinks += webReceiver(t)
	r := p.up()
	r.post("orders", 2)
	p.take(r, b, 0, 5)
	want := p.rows(patientRows)
	r.repairRows(allOfKafka(), "The sink receives records over HTTP")
	if done := r.repairRows(api.RewindOrder{From: "oldest", AcceptMissing: true}, ""); done.Deleted != 5 {
		t.Errorf("the backfill says %+v", done)
	}
	p.wantRowsOnce(want)
}

func TestASinkOfDeadLettersIsNotBackfilled(t *testing.T) {
	t.Parallel()
	p, _ := tracedPlace(t)
	p.sinks = p.fileSink("files", `refused = "sink:rows"`) + strings.Replace(tracedSink(p.path("rows.db"), rightValue), `refused = "park"`, "", 1)
	p.up().repairRows(api.RewindOrder{From: "oldest", AcceptMissing: true}, "dead letters of sink files")
}

func TestABackfillOfADetachedSink(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	r := p.up()
	p.take(r, b, 0, 5)
	r.detaches("rows", api.DetachOrder{}, "")
	b.produce("clicks", 0, numbers(5, 3)...)
	r.awaitNext("clicks", 0, 8)
	p.execute("UPDATE rows SET v = 'wrong'")
	r.repairRows(allOfKafka(), "")
	r.awaitCaughtUp()
	p.wantRowsOnce(numbers(0, 8))
}

func TestABackfillIncludesAHalfSentBatch(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.sinks = fmt.Sprintf("[sinks.rows]\nmapping.value = %q\nstdout = {}\n", typoValue)
	r := p.up()
	b.produce("clicks", 0, "no number")
	r.awaitSink("rows", "blocked")
	if done := r.rewindRows(allOfKafka()); !slices.Equal(done.Partitions, []api.RewoundPartition{{Topic: "clicks"}}) {
		t.Errorf("the backfill says %+v", done)
	}
	r.resumeRewound("rows", "--accept-repeats")
	r.rewindRows(api.RewindOrder{Undo: true})
	r.resumeRewound("rows", "")
	r.awaitSink("rows", "blocked") // the undo has not passed the record
}
