package tabular

import (
	"errors"
	"iter"

	"forebay/internal/typed/infer"
)

// Need says how much the rows depend on a change.
type Need uint8

const (
	// Optional means that the rows can be stored without the change.
	Optional Need = iota
	// Required means that some value cannot be stored without it.
	Required
)

// Widening is the change that gives an existing column a wider type.
type Widening[T comparable] struct {
	Column int
	Type   T
	Need   Need
}

// Widenings lists the columns to widen, in the order of the table.
func (s *Survey[T]) Widenings() (changes []Widening[T]) {
	var none T
	for _, w := range s.widenings {
		if w.Type != none {
			changes = append(changes, w)
		}
	}
	return changes
}

// Addition is the change that adds a column for a field.
type Addition struct {
	// Name is the name of the new column.
	Name string
	// Field has the field's own name, and summarizes its values. Index is its position in
	// [Survey.Fields].
	Field infer.Column
	Index int
	// Obstacle is nil unless the column cannot be added. It is [ErrFull] or [Naming.Invalid].
	Obstacle error
}

// ErrFull is the obstacle for a field whose table has reached its limit of columns.
var ErrFull = errors.New("the table has too many columns")

// Namer is the sink's part in planning new columns. Its results take into account the additions that
// the sink has already received.
type Namer interface {
	// NameColumn chooses the column for a field. index is the field's position in [Survey.Fields].
	NameColumn(field infer.Column, index int) Naming
	// IsFull reports whether the table has reached its limit of columns.
	IsFull() bool
}

// Naming is a sink's choice of a column for a field.
type Naming struct {
	// Name is not yet used in the table.
	Name string
	// Invalid is the reason why the destination does not accept the name, or nil.
	Invalid error
	// IsRequired is true if the settings depend on the column, for example as a key. It is then added
	// even if the table is full, or if the field has had no value.
	IsRequired bool
	// IsUnwanted is true if the field must not get a column.
	IsUnwanted bool
}

// Additions plans a column for each field that has none, in the order in which the fields first
// appeared. The caller must record each addition before it asks for the next one, so that names do not
// collide.
func (s *Survey[T]) Additions(namer Namer) iter.Seq[Addition] {
	return func(yield func(Addition) bool) {
		for i, field := range s.Fields() {
			naming := namer.NameColumn(field, i)
			canWait := !naming.IsRequired && s.AwaitsValue(field.Values)
			if naming.IsUnwanted || canWait {
				continue
			}
			addition := Addition{Name: naming.Name, Field: field, Index: i, Obstacle: naming.Invalid}
			if addition.Obstacle == nil && !naming.IsRequired && namer.IsFull() {
				addition.Obstacle = ErrFull
			}
			if !yield(addition) {
				return
			}
		}
	}
}

// AwaitsValue reports whether a column for some values should be added only later, when its first value
// shows its type. Without addColumns there is no later chance, because the table is created only once.
func (s *Survey[T]) AwaitsValue(seen infer.Values) bool {
	t := &s.binder.table
	if seen.Connect && t.Sink.has(needsColumnForUnchanged) {
		return false
	}
	return seen.Kind == "" && t.AddsColumns && !s.config.IsPreview
}
