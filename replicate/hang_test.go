package replicate

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// TestNoCallOutlivesItsContext: the disk hangs, and Raft's main loop waits for it. Raft answers no
// request, and takes none once its queue is full.
func TestNoCallOutlivesItsContext(t *testing.T) { synctest.Test(t, noCallOutlivesItsContext) }

func noCallOutlivesItsContext(t *testing.T) {
	store := newMemStore()
	l := start(t, testConfig(t, t.TempDir(), store))
	l.bases("a")
	release := store.hold()
	defer release()
	outcomes := make(chan error, blockSlots)
	for i := range int64(blockSlots) {
		if err := l.term.Append(t.Context(), seal(t, "a", i, 1, 10), func(err error) { outcomes <- err }); err != nil {
			t.Fatal(err)
		}
	}
	for name, call := range map[string]func(context.Context) error{
		"a question for the lead": l.term.Verify,
		"a value":                 func(ctx context.Context) error { return l.term.Set(ctx, "k", "v") },
		"a change of members":     func(ctx context.Context) error { return l.Learn(ctx, l.cfg.self()) },
		"a hand-over":             func(ctx context.Context) error { return l.HandOver(ctx, "") },
	} {
		for i := range 2 * controlSlots {
			ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
			began := time.Now()
			err := call(ctx)
			cancel()
			if took := time.Since(began); err == nil || took > time.Millisecond {
				t.Fatalf("%s, call %d: %v after %s", name, i, err, took)
			}
		}
	}
	release()
	for range blockSlots {
		if err := <-outcomes; err != nil {
			t.Error(err)
		}
	}
	if err := l.term.Verify(t.Context()); errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
}
