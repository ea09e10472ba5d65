package upserts

import (
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"forebay/internal/readback"
	"forebay/internal/record"
)

// applySnapshot applies a snapshot event without a version as the sinks do.
func (m modelTable) applySnapshot(n int, w readback.Write, later record.Superseded) {
	if w.Version = m[w.Exact].version; w.Version == "" || later.Columns == 0 {
		m.apply(n, w, 0)
	}
}

// The stored version holds back all writes but the last, so a snapshot that a rewind applied regardless
// of that version would undo them.
func TestARewindWithSnapshotsReproducesTheTable(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		soft := rapid.Bool().Draw(t, "soft")
		writes := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) readback.Write {
			if rapid.IntRange(0, 2).Draw(t, "snapshot") == 0 {
				return readback.Write{Columns: 3, Flags: readback.KeepsVersion | readback.Unordered | readback.Whole}
			}
			w := drawWrite(t, false, soft)
			w.Exact = 0
			return w
		}), 1, 8).Draw(t, "writes")
		for n := range writes {
			if w := &writes[n]; !w.Is(readback.KeepsVersion | readback.Deletes) {
				w.Version = readback.VersionOf(int64(n))
			}
		}
		deliver := func(table modelTable, plan []record.Superseded) modelTable {
			for n, w := range writes {
				if w.Is(readback.KeepsVersion) && !plan[n].Whole {
					table.applySnapshot(n, w, plan[n])
				} else if !plan[n].Whole {
					table.apply(n, w, 0)
				}
			}
			return table
		}
		plan := make([]record.Superseded, len(writes))
		want := deliver(modelTable{}, plan)
		var later successors
		for n, w := range slices.Backward(writes) {
			plan[n] = later.precede(item{Write: w, role: Repeated})
		}
		for name, table := range map[string]modelTable{"the stored table": maps.Clone(want), "an empty table": {}} {
			got := deliver(table, plan)
			if row, exists := got[0]; exists && soft && want[0].version == "" {
				row.version = "" // a soft delete that found no row the first time leaves its version now
				got[0] = row
			}
			if !maps.Equal(got, want) {
				t.Fatalf("rewinding %s gives %v, want %v", name, got, want)
			}
		}
	})
}
