package datafile

import (
	"cmp"

	"forebay/sinks"
)

// Preview shows each row in the table that the sink would make of it alone. A line begins with its
// partition and a tab, if there is one.
func (w *Writer) Preview() sinks.Preview {
	return sinks.Preview{
		Mapper: w.layout.mapper, Rows: &sinks.Rows{ColumnsOnly: !w.layout.bare, FillsRest: true}, Line: (&previewer{layout: w.layout}).line,
		Caveat: "the table is not asked, so each row is shown as a new table would take it. " +
			"The real one may leave out fields, convert or refuse values, and have other partitions",
	}
}

type previewer struct {
	*layout
	// last serves the table of the last row.
	last *shaper
}

func (p *previewer) line(dst []byte, row *sinks.Row) ([]byte, error) {
	found := p.newSurvey(nil)
	found.previews = true
	found.add(row)
	table, err := found.propose()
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
	*row, err = rows[0], cmp.Or(refused, err)
	if err != nil {
		return dst, err
	}
	key, err := s.Append(nil, row)
	if err != nil {
		return dst, err
	}
	_, folder, err := s.partitionOf(key)
	if err != nil {
		return dst, err
	}
	if folder != "" {
		folder += "/\t"
	}
	line, err := s.schema.Show([]byte(folder), row)
	if err != nil {
		return dst, err
	}
	return append(dst, line...), nil
}
