package node

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/logpoint"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/api"
	"forebay/internal/test/fakekafka"
)

// twoTables is a node whose sink rows writes the topics clicks and views, each to a table of its own. The
// view rows has the values of both tables.
type twoTables struct {
	*place
	broker *broker
	node   *running
	// sent counts the records of each topic.
	sent int
}

// newTwoTables takes pairs of an old and a new text of the sink's settings.
func newTwoTables(t *testing.T, edits ...string) *twoTables {
	t.Helper()
	b := newBroker(t, 1, "clicks", "views")
	fakekafka.SetRetention(t, b.cl, "clicks", fakekafka.Century)
	fakekafka.SetRetention(t, b.cl, "views", fakekafka.Century)
	p := reloadablePlace(t, b, "clicks", "views")
	edits = append(edits, `table = "rows"`, `table = "of_{topic}"`, `refused = "park"`, "refused = 'block'\ncatchUp = 'batches'")
	p.sinks = strings.NewReplacer(edits...).Replace(tracedSink(p.path("rows.db"), rightValue))
	return &twoTables{place: p, broker: b}
}

// start delivers three records of each topic, in separate batches.
func (w *twoTables) start() *twoTables {
	w.t.Helper()
	w.node = w.up()
	for range 3 {
		w.send()
	}
	return w
}

func (w *twoTables) send() {
	w.t.Helper()
	for _, topic := range []string{"views", "clicks"} {
		w.broker.produce(topic, 0, fmt.Sprint(topic, w.sent))
		w.node.awaitNext(topic, 0, int64(w.sent+1))
	}
	w.sent++
	w.node.awaitCaughtUp()
}

// wantAllOnce first delivers one more record of each topic.
func (w *twoTables) wantAllOnce() {
	w.t.Helper()
	w.send()
	w.execute("CREATE VIEW IF NOT EXISTS rows AS SELECT v, 1 AS rowid FROM of_clicks UNION ALL SELECT v, 1 FROM of_views")
	var want []string
	for n := range w.sent {
		want = append(want, fmt.Sprint("clicks", n), fmt.Sprint("views", n))
	}
	w.wantRowsOnce(want)
}

// stopMidway rewinds clicks, and blocks the sink at the last record.
func (w *twoTables) stopMidway() {
	w.t.Helper()
	w.execute(w.node.rewindRows(onlyClicks()).Statements...)
	w.execute("CREATE TRIGGER obstacle BEFORE INSERT ON of_clicks WHEN new.o = 2 BEGIN SELECT RAISE(ABORT, 'not now'); END")
	w.resume()
	w.node.awaitSink("rows", "blocked")
}

func (w *twoTables) resume() {
	w.t.Helper()
	w.node.untilLed(func() error {
		_, err := w.node.ResumeSink(w.t.Context(), "rows", api.SinkResumption{AcceptRepeats: true})
		return err
	}, "")
}

func (w *twoTables) backUp() { w.execute(fmt.Sprintf("VACUUM INTO '%s'", w.path("copy.db"))) }

// restore replaces the database with the copy while the node is stopped.
func (w *twoTables) restore() {
	w.t.Helper()
	w.node.stop()
	for _, suffix := range []string{"-wal", "-shm"} {
		_ = os.Remove(w.path("rows.db" + suffix)) // it need not exist
	}
	if err := os.Rename(w.path("copy.db"), w.path("rows.db")); err != nil {
		w.t.Fatal(err)
	}
	w.execute("DROP TRIGGER IF EXISTS obstacle")
	w.node = w.up()
}

func onlyClicks() api.RewindOrder { return api.RewindOrder{To: "oldest", Topics: []string{"clicks"}} }

func TestARepairOfOneTopicLeavesTheOtherTableAlone(t *testing.T) {
	t.Parallel()
	for name, order := range map[string]api.RewindOrder{"rewind": onlyClicks(), "backfill": {From: "oldest", Topics: []string{"clicks"}}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newTwoTables(t).start()
			w.execute("UPDATE of_clicks SET v = 'wrong'", "ALTER TABLE of_views ADD COLUMN theirs", "UPDATE of_views SET theirs = 1",
				"CREATE TRIGGER kept BEFORE DELETE ON of_views BEGIN SELECT RAISE(ABORT, 'deleted'); END")
			whole := order
			whole.Topics = nil
			w.node.repairRows(whole, "of_views.theirs")
			done := w.node.repairRows(order, "")
			if done.Deleted != 3 || done.Records != 3 || len(done.Partitions) != 1 || !slices.Equal(done.Topics, order.Topics) {
				t.Errorf("the repair says %+v", done)
			}
			w.wantAllOnce()
		})
	}
}

// The ledger counts only one topic for the redelivered batches, which must not make the other rows look foreign.
func TestAWholeRepairAfterOneOfATopic(t *testing.T) {
	t.Parallel()
	w := newTwoTables(t, "columns =", "each = '[1, 2]'\ncolumns =").start()
	if done := w.node.repairRows(onlyClicks(), ""); done.Deleted != 6 {
		t.Errorf("the repair of one topic has deleted %d rows, want 6", done.Deleted)
	}
	if done := w.node.repairRows(oldest(), ""); done.Deleted != 12 {
		t.Errorf("the whole repair has deleted %d rows, want 12", done.Deleted)
	}
	w.execute("INSERT INTO of_clicks VALUES ('older', 'clicks', 0, 1)")
	w.node.repairRows(onlyClicks(), "matches 7 rows")
}

func TestACrashBetweenTheStepsOfARewindOfOneTopic(t *testing.T) {
	t.Parallel()
	for _, next := range []string{"repeat", "widen", "undo"} {
		t.Run(next, func(t *testing.T) {
			t.Parallel()
			w := newTwoTables(t).start()
			point, _ := logpoint.Parse("oldest", time.Now())
			for taken := 1; taken <= 6; taken++ {
				w.node.stopAfter(func(r *destinations.Rewinder) []destinations.Step {
					r.Topics = []string{"clicks"}
					return r.Back("id", point, destinations.Options{Topics: r.Topics})[:taken]
				})
				w.node = w.up()
				switch next {
				case "repeat":
					w.node.repairRows(onlyClicks(), "")
				case "widen":
					w.node.repairRows(oldest(), "")
				default:
					w.node.rewindRows(api.RewindOrder{Undo: true})
					w.resume()
				}
				w.wantAllOnce()
			}
		})
	}
}

func TestAnotherCommandDuringARewindOfOneTopic(t *testing.T) {
	t.Parallel()
	undone := func(order api.RewindOrder) func(*twoTables) {
		return func(w *twoTables) {
			w.node.rewindRows(order)
			w.node.rewindRows(api.RewindOrder{Undo: true})
			w.resume()
		}
	}
	for name, command := range map[string]func(*twoTables){
		"the same":           func(w *twoTables) { w.node.repairRows(onlyClicks(), "") },
		"a whole rewind":     func(w *twoTables) { w.node.repairRows(oldest(), "") },
		"a whole backfill":   func(w *twoTables) { w.node.repairRows(api.RewindOrder{From: "oldest"}, "") },
		"a backfill of it":   func(w *twoTables) { w.node.repairRows(api.RewindOrder{From: "oldest", Topics: []string{"clicks"}}, "") },
		"an undone rewind":   undone(oldest()),
		"an undone backfill": undone(api.RewindOrder{From: "oldest"}),
		"the other topic": func(w *twoTables) {
			w.node.repairRows(api.RewindOrder{To: "oldest", Topics: []string{"views"}}, "unfinished rewind or backfill of clicks")
			w.resume()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newTwoTables(t).start()
			w.stopMidway()
			w.execute("DROP TRIGGER obstacle")
			command(w)
			w.wantAllOnce()
		})
	}
}

func TestADatabaseThatIsRestoredAroundARewindOfOneTopic(t *testing.T) {
	t.Parallel()
	finish := func(w *twoTables) {
		w.execute("DROP TRIGGER obstacle")
		w.resume()
		w.send()
	}
	// An early copy lacks the last records of both topics.
	early := func(w *twoTables, sent int) {
		w.node = w.up()
		for range sent {
			w.send()
		}
		w.backUp()
		for w.sent < 4 {
			w.send()
		}
	}
	for name, story := range map[string]func(*twoTables){
		"an early copy, while it waits": func(w *twoTables) {
			early(w, 1)
			w.node.rewindRows(onlyClicks())
			w.restore()
			w.execute(w.node.rewindRows(onlyClicks()).Statements...)
			w.resume()
		},
		"an early copy, below the cursor": func(w *twoTables) { early(w, 1); w.stopMidway(); w.restore() },
		"an early copy, at the cursor":    func(w *twoTables) { early(w, 2); w.stopMidway(); w.restore() },
		"an early copy, above the cursor": func(w *twoTables) { early(w, 3); w.stopMidway(); w.restore() },
		"an early copy, afterward":        func(w *twoTables) { early(w, 1); w.stopMidway(); finish(w); w.restore() },
		"a copy from midway":              func(w *twoTables) { w.start().stopMidway(); w.backUp(); finish(w); w.restore() },
		"a copy from midway, and a log that knows of no rewind": func(w *twoTables) {
			w.start().stopMidway()
			w.backUp()
			finish(w)
			w.forgetRewind()
			w.restore()
		},
		"a copy from midway, after another rewind": func(w *twoTables) {
			w.start().stopMidway()
			w.backUp()
			finish(w)
			w.node.repairRows(oldest(), "")
			w.restore()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newTwoTables(t)
			story(w)
			w.wantAllOnce()
			if w.warnsOfCopy() {
				t.Error("the node warns of duplicates, although the copy has positions")
			}
			w.send()
			if !w.isReadableBy06() {
				t.Error("version 0.6 would hold the sink after the rewind")
			}
			w.node.repairRows(oldest(), "")
			w.wantAllOnce()
		})
	}
}

// The audit would otherwise expect the new topic's records in batches that have omitted them.
func TestATopicThatIsAddedDuringARewindOfOneTopicStartsAfterIt(t *testing.T) {
	t.Parallel()
	w := newTwoTables(t, "[sinks.rows]", "[sinks.rows]\ntopics = ['clicks', 'views']").start()
	w.stopMidway()
	w.node.stop()
	w.sinks = strings.Replace(w.sinks, "topics = ['clicks', 'views']", "", 1)
	w.node = w.up()
	lane, _ := w.node.view()
	known, _ := lane.Sink("rows")
	routes := destinations.RoutesOf(lane, "rows", nil)
	if routes.At(known.Cursor) == nil || routes.At(lane.LastSeq()+1) != nil {
		t.Error("the sink must receive all topics only after the batches that are redelivered")
	}
}

func TestACopyFromMidwayWithoutPositionsCausesAWarning(t *testing.T) {
	t.Parallel()
	for name, afterward := range map[string]func(*twoTables){
		"another rewind":                func(w *twoTables) { w.node.repairRows(oldest(), "") },
		"a log that knows of no rewind": (*twoTables).forgetRewind,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newTwoTables(t).start()
			w.stopMidway()
			w.execute("DROP TRIGGER obstacle", "DELETE FROM forebay_positions")
			w.backUp()
			w.resume()
			w.send()
			afterward(w)
			w.restore()
			w.send()
			if !w.warnsOfCopy() {
				t.Error("the other topic was redelivered without a warning")
			}
		})
	}
}

func (w *twoTables) warnsOfCopy() bool {
	return len(w.node.logs.lines("has no stored positions")) > 0
}

// forgetRewind leaves the log as a backup from before the rewind would.
func (w *twoTables) forgetRewind() {
	_, lead := w.node.view()
	if err := sinkstate.Rewind.Remove(w.t.Context(), lead.Term, "rows"); err != nil {
		w.t.Fatal(err)
	}
}

// isReadableBy06 is false if version 0.6 would hold the sink, because its rewind is no JSON.
func (w *twoTables) isReadableBy06() bool {
	lane, _ := w.node.view()
	text, _ := sinkstate.Rewind.Of(lane, "rows")
	return json.Valid([]byte(text))
}

// Version 0.6 would redeliver all topics.
func TestVersion06CannotReadARewindOfOneTopicUntilItHasFinished(t *testing.T) {
	t.Parallel()
	w := newTwoTables(t).start()
	w.stopMidway()
	if w.isReadableBy06() {
		t.Error("version 0.6 could resume the unfinished rewind")
	}
	w.execute("DROP TRIGGER obstacle")
	w.resume()
	w.send()
	w.wantAllOnce()
	if !w.isReadableBy06() {
		t.Error("version 0.6 would hold the sink after the rewind")
	}
}

func TestARepairOfOneTopicInATableThatOthersShare(t *testing.T) {
	t.Parallel()
	const (
		table  = `table = "rows"`
		upsert = "\nmode = 'upsert'\nkey = ['o']"
		totals = "\nmode = 'accumulate'\nkey = ['t']\nupdate = { o = 'o + excluded.o' }"
	)
	for name, c := range map[string]struct {
		edits   []string
		refusal string
	}{
		"rows with their topic":    {[]string{table, table}, ""},
		"rows without their topic": {[]string{table, table, `value = "topic"`, `value = "'x'"`}, "No statement can delete only the rows of these topics"},
		"an upsert":                {[]string{table, table + upsert}, "other topics (views) write to the same table"},
		"totals":                   {[]string{table, table + totals}, "totals can be computed again only as a whole"},
		"records choose one table": {[]string{table, `table = "of_{partition}"` + upsert}, "other topics (views) write to the same table"},
		"records choose their own": {[]string{table, `table = "of_{lower(topic)}"` + upsert}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newTwoTables(t, c.edits...).start()
			for _, order := range []api.RewindOrder{onlyClicks(), {From: "oldest", Topics: []string{"clicks"}}} {
				if order.Accept = (api.Risks{api.RiskRows}); c.refusal == "" {
					order.Accept = nil
				}
				w.node.repairRows(order, c.refusal)
			}
			if name == "rows with their topic" {
				w.wantRowsOnce([]string{"clicks0", "clicks1", "clicks2", "views0", "views1", "views2"})
			}
		})
	}
}

func TestARewindOfOneTopicIsRejected(t *testing.T) {
	t.Parallel()
	w := newTwoTables(t, `table = "rows"`, `table = "rows"`).start()
	w.node.refusesRewind("rows", api.RewindOrder{To: "oldest", Topics: []string{"klicks"}}, "its topics are: clicks, views")
	if plan := w.node.rewindRows(api.RewindOrder{To: "oldest", Topics: []string{"views", "default:clicks"}}); plan.Topics != nil {
		t.Errorf("a rewind of both topics is limited to %q", plan.Topics)
	}
	w.node.refusesRewind("rows", onlyClicks(), "unfinished rewind or backfill of all topics")
	w.node.rewindRows(api.RewindOrder{Undo: true})
	w.resume()
	w.send()
	w.node.rewindRows(onlyClicks())
	w.execute("DROP TABLE rows")
	w.node.resumeRewound("rows", "the other topics have to be redelivered too")
	w.node.repairRows(onlyClicks(), "Omit --topic")
	w.node.repairRows(oldest(), "")
	w.wantAllOnce()
}

func TestARepairOfOneTopicFailsOnlyForTheHiddenValuesOfItsOwnTable(t *testing.T) {
	t.Parallel()
	w := newTwoTables(t, `table = "rows"`, `table = "of_{topic}"`+"\nmode = 'upsert'\nkey = ['o']\nabsent = 'keep'\naddColumns = true", "columns =", "fields = 'json'\ncolumns =")
	w.node = w.up()
	for _, topic := range []string{"clicks", "views"} {
		w.broker.produce(topic, 0, `{"pin":1234}`)
		w.node.awaitNext(topic, 0, 1)
	}
	w.node.awaitCaughtUp()
	w.save("columns =", "exclude = ['pin']\ncolumns =")
	w.node.repairRows(onlyClicks(), "remain in column of_clicks.pin (rows: 1). ")
	w.execute("UPDATE of_clicks SET pin = NULL")
	if done := w.node.repairRows(onlyClicks(), ""); !strings.Contains(fmt.Sprint(done.Warnings), "other topics were not examined") {
		t.Errorf("the warnings are %q", done.Warnings)
	}
}

func TestWithRefusedRetriesOnlyTheRecordsOfTheTopic(t *testing.T) {
	t.Parallel()
	const picky = "offset == 1 ? string(int(value)) : string(value)"
	w := newTwoTables(t, rightValue, picky, `refused = "park"`, `refused = "park"`).start()
	w.save(picky, rightValue)
	order := onlyClicks()
	order.WithRefused = true
	if done := w.node.repairRows(order, ""); done.Retried != 1 || done.Refused != 0 {
		t.Errorf("the repair says %+v", done)
	}
	if parked := w.node.parked(); len(parked) != 1 || parked[0].Topic != "views" {
		t.Errorf("the parked records are %+v", parked)
	}
	w.execute("INSERT INTO of_views VALUES ('views1', 'views', 0, 1)")
	w.wantAllOnce()
}
