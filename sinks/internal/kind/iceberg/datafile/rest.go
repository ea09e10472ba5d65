package datafile

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/rest"
	"forebay/sinks/parquet"
)

// checkRest checks what the settings say about the column of mapping.rest.
func (l *layout) checkRest() error {
	if l.rest == nil {
		return nil
	}
	switch c := l.cells[l.rest.Index]; {
	case originOf(c.Name) != "" || slices.Contains(reserved(), strings.ToLower(c.Name)):
		return fmt.Errorf(`mapping.rest is %q, which is a reserved name in an Iceberg table; choose a different name, such as "_rest"`, c.Name)
	case c.partitions:
		return badKey("partitionBy", "cannot partition by %q, because it is the mapping.rest column; partition by other columns", c.Name)
	case c.typ != iceberg.StringType{}:
		return badKey("types."+c.Name, `must be "string", because this is the mapping.rest column`)
	}
	return nil
}

// isRest tells whether a cell of the mapping is its rest column.
func (l *layout) isRest(cell int) bool { return l.rest != nil && cell == l.rest.Index }

// bindRest checks the table's rest column, and marks the columns that may use it.
func (b *binding) bindRest() error {
	if b.rest == nil {
		return nil
	}
	for _, c := range b.columns {
		f := c.field
		optional := !f.Required && !c.key && !c.version && !b.table.identifiesWithin(f)
		if !b.isRest(c.cell) {
			c.usesRest = b.rest.TakesMisfits && optional && originOf(f.Name) == "" && c.origin == ""
		} else if !optional || !f.Type.Equals(iceberg.StringType{}) {
			return fmt.Errorf("the mapping.rest column %q must be an optional string that is not used for partitioning. "+
				"Delivery is on hold until you alter the table or choose a different column", f.Name)
		}
	}
	return nil
}

// identifiesWithin tells whether a field or one of its members identifies a row or a partition.
func (t *Table) identifiesWithin(f iceberg.NestedField) bool {
	if inner, ok := f.Type.(*iceberg.StructType); ok {
		return slices.ContainsFunc(inner.FieldList, t.identifiesWithin)
	}
	return t.identifiesBy(f.ID)
}

// tableRest is what a shaper needs to fill the rest column.
type tableRest struct {
	rest.Filler
	column  int
	checker *parquet.Checker
	// lenient matches the fields of a row in which some are ambiguous. folded holds its names.
	lenient *typed.Matcher
	folded  map[string]bool
	// fieldNames has the field that has filled each column of the current row.
	fieldNames [][]byte
	// displaced lists the row's fields that match a column and do not get it. They bring no new
	// one, which would be just as ambiguous.
	displaced []typed.Field
}

// newTableRest returns nil without mapping.rest.
func (b *binding) newTableRest() *tableRest {
	if b.rest == nil || b.schema == nil {
		return nil
	}
	r := &tableRest{
		column:  slices.IndexFunc(b.columns, func(c *column) bool { return b.isRest(c.cell) }),
		checker: b.schema.NewChecker(), fieldNames: make([][]byte, len(b.columns)),
		lenient: typed.NewMatcher(b.names), folded: map[string]bool{},
	}
	r.lenient.SkipAmbiguous = true
	for _, name := range b.names {
		r.folded[typed.Fold(name)] = true
	}
	return r
}

// RestFiller lets package format retry a record, and count its misfits. It needs mapping.rest.
func (s *shaper) RestFiller() *rest.Filler { return &s.filler.Filler }

// placeFieldsWithRest is the end of place. It drops no field, and refuses no ambiguous one.
func (s *shaper) placeFieldsWithRest(row *sinks.Row) (refused error) {
	r := s.filler
	r.displaced = r.displaced[:0]
	to, ambiguous := s.matcher.Match(row.Fields)
	if ambiguous != nil {
		to, refused = r.lenient.Match(row.Fields)
	}
	left := row.Fields[:0]
	for i, name := range to {
		switch f := &row.Fields[i]; {
		case f.Class == typed.Absent: // an excluded field of the record's key
		case name >= 0:
			s.placeField(f, name)
		case ambiguous != nil && r.folded[typed.Fold(string(f.Name))]:
			r.displaced = append(r.displaced, *f)
		default:
			left = append(left, *f)
		}
	}
	row.Fields = left
	s.matched = true
	return refused
}

// placeField gives a field to the column of a name. An earlier name gives way.
func (s *shaper) placeField(f *typed.Field, name int) {
	r, at := s.filler, s.owners[name]
	switch {
	case s.values[at].Class == typed.Absent, string(f.Name) == string(r.fieldNames[at]):
	case name >= len(s.values):
		r.displaced = append(r.displaced, *f)
		return
	default:
		r.displaced = append(r.displaced, typed.Field{Name: r.fieldNames[at], Value: s.values[at]})
	}
	s.values[at], r.fieldNames[at] = f.Value, f.Name
	s.noteField(at, f)
}

// admitWithRest is admit for a column that gives its misfits to the rest column.
func (s *shaper) admitWithRest(row *sinks.Row, i int) (refused error) {
	c, v := s.columns[i], &s.values[i]
	original, whole := *v, false
	switch refused = s.admit(i, v); {
	case errors.Is(refused, ErrOutgrown):
		return refused
	case refused == nil && c.guarded == typed.Bool && c.from.typ == nil && v.IsNumber():
		*v = typed.Value{}
	case refused == nil:
		*v, whole = s.filler.Fit(s.filler.checker, i, v)
		whole = whole && (!c.checks || !c.from.Rounds(&original))
	case c.guarded == typed.Float && s.filler.checker.Rounds(i, v):
		// The column keeps the nearest float.
	default:
		*v = typed.Value{}
	}
	if whole {
		return nil
	}
	name := s.filler.fieldNames[i]
	if c.cell >= 0 {
		name = rest.NameOf(row, c.cell, c.from.Name)
	}
	return s.filler.AddMisfit(i, name, &original)
}

// fillRest ends a checked row.
func (s *shaper) fillRest(row *sinks.Row) (refused error) {
	row.Fields = append(row.Fields, s.filler.displaced...)
	if s.AddColumns {
		row.Fields = slices.DeleteFunc(row.Fields, func(f typed.Field) bool { return f.IsNil() })
	}
	s.values[s.filler.column], refused = s.filler.EndRow(row.Fields)
	return refused
}
