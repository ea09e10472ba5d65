package audit

import (
	"testing"

	"forebay/internal/readback"
)

// The continuous audit sees only a few batches, so the row's version may come from before all of them.
func TestASnapshotWithoutAVersionIsComparedWithAnOlderRow(t *testing.T) {
	const snapshotValue, staleValue, otherValue = 1, 2, 3
	keptVersion := readback.Cell{Keeps: true, Open: true}
	snapshot := &change{effect: effect{Cells: []readback.Cell{{Digest: snapshotValue}, keptVersion}}}
	stale := &change{offset: 1, effect: effect{Version: "20", Cells: []readback.Cell{{Digest: staleValue}, {Digest: 20}}}}
	for name, test := range map[string]struct {
		stored  uint64
		changes []*change
		want    outcome
	}{
		"applied":                       {snapshotValue, []*change{snapshot}, same},
		"ignored":                       {otherValue, []*change{snapshot}, rowChanged},
		"followed by an outdated event": {snapshotValue, []*change{snapshot, stale}, olderRow},
	} {
		f := fold{row: &storedRow{version: "30", cells: []uint64{test.stored, 30}}, rows: 1}
		for _, c := range test.changes {
			f.add(c)
		}
		if got := f.outcome(); got != test.want {
			t.Errorf("%s: got outcome %d, want %d", name, got, test.want)
		}
	}
}
