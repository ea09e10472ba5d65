package record

import (
	"cmp"
	"context"
	"maps"
	"slices"
)

// Bounds of Findings. Records choose the names of their fields, and may choose their tables.
const (
	MaxUnusedFields = 64
	maxFieldName    = 128
	maxColumns      = 10_000
)

// Findings say how records have met the columns of a sink. The zero value is ready to use.
type Findings struct {
	// Unused holds the names of fields that no column takes.
	Unused  map[string]struct{}
	Columns map[string]ColumnUse
	// Table lists the columns of the sink's only table, if others can alter that. Or it is nil.
	Table []string
	// Rest names the column that keeps the unused fields and the misfits, or is "".
	Rest string
}

// ColumnUse says what a column has got.
type ColumnUse struct {
	Rows int64
	// Filled is true if some value was not nil.
	Filled bool
	// Unit is the unit that a number seemed to have, though it was taken for milliseconds.
	Unit string
	// Misfits counts the values that went into the rest column, because this one cannot hold them.
	Misfits int64
	// QuotesDocuments is true if text that is a JSON document was stored as a JSON string.
	QuotesDocuments bool
}

// NoteUnused adds a field that no column takes.
func (f *Findings) NoteUnused(name []byte) {
	name = name[:min(len(name), maxFieldName)]
	if _, known := f.Unused[string(name)]; known || len(f.Unused) == MaxUnusedFields {
		return
	}
	if f.Unused == nil {
		f.Unused = map[string]struct{}{}
	}
	f.Unused[string(name)] = struct{}{}
}

// NoteUnit sets [ColumnUse.Unit].
func (f *Findings) NoteUnit(column, unit string) { f.NoteColumn(column, ColumnUse{Unit: unit}) }

// NoteColumn adds to what a column has got.
func (f *Findings) NoteColumn(name string, use ColumnUse) {
	sum, known := f.Columns[name]
	if !known && len(f.Columns) == maxColumns {
		return
	}
	if f.Columns == nil {
		f.Columns = map[string]ColumnUse{}
	}
	f.Columns[name] = ColumnUse{
		Rows: sum.Rows + use.Rows, Filled: sum.Filled || use.Filled, Unit: cmp.Or(sum.Unit, use.Unit),
		Misfits: sum.Misfits + use.Misfits, QuotesDocuments: sum.QuotesDocuments || use.QuotesDocuments,
	}
}

// Add adds all of other, and shares no memory with it. If the table was altered, it first forgets
// what may no longer be true.
func (f *Findings) Add(other *Findings) {
	if other.Table != nil && !slices.Equal(f.Table, other.Table) {
		if f.Table != nil {
			clear(f.Unused)
			maps.DeleteFunc(f.Columns, func(name string, _ ColumnUse) bool { return !slices.Contains(other.Table, name) })
		}
		f.Table = slices.Clone(other.Table)
	}
	f.Rest = cmp.Or(other.Rest, f.Rest)
	for name := range other.Unused {
		f.NoteUnused([]byte(name))
	}
	if f.Columns == nil { // the status copies the findings of every sink each second
		f.Columns = maps.Clone(other.Columns)
		return
	}
	for name, use := range other.Columns {
		f.NoteColumn(name, use)
	}
}

// NoteFindings adds to the findings of an attempt, if ctx has a Tally.
func NoteFindings(ctx context.Context, f *Findings) {
	if t, ok := ctx.Value(tallyKey{}).(*Tally); ok {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.findings.Add(f)
	}
}

// Findings returns a copy of all that [NoteFindings] has got.
func (t *Tally) Findings() (f Findings) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f.Add(&t.findings)
	return f
}

// UnknownUnit is the [ColumnUse.Unit] of a column for times of day that gets bare numbers.
const UnknownUnit = "unknown"
