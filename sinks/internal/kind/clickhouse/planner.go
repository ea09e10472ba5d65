package clickhouse

import (
	"cmp"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/internal/typed/infer"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/mapped"
)

// cellSurvey sums up the values of a mapping's columns.
type cellSurvey struct {
	mapping mapped.Mapping
	cells   []infer.Column
}

func newCellSurvey(m sinks.Mapper) cellSurvey {
	described := mapped.Describe(m)
	return cellSurvey{mapping: described, cells: make([]infer.Column, len(described.Columns))}
}

func (s *cellSurvey) addCell(row *sinks.Row, i int) {
	s.cells[i].Add(&row.Cells[i], row.KindOf(i, s.mapping.Columns[i].Expression != ""))
	s.cells[i].Key = s.cells[i].Key || (i < len(row.Taken) && row.Taken[i].Key)
}

// columnOf returns the column for one of the mapping's. Its kind is "" if nothing tells it.
func (s *cellSurvey) columnOf(i int) newColumn {
	cell := s.mapping.Columns[i]
	c := newColumn{name: cell.Name, values: s.cells[i].Values}
	switch {
	case cell.Kind != "any":
		c.values.Kind, c.values.Connect = cell.Kind, false
	case cell.Rules.Unit == typed.Days:
		c.values = infer.Values{Kind: sinks.KindDate}
	case cell.Rules.Unit != "", cell.Name == timestampColumn && c.values.Kind == "":
		c.values = infer.Values{Kind: sinks.KindMicros}
	}
	return c
}

// survey finds what a table lacks for some rows.
type survey struct {
	cellSurvey
	schema *schema
	table  *table
	fields infer.Fields
	// wider has by column the type to which it may grow, or nil. narrow marks those that must.
	wider  []*widerType
	narrow []bool
	// writer checks whether a type holds a value, and spelled is its buffer.
	writer  writer
	spelled []byte
}

func newSurvey(s *schema, t *table, m sinks.Mapper) *survey {
	v := &survey{
		cellSurvey: newCellSurvey(m), schema: s, table: t, writer: writer{nulls: defaultNulls, lenient: true},
		wider: make([]*widerType, len(t.columns)), narrow: make([]bool, len(t.columns)),
	}
	v.fields.Apart = func(string) bool { return true }
	keys := s.keyColumns()
	for i := range t.columns {
		if c := &t.columns[i]; c.stated == nil && !slices.Contains(keys, c.name) {
			v.wider[i] = c.widest(t.decodes)
		}
	}
	return v
}

func (s *survey) add(row *sinks.Row) {
	t := s.table
	if _, err := t.place(row); err != nil {
		return // the record will be refused
	}
	for _, i := range t.lacking {
		s.addCell(row, i)
	}
	if t.matchesFields() {
		s.fields.Add(t.unused)
	}
	s.writer.scanner.Reset()
	for i, wider := range s.wider {
		if wider != nil && !s.narrow[i] {
			s.narrow[i] = s.needs(&t.columns[i], wider.kind, &t.values[i])
		}
	}
}

// needs tells whether only a wider type holds a value.
func (s *survey) needs(c *column, wider *kind, v *typed.Value) bool {
	if c.kind.form == date {
		return v.Class == typed.Local || v.Class == typed.Time
	}
	holds := func(k *kind) bool {
		if k.form == scalar && !k.isFloat() { // it refuses what it would round, so nothing needs spelling
			converted := *v
			return typed.Convert(&k.Type, &c.rules, &converted) == nil
		}
		s.writer.lost = false
		spelled, err := s.writer.append(s.spelled[:0], k, &c.rules, new(*v))
		s.spelled = spelled
		return err == nil && !s.writer.lost
	}
	return (v.IsNumber() || (v.Class == typed.JSON && c.kind.form == list)) && !holds(c.kind) && holds(wider)
}

// newColumns returns the columns to add, and the fields that can get none.
func (s *survey) newColumns() (columns []newColumn, unstored []string) {
	for _, i := range s.table.lacking {
		if c := s.columnOf(i); c.values.Kind != "" {
			c.field = c.name
			columns = append(columns, c)
		}
	}
	for _, f := range s.fields.Columns() {
		switch existing := s.schema.column(f.Name); {
		case f.Kind == "" && !f.Connect, existing != nil && existing.isComputed():
		case byname.CheckName(f.Name) != nil || len(s.schema.columns)+len(columns) >= byname.MaxColumns:
			unstored = append(unstored, f.Name)
		default:
			if s.table.rest != nil { // it gets the values of other types
				f.Kind = cmp.Or(f.First, f.Kind)
			}
			columns = append(columns, newColumn{name: s.freeName(f.Name, columns), values: f.Values, field: f.Name})
		}
	}
	return columns, unstored
}

// freeName is [byname.FreeName] for a server that tells upper from lower case, and for which a
// column a.b also takes the name a.
func (s *survey) freeName(name string, added []newColumn) string {
	var taken []string
	for _, c := range s.schema.columns {
		taken = append(taken, c.Name)
	}
	for _, c := range added {
		taken = append(taken, c.name)
	}
	takesName := func(other string) bool { return strings.HasPrefix(other+".", name+".") }
	for isReserved(name) || slices.ContainsFunc(taken, takesName) {
		name += "_"
	}
	return name
}

// isReserved tells whether the sink or the server gives a column of this name its own values.
func isReserved(name string) bool {
	return sinks.OriginKind(name) != "" ||
		slices.Contains([]string{timestampColumn, givenField, "_row_exists", "_block_number", "_block_offset"}, name)
}
