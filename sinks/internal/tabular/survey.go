package tabular

import (
	"cmp"
	"slices"

	"forebay/internal/typed"
	"forebay/internal/typed/infer"
	"forebay/sinks/internal/byname"
)

// Survey examines rows to find the columns that their table lacks, and those that are too narrow. T is
// the sink's representation of a type, whose zero value means no type.
type Survey[T comparable] struct {
	binder *Binder
	config SurveyConfig[T]

	// cells summarizes the values of the cells in missing, and is indexed by cell.
	cells   []infer.Column
	missing []int
	// fields summarizes the fields without a column.
	fields infer.Fields
	// nulls has the names of the fields that were surveyed without a value, if their number is limited.
	nulls    map[string]bool
	surveyed []typed.Field
	// widenings is indexed by column.
	widenings []Widening[T]

	hasCellValue, hasFieldValue bool
	envelope                    string
}

// SurveyConfig is what a sink supplies for a [Survey].
type SurveyConfig[T comparable] struct {
	// Widen returns the type that a column should get for a value that is not nil, or the zero value if
	// the value does not call for a change. planned is the result for earlier values. Widen is nil for a
	// table that does not exist yet.
	Widen func(column int, planned Widening[T], v *typed.Value) (wider T, need Need)
	// KeepsApart reports whether a field gets a column that no other spelling of its name fills. If it
	// is nil, all spellings share a column unless one record has two of them.
	KeepsApart func(field string) bool
	// IsPreview is true if the result is only shown. The real table may have a column for a field that
	// is null in these rows, so the plan includes such fields.
	IsPreview bool
}

// NewSurvey returns a survey of the rows that b places.
func NewSurvey[T comparable](b *Binder, config SurveyConfig[T]) *Survey[T] {
	t := &b.table
	return &Survey[T]{
		binder: b, config: config, cells: make([]infer.Column, len(t.Cells)), missing: t.MissingCells(),
		fields: infer.Fields{Apart: config.KeepsApart}, nulls: map[string]bool{}, widenings: make([]Widening[T], len(t.Columns)),
	}
}

// CheckColumns notes the columns that are too narrow for the values that the binder has just placed.
func (s *Survey[T]) CheckColumns(values []typed.Value) {
	if s.config.Widen == nil {
		return
	}
	var none T
	for column := range values {
		v, planned := &values[column], &s.widenings[column]
		if v.IsNil() {
			continue
		}
		if wider, need := s.config.Widen(column, *planned, v); wider != none {
			*planned = Widening[T]{Column: column, Type: wider, Need: max(planned.Need, need)}
		}
	}
}

// NoteCells summarizes the cells without a column, in the row that the binder has just placed.
func (s *Survey[T]) NoteCells() {
	t, row := &s.binder.table, s.binder.row
	for _, i := range s.missing {
		cell := &s.cells[i]
		cell.Add(&row.Cells[i], row.KindOf(i, t.Cells[i].Expression != ""))
		cell.Key = cell.Key || (i < len(row.Taken) && row.Taken[i].Key)
	}
	s.hasCellValue = s.hasCellValue || t.HasCellValue(row)
}

// NoteFields summarizes the fields without a column, in the row that the binder has just placed.
func (s *Survey[T]) NoteFields() {
	fields := s.binder.Unmatched
	s.envelope = cmp.Or(s.envelope, byname.EnvelopeOf(fields))
	s.hasFieldValue = s.hasFieldValue || AnyNeedsColumn(fields)
	if s.binder.table.Sink.has(limitsSurveyedFields) {
		fields = s.limit(fields)
	}
	s.fields.Add(fields)
}

func (s *Survey[T]) limit(fields []typed.Field) []typed.Field {
	s.surveyed = s.surveyed[:0]
	for i := range fields {
		if f := &fields[i]; NeedsColumn(f) || s.remembersNull(f.Name) {
			s.surveyed = append(s.surveyed, *f)
		}
	}
	return s.surveyed
}

func (s *Survey[T]) remembersNull(name []byte) bool {
	if s.nulls[string(name)] {
		return true
	}
	if len(s.nulls) >= byname.MaxColumns || byname.CheckName(string(name)) != nil {
		return false
	}
	s.nulls[string(name)] = true
	return true
}

// NeedsColumn reports whether a field shows a type, and has a name that a column can have.
func NeedsColumn(f *typed.Field) bool {
	hasValue := !f.IsNil() && f.Class != typed.Unchanged
	return (hasValue || f.Kind != "") && byname.CheckName(string(f.Name)) == nil
}

// AnyNeedsColumn reports whether [NeedsColumn] is true for one of the fields.
func AnyNeedsColumn(fields []typed.Field) bool {
	return slices.ContainsFunc(fields, func(f typed.Field) bool { return NeedsColumn(&f) })
}

// HasCellValue reports whether [Table.HasCellValue] was true for a row.
func (s *Survey[T]) HasCellValue() bool { return s.hasCellValue }

// HasFieldValue reports whether [NeedsColumn] was true for a field.
func (s *Survey[T]) HasFieldValue() bool { return s.hasFieldValue }

// Envelope returns the setting that would unwrap the records if they look like envelopes, or "".
func (s *Survey[T]) Envelope() string { return s.envelope }

// Cell summarizes the values of a cell. The result is zero if the cell has a column.
func (s *Survey[T]) Cell(cell int) infer.Column { return s.cells[cell] }

// Fields summarizes the fields without a column, in the order in which they first appeared.
func (s *Survey[T]) Fields() []infer.Column { return s.fields.Columns() }
