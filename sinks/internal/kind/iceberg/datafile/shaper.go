package datafile

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/parquet"
)

// shaper puts the values of a mapping's rows into the columns of the table. It implements
// format.Shaper, and serves one goroutine.
type shaper struct {
	*binding
	*partitioner
	matcher *typed.Matcher
	// values has one value for each column. It changes places with the cells of each row.
	values []typed.Value
	// text holds the bytes that were made for the current record.
	text, plain []byte
	// headers is the column for those of a bare record, or nil.
	headers       *column
	binaryHeaders bool
	// matched is true if the current row has something for a column.
	matched bool
	// former has those of its fields that have lost their column to a newer name.
	former []formerField
	// filler is nil without mapping.rest.
	filler    *tableRest
	inspector inspector
	facts     fieldFacts
	// checker is nil until a float column needs it.
	checker *parquet.Checker
}

func (b *binding) newShaper() *shaper {
	s := &shaper{binding: b, partitioner: newPartitioner(b.partitions), matcher: typed.NewMatcher(b.names), filler: b.newTableRest()}
	s.inspector.levels = map[*part]*level{}
	for _, c := range b.columns {
		if b.bare && c.cell == headersCell {
			s.headers, s.binaryHeaders = c, holdsBytes(c.field.Type)
		}
	}
	return s
}

// Shape fails with [ErrOutgrown] only if a survey of these rows would change the table.
func (s *shaper) Shape(rows []sinks.Row) (refused, err error) {
	if refused = byname.CheckSize(len(rows), len(s.columns)); refused != nil {
		return refused, nil
	}
	s.beginRecord()
	for i := range rows {
		row := &rows[i]
		if refused = s.place(row); refused == nil {
			refused = s.check(row)
		}
		if refused == nil && s.filler != nil {
			refused = s.fillRest(row)
		}
		switch {
		case refused == nil:
		case errors.Is(refused, ErrOutgrown):
			return nil, refused
		default:
			return sinks.InRow(refused, i, len(rows)), nil
		}
		s.endRow(row)
	}
	return nil, nil
}

func (s *shaper) beginRecord() {
	s.text = s.text[:0]
	if s.filler != nil {
		s.filler.Reset()
	}
}

// endRow gives a row its values. A field that has lost its column to a newer name counts as unused.
func (s *shaper) endRow(row *sinks.Row) {
	for _, f := range s.former {
		row.Fields = append(row.Fields, f.Field)
	}
	row.Cells, row.Columns, s.values = s.values, row.Columns[:0], row.Cells
}

// place fills values as the record has them. It leaves in Fields those that match no name.
func (s *shaper) place(row *sinks.Row) (refused error) {
	if s.bare {
		if refused = s.fillRecord(row); refused != nil {
			return refused
		}
	}
	if len(row.Cells) != len(s.cells) {
		return fmt.Errorf("the mapping produced %d columns, expected %d", len(row.Cells), len(s.cells))
	}
	values := slices.Grow(s.values[:0], len(s.columns))[:len(s.columns)]
	s.values, s.matched, s.former = values, !s.fields, s.former[:0]
	for i, c := range s.columns {
		v := &values[i]
		switch {
		case c.cell >= 0:
			*v = row.Cells[c.cell]
			s.matched = s.matched || (c.from.fromValue && (!v.IsNil() || (v.Class == typed.Null && !c.from.computed)))
		case c.isFlag:
			*v = typed.OfBool(row.Delete)
		case c.origin == timeColumn:
			*v = typed.Value{Class: typed.Int, Int: row.Record.Timestamp}
		case c.origin != "":
			*v = row.Origin(c.origin)
		default:
			*v = typed.Value{Class: typed.Absent}
		}
	}
	if !s.fields {
		return nil
	}
	s.noteCells(row)
	if s.filler != nil {
		return s.placeFieldsWithRest(row)
	}
	to, refused := s.matcher.Match(row.Fields)
	left := row.Fields[:0]
	for i, name := range to {
		if name >= len(values) {
			s.former = append(s.former, formerField{row.Fields[i], s.owners[name]})
		}
		switch f := &row.Fields[i]; {
		case f.Class == typed.Absent: // an excluded field of the record's key
		case name < 0:
			left = append(left, *f)
		case name < len(values), values[s.owners[name]].Class == typed.Absent: // an earlier name gives way
			values[s.owners[name]], s.matched = f.Value, true
			s.noteField(s.owners[name], f)
		}
	}
	row.Fields = left
	s.former = slices.DeleteFunc(s.former, func(f formerField) bool { return f.isKeptIn(values) })
	return refused
}

// formerField is a field that has the former name of a renamed column.
type formerField struct {
	typed.Field
	column int
}

// isKeptIn is false if the record also has the column's new name, with another value.
func (f *formerField) isKeptIn(values []typed.Value) bool {
	v := &values[f.column]
	return f.IsNil() || (v.Class == f.Class && v.Int == f.Int && v.Float == f.Float && bytes.Equal(v.Bytes, f.Bytes))
}

// check returns the reason to refuse a placed row, or [ErrOutgrown].
func (s *shaper) check(row *sinks.Row) (refused error) {
	unmatched := row.Fields
	if len(unmatched) > 0 && s.takesFields() {
		if slices.ContainsFunc(unmatched, func(f typed.Field) bool { return bringsColumn(&f) }) {
			return ErrOutgrown
		}
		if s.matched { // a field that is nil is not lost: its first value brings the column
			row.Fields = slices.DeleteFunc(unmatched, func(f typed.Field) bool { return f.IsNil() })
		}
	}
	switch {
	case !s.matched:
		return byname.NoMatch(unmatched)
	case row.Op == sinks.OpDelete && !s.marksDeletes:
		return errors.New("the event is a delete, but its row could not be distinguished from other rows; add an _op column to the table, or set addColumns = true")
	}
	if refused = s.checkNamesake(row.Fields); refused != nil {
		return refused
	}
	for i, c := range s.columns {
		v := &s.values[i]
		if c.field.Required && c.cell < 0 && !c.given.Load() {
			if v.Class == typed.Absent {
				c.missed.Store(true)
			} else {
				c.given.Store(true)
			}
		}
		if c.exact >= 0 && v.Class != typed.Absent { // an update replaces both columns, or neither
			s.values[c.exact] = typed.Value{}
		}
		switch {
		case refused != nil, v.IsNil():
		case c.usesExact:
			refused = s.admitWithExact(i)
		case c.usesRest:
			refused = s.admitWithRest(row, i)
		default:
			refused = s.admit(i, v)
		}
	}
	return refused
}

// admit prepares and guards a value that is not nil.
func (s *shaper) admit(i int, v *typed.Value) (refused error) {
	c := s.columns[i]
	if schema := s.schemaAt(i); schema != nil {
		if refused = s.followSchema(i, schema, v); refused != nil {
			return refused
		}
	}
	if c.members != nil && !s.fitOf(i).settled {
		return s.inspector.inspect(c.members, v)
	}
	if c.checks || c.wide != nil || (c.spells && v.Class == typed.Int) {
		refused = s.prepare(i, v)
	}
	if refused == nil && c.guarded != typed.Null && !v.IsNil() && !c.surelyHolds(v) && !s.isStatedFloat(i) {
		refused = s.guard(i, v)
	}
	if refused == nil && c.hasFixedForm && !v.IsNil() {
		refused = s.guardForm(i, v)
	}
	return refused
}

// prepare does for a value what package parquet does not.
func (s *shaper) prepare(i int, v *typed.Value) (refused error) {
	c := s.columns[i]
	if c.spells && !c.checks && v.Class == typed.Int { // the converter would allocate
		start := len(s.text)
		s.text = strconv.AppendInt(s.text, v.Int, 10)
		*v = typed.Value{Class: typed.Text, Checked: true, Bytes: s.text[start:]}
	}
	switch {
	case v.IsNil():
	case s.tooNarrow(i, v):
		if s.AddColumns {
			return ErrOutgrown
		}
		refused = fmt.Errorf("the number is too large; set addColumns = true to widen the column to %v", c.wide)
	case c.checks && c.from.Stated:
		refused = c.from.Convert(v)
	case c.checks && v.Class == typed.Text: // a schema's document
		refused = typed.Convert(&typed.Type{Class: typed.JSON}, &c.rules, v)
	}
	if refused != nil {
		return fmt.Errorf("column %q (%v): %w", c.field.Name, c.field.Type, refused)
	}
	return nil
}

func (s *shaper) fits(i int, v *typed.Value) bool {
	var err error
	s.plain, err = s.schema.Plain(s.plain[:0], i, v)
	return err == nil
}

// tooNarrow tells whether a value fits its column only once that is widened.
func (s *shaper) tooNarrow(i int, v *typed.Value) bool {
	c := s.columns[i]
	if c.wide == nil || v.IsNil() || (s.fits(i, v) && !s.widensForDigits(i, v)) {
		return false
	}
	_, err := c.widened.Plain(nil, 0, v)
	return err == nil
}

// widensForDigits tells whether a float column should grow for a value that it would round. It does
// if the value would otherwise go into the rest column, or if the value has a schema.
func (s *shaper) widensForDigits(i int, v *typed.Value) bool {
	if !s.AddColumns || (!s.columns[i].usesRest && s.schemaAt(i) == nil) {
		return false
	}
	if s.checker == nil {
		s.checker = s.schema.NewChecker()
	}
	return s.checker.Rounds(i, v)
}
