package model

import (
	"strings"
	"testing"

	"forebay/internal/record"
)

// The seeds of a plain run must have posts, and repeats that only the state machine stops.
func TestSeedsHavePosts(t *testing.T) {
	accepted, repeats := 0, 0
	for seed := uint64(2); seed < quickSeeds; seed += 8 {
		w := newWorld(seed, None)
		w.play()
		for i, e := range w.oracle.entries {
			switch out := w.oracle.outcomes[i]; {
			case !record.IsPosted(e.data):
			case ok(out):
				accepted++
			case strings.Contains(out.Err.Error(), "idempotency key"):
				repeats++
			}
		}
	}
	if accepted == 0 || repeats == 0 {
		t.Errorf("%d posts were accepted, and %d refused as repeats", accepted, repeats)
	}
}
