package lasttables

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	"forebay/sinks/internal/crosstest"
)

// files is a directory with a subdirectory for each story.
type files struct {
	t           *testing.T
	format, dir string
}

func startFiles(format string) func(*testing.T) destinationFactory {
	return func(*testing.T) destinationFactory {
		return func(t *testing.T) destination { return files{t, format, t.TempDir()} }
	}
}

func (f files) location() string { return f.dir }

func (f files) prepare(p *plan) settings {
	dir := filepath.Join(f.dir, p.Name)
	must(f.t, os.Mkdir(dir, 0o700)) // a sink that cannot open does not create it
	s := settings{"dir": quote(dir), "format": quote(f.format)}
	if f.format == "csv" {
		s.setText("formulas", []string{"keep", "escape"}[p.variant%2])
		return settings{"file": s.inline()}
	}
	hasSchemas := p.Mapping.Unwrap != "" || p.Mapping.DecodesFields()
	if p.Rough && hasSchemas && len(p.Mapping.Columns) > 0 && p.variant%3 > 0 {
		s["addColumns"] = "true"
	}
	takesSchemas := s["addColumns"] != "" || (hasSchemas && len(p.Mapping.Columns) == 0) || p.Mapping.Schema != nil
	if takesSchemas && p.Mapping.Unwrap == "" && p.Seed%2 == 0 {
		s["nested"] = "true"
	}
	types := typeTable{
		"int": {"INT64", "INT32", "DOUBLE"}, "float": {"DOUBLE", "DECIMAL(12,2)"}, "decimal": {"DECIMAL(6,2)", "DOUBLE", "INT64"},
		"string": {"STRING", "BYTES"}, "rest": {"JSON"}, "date": {"DATE"}, "timestamp": {"TIMESTAMP", "DATE"}, "int[]": {"LIST<INT32>"},
	}
	s.setTable("types", types.byName(p.typed))
	return settings{"file": s.inline()}
}

// read includes the name of each file and the position of each row.
func (f files) read(p *plan) (found content) {
	all := crosstest.Files(f.t, filepath.Join(f.dir, p.Name))
	for _, name := range slices.Sorted(maps.Keys(all)) {
		switch filepath.Ext(name) {
		case ".csv":
			header, rows, _ := strings.Cut(string(all[name]), "\n")
			found.definition = append(found.definition, fmt.Sprintf("header %s %q", name, header))
			for i, line := range slices.Collect(strings.Lines(rows)) {
				found.rows = append(found.rows, fmt.Sprintf("row %s %d %q", name, i, line))
			}
		case ".parquet":
			found.definition = append(found.definition, numbered("schema "+name, parquetSchema(f.t, all[name]))...)
			for i, row := range crosstest.ParquetRows(f.t, all[name]) {
				found.rows = append(found.rows, fmt.Sprintf("row %s %d %v", name, i, row))
			}
		}
	}
	return found
}

// parquetSchema returns a line for each column or group, with its types, repetition and field id.
func parquetSchema(t *testing.T, content []byte) string {
	file, err := parquet.OpenFile(bytes.NewReader(content), int64(len(content)))
	must(t, err)
	var b strings.Builder
	var describe func(c *parquet.Column)
	describe = func(c *parquet.Column) {
		for _, part := range c.Columns() {
			typ := part.Type().String()
			if part.Leaf() {
				typ += fmt.Sprintf(" as %v(%d)", part.Type().Kind(), part.Type().Length())
			}
			fmt.Fprintf(&b, "%q %s id=%d optional=%t repeated=%t\n", part.Path(), typ, part.ID(), part.Optional(), part.Repeated())
			describe(part)
		}
	}
	describe(file.Root())
	return b.String()
}
