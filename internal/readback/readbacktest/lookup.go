package readbacktest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/readback"
	"forebay/internal/record"
)

// FindsByKey checks that [readback.Abilities.FindKeyed] returns the same rows as a scan for the keys
// that the batches write. It reports whether it could compare them, which requires the sink's reader
// to have that ability and every write to have a locator.
func FindsByKey(t testing.TB, sink readback.Source, batches ...record.Batch) (isLocated bool) {
	t.Helper()
	var rows [2][]string
	for i, scans := range []bool{true, false} {
		r, err := sink.ReadBack(t.Context())
		if err == nil {
			rows[i], isLocated, err = rowsOfKeys(t.Context(), r, batches, scans)
			r.Close()
		}
		if err != nil {
			t.Fatalf("reading the rows of the keys (by a scan: %t): %v", scans, err)
		}
		if !isLocated {
			return false
		}
	}
	if diff := cmp.Diff(rows[0], rows[1]); diff != "" {
		t.Errorf("a lookup by key returns other rows than a scan (-scan +lookup):\n%s", diff)
	}
	return true
}

// rowsOfKeys describes the stored rows of the keys that the batches write, in sorted order.
func rowsOfKeys(ctx context.Context, reader readback.Reader, batches []record.Batch, scans bool) (rows []string, isLocated bool, err error) {
	abilities := readback.AbilitiesOf(reader)
	if abilities.FindKeyed == nil {
		return nil, false, nil
	}
	abilities.UseLocators()
	r := abilities.Keyed
	keys := locatedKeys{}
	isLocated = true
	err = eachWrite(ctx, r, batches, func(_ *record.Record, w *readback.Write) {
		isLocated = isLocated && w.Locator.Key != ""
		if !slices.Contains(keys[w.Key.Digest], w.Locator) {
			keys[w.Key.Digest] = append(keys[w.Key.Digest], w.Locator)
		}
	})
	if err != nil || !isLocated {
		return nil, false, err
	}
	add := func(row *readback.KeyedRow) error {
		if keys[row.Key.Digest] != nil {
			rows = append(rows, fmt.Sprintf("key %x, version %x, values %x, totals %q", row.Key, row.Version, digestOf(*row), row.Totals))
		}
		return nil
	}
	if scans {
		err = r.ScanKeyed(ctx, add)
	} else {
		err = abilities.FindKeyed(ctx, keys.groups, add)
	}
	slices.Sort(rows)
	return rows, true, err
}

// locatedKeys has the distinct locators for each [readback.Key.Digest].
type locatedKeys map[uint64][]readback.Locator

// groups implements [readback.Locators].
func (l locatedKeys) groups(each func(table string, keys []string) error) error {
	const groupSize = 500
	for digests := range slices.Chunk(slices.Sorted(maps.Keys(l)), groupSize) {
		byTable := map[string][]string{}
		for _, digest := range digests {
			for _, locator := range l[digest] {
				byTable[locator.Table] = append(byTable[locator.Table], locator.Key)
			}
		}
		for table, keys := range byTable {
			if err := each(table, keys); err != nil {
				return err
			}
		}
	}
	return nil
}
