package planning

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/rest"
	"forebay/sinks/internal/tabular"
	"forebay/sinks/internal/transform"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Filler puts the values of a mapping's rows into the columns of one table. It is used for one pass
// over a batch, by the goroutine that reads the batch.
type Filler struct {
	layout *sqlmodel.Layout
	table  *sqlmodel.Table
	watch  *typed.Watch
	binder *tabular.Binder
	// flag is [sqlmodel.Table.FlagColumn].
	flag int
	// rest is nil without mapping.rest.
	rest *restColumn

	// The remaining fields are used only if the mapping sets fields or unwrap.

	// cells describes the mapping's columns. awaited lists the cells whose table column is created
	// only with their first value.
	cells   []tabular.Cell
	awaited []int
	// keyFields lists the columns of an upsert's key that fields fill.
	keyFields []int
	// unseen lists the columns that fields can fill, but whose field no record has had yet.
	unseen []int
	// given marks the columns whose field some record has had. missed marks the NOT NULL columns
	// for which a row was refused because it had no value.
	given, missed []bool
	// unstored collects the fields whose values no column has stored.
	unstored record.Findings
	// leftOut lists the unstored fields of the current record, which may still be refused.
	leftOut [][]byte
	// absences is nil unless the sink warns of the columns that it resets.
	absences *absences
	// spellings is nil unless the table has columns for two spellings of a field.
	spellings *spellingCheck
	// marksDeletes is true if the table has a column for the operation.
	marksDeletes bool
	// narrowErrors has the refusal of each column that has been too narrow for a value.
	narrowErrors map[int]error
	// outgrown is true once a row has needed a change that addColumns allows.
	outgrown bool
	// wants lists the changes that rows have needed since the last call of TakeWants. wanted also
	// contains the earlier changes, so that each is listed only once.
	wants  []Want
	wanted map[Want]bool
	schemaCheck
}

// maxWants limits the changes that a filler remembers, because records can have arbitrary fields.
const maxWants = 4096

// Want is a change to the table that addColumns allows.
type Want struct {
	// Subject is the [Change.Subject].
	Subject string
	// Optional is true if the row can be stored without the change.
	Optional bool
}

func (f *Filler) want(w Want) {
	f.outgrown = f.outgrown || !w.Optional
	if f.wanted[w] {
		return
	}
	if f.wanted == nil || len(f.wanted) == maxWants {
		f.wanted, f.wants = map[Want]bool{}, nil // an audit never collects them
	}
	w.Subject = strings.Clone(w.Subject)
	f.wanted[w] = true
	f.wants = append(f.wants, w)
}

// wantWider notes a value that only a wider type of its column can store.
func (f *Filler) wantWider(c *sqlmodel.Column) {
	if f.layout.Target.AddColumns {
		f.want(Want{Subject: c.Name})
	}
}

// schemaCheck is what a filler finds as it compares the events' schemas and keys with its table.
type schemaCheck struct {
	// kinds has, for each column, the schema's kind that was last compared with the column.
	kinds []string
	// keys lists the key columns, if the table's key is compared with the key of the events.
	keys []int
	// narrow is true if addColumns should widen a column.
	narrow bool
	// rounded marks the columns that have a finding about rounded values.
	rounded []bool
	// findings has the first finding for each combination of code and column.
	findings []Finding
}

func (s *schemaCheck) note(f Finding) {
	isSame := func(known Finding) bool { return known.Code == f.Code && known.Column == f.Column }
	if !slices.ContainsFunc(s.findings, isSame) {
		s.findings = append(s.findings, f)
	}
}

// NewFiller returns the filler of a table. The table's columns may change until the first row.
func NewFiller(l *sqlmodel.Layout, t *sqlmodel.Table) *Filler { return &Filler{layout: l, table: t} }

// start derives the filler's state from the table's columns, unless it has already done so.
func (f *Filler) start() {
	if f.watch == nil {
		f.bindColumns()
	}
}

func (f *Filler) bindColumns() {
	l, t := f.layout, f.table
	described := describe(l, t)
	f.binder = tabular.NewBinder(described)
	f.cells = described.Cells
	f.awaited = described.MissingCells()
	f.flag = t.FlagColumn()
	f.rest = newRestColumn(l, t)
	f.absences = newAbsences(l, t)
	f.spellings = newSpellingCheck(l, t)

	n := len(t.Columns)
	f.given = make([]bool, n)
	f.missed = make([]bool, n)
	f.kinds = make([]string, n)
	f.rounded = make([]bool, n)
	watched := make([]typed.Watched, n)
	for i := range t.Columns {
		c := &t.Columns[i]
		watched[i] = typed.Watched{
			Name: c.Name, Class: c.Class, Rules: c.Rules, ClockDigits: c.ReadsClockDigits(), Rest: sqlmodel.IsRest(c), Reads: l.ReadsOf(c),
		}
		if c.Key && comparesKeys(l, t) {
			f.keys = append(f.keys, i)
		}
		if takesField := described.Columns[i].Field != ""; takesField {
			f.unseen = append(f.unseen, i)
		}
		f.marksDeletes = f.marksDeletes || sqlmodel.SameName(c.Name, sinks.OpColumn)
	}
	f.findKeyFields()
	f.watch = typed.NewWatch(watched)
}

// findKeyFields sets keyFields. It must be called again if the table's key changes.
func (f *Filler) findKeyFields() {
	f.keyFields = nil
	for i := range f.table.Columns {
		c := &f.table.Columns[i]
		if c.Key && f.table.Mode == sqlmodel.Upsert && describeColumn(c).Field != "" {
			f.keyFields = append(f.keyFields, i)
		}
	}
}

// appendRow appends one unconverted value for each column. An error refuses the record.
func (f *Filler) appendRow(dst []typed.Value, from *sinks.Row, deletes bool) ([]typed.Value, error) {
	f.start()
	cells, err := from.Typed()
	if want := len(f.layout.Columns); err == nil && len(cells) != want {
		err = fmt.Errorf("the mapping produced %d columns, expected %d", len(cells), want)
	}
	if err != nil {
		return dst, err
	}
	at := len(dst)
	if f.layout.HasFields {
		dst = slices.Grow(dst, len(f.table.Columns))[:at+len(f.table.Columns)]
		err = f.place(dst[at:], from, deletes)
	} else {
		dst = append(append(dst, cells...), make([]typed.Value, len(f.layout.Flag))...)
		err = f.leaveOutUnpinned(from.Fields)
	}
	if err == nil && !deletes {
		if f.flag >= 0 { // so that it does not count as a column that nothing fills
			dst[at+f.flag] = typed.OfBool(false)
		}
		f.watch.Row(dst[at:])
		f.absences.count(dst[at:])
		if f.spellings != nil {
			f.spellings.note(from)
		}
	}
	return dst, err
}

// Report reports how the rows have used the columns and fields. A column with a default counts as
// filled, even if no record had a value for it.
func (f *Filler) Report(ctx context.Context) {
	f.watch.Report(ctx)
	var defaults record.Findings
	if f.layout.Pattern == nil {
		defaults.Table = sqlmodel.StoredNames(f.table.Stored)
	}
	for _, c := range f.table.Columns {
		if sqlmodel.BindingOf(&c).Cell == 0 && !c.MarksDeleted && sqlmodel.StoredOf(&c).HasDefault {
			defaults.NoteColumn(c.Name, record.ColumnUse{Filled: true})
		}
	}
	record.NoteFindings(ctx, &defaults)
}

// place fills values from a row of a mapping with fields. An error refuses the record.
func (f *Filler) place(values []typed.Value, from *sinks.Row, deletes bool) error {
	if err := f.binder.Place(values, from); err != nil {
		return err
	}
	if f.rest != nil {
		f.binder.Rest.Reset()
	}
	if err := f.checkMaskedKey(); err != nil {
		return err
	}
	f.noteGiven()
	if !deletes {
		if err := f.leaveOut(from); err != nil {
			return err
		}
		f.compareKeyTexts(from.Record.Key)
	}
	if f.keys != nil {
		if err := f.checkKey(from); err != nil {
			return err
		}
	}
	if deletes {
		return nil
	}
	if f.rest == nil && !f.isMatched(from) {
		return byname.NoMatch(from.Fields)
	}
	if from.Op == sinks.OpDelete && !f.marksDeletes {
		return errors.New(`the event is a delete, but its row would be indistinguishable from other rows: set mode = "upsert", or add an _op column to the table`)
	}
	return nil
}

func (f *Filler) checkMaskedKey() error {
	for _, column := range f.keyFields {
		if source := f.binder.Sources[column]; source != nil && source.Masked {
			return transform.MaskedKey(f.table.Columns[column].Name)
		}
	}
	return nil
}

func (f *Filler) noteGiven() {
	remaining := f.unseen[:0]
	for _, column := range f.unseen {
		if f.binder.Sources[column] != nil {
			f.given[column] = true
		} else {
			remaining = append(remaining, column)
		}
	}
	f.unseen = remaining
}

func (f *Filler) compareKeyTexts(key []byte) {
	for _, column := range f.keys {
		if source := f.binder.Sources[column]; source != nil {
			f.compareKeyText(&f.table.Columns[column], source, key)
		}
	}
}

// isMatched reports whether the record's value has filled a column, or a cell that will get one.
func (f *Filler) isMatched(row *sinks.Row) bool {
	isFilled := func(cell int) bool { return f.cells[cell].IsFilled(&row.Cells[cell]) }
	return f.binder.Matched || slices.ContainsFunc(f.awaited, isFilled)
}

// leaveOut handles the cells and fields of a row that have no column, and notes the columns that
// addColumns should add for them. An error refuses the record.
func (f *Filler) leaveOut(row *sinks.Row) error {
	for _, cell := range f.awaited {
		name, v := f.cells[cell].Name, &row.Cells[cell]
		if v.IsNil() {
			continue
		}
		f.want(Want{Subject: name})
		if err := f.keepAside(&typed.Field{Name: rest.NameOf(row, cell, name), Value: *v}); err != nil {
			return err
		}
	}
	f.binder.DropAwaited()
	for i := range f.binder.Unmatched {
		field := &f.binder.Unmatched[i]
		if field.Class == typed.Absent { // the mapping excludes this field of the key
			continue
		}
		if mayAdd(f.layout, f.table, field.Name) {
			f.want(Want{Subject: string(field.Name)})
		}
		if err := f.keepAside(field); err != nil {
			return err
		}
	}
	return nil
}

// keepAside stores a field in the rest column, or notes that it is lost. An error refuses the record.
func (f *Filler) keepAside(field *typed.Field) error {
	l := f.layout
	f.watch.Unused(field.Name)
	if f.rest != nil {
		return f.binder.Keep(field.Name, &field.Value)
	}
	if field.IsNil() || f.watch.Reads(field.Name) {
		return nil
	}
	if bykey.LosesToFlag(field, l.Target.SoftDelete) {
		return bykey.FieldNamedLikeFlag(l.Target.SoftDelete)
	}
	f.leftOut = append(f.leftOut, field.Name)
	return nil
}

// endRecord must be called after the last row of a record. It notes the record's unstored fields,
// unless the record was refused.
func (f *Filler) endRecord(refused bool) {
	for i := 0; i < len(f.leftOut) && !refused; i++ {
		f.unstored.NoteUnused(f.leftOut[i])
	}
	f.leftOut = f.leftOut[:0]
}

// mayAdd reports whether addColumns can add a column for a field.
func mayAdd(l *sqlmodel.Layout, t *sqlmodel.Table, field []byte) bool {
	return l.Target.AddColumns && len(t.Columns) < l.MaxColumns() && l.CheckColumnName(string(field)) == nil
}
