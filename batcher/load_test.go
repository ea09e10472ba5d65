package batcher

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/record"
)

func wantSpeed(t *testing.T, r *bench, want float64) {
	t.Helper()
	if got := r.Loads()[0]; !got.AtWork || math.Abs(got.Speed-want) > want/100 {
		t.Errorf("the load is %+v, want a speed of %v", got, want)
	}
}

// The sink writes each record when it arrives, and has nothing left to do at the cut.
func TestTheSpeedCountsTheWorkBeforeTheCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		sink.refuse = func(*record.Record) string { time.Sleep(100 * time.Millisecond); return "" }
		cfg := sink.config("a")
		cfg.OpenBatches = true
		r := run(t, testConfig(cfg), l)
		for i := range int64(5) {
			l.accept("t", 2*i, 2*i+1)
			pass(time.Second)
		}
		expect(t, "processing time", r.Recent("a", 1)[0].ProcessingTime, 0)
		wantSpeed(t, r, 10)
		r.end()
	})
}

func TestTheSpeedOfASinkWithConcurrencyOrARate(t *testing.T) {
	for name, c := range map[string]struct {
		rate        float64
		concurrency int
		want        float64
	}{"one at a time": {0, 1, 50}, "side by side": {0, 4, 200}, "a rate": {20, 1, 20}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink := backlog(8, 100), newOverlapper(t)
				sink.prepare = taking(2 * time.Second)
				r := run(t, limitedTo(c.rate, sink, c.concurrency), l)
				pass(time.Minute)
				wantSpeed(t, r, c.want)
				r.end()
			})
		})
	}
}

func TestTheDelayIsWhatTheOpenBatchWillWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := backlog(100, 10), newOverlapper(t)
		sink.prepare = taking(2 * time.Second)
		r := run(t, testConfig(sink.config(1)), l)
		pass(3 * time.Second)
		// All batches are done at 200 s. The next cut is one interval away.
		expect(t, "load", r.Loads()[0], Load{Sink: "a", AtWork: true, Speed: 5, Delivered: 1, Next: 10, Delay: 192 * time.Second})
		pass(time.Hour)
		expect(t, "delay at the end", r.Loads()[0].Delay, 0)
		r.end()
	})
}

func TestASinkThatFailsOrIsPausedIsNotAtWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := backlog(1, 10), newOverlapper(t)
		sink.write = func(ctx context.Context, seq uint64, n int) error {
			if n > 2 {
				return nil
			}
			return failsAfter(10*time.Second, errDown)(ctx, seq, n)
		}
		r := run(t, testConfig(sink.config(1)), l)
		pass(15 * time.Second)
		expect(t, "state", r.state("a").State, StateDelivering)
		expect(t, "at work in the second attempt", r.Loads()[0].AtWork, false)
		pass(time.Minute)
		expect(t, "at work after a success", r.Loads()[0].AtWork, true)
		l.set("a", func(s *record.SinkState) { s.Paused = true })
		synctest.Wait()
		expect(t, "at work in a pause", r.Loads()[0].AtWork, false)
		r.end()
	})
}
