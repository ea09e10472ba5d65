package rowview

import (
	"bytes"
	"context"
	"math"

	"github.com/apache/iceberg-go"

	"forebay/internal/readback"
	"forebay/sinks/internal/kind/iceberg/datafile/stats"
	"forebay/sinks/internal/kind/iceberg/tablefile"
	"forebay/sinks/parquet"
)

// Find does the work of [readback.Viewer.Find]. It reads only the newest data files.
func (t *Table) Find(ctx context.Context, store *tablefile.Store, rows []*readback.RowView) (found readback.Found, err error) {
	columns, err := columnsOf(t.stored.Shape())
	if err != nil || len(rows) == 0 {
		return found, err
	}
	enough, wanted := int64(readback.NewestRows), func(iceberg.DataFile) bool { return true }
	if t.upserts {
		enough = math.MaxInt64
		if order := t.keyed.OrderOfPart(0); order != nil {
			wanted = stats.MayContain(t.keyed.KeyIDs()[0], t.firstParts(rows), order)
		}
	}
	files, areAll, err := store.Newest(ctx, t.stored, enough, wanted)
	found.IsMutable, found.IsExhaustive = t.upserts, t.upserts && areAll
	found.IsEmpty = !t.upserts && areAll && len(files) == 0
	found.Limit = "they could not be paired with the rows of the newest data files; the connector may not have committed them yet"
	keys := map[string]bool{}
	for _, row := range rows {
		keys[row.Locator] = true
	}
	for i := 0; i < len(files) && err == nil; i++ {
		var last [][]byte
		share := max(readback.NewestRows/len(files), leastShare)
		err = store.ReadRows(ctx, t.stored, files[i], columns.schema, func(row *parquet.StoredRow) error {
			if !t.upserts {
				last = append(last[max(0, len(last)+1-share):], bytes.Clone(row.Packed))
			} else if key := t.keyed.KeyOf(nil, row.Packed); keys[string(key)] {
				found.Rows = append(found.Rows, readback.RowView{Key: keyOf(key), Values: columns.valuesOf(row.Packed)})
			}
			return nil
		})
		for _, packed := range last {
			found.Rows = append(found.Rows, readback.RowView{Values: columns.valuesOf(packed)})
		}
	}
	return found, err
}

// leastShare is the number of last rows that are kept of each file, even if there are many files.
const leastShare = 500

// firstParts returns the value that each row has in the first column of the key.
func (t *Table) firstParts(rows []*readback.RowView) (values [][]byte) {
	for _, row := range rows {
		values = append(values, t.keyed.Part([]byte(row.Locator), 0))
	}
	return values
}
