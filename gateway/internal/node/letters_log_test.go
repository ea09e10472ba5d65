package node_test

import (
	"fmt"
	"slices"
	"testing"

	"forebay/gateway/internal/node"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/record"
)

// TestTheLogOfAStoppedNodeShowsLetters reads the log as `wal cat --batch` and `wal verify` do.
func TestTheLogOfAStoppedNodeShowsLetters(t *testing.T) {
	t.Parallel()
	dir := node.LaneWithALetter(t)
	lane, err := waltool.OpenLane(dir)
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	all := waltool.Selection{ByBatch: true, LastBatch: 1 << 62, Before: 1 << 62, LastOffset: 1 << 62}
	err = lane.Records(t.Context(), &all, func(_ uint64, _, sink string, r *record.Record) error {
		got = append(got, fmt.Sprintf("%s %q %d", r.Value, sink, len(r.Headers)))
		return nil
	})
	if want := []string{`value-0 "" 0`, `value-1 "" 0`, `value-1 "dead" 3`}; err != nil || !slices.Equal(got, want) {
		t.Errorf("the log has %q: %v", got, err)
	}
	if v, err := waltool.Verify(t.Context(), waltool.Target{Dir: dir}, noMeter{}); err != nil || len(v.Damage) > 0 || v.Batches < 2 {
		t.Errorf("verifying the log: %+v, %v", v, err)
	}
}

type noMeter struct{}

func (noMeter) Show(int64, int64) {}
func (noMeter) End()              {}
