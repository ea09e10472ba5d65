package datafile

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/internal/kind/iceberg/datafile/partition"
)

// Preview shows each row as it would be stored in a table that was created from that row alone. If
// the table is partitioned, each line begins with the partition and a tab.
func (w *Writer) Preview() sinks.Preview {
	rows := w.layout.rowsFor(nil)
	if rows.Keyed && len(rows.KeyNames) == 0 {
		rows.KeyNames = []string{"(identifier field)"}
	}
	return sinks.Preview{
		Mapper: w.layout.mapper, Rows: &rows, Line: newPreviewer(w.layout).line,
		Caveat: "this preview does not read the table, so each row is shown as it would be stored in a new table. " +
			"The actual table may omit fields, convert or refuse values, and be partitioned differently",
	}
}

type previewer struct {
	*layout
	// last is the shaper for the table of the previous row.
	last *shaper
}

func newPreviewer(l *layout) *previewer {
	own := *l
	own.keyless = true
	return &previewer{layout: &own}
}

// deleteLine appends the line for a delete, which shows the values that identify the row.
func (p *previewer) deleteLine(dst []byte, row *sinks.Row) []byte {
	dst = append(dst, "delete"...)
	for i := range row.Cells {
		if v := &row.Cells[i]; !v.IsNil() {
			dst = envelope.AppendJSON(fmt.Appendf(dst, " %s=", p.cells[i].Name), v)
		}
	}
	for i := range row.Fields {
		if f := &row.Fields[i]; f.Class != typed.Absent {
			dst = envelope.AppendJSON(fmt.Appendf(dst, " %s=", f.Name), &f.Value)
		}
	}
	if p.SoftDelete != "" {
		dst = fmt.Appendf(dst, " %s=true", p.SoftDelete)
	}
	return append(dst, '\n')
}

// hideUnchanged removes the fields whose values an upsert would copy from the stored row, and sets
// such cells to null.
func hideUnchanged(row *sinks.Row) {
	row.Fields = slices.DeleteFunc(row.Fields, func(f typed.Field) bool { return f.Class == typed.Unchanged })
	for i := range row.Cells {
		if row.Cells[i].Class == typed.Unchanged {
			row.Cells[i] = typed.Value{}
		}
	}
}

func (p *previewer) line(dst []byte, row *sinks.Row) ([]byte, error) {
	if p.deleteVersion.Skips(row.Record) {
		return dst, nil
	}
	if row.Delete {
		return p.deleteLine(dst, row), nil
	}
	if p.Upserts() {
		hideUnchanged(row)
	}
	found := p.newPlanner(nil, true)
	found.add(row)
	table, err := found.propose()
	if err == nil {
		table, err = p.withMembers(table, *row)
	}
	if err != nil {
		return dst, err
	}
	if p.last == nil || !p.last.table.writesLike(table) {
		b, err := p.bind(table)
		if err != nil {
			return dst, err
		}
		p.last = b.newShaper()
	}
	s, rows := p.last, []sinks.Row{*row}
	refused, err := s.Shape(rows)
	*row = rows[0]
	if err = cmp.Or(refused, err); err != nil {
		return dst, err
	}
	key, err := s.Append(nil, row)
	if err != nil {
		return dst, err
	}
	place, err := partition.FromKey(s.partitions, key)
	if err != nil {
		return dst, err
	}
	folder := place.Folder
	if folder != "" {
		folder += "/\t"
	}
	line, err := s.schema.Show([]byte(folder), row)
	if err != nil {
		return dst, err
	}
	return append(dst, line...), nil
}

// withMembers returns the new table with the struct members that addColumns would add for the row.
func (p *previewer) withMembers(table *Table, row sinks.Row) (*Table, error) {
	isNested := func(f iceberg.NestedField) bool { return partsOf(f.Type) != nil }
	if !p.AddColumns || !p.fields || !slices.ContainsFunc(table.Schema.Fields(), isNested) {
		return table, nil
	}
	b, err := p.bind(table)
	if err != nil {
		return nil, err
	}
	found := p.newPlanner(b, true)
	found.add(&row)
	grown, err := found.propose()
	return cmp.Or(grown, table), err
}
