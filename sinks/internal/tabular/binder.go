package tabular

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/internal/rest"
)

// Binder puts the values of one row after another into the columns of a table. Its exported fields
// describe the row of the last call to [Binder.Place], and are valid only as long as that row.
type Binder struct {
	// Sources has, for each column, the field that has supplied its value. It is nil if the value
	// has another origin, or if the mapping has not kept the field.
	Sources []*typed.Field
	// Matched is true if the record's value has filled a column.
	Matched bool
	// Unmatched lists the fields without a column, in their order. The caller may remove some.
	Unmatched []typed.Field
	// Displaced lists the fields that match a column but have lost it to another field. A new column
	// would not help them, because it would be just as ambiguous.
	Displaced []typed.Field
	// Rest is nil without mapping.rest. The caller resets it before each record.
	Rest *rest.Filler

	table Table
	row   *sinks.Row
	// cellColumns lists the columns that have a Cell, and otherColumns all the others.
	cellColumns                 []cellColumn
	otherColumns, originColumns []int
	// renames has, for each cell, the field that its expression merely reads, or "".
	renames    []string
	hasRenames bool
	matcher    *typed.Matcher
	// ambiguity is nil unless ambiguous fields are displaced.
	ambiguity *ambiguity
	// losers lists the fields that have lost their column to another of its names.
	losers []loser
}

type cellColumn struct{ cell, column int }

type ambiguity struct {
	// lenient matches a row that the binder's own matcher has rejected.
	lenient *typed.Matcher
	// folded has the folded names of the columns.
	folded map[string]bool
}

type loser struct {
	field  *typed.Field
	column int
}

// NewBinder returns a binder that keeps the slices of t. The caller must not change them afterwards.
func NewBinder(t Table) *Binder {
	b := &Binder{table: t, Sources: make([]*typed.Field, len(t.Columns))}
	for i, c := range t.Columns {
		if c.Cell != NoCell {
			b.cellColumns = append(b.cellColumns, cellColumn{c.Cell, i})
		} else {
			b.otherColumns = append(b.otherColumns, i)
		}
		if c.Origin != "" {
			b.originColumns = append(b.originColumns, i)
		}
	}
	b.renames = make([]string, len(t.Cells))
	for i, c := range t.Cells {
		if name, renames := strings.CutPrefix(c.Expression, "row."); renames && t.Sink.has(followsRenames) {
			b.renames[i] = name
			b.hasRenames = true
		}
	}
	hasRest := t.Rest != nil
	if hasRest {
		b.Rest = new(rest.Filler)
	}
	if hasRest && t.Sink.has(displacesAmbiguousFields) {
		b.ambiguity = &ambiguity{lenient: t.newMatcher(true), folded: map[string]bool{}}
		for _, name := range t.matchedNames() {
			b.ambiguity.folded[typed.Fold(name)] = true
		}
	}
	b.matcher = t.newMatcher(hasRest && b.ambiguity == nil)
	return b
}

// Place sets values, which has one element for each column, to the row's values as the record has
// them. A column that the row does not fill is absent. The row must have a value for each cell, and is
// not changed. An error is the reason to refuse the record.
func (b *Binder) Place(values []typed.Value, row *sinks.Row) error {
	b.row = row
	b.Matched = false
	b.Unmatched = b.Unmatched[:0]
	b.Displaced = b.Displaced[:0]
	clear(b.Sources)
	for _, column := range b.otherColumns {
		values[column] = typed.Value{Class: typed.Absent}
	}
	b.placeCells(values, row)
	for _, column := range b.originColumns {
		values[column] = row.Origin(b.table.Columns[column].Origin)
	}
	if b.table.IgnoresFields {
		b.Unmatched = append(b.Unmatched, row.Fields...)
		return nil
	}
	if len(row.Fields) == 0 {
		return nil
	}
	return b.placeFields(values, row.Fields)
}

// placeCells has a loop for each step, because most rows need only the first loop in full.
func (b *Binder) placeCells(values []typed.Value, row *sinks.Row) {
	cells := row.Cells
	for _, c := range b.cellColumns {
		values[c.column] = cells[c.cell]
	}
	for _, c := range b.cellColumns {
		if b.table.Cells[c.cell].IsFilled(&cells[c.cell]) {
			b.Matched = true
			break
		}
	}
	if len(row.Taken) == 0 && !b.hasRenames {
		return
	}
	for _, c := range b.cellColumns {
		b.Sources[c.column] = b.SourceOfCell(row, c.cell)
	}
}

// SourceOfCell returns the field whose value a cell has. It returns nil if there is none, or if the
// mapping has not kept the field because it says no more than the cell.
func (b *Binder) SourceOfCell(row *sinks.Row, cell int) *typed.Field {
	if name := b.renames[cell]; name != "" {
		return cmp.Or(envelope.Find(row.Fields, name), envelope.Find(row.Taken, name))
	}
	isTaken := cell < len(row.Taken) && row.Taken[cell].Name != nil
	if !isTaken || b.table.Cells[cell].Expression != "" {
		return nil
	}
	return &row.Taken[cell]
}

func (b *Binder) placeFields(values []typed.Value, fields []typed.Field) error {
	names, err := b.matcher.Match(fields)
	isAmbiguous := err != nil && b.ambiguity != nil
	if isAmbiguous {
		names, err = b.ambiguity.lenient.Match(fields)
	}
	if err != nil {
		return err
	}
	b.losers = b.losers[:0]
	ignoresExcluded := b.table.Sink.has(ignoresExcludedFields)
	for i, name := range names {
		f := &fields[i]
		if ignoresExcluded && f.Class == typed.Absent {
			continue
		}
		switch {
		case name < 0:
			b.noteUnmatched(f, isAmbiguous)
		case name < len(values) && b.Sources[name] == nil:
			values[name] = f.Value
			b.Sources[name] = f
			b.Matched = true
		case name < len(values)+len(b.table.FormerNames):
			b.placeContested(values, f, name)
		}
	}
	if b.Rest == nil {
		b.displaceLosers(values)
	}
	return nil
}

func (b *Binder) noteUnmatched(f *typed.Field, isAmbiguous bool) {
	if isAmbiguous && b.ambiguity.folded[typed.Fold(string(f.Name))] {
		b.Displaced = append(b.Displaced, *f)
		return
	}
	if b.table.Sink.has(forgetsUntypedNulls) && b.awaitsValue(f) {
		return
	}
	b.Unmatched = append(b.Unmatched, *f)
}

// placeContested places a field that repeats, or whose column also has another name. The column's
// present name takes precedence over a former name, and the last of several fields with the present
// name wins. name is an index into [Table.matchedNames].
func (b *Binder) placeContested(values []typed.Value, f *typed.Field, name int) {
	column, isFormer := name, name >= len(values)
	if isFormer {
		column = b.table.FormerNames[name-len(values)].Column
	}
	if holder := b.Sources[column]; holder != nil {
		repeats := bytes.Equal(holder.Name, f.Name)
		// The rest column cannot have a second value for a name that has a column.
		replacesItself := repeats && b.Rest != nil
		if isFormer && !replacesItself {
			b.noteLoser(f, column)
			return
		}
		if !repeats {
			b.noteLoser(holder, column)
		}
	}
	values[column] = f.Value
	b.Sources[column] = f
	b.Matched = true
}

func (b *Binder) noteLoser(f *typed.Field, column int) {
	if b.Rest != nil {
		b.Displaced = append(b.Displaced, *f)
	} else {
		b.losers = append(b.losers, loser{f, column})
	}
}

// displaceLosers applies without a rest column. A field then counts as displaced only if its value is
// lost, which it is not if the column has received the same value under its other name.
func (b *Binder) displaceLosers(values []typed.Value) {
	for _, l := range b.losers {
		if !l.field.IsNil() && !isSameValue(&l.field.Value, &values[l.column]) {
			b.Displaced = append(b.Displaced, *l.field)
		}
	}
}

func isSameValue(a, b *typed.Value) bool {
	isSameNumber := a.Int == b.Int && a.Float == b.Float
	return a.Class == b.Class && isSameNumber && bytes.Equal(a.Bytes, b.Bytes)
}

// DropAwaited removes from Unmatched and Displaced the nulls whose fields will get a column with their
// first value. Such a field is not lost, and its row must be the same before and after another lane
// has added the column.
func (b *Binder) DropAwaited() {
	b.Unmatched = b.withoutAwaited(b.Unmatched)
	if b.Rest != nil {
		b.Displaced = b.withoutAwaited(b.Displaced)
	}
}

func (b *Binder) withoutAwaited(fields []typed.Field) []typed.Field {
	if len(fields) == 0 || !b.table.AddsColumns {
		return fields
	}
	return slices.DeleteFunc(fields, func(f typed.Field) bool { return b.awaitsValue(&f) })
}

func (b *Binder) awaitsValue(f *typed.Field) bool {
	lacksType := f.Kind == "" || b.table.Sink.has(omitsTypedNulls)
	return b.table.AddsColumns && f.IsNil() && lacksType
}
