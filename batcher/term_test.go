package batcher

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/record"
)

func TestLeadLostInTheMiddleOfADelivery(t *testing.T) {
	for name, last := range map[string]func(ctx context.Context) error{
		"sink gives up with its context": func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
		"sink finishes all the same":     func(ctx context.Context) error { <-ctx.Done(); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink := newFakeLog("a"), newFakeSink()
				called := 0
				l.onDone = func() error { called++; return nil }
				sink.write = func(ctx context.Context, _ int) error { return last(ctx) }
				l.batch("t", 1)
				r := run(t, testConfig(sink.config("a")), l)
				l.accept("t", 2)
				r.end()
				expect(t, "dones proposed", called, 0)
				expect(t, "batches", len(l.batches), 1)
				expect(t, "closes", sink.closes, 1)
				expect(t, "failures said", r.state("a").Retries, 0)
			})
		})
	}
}

func TestLeadLostAtADoneEndsTheTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, other := newFakeLog("a", "b"), newFakeSink(), newFakeSink()
		other.write = failing(1e9, errDown)
		l.onDone = func() error { return fmt.Errorf("done: %w", record.ErrLeadLost) }
		l.batch("t", 1)
		r := run(t, testConfig(sink.config("a"), other.config("b")), l)
		if err := <-r.result; !errors.Is(err, record.ErrLeadLost) {
			t.Errorf("Run returned %v", err)
		}
		expect(t, "closes", sink.closes+other.closes, 2)
		r.cancel(nil)
	})
}

func TestLeadLostHiddenByTheSinkEndsTheTerm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newFakeLog("a")
		l.onRefuse = func(context.Context) error { return record.ErrLeadLost }
		l.batch("t", 1)
		cfg := custom(func(ctx context.Context, _ record.Batch, settle func(context.Context, []record.Refusal) error) error {
			//nolint:errorlint // hiding it is the point
			return fmt.Errorf("rolled back: %v", settle(ctx, []record.Refusal{refusal(1)}))
		}, Drop)
		r := run(t, testConfig(cfg), l)
		if err := <-r.result; !errors.Is(err, record.ErrLeadLost) {
			t.Errorf("Run returned %v", err)
		}
		r.cancel(nil)
	})
}

func TestSettleAfterTheTermIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		sink.before = func(ctx context.Context, _ int) error { <-ctx.Done(); return nil }
		var settled error
		l.batch("t", 1)
		cfg := custom(func(ctx context.Context, _ record.Batch, settle func(context.Context, []record.Refusal) error) error {
			<-ctx.Done()
			settled = settle(context.WithoutCancel(ctx), nil)
			return settled
		}, Block)
		run(t, testConfig(cfg), l).end()
		if !errors.Is(settled, errTermOver) {
			t.Errorf("settle returned %v", settled)
		}
	})
}

func TestDoneIsTriedAgainWithoutDeliveringAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		n := 0
		l.onDone = func() error {
			n++
			if n <= 3 {
				return errors.New("enqueue timeout")
			}
			return nil
		}
		l.batch("t", 1)
		r := run(t, testConfig(sink.config("a")), l)
		pass(time.Minute)
		expect(t, "tries", len(sink.tried()), 1)
		expect(t, "cursor", l.cursor("a"), 2)
		r.end()
	})
}

func TestDoneThatWasTakenAfterAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		first := true
		l.onDone = func() error {
			if first {
				first = false
				if err := l.takeDone(record.Done{Sink: "a", Seq: 1}); err != nil {
					t.Error(err)
				}
				return errors.New("timed out, but committed")
			}
			return nil
		}
		l.batch("t", 1)
		r := run(t, testConfig(sink.config("a")), l)
		pass(time.Minute)
		expect(t, "tries", len(sink.tried()), 1)
		expect(t, "advanced", sink.advanced, []string{"2 1"})
		expect(t, "state", r.state("a").State, StateIdle)
		r.end()
	})
}

func TestSinkRemovedBeforeItsDone(t *testing.T) {
	for _, guarantee := range []Guarantee{AtMostOnce, AtLeastOnce} {
		t.Run(string(guarantee), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink := newFakeLog("a"), newFakeSink()
				l.onDone = func() error { l.remove("a"); return nil }
				cfg := sink.config("a")
				cfg.Guarantee = guarantee
				l.batch("t", 1)
				r := run(t, testConfig(cfg), l)
				pass(time.Hour)
				expect(t, "state", r.state("a").State, StateRemoved)
				expect(t, "tries", len(sink.tried()), 1)
				expect(t, "durable", len(sink.took()), map[Guarantee]int{AtMostOnce: 0, AtLeastOnce: 1}[guarantee])
				r.end()
			})
		})
	}
}

func TestTermEndsWhileADoneIsTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		l.onDone = func() error { return errDown }
		l.batch("t", 1)
		r := run(t, testConfig(sink.config("a")), l)
		pass(time.Minute)
		r.end()
		expect(t, "tries", len(sink.tried()), 1)
		expect(t, "retries", r.state("a").Retries, 0)
	})
}

func TestCloseThatFailsIsSaid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		cfg := sink.config("a")
		cfg.Close = func() error { return errDown }
		var out transcript
		whole := testConfig(cfg)
		whole.Logger = textLogger(&out)
		run(t, whole, l).end()
		expect(t, "said", strings.Count(out.String(), "failed to close the sink"), 1)
	})
}

func TestSizeCountsKeyValueAndHeaders(t *testing.T) {
	rec := record.Record{Key: []byte("ab"), Value: []byte("cde"), Headers: []record.Header{{Key: []byte("f")}, {Key: []byte("g"), Value: []byte("hi")}}}
	expect(t, "size", rec.Size(), 9)
}

func TestAdvancedFailsAtNoCost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		sink.advance = func(_, _ record.BatchID) error { return errDown }
		l.batch("t", 1)
		l.batch("t", 2)
		var out transcript
		cfg := testConfig(sink.config("a"))
		cfg.Logger = textLogger(&out)
		r := run(t, cfg, l)
		expect(t, "durable", times(sink.took()), seconds(0, 0))
		expect(t, "said once", strings.Count(out.String(), "failed to notify the sink of its new cursor"), 1)
		r.end()
	})
}

// FAULTS 36.
func TestDrainFinishesWhatIsUnderWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink, dead := newFakeLog("a", "dead"), newFakeSink(), newFakeSink()
		sink.before = func(context.Context, int) error { time.Sleep(10 * time.Second); return nil }
		dead.write = failing(1e9, errDown)
		l.batch("t", 1)
		l.batch("t", 2)
		r := run(t, testConfig(sink.config("a"), dead.config("dead")), l)
		l.accept("t", 3)
		start := time.Now()
		pass(time.Second)
		if err := r.Drain(t.Context()); err != nil {
			t.Error(err)
		}
		expect(t, "took", time.Since(start), 10*time.Second)
		if err := <-r.result; err != nil {
			t.Errorf("Run returned %v", err)
		}
		expect(t, "durable", seqs(sink.took()), []uint64{1})
		expect(t, "done of it", l.cursor("a"), 2)
		expect(t, "no last cut", len(l.batches), 2)
		expect(t, "closes", sink.closes+dead.closes, 2)
		r.cancel(nil)
	})
}

func TestDrainEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		sink.before = func(ctx context.Context, _ int) error { <-ctx.Done(); return ctx.Err() }
		l.batch("t", 1)
		r := run(t, testConfig(sink.config("a")), l)
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		err := r.Drain(ctx)
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Drain returned %v", err)
		}
		expect(t, "error", err.Error(), "waiting for deliveries in progress (a): context deadline exceeded")
		r.end()
		expect(t, "dones", l.doneCount(), 0)
	})
}

func TestDrainBeforeRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		l.batch("t", 1)
		b, err := New(testConfig(sink.config("a")), l)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(b.Drain(t.Context()), b.Run(t.Context())); err != nil {
			t.Error(err)
		}
		expect(t, "tries", len(sink.tried()), 0)
		if err := b.Run(t.Context()); err == nil {
			t.Error("ran twice")
		}
	})
}

func TestConfigSaysAllThatIsWrong(t *testing.T) {
	sink := newFakeSink()
	good := sink.config("good")
	bad := SinkConfig{Guarantee: "often", Refused: "eat", Timeout: -1, Backoff: Backoff{Initial: 2, Max: 1, Multiplier: 0.5}}
	_, err := New(Config{Interval: -1, MaxBytes: -1, Sinks: []SinkConfig{good, good, bad}}, newFakeLog())
	want := `batcher: invalid interval -1ns: must be greater than 0
max bytes, max records and history must not be negative
sink "good": configured twice
sink "": the name is missing
sink "": the sink implementation is missing
sink "": invalid delivery guarantee "often": expected "at-most-once", "at-least-once" or "exactly-once"
sink "": invalid refused policy "eat": expected "block", "park", "drop" or "sink:NAME"
sink "": timeout and blocked retry must be greater than 0
sink "": invalid backoff: expected 0 < initial <= max
sink "": invalid backoff: expected multiplier >= 1 and jitter <= 1`
	if err == nil {
		t.Fatal("accepted")
	}
	expect(t, "error", err.Error(), want)
}

var update = flag.Bool("update", false, "write the golden files anew")
