package replicate

import (
	"errors"
	"testing"

	"forebay/replicate/state"
)

func TestPostsWaitForTheUpgrade(t *testing.T) {
	cfg := testConfig(t, t.TempDir(), newMemStore())
	cfg.Readable = state.Version(2).Allows
	l := start(t, cfg)
	if err := l.term.TakesPosts(); !errors.Is(err, state.ErrTooNew) {
		t.Errorf("a cluster of 0.2 is said to take posts: %v", err)
	}
	if err := l.term.Append(t.Context(), samplePosted(), func(error) { t.Error("it was proposed") }); !errors.Is(err, state.ErrTooNew) {
		t.Errorf("a posted block gave %v", err)
	}
}
