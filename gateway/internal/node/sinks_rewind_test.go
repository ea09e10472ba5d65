package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/logpoint"
	"forebay/gateway/internal/recovery/rewind"
	"forebay/internal/api"
	"forebay/internal/test/await"
)

// The wrong mapping begins at the cursor of a sink that is behind, and not at the newest batch.
func TestARewindMendsAWrongMapping(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"reload", "resume", "restart"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			p, b := tracedPlace(t)
			r, right := p.up(), p.sinks
			p.take(r, b, 0, 5)
			r.untilLed(func() error { return r.PauseSink(t.Context(), "rows", true) }, "")
			r.awaitSink("rows", "paused")
			b.produce("clicks", 0, numbers(5, 5)...)
			r.awaitDelivered("files", 10)
			p.sinks = strings.Replace(right, rightValue, wrongValue, 1)
			p.save()
			switch how {
			case "reload":
				r.reload()
			case "restart":
				r.stop()
				r = p.up()
			}
			r.resumeRewound("rows", "")
			p.take(r, b, 10, 5)
			events, err := r.ConfigHistory(t.Context())
			if err != nil || len(events) != 1 || len(events[0].Mappings) != 1 || (events[0].Kind == api.EventReload) != (how == "reload") {
				t.Fatalf("the history is %+v, %v", events, err)
			}
			to := events[0].Mappings[0].FirstBatches
			if plan := r.rewindRows(api.RewindOrder{To: to, DryRun: true}); plan.Records != 10 || r.sink("rows").Rewind != nil {
				t.Fatalf("the dry run says %+v, and leaves %+v", plan, r.sink("rows"))
			}
			done := r.rewindRows(api.RewindOrder{To: to})
			if want := []api.RewoundPartition{{Topic: "clicks", First: 5, Last: 14}}; !slices.Equal(done.Partitions, want) {
				t.Errorf("the rewind says %+v", done)
			}
			r.awaitSink("rows", "paused")
			if found := fmt.Sprint(api.Diagnose(r.Status(), nil)); !strings.Contains(found, "is waiting to be resumed") {
				t.Errorf("the status finds %s", found)
			}
			r.resumeRewound("rows", "still contains rows that would be duplicated")
			p.execute(done.Statements...)
			p.save(wrongValue, "string(")
			r.resumeRewound("rows", "previous mapping")
			p.sinks = right
			p.save()
			r.resumeRewound("rows", "")
			p.take(r, b, 15, 5)
			r.stop()
			p.wantRowsOnce(numbers(0, 20))
			p.wantValues("files", numbers(0, 20))
		})
	}
}

func TestARewindRefillsTotals(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ before, after, want string }{
		"emptied":       {"DELETE FROM rows", "SELECT 1", "15"},
		"dropped":       {"DROP TABLE rows", "SELECT 1", "15"},
		"dropped later": {"SELECT 1", "DROP TABLE rows", "15"},
		"kept":          {"SELECT 1", "SELECT 1", "25"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, b := tracedPlace(t)
			p.sinks = tracedSink(p.path("rows.db"), "1") + "mode = 'accumulate'\nkey = ['t']\nupdate = { v = 'v + excluded.v' }\n"
			r := p.up()
			p.take(r, b, 0, 5)
			middle := r.sink("rows").Cursor
			p.take(r, b, 5, 5)
			p.execute(c.before)
			if done := r.rewindRows(api.RewindOrder{To: middle}); len(done.Statements) > 0 {
				t.Errorf("%v would delete totals that do not come again", done.Statements)
			}
			p.execute(c.after)
			if strings.HasPrefix(name, "dropped") {
				r.resumeRewound("rows", "--to oldest")
			}
			if done := r.rewindRows(api.RewindOrder{To: "oldest"}); (len(done.Statements) == 0) != strings.HasPrefix(name, "dropped") {
				t.Errorf("the rewind advises %q", done.Statements)
			}
			if name == "kept" {
				r.resumeRewound("rows", "--accept-repeats")
			}
			r.untilLed(func() error {
				_, err := r.ResumeSink(t.Context(), "rows", api.SinkResumption{AcceptRepeats: name == "kept"})
				return err
			}, "")
			p.take(r, b, 10, 5)
			r.stop()
			p.wantRowsOnce([]string{c.want})
		})
	}
}

// Each round starts with a delivered batch whose done entry is missing. A repeated or lost row of
// any round stays in the table, because each rewinds only its own batches.
func TestACrashBetweenTheStepsOfARewind(t *testing.T) {
	t.Parallel()
	type steps = []destinations.Step
	for _, wayOn := range []string{"repeat", "undo"} {
		t.Run(wayOn, func(t *testing.T) {
			t.Parallel()
			p, b := tracedPlace(t)
			r, records := p.up(), 0
			for taken := 1; taken <= 6; taken++ {
				to := r.sink("rows").Cursor
				point, _ := logpoint.Parse(to, time.Now())
				p.take(r, b, records, 1)
				p.take(r, b, records+1, 1)
				records += 2
				l, lead := r.view()
				loseDone := func(ctx context.Context) error { return lead.Term.SetSinkBack(ctx, "rows", l.LastSeq()+1, l.LastSeq()) }
				r.stopAfter(func(w *destinations.Rewinder) steps {
					return append(steps{loseDone}, w.Back("id", point, destinations.Options{})[:taken]...)
				})
				r = p.up()
				r.resumeRewound("rows", "--undo")
				if wayOn == "repeat" {
					p.execute(r.rewindRows(api.RewindOrder{To: to}).Statements...)
					r.refusesRewind("rows", api.RewindOrder{Undo: true}, "would remain missing")
					r.stopAfter(func(w *destinations.Rewinder) steps { return steps{w.Release(false)} })
				} else {
					r.stopAfter(func(w *destinations.Rewinder) steps { return w.Undo()[:min(taken-1, 4)] })
				}
				r = p.up()
				if wayOn == "undo" && taken <= 3 {
					r.resumeRewound("rows", "--undo")
					r.rewindRows(api.RewindOrder{Undo: true})
				}
				r.resumeRewound("rows", "")
				p.take(r, b, records, 1)
				records++
			}
			r.stop()
			p.wantRowsOnce(numbers(0, records))
		})
	}
}

func TestARewindOfThreeLanesWithAFailOver(t *testing.T) {
	t.Parallel()
	c := newTrio(t, newBroker(t, trioPartitions, "clicks"), "clicks")
	p := c.places[0]
	for _, each := range c.places {
		each.sinks += tracedSink(p.path("rows.db"), rightValue)
	}
	c.start()
	c.awaitReady()
	r := c.nodes[1]
	deliver := func(from int) {
		c.produce(from, 5)
		await.That(t, "the table to have all", func() bool {
			plan, _ := r.RewindSink(t.Context(), "rows", api.RewindOrder{To: "oldest", DryRun: true})
			return plan.Records == int64(from+5)*trioPartitions
		})
	}
	deliver(0)
	// withoutLane2 is a command that dies before its change reaches the last lane.
	withoutLane2 := r.InAllLanes("rows")
	withoutLane2.Ask = func(ctx context.Context, lane uint32, q rewind.Request) (rewind.Answer, error) {
		if lane == 2 && q.ID != "" {
			return rewind.Answer{}, errors.New("cut off")
		}
		return r.InAllLanes("rows").Ask(ctx, lane, q)
	}
	r.untilLed(func() error { _, err := withoutLane2.Rewind(t.Context(), api.RewindOrder{To: "oldest"}); return err }, "cut off")
	p.execute("DROP TABLE rows")
	r.resumeRewound("rows", "only partly rewound")
	r.rewindRows(api.RewindOrder{To: "oldest"})
	c.nodes[0].stop()
	r.untilLed(func() error { return resumeError(withoutLane2.Release(t.Context(), api.SinkResumption{})) }, "cut off")
	r.refusesRewind("rows", api.RewindOrder{Undo: true}, "did not reach all lanes")
	r.resumeRewound("rows", "")
	deliver(5)
	c.awaitDelivered(10)
	c.nodes[2].stop()
	r.stop()
	c.wantOnce(10)
	p.wantRowsOnce(c.delivered())
}

func TestARewindIsRefused(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.run(b, 0, 5)
	p.release()
	r := p.up()
	r.refusesRewind("files", api.RewindOrder{To: "oldest"}, "forebay replay -c FILE")
	r.refusesRewind("none", api.RewindOrder{To: "oldest"}, "unknown sink")
	r.refusesRewind("rows", api.RewindOrder{Undo: true}, "no pending rewind")
	for to, words := range map[string]string{"0-1": "reaches back to", "1h": "reaches back to", "oldest": "nothing to rewind", "soon": "invalid log position"} {
		r.refusesRewind("rows", api.RewindOrder{To: to}, words)
	}
	p.take(r, b, 5, 5) // nothing was paused
	p.sinks += p.fileSink("late", `startFrom = "1h"`)
	p.save()
	r.refusesReload("startFrom", "reaches back to")
}

func TestARewindLowersTheMarkWhileKafkaIsDown(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	p.run(b, 0, 5)
	p.brokers = []string{freeAddress(t)}
	r := p.start()
	r.awaitLead()
	if done := r.rewindRows(api.RewindOrder{To: "oldest"}); !strings.Contains(fmt.Sprint(done.Warnings), "safe offsets") {
		t.Errorf("the warnings are %q", done.Warnings)
	}
	r.stop()
	p.execute("DROP TABLE rows", "CREATE TABLE rows AS SELECT next || ' ' || had AS v FROM forebay_lanes")
	p.wantRowsOnce([]string{"1 0"})
}

func TestARewoundSinkIsRenamedAndRemoved(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	r := p.up()
	p.take(r, b, 0, 5)
	done := r.rewindRows(api.RewindOrder{To: "oldest"})
	p.save("sinks.rows", "sinks.renamed")
	r.reload()
	r.resumeRewound("renamed", "would be duplicated")
	p.execute(done.Statements...)
	r.resumeRewound("renamed", "")
	await.That(t, "the rewind to end", func() bool { return r.sink("renamed").Rewind == nil })
	p.save()
	r.reload()
	r.rewindRows(api.RewindOrder{To: "oldest"})
	p.save(p.sinks, p.fileSink("files", ""))
	r.reload()
	r.resumeRewound("rows", "not configured")
	r.untilLed(func() error { return r.RemoveSink(t.Context(), "rows", batchID(1), false) }, "--accept-repeats")
	r.untilLed(func() error { return r.RemoveSink(t.Context(), "rows", batchID(1), true) }, "")
	p.save("rows.db", "other.db")
	r.reload()
	r.awaitCaughtUp()
	r.stop()
	p.wantRowsOnce(numbers(0, 5))
}

func TestARedrivenRecordComesOnceAfterARewind(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	const picky = "offset == 2 ? string(int(value)) : string(value)"
	p.sinks = tracedSink(p.path("rows.db"), picky)
	r := p.up()
	p.take(r, b, 0, 5)
	middle := r.sink("rows").Cursor
	p.save(picky, rightValue)
	r.reload()
	l, lead := r.view()
	if n, err := lead.Term.Redrive(t.Context(), l.ParkedIDs("rows")); n != 1 {
		t.Fatalf("%d records were redriven: %v", n, err)
	}
	p.take(r, b, 5, 5)
	for i, to := range []string{"oldest", middle} {
		done := r.rewindRows(api.RewindOrder{To: to})
		if done.Refused != int64(1-i) {
			t.Errorf("from %s on, %d records count as refused", to, done.Refused)
		}
		p.execute(done.Statements...)
		r.resumeRewound("rows", "")
		r.awaitCaughtUp()
		r.awaitSink("rows", "idle")
		p.wantRowsOnce(numbers(0, 10))
	}
}

func TestBackpressureIgnoresARewoundSink(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	r := p.up()
	p.take(r, b, 0, 1000)
	p.take(r, b, 1000, 1000)
	p.execute(r.rewindRows(api.RewindOrder{To: "oldest"}).Statements...)
	p.save(`refused = "park"`, "maxRate = 1")
	r.reload()
	r.resumeRewound("rows", "")
	await.That(t, "the sink to wait for its rate", func() bool { return r.sink("rows").HeldBy != "" })
	_, lead := r.view()
	loads := (&follower{local: r.localLanes()[0]}).report(r.current(), lead).Sinks
	if shown := r.sink("rows").Rewind; !loads[0].AtWork || loads[1].AtWork || shown == nil || shown.State != api.RewindResumed {
		t.Errorf("the loads are %+v, and the status shows %+v", loads, shown)
	}
}

func TestASinkStartsFromATime(t *testing.T) {
	t.Parallel()
	p, b := tracedPlace(t)
	r := p.up()
	p.take(r, b, 0, 5)
	l, lead := r.view()
	before, _ := l.Batch(l.LastSeq())
	from := fmt.Sprintf("startFrom = %q", time.UnixMilli(before.CutAt+1).UTC().Format(time.RFC3339Nano))
	p.take(r, b, 5, 5)
	p.sinks += p.fileSink("reloaded", from)
	p.save()
	r.reload()
	// A crash has left the sink crashed at the log's end.
	known, _ := l.Sink("reloaded")
	err := errors.Join(
		lead.Term.Set(t.Context(), "start/crashed", fmt.Sprint(before.ID.Seq+1)), lead.Term.Set(t.Context(), "held/crashed", "{}"),
		lead.Term.AddSink(t.Context(), "crashed", strings.Replace(known.Destination, "reloaded", "crashed", 1), true))
	if err != nil {
		t.Fatal(err)
	}
	r.stop()
	p.sinks += p.fileSink("restarted", from) + p.fileSink("crashed", from)
	p.run(b, 10, 5)
	for _, name := range []string{"reloaded", "restarted", "crashed"} {
		p.wantValues(name, numbers(5, 10))
	}
}
