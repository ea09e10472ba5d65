package mapping

import (
	"bytes"
	"slices"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks"
)

// document reads the fields of the current record.
type document struct {
	scanner jsonscan.Scanner
	matcher *typed.Matcher
	// origins lists the columns that say where a row came from.
	origins []int
}

// HasFields implements [sinks.RowsMapper].
func (p *Program) HasFields() bool { return p.config.HasFields() }

// takeFields gives the fields of the row's value to the mapping's columns, and leaves the others
// in Row.Fields. A row that deletes has the fields of the record's key.
func (p *Program) takeFields(row *sinks.Row) (err error) {
	d := &p.doc
	d.scanner.Reset()
	if row.Delete {
		row.Fields, _ = d.scanner.Object(row.Fields, row.Record.Key)
	} else if row.Fields, err = d.scanner.Object(row.Fields, bytes.TrimPrefix(row.Value, []byte("\ufeff"))); err != nil {
		return err
	}
	if len(p.names) == 0 {
		return nil
	}
	if d.matcher == nil {
		names := slices.Clone(p.names)
		for i, name := range names {
			if sinks.OriginKind(name) != "" {
				names[i], d.origins = "", append(d.origins, i)
			}
		}
		d.matcher = typed.NewMatcher(names)
	}
	to, err := d.matcher.Match(row.Fields)
	left := row.Fields[:0]
	for i, column := range to {
		if column < 0 {
			left = append(left, row.Fields[i])
		} else {
			row.Cells[column] = row.Fields[i].Value
		}
	}
	row.Fields = left
	for _, i := range d.origins {
		row.Cells[i] = row.Origin(p.names[i])
	}
	return err
}
