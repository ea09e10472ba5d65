package batcher

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/base/retry"
	"forebay/internal/record"
)

// eager configures a fake sink that takes open batches. Cuts fall at multiples of 5 s.
func eager(s *fakeSink) SinkConfig {
	cfg := s.config("a")
	cfg.OpenBatches = true
	return cfg
}

func TestAnOpenBatchIsWrittenAsItGrows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		r := run(t, testConfig(eager(sink)), l)
		pass(time.Second)
		l.accept("t", 1, 2)
		pass(time.Second)
		expect(t, "state before the cut", r.state("a").State, StateIdle)
		l.accept("t", 3)
		synctest.Wait()
		if d := cmp.Diff([]try{{Seq: 1, Offsets: []int64{1, 2, 3}, At: time.Second}}, sink.tried()); d != "" {
			t.Error("before the cut (-want +got)", d)
		}
		expect(t, "durable before the cut", len(sink.took()), 0)
		pass(3 * time.Second)
		if d := cmp.Diff([]try{{Seq: 1, Offsets: []int64{1, 2, 3}, At: 5 * time.Second}}, sink.took()); d != "" {
			t.Error("after the cut (-want +got)", d)
		}
		expect(t, "cursor", l.cursor("a"), 2)
		got := r.Deliveries(1)[0]
		expect(t, "state", got.State, StateDone)
		expect(t, "attempts", got.Attempts, 1)
		expect(t, "started with the cut", got.StartedAt.Equal(l.cuts[0].Round(0)), true)
		expect(t, "delays", got.TotalDelay, 0)
		l.accept("t", 4)
		pass(5 * time.Second)
		expect(t, "batches", len(sink.took()), 2)
		r.end()
	})
}

func TestTroubleWithAnOpenBatchIsSaidAtOnce(t *testing.T) {
	for name, tt := range map[string]struct {
		before func(ctx context.Context, n int) error
		said   string
		tries  int
	}{
		"an error":         {before: failing(1, errDown), said: errDown.Error(), tries: 2},
		"errors that last": {before: failing(3, errDown), said: errDown.Error(), tries: 4},
		"a sink that hangs": {before: func(ctx context.Context, n int) error {
			if n == 1 {
				<-ctx.Done()
				return context.Cause(ctx)
			}
			return nil
		}, said: "timed out after 30s: context deadline exceeded", tries: 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink := newFakeLog("a"), newFakeSink()
				sink.before = tt.before
				cfg := testConfig(eager(sink))
				cfg.Interval = time.Minute
				r := run(t, cfg, l)
				l.accept("t", 1)
				pass(30 * time.Second)
				expect(t, "error", r.state("a").LastError, tt.said)
				pass(29 * time.Second)
				expect(t, "state once it is cured", r.state("a").State, StateIdle)
				pass(time.Second)
				expect(t, "tries", len(sink.tried()), tt.tries)
				expect(t, "durable", len(sink.took()), 1)
				expect(t, "error after a success", r.state("a").LastError, "")
				r.end()
			})
		})
	}
}

// TestTheTimeOfASinkBeginsWithTheCut: the sink has its whole timeout after the cut, however long
// the batch was open.
func TestTheTimeOfASinkBeginsWithTheCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		sink.write = func(ctx context.Context, n int) error {
			if n == 1 {
				<-ctx.Done()
				return context.Cause(ctx)
			}
			return nil
		}
		cfg := testConfig(eager(sink))
		cfg.Interval = 10 * time.Minute
		r := run(t, cfg, l)
		l.accept("t", 1)
		pass(10*time.Minute + 29*time.Second)
		expect(t, "state", r.state("a").State, StateDelivering)
		pass(1500 * time.Millisecond)
		expect(t, "state", r.state("a").State, StateRetrying)
		expect(t, "error", r.state("a").LastError, "timed out after 30s: context deadline exceeded")
		pass(time.Second)
		expect(t, "attempts", r.Deliveries(1)[0].Attempts, 2)
		expect(t, "durable", len(sink.took()), 1)
		r.end()
	})
}

func TestAnOpenBatchIsGivenUp(t *testing.T) {
	for name, tt := range map[string]struct {
		by    func(l *fakeLog, r *bench)
		state State
	}{
		"paused":  {func(l *fakeLog, _ *bench) { l.set("a", func(s *record.SinkState) { s.Paused = true }) }, StatePaused},
		"removed": {func(l *fakeLog, _ *bench) { l.remove("a") }, StateRemoved},
		"drained": {func(_ *fakeLog, r *bench) {
			if err := r.Drain(r.t.Context()); err != nil {
				r.t.Error(err)
			}
		}, StateIdle},
		"the term ends": {func(_ *fakeLog, r *bench) { r.cancel(errTermOver) }, StateIdle},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink := newFakeLog("a"), newFakeSink()
				r := run(t, testConfig(eager(sink)), l)
				l.accept("t", 1)
				synctest.Wait()
				tt.by(l, r)
				synctest.Wait()
				expect(t, "busy", sink.busy, false)
				expect(t, "state", r.state("a").State, tt.state)
				expect(t, "failures said", r.state("a").Retries, 0)
				r.cancel(errTermOver)
				if err := <-r.result; err != nil && !errors.Is(err, errTermOver) {
					t.Error(err)
				}
				expect(t, "durable", len(sink.took()), 0)
			})
		})
	}
}

// TestASinkThatDoesNotWaitForTheCut: the log gets no refusal or done entry before the cut,
// whatever the sink returns.
func TestASinkThatDoesNotWaitForTheCut(t *testing.T) {
	for name, deliver := range map[string]func(context.Context, func(context.Context, []record.Refusal) error) error{
		"says success": func(context.Context, func(context.Context, []record.Refusal) error) error { return nil },
		"settles without a reading": func(ctx context.Context, settle func(context.Context, []record.Refusal) error) error {
			return settle(ctx, []record.Refusal{refusal(1)})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, calls := newFakeLog("a"), 0
				cfg := custom(func(ctx context.Context, _ record.Batch, settle func(context.Context, []record.Refusal) error) error {
					calls++
					return deliver(ctx, settle)
				}, Drop)
				cfg.OpenBatches, cfg.Guarantee = true, AtMostOnce
				r := run(t, testConfig(cfg), l)
				l.accept("t", 1)
				pass(time.Second)
				expect(t, "calls", calls, 1)
				expect(t, "dones before the cut", l.doneCount(), 0)
				expect(t, "refusals before the cut", l.refusedCount(), 0)
				pass(5 * time.Second)
				expect(t, "calls", calls, 2)
				expect(t, "dones", l.doneCount(), 1)
				r.end()
			})
		})
	}
}

func TestPermanentTroubleWithAnOpenBatchStopsTheSink(t *testing.T) {
	for name, before := range map[string]func(context.Context, int) error{
		"an error": failing(1, permanentErr{errDown}),
		"a panic":  func(context.Context, int) error { panic("at the disco") },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink := newFakeLog("a"), newFakeSink()
				sink.before = before
				r := run(t, testConfig(eager(sink)), l)
				l.accept("t", 1)
				pass(time.Second)
				expect(t, "state", r.state("a").State, StateFailed)
				pass(time.Minute)
				expect(t, "state after the cut", r.state("a").State, StateFailed)
				r.end()
			})
		})
	}
}

func TestLeadLostWithAnOpenBatchEndsTheTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		r := run(t, testConfig(eager(sink)), l)
		l.onVerify = func(context.Context) error { return record.ErrLeadLost }
		l.accept("t", 1)
		if err := <-r.result; !errors.Is(err, record.ErrLeadLost) {
			t.Errorf("Run returned %v", err)
		}
		expect(t, "tries", len(sink.tried()), 0)
		r.cancel(nil)
	})
}

// slowly configures a sink that takes d for each record.
func slowly(d time.Duration) SinkConfig {
	cfg := custom(func(ctx context.Context, b record.Batch, settle func(context.Context, []record.Refusal) error) error {
		err := b.Read(ctx, func(*record.Record) error {
			_ = retry.Sleep(ctx, d)
			return ctx.Err()
		})
		if err != nil {
			return err
		}
		return settle(ctx, nil)
	}, Block)
	cfg.OpenBatches = true
	return cfg
}

// TestAStopDoesNotWaitForAnOpenBatch: the worker checks for a stop between the batch's pieces.
func TestAStopDoesNotWaitForAnOpenBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newFakeLog("a")
		for i := range int64(100) {
			l.accept("t", i)
		}
		cfg := testConfig(slowly(time.Second))
		cfg.Interval = time.Hour
		r := run(t, cfg, l)
		pass(time.Second / 2)
		expect(t, "busy", r.Busy(), []string{"a"})
		began := time.Now()
		if err := r.Drain(t.Context()); err != nil {
			t.Error(err)
		}
		if took := time.Since(began); took > fakePiece*time.Second {
			t.Errorf("Drain took %v", took)
		}
		r.cancel(nil)
	})
}

// TestASinkThatHangsWithABatchThatWasOpen: the sink does not show as idle after the cut.
func TestASinkThatHangsWithABatchThatWasOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newFakeLog("a")
		r := run(t, testConfig(slowly(time.Hour)), l)
		l.accept("t", 1)
		pass(time.Second)
		expect(t, "state before the cut", r.state("a").State, StateIdle)
		pass(5 * time.Second)
		expect(t, "state after the cut", r.state("a").State, StateDelivering)
		expect(t, "lag", r.state("a").Lag, 1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := r.Drain(ctx); err == nil || err.Error() != "waiting for deliveries in progress (a): context deadline exceeded" {
			t.Errorf("Drain gave %v", err)
		}
		r.cancel(errTermOver)
		<-r.stopped
	})
}

// TestAHiccupBeforeTheCutDelaysNothing: the cut ends a backoff that started while the batch was
// open.
func TestAHiccupBeforeTheCutDelaysNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		sink.before = failing(3, errDown) // after 0, 1 and 3 s; the next is due at 7
		r := run(t, testConfig(eager(sink)), l)
		l.accept("t", 1)
		pass(5 * time.Second)
		expect(t, "durable", len(sink.took()), 1)
		r.end()
	})
}

func TestAPanicWhileAnOpenBatchIsGivenUpStopsTheSink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newFakeLog("a")
		cfg := custom(func(ctx context.Context, b record.Batch, _ func(context.Context, []record.Refusal) error) error {
			panic(b.Read(ctx, func(*record.Record) error { return nil }))
		}, Block)
		cfg.OpenBatches = true
		r := run(t, testConfig(cfg), l)
		l.accept("t", 1)
		synctest.Wait()
		l.set("a", func(s *record.SinkState) { s.Paused = true })
		synctest.Wait()
		expect(t, "error", r.state("a").LastError, "the sink's code panicked: ‹the batch is still open›")
		r.end()
	})
}

// TestAStopThatWaitsForTheLogBlamesNoSink: the batch is delivered, and the log is slow to store
// the done entry.
func TestAStopThatWaitsForTheLogBlamesNoSink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		l.onDone = func() error { time.Sleep(time.Minute); return nil }
		l.batch("t", 1)
		r := run(t, testConfig(sink.config("a")), l)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := r.Drain(ctx); err == nil || err.Error() != "waiting for deliveries in progress (the log): context deadline exceeded" {
			t.Errorf("Drain gave %v", err)
		}
		r.cancel(errTermOver)
		<-r.stopped
	})
}

func TestSeveralSinksLingerButNotPastTheCut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a", "b"), newFakeSink()
		r := run(t, testConfig(eager(sink), newFakeSink().config("b")), l)
		pass(5*time.Second - lingerPerSink/2)
		for offset := range int64(2) {
			l.accept("t", offset)
			synctest.Wait()
		}
		expect(t, "records before the cut", len(sink.tried()[0].Offsets), 1)
		pass(time.Second)
		if d := cmp.Diff([]try{{Seq: 1, Offsets: []int64{0, 1}, At: 5 * time.Second}}, sink.took()); d != "" {
			t.Error("after the cut (-want +got)", d)
		}
		r.end()
	})
}
