package icebergrows

import (
	"os"
	"testing"

	"github.com/apache/iceberg-go"
)

// LiveRows returns the rows that decode finds in the table's data files, without the deleted ones.
func LiveRows[R any](tb testing.TB, t *Table, decode func(file []byte) []R) (live []R) {
	tb.Helper()
	deleted := t.deletedRows(tb)
	for _, entry := range t.Entries {
		f := entry.DataFile()
		if f.ContentType() != iceberg.EntryContentData {
			continue
		}
		content, err := os.ReadFile(Path(f.FilePath()))
		check(tb, err)
		for i, row := range decode(content) {
			if !deleted[position{Path: f.FilePath(), Row: int64(i)}] {
				live = append(live, row)
			}
		}
	}
	return live
}
