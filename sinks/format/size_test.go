package format_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	pq "github.com/parquet-go/parquet-go"

	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/sinktest"
)

// A codec finds repeated values only within a page. Here each of 80 columns has 60 KB.
func TestManyColumnsDoNotMakeSmallPages(t *testing.T) {
	m, value := sinks.Mapping{Fields: "json", Columns: []sinks.Column{{Name: "unique", Value: `string(1000 + offset) + repeat("x", 900)`}}}, ""
	for i := range 80 {
		m.Columns = append(m.Columns, sinks.Column{Name: fmt.Sprint("c", i)})
		value += fmt.Sprintf(`,"c%d":%q`, i, strings.Repeat("x", 200))
	}
	b := sinktest.NewBatch(1, 1, recordsOf(slices.Repeat([]string{"{" + value[1:] + "}"}, 300)...))
	useCores(t, 4)
	for _, path := range []string{"", "{topic}"} {
		cfg := format.Config{Format: format.Parquet, Compression: format.Snappy, Mapper: compile(t, m), Layout: format.Layout{Path: path}}
		files, refused := write(t, newFormat(t, cfg), b)
		if len(files) != 1 {
			t.Fatalf("%d files; refused %v", len(files), refused)
		}
		for _, content := range files {
			file, err := pq.OpenFile(bytes.NewReader(content), int64(len(content)))
			must(t, err)
			bounds, err := file.RowGroups()[0].ColumnChunks()[0].ColumnIndex()
			must(t, err)
			if bounds.NumPages() != 2 || file.NumRows() != 300 || bounds.MaxValue(0).String() > bounds.MinValue(1).String() {
				t.Errorf("path %q: %d rows in %d pages, want 300 in 2, in order", path, file.NumRows(), bounds.NumPages())
			}
		}
	}
}
