package datafile

import (
	"errors"
	"fmt"
	"slices"
	"strconv"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/kind/iceberg/datafile/partition"
	"forebay/sinks/internal/tabular"
	"forebay/sinks/parquet"
)

// shaper converts the rows of a mapping into rows of the table. The shared binder assigns the
// values to columns, and the shaper checks them against Iceberg's types. It implements
// format.Shaper, and is not safe for concurrent use.
type shaper struct {
	*binding
	*partition.Partitioner
	binder *tabular.Binder
	// values contains one value for each column. endRow swaps it with the row's cells to avoid a
	// copy.
	values []typed.Value
	// text stores the bytes that were generated for the current record. plain is a scratch buffer.
	text, plain []byte
	// headers is the column for the headers of a record without a mapping, or nil.
	headers       *column
	binaryHeaders bool
	// timeColumns lists the columns that get the record's timestamp.
	timeColumns []int
	// restColumn is the index of the rest column. It is only valid if hasRest returns true.
	restColumn int
	inspector  inspector
	// schemaFits caches the results of fitOf.
	schemaFits map[columnSchema]schemaFit
	recoder    recoder
	// checker is nil until a float column or the rest column needs it.
	checker *parquet.Checker
}

func (b *binding) newShaper() *shaper {
	s := &shaper{binding: b, Partitioner: partition.NewPartitioner(b.partitions), binder: tabular.NewBinder(b.describe())}
	s.inspector.levels = map[*part]*level{}
	s.restColumn = slices.IndexFunc(b.columns, func(c *column) bool { return b.isRest(c.cell) })
	for i, c := range b.columns {
		if b.storesRawRecord && c.cell == headersCell {
			s.headers = c
			s.binaryHeaders = holdsBytes(c.field.Type)
		}
		if c.origin == timeColumn {
			s.timeColumns = append(s.timeColumns, i)
		}
	}
	return s
}

// Shape converts the rows of one record in place. It returns [ErrOutgrown] only if planning these
// rows would change the table.
func (s *shaper) Shape(rows []sinks.Row) (refused, err error) {
	if refused = byname.CheckSize(len(rows), len(s.columns)); refused != nil {
		return refused, nil
	}
	s.beginRecord()
	for i := range rows {
		refused = s.shapeRow(&rows[i])
		if errors.Is(refused, ErrOutgrown) {
			return nil, refused
		}
		if refused != nil {
			return sinks.InRow(refused, i, len(rows)), nil
		}
		s.endRow(&rows[i])
	}
	return nil, nil
}

// shapeRow returns the reason to refuse a row, or [ErrOutgrown].
func (s *shaper) shapeRow(row *sinks.Row) (refused error) {
	if refused = s.place(row); refused != nil {
		return refused
	}
	if refused = s.check(row); refused != nil || !s.hasRest() {
		return refused
	}
	return s.fillRest()
}

func (s *shaper) beginRecord() {
	s.text = s.text[:0]
	if s.hasRest() {
		s.binder.Rest.Reset()
	}
}

// endRow replaces the cells of a row with the table's values, and its fields with those that no column
// has received.
func (s *shaper) endRow(row *sinks.Row) {
	row.Fields = append(row.Fields[:0], s.binder.Unmatched...)
	row.Fields = append(row.Fields, s.binder.Displaced...)
	row.Columns = row.Columns[:0]
	row.Cells, s.values = s.values, row.Cells
}

// place assigns the row's values to the columns in s.values, without converting them.
func (s *shaper) place(row *sinks.Row) (refused error) {
	if s.storesRawRecord {
		if refused = s.fillRecord(row); refused != nil {
			return refused
		}
	}
	if len(row.Cells) != len(s.cells) {
		return fmt.Errorf("the mapping produced %d columns, expected %d", len(row.Cells), len(s.cells))
	}
	s.values = slices.Grow(s.values[:0], len(s.columns))[:len(s.columns)]
	if refused = s.binder.Place(s.values, row); refused != nil {
		return refused
	}
	for _, i := range s.timeColumns {
		s.values[i] = typed.Value{Class: typed.Int, Int: row.Record.Timestamp}
	}
	if s.flag >= 0 {
		s.values[s.flag] = typed.OfBool(row.Delete)
	}
	return nil
}

// check returns the reason to refuse a placed row, or [ErrOutgrown].
func (s *shaper) check(row *sinks.Row) (refused error) {
	if refused = s.checkFields(row); refused != nil {
		return refused
	}
	for i, c := range s.columns {
		v := &s.values[i]
		if c.field.Required && c.cell < 0 && !c.wasPresent.Load() {
			if v.Class == typed.Absent {
				c.wasMissing.Store(true)
			} else {
				c.wasPresent.Store(true)
			}
		}
		if c.exact >= 0 && v.Class != typed.Absent { // an update replaces both columns, or neither
			s.values[c.exact] = typed.Value{}
		}
		if refused != nil || v.IsNil() { // the loop continues, to see all required columns
			continue
		}
		switch {
		case c.usesExact:
			refused = s.admitWithExact(i)
		case c.usesRest:
			refused = s.admitWithRest(i)
		default:
			refused = s.admit(i, v)
		}
	}
	return refused
}

// checkFields examines which fields of a placed row have a column.
func (s *shaper) checkFields(row *sinks.Row) (refused error) {
	addsColumns := len(s.binder.Unmatched) > 0 && s.addsFieldColumns()
	if addsColumns && tabular.AnyNeedsColumn(s.binder.Unmatched) {
		return ErrOutgrown
	}
	fillsTable := !s.fields || s.hasRest() || s.binder.Matched
	if !fillsTable {
		return byname.NoMatch(s.binder.Unmatched)
	}
	if row.Op == sinks.OpDelete && !s.marksDeletes {
		return errors.New("the event is a delete, but its row could not be distinguished from other rows; add an _op column to the table, or set addColumns = true")
	}
	if addsColumns {
		s.binder.DropAwaited()
	}
	return s.checkNamesake(s.binder.Unmatched)
}

// admit prepares a non-nil value for column i. It returns the reason to refuse the row, or
// [ErrOutgrown].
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
	needsFormatting := c.formatsIntegers && v.Class == typed.Int
	if c.checksMappedType || c.wide != nil || needsFormatting {
		refused = s.prepare(i, v)
	}
	isGuarded := refused == nil && c.guarded != typed.Null && !v.IsNil()
	if isGuarded && !c.surelyFits(v) && !s.isStatedFloat(i) {
		refused = s.guard(i, v)
	}
	if refused == nil && c.hasFixedForm && !v.IsNil() {
		refused = s.guardForm(i, v)
	}
	return refused
}

// prepare performs the conversions and checks that package parquet does not.
func (s *shaper) prepare(i int, v *typed.Value) (refused error) {
	c := s.columns[i]
	if c.formatsIntegers && !c.checksMappedType && v.Class == typed.Int { // the converter would allocate
		start := len(s.text)
		s.text = strconv.AppendInt(s.text, v.Int, 10)
		*v = typed.Value{Class: typed.Text, Checked: true, Bytes: s.text[start:]}
	}
	if v.IsNil() {
		return nil
	}
	switch {
	case s.tooNarrow(i, v):
		if s.AddColumns {
			return ErrOutgrown
		}
		refused = fmt.Errorf("the number is too large; set addColumns = true to widen the column to %v", c.wide)
	case c.checksMappedType && c.from.Stated:
		refused = c.from.Convert(v)
	case c.checksMappedType && v.Class == typed.Text: // the field's schema declares a JSON document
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

// tooNarrow reports whether a value fits column i only after the column is widened.
func (s *shaper) tooNarrow(i int, v *typed.Value) bool {
	c := s.columns[i]
	if c.wide == nil || v.IsNil() {
		return false
	}
	if s.fits(i, v) && !s.widensForDigits(i, v) {
		return false
	}
	_, err := c.widened.Plain(nil, 0, v)
	return err == nil
}

// widensForDigits reports whether a float column should be widened for a value that it would round.
// That is the case if the value has a schema, or would otherwise be stored in the rest column.
func (s *shaper) widensForDigits(i int, v *typed.Value) bool {
	if !s.AddColumns || (!s.columns[i].usesRest && s.schemaAt(i) == nil) {
		return false
	}
	return s.valueChecker().Rounds(i, v)
}

func (s *shaper) valueChecker() *parquet.Checker {
	if s.checker == nil {
		s.checker = s.schema.NewChecker()
	}
	return s.checker
}
