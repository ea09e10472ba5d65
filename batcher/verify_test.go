package batcher

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/record"
)

// TestALeaderThatIsCutOffBeginsNothing: FAULTS 21. The lead is verified before a destination is
// opened, before it gets a batch, and before the batch is durable there.
func TestALeaderThatIsCutOffBeginsNothing(t *testing.T) {
	const lease = 500 * time.Millisecond
	for asked, want := range map[int]struct{ opens, tries int }{1: {0, 0}, 2: {1, 0}, 3: {1, 1}} {
		t.Run(fmt.Sprint("at question ", asked), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, sink := newFakeLog("a"), newFakeSink()
				n := 0
				l.onVerify = func(context.Context) error {
					n++
					if n < asked {
						return nil
					}
					time.Sleep(lease) // nobody answers
					return fmt.Errorf("verifying: %w", record.ErrLeadLost)
				}
				l.batch("t", 1)
				r := run(t, testConfig(sink.config("a")), l)
				if err := <-r.result; !errors.Is(err, record.ErrLeadLost) {
					t.Errorf("Run returned %v", err)
				}
				r.cancel(nil)
				expect(t, "opens", sink.opens, want.opens)
				expect(t, "tries", len(sink.tried()), want.tries)
				expect(t, "batches made durable", len(sink.took()), 0)
				expect(t, "dones", l.doneCount(), 0)
			})
		})
	}
}

// TestAMajorityThatIsSlowIsNoFailure: nothing is given up, and no sink is blamed.
func TestAMajorityThatIsSlowIsNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		l.onVerify = func(ctx context.Context) error {
			select {
			case <-time.After(10 * time.Second):
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		}
		l.batch("t", 1)
		r := run(t, testConfig(sink.config("a")), l)
		pass(time.Minute)
		expect(t, "tries", len(sink.tried()), 1)
		expect(t, "cursor", l.cursor("a"), 2)
		expect(t, "failures", r.state("a").Retries, 0)
		r.end()
	})
}

func TestASinkCanVerifyTheLead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, sink := newFakeLog("a"), newFakeSink()
		l.batch("t", 1)
		r := run(t, testConfig(sink.config("a")), l)
		pass(time.Minute)
		r.end()
		l.onVerify = func(context.Context) error { return record.ErrLeadLost }
		if err := sink.batch.Verify(t.Context()); !errors.Is(err, record.ErrLeadLost) {
			t.Errorf("Verify returned %v", err)
		}
	})
}
