package batcher

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/internal/record"
)

// runCounted is like run, with metrics. The returned function has checks the value of one metric
// of sink a.
func runCounted(t *testing.T, cfg Config, l Log) (r *bench, has func(metric, value string)) {
	t.Helper()
	reg := prometheus.NewPedanticRegistry()
	cfg.Registerer = reg
	return run(t, cfg, l), func(metric, value string) {
		t.Helper()
		want := "forebay_sink_" + metric + `{lane="7",sink="a"} ` + value + "\n"
		if got := dump(t, reg); !strings.Contains(got, want) {
			t.Errorf("want %sin:\n%s", want, got)
		}
	}
}

func TestBatchesArePreparedSideBySide(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := backlog(6, 1), newOverlapper(t)
		sink.prepare, sink.write = taking(10*time.Second), taking(time.Second)
		r, has := runCounted(t, testConfig(sink.config(3)), l)
		has("in_flight_batches", "3")
		expect(t, "state", r.state("a").State, StateDelivering)
		pass(time.Minute)
		expect(t, "starts", sink.starts(), []string{"1@0s", "2@0s", "3@0s", "4@11s", "5@12s", "6@13s"})
		expect(t, "durable", times(sink.took()), seconds(11, 12, 13, 22, 23, 24))
		expect(t, "dones", l.doneSeqs(), []uint64{1, 2, 3, 4, 5, 6})
		expect(t, "state", r.state("a").State, StateIdle)
		has("in_flight_batches", "0")
		has("cursor", "7")
		r.end()
	})
}

func TestABatchThatIsCutLaterJoinsTheWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := backlog(1, 1), newOverlapper(t)
		sink.prepare = taking(20 * time.Second)
		r := run(t, testConfig(sink.config(3)), l)
		l.accept("t", 2)
		pass(time.Minute)
		expect(t, "starts", sink.starts(), []string{"1@0s", "2@5s"})
		r.end()
	})
}

func TestOnlyWorkCountsAgainstTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := backlog(4, 1), newOverlapper(t)
		sink.prepare, sink.write = taking(5*time.Second), at(4, 1, taking(time.Hour), taking(20*time.Second))
		r := run(t, testConfig(sink.config(4)), l)
		// Batch 4 works for 5 s, waits until 65 s, and then works for 25 s more.
		pass(90 * time.Second)
		expect(t, "durable", times(sink.took()), seconds(25, 45, 65))
		if s := r.state("a"); s.State != StateRetrying || !strings.Contains(s.LastError, "timed out after 30s") {
			t.Errorf("the sink is %s: %s", s.State, s.LastError)
		}
		r.end()
	})
}

func TestAfterAFailureBatchesGoOneAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := backlog(5, 1), newOverlapper(t)
		down := failsAfter(2*time.Second, errDown)
		sink.prepare = at(2, 1, down, at(2, 2, down, taking(10*time.Second)))
		r, has := runCounted(t, testConfig(sink.config(4)), l)
		pass(3 * time.Second)
		expect(t, "running after the second batch failed", sink.running(), 1)
		expect(t, "history of a cancelled batch", len(r.Deliveries(3)), 0)
		pass(7 * time.Second)
		expect(t, "error", r.state("a").LastError, errDown.Error())
		expect(t, "history of the failed batch", r.Deliveries(2)[0].State, StateRetrying)
		pass(time.Minute)
		expect(t, "starts", sink.starts(), []string{
			"1@0s", "2@0s", "3@0s", "4@0s", "2@11s", "2@15s", "3@25s", "4@25s", "5@25s",
		})
		expect(t, "dones", l.doneSeqs(), []uint64{1, 2, 3, 4, 5})
		expect(t, "attempts", []uint32{l.dones[1].Attempts, l.dones[2].Attempts}, []uint32{3, 2})
		has("failures_total", "2")
		r.end()
	})
}

func TestRefusalsOfLaterBatchesWaitForTheCursor(t *testing.T) {
	for policy, want := range map[Policy][]int64{Park: {1, 2, 4, 5}, Block: {1, 2}} {
		synctest.Test(t, func(t *testing.T) {
			l, sink := backlog(3, 2), newOverlapper(t)
			sink.prepare = at(1, 1, taking(10*time.Second), nil)
			sink.refuse = func(rec *record.Record, _ int) bool { return rec.Offset%3 == 0 }
			cfg := sink.config(3)
			cfg.Refused = policy
			r := run(t, testConfig(cfg), l)
			expect(t, "refusals before their turn", l.refusedCount(), 0)
			pass(20 * time.Second)
			expect(t, "offsets", sink.offsets(), want)
			if policy == Park {
				expect(t, "refusals", l.refused, []string{"a 2 false [3]", "a 3 false [6]"})
			} else {
				expect(t, "blocked at", r.state("a").Blocked.First.Offset, int64(3))
				expect(t, "running", sink.running(), 0)
			}
			r.end()
		})
	}
}

func TestParkedRecordsStayOutAfterASetBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := backlog(3, 2), newOverlapper(t)
		l.left[2] = []record.RecordID{{Topic: "t", Offset: 3}}
		sink.prepare = taking(time.Second)
		r, has := runCounted(t, testConfig(sink.config(3)), l)
		pass(time.Minute)
		expect(t, "offsets", sink.offsets(), []int64{1, 2, 4, 5, 6})
		expect(t, "starts", sink.starts(), []string{"1@0s", "2@0s", "3@0s", "2@1s"})
		has("failures_total", "0")
		r.end()
	})
}

// skippingLog has skipped batch number 3.
type skippingLog struct{ cursorLog }

func (l skippingLog) Batch(seq uint64) (record.BatchInfo, bool) {
	info, ok := l.cursorLog.Batch(seq)
	return info, ok && seq != 3
}

func (l skippingLog) Done(ctx context.Context, done record.Done) error {
	err := l.cursorLog.Done(ctx, done)
	if done.Seq == 2 {
		l.set("a", func(s *record.SinkState) { s.Cursor = 4 })
	}
	return err
}

func TestTheWindowFollowsTheCursorOverSkippedNumbers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := skippingLog{backlog(5, 1)}, newOverlapper(t)
		sink.prepare, sink.gaps = taking(time.Second), true
		r, has := runCounted(t, testConfig(sink.config(4)), l)
		pass(time.Minute)
		expect(t, "starts", sink.starts(), []string{"1@0s", "2@0s", "4@1s", "5@1s"})
		has("failures_total", "0")
		r.end()
	})
}

func TestOnlyTheBatchAtTheCursorOutlastsAStop(t *testing.T) {
	for name, c := range map[string]struct {
		stop  func(cursorLog, *bench)
		state State
		dones []uint64
	}{
		"pause":  {func(l cursorLog, _ *bench) { l.set("a", func(s *record.SinkState) { s.Paused = true }) }, StatePaused, []uint64{1}},
		"remove": {func(l cursorLog, _ *bench) { l.remove("a") }, StateRemoved, nil},
		"drain":  {func(_ cursorLog, r *bench) { go func() { _ = r.Drain(context.Background()) }() }, "", []uint64{1}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink := backlog(5, 1), newOverlapper(t)
				sink.prepare = at(1, 1, taking(10*time.Second), nil)
				r, has := runCounted(t, testConfig(sink.config(3)), l)
				c.stop(l, r)
				pass(time.Second)
				expect(t, "running", sink.running(), 1)
				expect(t, "busy", r.Busy(), []string{"a"})
				pass(time.Minute)
				expect(t, "durable", seqs(sink.took()), []uint64{1})
				expect(t, "dones", l.doneSeqs(), c.dones)
				has("failures_total", "0")
				if c.state == "" {
					expect(t, "Run failed", <-r.result != nil, false)
					return
				}
				expect(t, "state", r.state("a").State, c.state)
				r.end()
			})
		})
	}
}

func TestALostLeadEndsTheWholeWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := backlog(5, 1), newOverlapper(t)
		sink.prepare = at(3, 1, failsAfter(time.Second, record.ErrLeadLost), at(1, 1, taking(20*time.Second), nil))
		r := run(t, testConfig(sink.config(3)), l)
		if err := <-r.result; !errors.Is(err, record.ErrLeadLost) || time.Since(sink.made) != time.Second {
			t.Errorf("Run returned %v after %v", err, time.Since(sink.made))
		}
		expect(t, "durable and done", len(sink.took())+l.doneCount(), 0)
	})
}

func TestAtMostOnceLosesOnlyTheBatchThatFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := backlog(4, 1), newOverlapper(t)
		sink.write, sink.gaps = at(2, 1, failsAfter(time.Second, errDown), taking(time.Second)), true
		cfg := sink.config(4)
		cfg.Guarantee = AtMostOnce
		r, has := runCounted(t, testConfig(cfg), l)
		pass(time.Minute)
		expect(t, "durable", seqs(sink.took()), []uint64{1, 3, 4})
		expect(t, "starts", sink.starts(), []string{"1@0s", "2@0s", "3@0s", "4@0s", "3@3s", "4@4s"})
		expect(t, "history", r.Deliveries(2)[0].State, StateLost)
		has("lost_batches_total", "1")
		r.end()
	})
}

type reopeningErr struct{ error }

func (reopeningErr) Reopens() bool { return true }

// A new mapping makes the next attempt ask for the sink to be opened again.
func TestEarlierBatchesFinishBeforeTheSinkIsReopened(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := backlog(4, 1), newOverlapper(t)
		sink.connect = at(3, 1, failsAfter(0, reopeningErr{errDown}), taking(5*time.Second))
		r := run(t, testConfig(sink.config(4)), l)
		pass(time.Minute)
		expect(t, "durable", times(sink.took()), seconds(5, 5, 11, 16))
		r.end()
		expect(t, "opens", sink.opens, 2)
	})
}

func TestAPanicInACancelledBatchFailsTheSink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := backlog(2, 1), newOverlapper(t)
		sink.prepare = at(1, 1, failsAfter(time.Second, errDown), func(ctx context.Context, _ uint64, _ int) error {
			<-ctx.Done()
			panic("in the cleaning up")
		})
		r := run(t, testConfig(sink.config(2)), l)
		pass(time.Minute)
		expect(t, "state", r.state("a").State, StateFailed)
		r.end()
	})
}

func TestFoundWaitsForItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		finder := sinkFunc(func(ctx context.Context, b record.Batch, _ func(context.Context, []record.Refusal) error) error {
			return b.Found(ctx, 0)
		})
		b, err := New(testConfig(SinkConfig{Name: "a", Guarantee: ExactlyOnce, Sink: finder, Concurrency: 2}), backlog(2, 1))
		if err != nil {
			t.Fatal(err)
		}
		sl := newSlot(2)
		g, err := newGatedAttempt(t.Context(), b.workers[0], sl)
		if err != nil {
			t.Fatal(err)
		}
		defer g.clock.pause()
		found := make(chan struct{})
		batch := record.Batch{Found: func(context.Context, uint64) error { close(found); return nil }}
		go func() { _ = g.Deliver(t.Context(), batch, nil) }()
		synctest.Wait()
		expect(t, "found before its turn", closed(found), false)
		close(sl.turn)
		<-found
	})
}
