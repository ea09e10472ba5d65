package replicate

import (
	"slices"
	"testing"
)

func TestRangesThatTheStateHasForgotten(t *testing.T) {
	t.Parallel()
	l := start(t, testConfig(t, t.TempDir(), newMemStore()))
	l.bases("a", "b")
	l.mustAppend(seal(t, "a", 0, 3, 10))
	l.mustAppend(seal(t, "b", 0, 2, 10))
	l.mustAppend(seal(t, "a", 3, 4, 10))
	l.must(l.term.CutOpenBatch(t.Context()))
	l.mustAppend(seal(t, "a", 7, 5, 10))

	info, _ := l.term.Batch(1)
	want := info.Ranges
	info.Ranges = nil
	if got, err := l.term.lane.RangesOf(t.Context(), info); err != nil || len(got) != 2 || !slices.Equal(got, want) {
		t.Errorf("the summaries give %v, %v; want %v", got, err, want)
	}
	if uncut, last := l.term.Uncut(); last != 1 || uncut[0].Next != 7 || uncut[1].Next != 2 {
		t.Errorf("after batch %d come %v", last, uncut)
	}
}
