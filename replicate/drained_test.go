package replicate

import (
	"context"
	"errors"
	"testing"
	"time"

	"forebay/internal/base/hold"
)

// TestADrainSeesTheBlockInFlightAndAdmitsNoOther: HARD-CASES 131.
func TestADrainSeesTheBlockInFlightAndAdmitsNoOther(t *testing.T) {
	t.Parallel()
	l := start(t, testConfig(t, t.TempDir(), newMemStore()))
	l.bases("a")
	acknowledging, acknowledged := context.WithCancel(t.Context())
	defer acknowledged()
	l.must(l.term.Append(t.Context(), seal(t, "a", 0, 1, 10), func(error) { <-acknowledging.Done() }))
	l.must(l.term.SetDrained(t.Context(), true))
	if reason, _ := l.term.Held(); reason != hold.Drain || !l.term.Appending() {
		t.Fatalf("held by %q, appending: %v", reason, l.term.Appending())
	}
	acknowledged()
	l.eventually("the block's outcome", func() bool { return !l.term.Appending() })

	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	if err := l.term.Append(ctx, seal(t, "a", 1, 1, 10), func(error) {}); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("an append to a drained lane gives %v", err)
	}
	l.must(l.term.SetDrained(t.Context(), false))
	l.mustAppend(seal(t, "a", 1, 1, 10))
}
