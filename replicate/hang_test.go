package replicate

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/test/await"
)

// TestNoCallOutlivesItsContext: the disk hangs, and Raft's main loop waits for it. Raft answers no
// request, and takes none once its queue is full.
func TestNoCallOutlivesItsContext(t *testing.T) {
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
			result := make(chan error, 1)
			go func() { result <- call(ctx) }()
			// The disk hangs until all calls have returned.
			await.That(t, name+" to return", func() bool { return len(result) > 0 })
			cancel()
			err := <-result
			// Raft queues one hand-over, and refuses further ones at once.
			refused := name == "a hand-over" && errors.Is(err, raft.ErrEnqueueTimeout)
			if !refused && !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("%s, call %d: %v, want the error of its context", name, i, err)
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
