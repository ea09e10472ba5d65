package planning

import (
	"cmp"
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
	"forebay/sinks/internal/envelope"
	"forebay/sinks/internal/rest"
	"forebay/sinks/internal/transform"
	"forebay/sinks/sqlsink/internal/model"
)

// Filler puts the values of a mapping's rows into the columns of one table. It serves one reading
// of a batch, on the goroutine that reads.
type Filler struct {
	layout *model.Layout
	table  *model.Table
	watch  *typed.Watch
	// cells has the column for each of the mapping's, or -1 for one that awaits its first value.
	cells []int
	// flag is [model.Table.FlagColumn].
	flag int

	// The rest is used only under fields.
	matcher *typed.Matcher
	origins []originColumn
	// fields has for each column the field that fills it in the current row, if that is known.
	fields []*typed.Field
	// rest is nil without mapping.rest.
	rest *restFiller
	// given marks the columns whose field some record has had. missed marks those for whose NULL a
	// row was refused.
	given, missed []bool
	// unstored has the fields with a value that no column has got.
	unstored record.Findings
	// leftOut has those of the current record, which may yet be refused.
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
	// wants lists the changes that rows have called for, until TakeWants returns them.
	// wanted has all of them.
	wants  []Want
	wanted map[Want]bool
	schemaCheck
}

// maxWants bounds the wants of a filler, because records may choose their fields.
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
		f.wanted, f.wants = map[Want]bool{}, nil // an audit never looks at them
	}
	w.Subject = strings.Clone(w.Subject)
	f.wanted[w] = true
	f.wants = append(f.wants, w)
}

// wantWider notes a value that only a wider type of its column can store.
func (f *Filler) wantWider(c *model.Column) {
	if f.layout.Target.AddColumns {
		f.want(Want{Subject: c.Name})
	}
}

// schemaCheck is what a filler finds as it compares the events' schemas and keys with its table.
type schemaCheck struct {
	// kinds has the kind that was last compared with each column.
	kinds []string
	// keys lists the columns of the key, if that is compared.
	keys []int
	// narrow is true if addColumns should widen a column.
	narrow bool
	// rounded marks the columns that have a finding about rounded values.
	rounded []bool
	// findings has the first one of each code and column.
	findings []Finding
}

func (s *schemaCheck) note(f Finding) {
	isSame := func(known Finding) bool { return known.Code == f.Code && known.Column == f.Column }
	if !slices.ContainsFunc(s.findings, isSame) {
		s.findings = append(s.findings, f)
	}
}

type originColumn struct {
	index int
	name  string
}

// NewFiller returns the filler of a table. The table's columns may change until the first row.
func NewFiller(l *model.Layout, t *model.Table) *Filler { return &Filler{layout: l, table: t} }

// start derives the filler's state from the table's columns, unless it has already done so.
func (f *Filler) start() {
	if f.watch == nil {
		f.bindColumns()
	}
}

func (f *Filler) bindColumns() {
	l, t := f.layout, f.table
	n := len(t.Columns)
	f.matcher = newMatcher(l, t)
	f.given = make([]bool, n)
	f.missed = make([]bool, n)
	f.cells = slices.Repeat([]int{-1}, len(l.Columns))
	f.flag = t.FlagColumn()
	f.fields = make([]*typed.Field, n)
	f.kinds = make([]string, n)
	f.rounded = make([]bool, n)
	f.absences = newAbsences(l, t)
	f.spellings = newSpellingCheck(l, t)
	f.rest = newRestFiller(l, t)
	watched := make([]typed.Watched, n)
	for i, c := range t.Columns {
		watched[i] = typed.Watched{Name: c.Name, Class: c.Class, Rules: c.Rules, ClockDigits: c.ReadsClockDigits(), Rest: model.IsRest(&c)}
		watched[i].Reads = l.ReadsOf(&c)
		if model.BindingOf(&c).Cell > 0 {
			f.cells[model.BindingOf(&c).Cell-1] = i
		}
		if c.Key && comparesKeys(l, t) {
			f.keys = append(f.keys, i)
		}
		f.marksDeletes = f.marksDeletes || model.SameName(c.Name, sinks.OpColumn)
		if byname.IsOrigin(c.Name) && model.BindingOf(&c).Expression == "" {
			f.origins = append(f.origins, originColumn{i, model.LowerASCII(c.Name)})
		}
	}
	f.watch = typed.NewWatch(watched)
}

// fieldOfCell returns the field that a column of the mapping has taken as it is. It returns nil if
// there is none, or if the field says no more than the column.
func fieldOfCell(l *model.Layout, row *sinks.Row, cell int) *typed.Field {
	if name, renames := strings.CutPrefix(model.BindingOf(&l.Columns[cell]).Expression, "row."); renames {
		return cmp.Or(envelope.Find(row.Fields, name), envelope.Find(row.Taken, name))
	}
	if model.BindingOf(&l.Columns[cell]).Expression != "" || cell >= len(row.Taken) || row.Taken[cell].Name == nil {
		return nil
	}
	return &row.Taken[cell]
}

// appendRow appends one value for each column, as the record has it. An error refuses the record.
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
		for range f.table.Columns {
			dst = append(dst, typed.Value{Class: typed.Absent})
		}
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

// Report passes on the findings. A column that has got its default was not nil.
func (f *Filler) Report(ctx context.Context) {
	f.watch.Report(ctx)
	var defaults record.Findings
	if f.layout.Pattern == nil {
		defaults.Table = model.StoredNames(f.table.Stored)
	}
	for _, c := range f.table.Columns {
		if model.BindingOf(&c).Cell == 0 && !c.MarksDeleted && model.StoredOf(&c).HasDefault {
			defaults.NoteColumn(c.Name, record.ColumnUse{Filled: true})
		}
	}
	record.NoteFindings(ctx, &defaults)
}

func (f *Filler) place(values []typed.Value, from *sinks.Row, deletes bool) error {
	to, err := f.matcher.Match(from.Fields)
	if err != nil {
		return err
	}
	clear(f.fields)
	if f.rest != nil {
		f.rest.Reset()
	}
	matched, err := f.placeCells(values, from, deletes)
	if err != nil {
		return err
	}
	for i, column := range to {
		switch {
		case column >= len(values):
		case column >= 0:
			if from.Fields[i].Masked && f.table.Columns[column].Key && f.table.Mode == model.Upsert {
				return transform.MaskedKey(f.table.Columns[column].Name)
			}
			f.fields[column] = &from.Fields[i]
			values[column], matched, f.given[column] = from.Fields[i].Value, true, true
		case !deletes:
			if err := f.leaveOut(&from.Fields[i]); err != nil {
				return err
			}
		}
	}
	for _, o := range f.origins {
		values[o.index] = from.Origin(o.name)
	}
	for _, i := range f.keys {
		if f.fields[i] != nil && !deletes {
			f.compareKeyText(&f.table.Columns[i], f.fields[i], from.Record.Key)
		}
	}
	if f.keys != nil {
		if err := f.checkKey(from); err != nil {
			return err
		}
	}
	switch {
	case deletes:
	case !matched && f.rest == nil:
		return byname.NoMatch(from.Fields)
	case from.Op == sinks.OpDelete && !f.marksDeletes:
		return errors.New(`the event is a delete, but its row would be indistinguishable from other rows: set mode = "upsert", or add an _op column to the table`)
	}
	return nil
}

// placeCells places the mapping's columns, and tells whether the record's value has filled one.
func (f *Filler) placeCells(values []typed.Value, from *sinks.Row, deletes bool) (matched bool, err error) {
	for cell, column := range f.cells {
		c, v := &f.layout.Columns[cell], &from.Cells[cell]
		matched = matched || (model.BindingOf(c).FromValue && (!v.IsNil() || (v.Class == typed.Null && model.BindingOf(c).Expression == "")))
		switch {
		case column >= 0:
			values[column] = *v
			f.fields[column] = fieldOfCell(f.layout, from, cell)
		case !v.IsNil() && !deletes:
			f.want(Want{Subject: c.Name})
			if err := f.keepAside(&typed.Field{Name: rest.NameOf(from, cell, c.Name), Value: *v}); err != nil {
				return false, err
			}
		}
	}
	return matched, nil
}

// leaveOut takes a field that has no column. An error refuses the record.
func (f *Filler) leaveOut(field *typed.Field) error {
	l := f.layout
	if field.Class == typed.Absent || (l.Target.AddColumns && field.IsNil() && field.Kind == "") {
		return nil // its first value brings the column
	}
	if mayAdd(l, f.table, field.Name) {
		f.want(Want{Subject: string(field.Name)})
	}
	return f.keepAside(field)
}

// keepAside stores a field in the rest column, or notes that it is lost. An error refuses the record.
func (f *Filler) keepAside(field *typed.Field) error {
	l := f.layout
	f.watch.Unused(field.Name)
	if f.rest != nil {
		return f.rest.Add(field.Name, &field.Value)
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

// endRecord follows the last row of a record.
func (f *Filler) endRecord(refused bool) {
	for i := 0; i < len(f.leftOut) && !refused; i++ {
		f.unstored.NoteUnused(f.leftOut[i])
	}
	f.leftOut = f.leftOut[:0]
}

// mayAdd tells whether addColumns gives a table a column for a field.
func mayAdd(l *model.Layout, t *model.Table, field []byte) bool {
	return l.Target.AddColumns && len(t.Columns) < l.MaxColumns() && l.CheckColumnName(string(field)) == nil
}
