// Package mapped describes the columns of any sinks.Mapper. It is the only package that queries a
// mapper for information that the sinks.Mapper interface does not expose.
package mapped

import (
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
)

// Mapping is what a mapper tells before any record.
type Mapping struct {
	Columns []Column
	// Fields is true if a record's fields fill further columns. Unwraps is true if they come out of
	// an envelope or are decoded by a schema, and Changes if they are those of a change event.
	Fields, Unwraps, Changes bool
	// IsCopy is true under mapping.unwrap, whose rows must not differ from those of their source.
	IsCopy bool
	// Splits is true if a record may have several rows.
	Splits bool
	// ListsColumns is true if mapping.columns has any.
	ListsColumns bool
	// ValueReplacesEvent is true if a row's fields are those of the event, and not of its value.
	ValueReplacesEvent bool
	// Rest is the index of the column of mapping.rest, or -1.
	Rest int
}

// Column is one column of a mapping.
type Column struct {
	Name string
	// Kind is "any" if the type depends on the record. Stated is true if the key "type" gives it.
	Kind   string
	Stated bool
	Rules  sinks.Rules
	// Expression is "" if a field fills the column. Reads lists the fields that it names.
	Expression string
	Reads      []string
	// Fractional is true if the expression is known to give floats that are not rounded.
	Fractional bool
	// Shape is what a registry's schema says, at every depth.
	Shape typed.Shape
}

// A mapping.Program has all these methods. A mapper of another module may have some.
type (
	withKinds     interface{ Kinds() []string }
	withFractions interface{ Fractional() []bool }
	withTypes     interface{ StatesType(column int) bool }
	withReads     interface{ FieldsRead(column int) []string }
	withShapes    interface{ Shape(column int) typed.Shape }
	withChanges   interface{ GivesChanges() bool }
	withSource    interface {
		Expression(column int) string
		Unwraps() bool
		IsCopy() bool
		ListsColumns() bool
		SplitsRecords() bool
		ValueReplacesEvent() bool
		RestColumn() int
	}
)

// Describe takes any mapper, also nil.
func Describe(m sinks.Mapper) Mapping {
	d := Mapping{Fields: sinks.HasFields(m), Rest: -1}
	for i := range sinks.Columns(m) {
		d.Columns = append(d.Columns, describeColumn(m, i))
	}
	var kinds []string
	if m, ok := m.(withKinds); ok {
		kinds = m.Kinds()
	}
	for i := range min(len(kinds), len(d.Columns)) {
		d.Columns[i].Kind = kinds[i]
	}
	if m, ok := m.(withFractions); ok {
		for i, fractional := range m.Fractional() {
			d.Columns[i].Fractional = fractional
		}
	}
	if m, ok := m.(withChanges); ok {
		d.Changes = m.GivesChanges()
	}
	if m, ok := m.(withSource); ok {
		d.Unwraps, d.ValueReplacesEvent, d.Rest = m.Unwraps(), m.ValueReplacesEvent(), m.RestColumn()
		d.IsCopy, d.ListsColumns, d.Splits = m.IsCopy(), m.ListsColumns(), m.SplitsRecords()
	}
	return d
}

func describeColumn(m sinks.Mapper, i int) Column {
	c := Column{Name: m.Columns()[i], Kind: colkind.Any.Name(), Rules: sinks.RulesOf(m, i), Shape: ShapeOf(m, i)}
	if m, ok := m.(withTypes); ok {
		c.Stated = m.StatesType(i)
	}
	if m, ok := m.(withReads); ok {
		c.Reads = m.FieldsRead(i)
	}
	if m, ok := m.(withSource); ok {
		c.Expression = m.Expression(i)
	}
	return c
}

// ShapeOf returns only the Shape of one column.
func ShapeOf(m sinks.Mapper, column int) typed.Shape {
	if m, ok := m.(withShapes); ok {
		return m.Shape(column)
	}
	return typed.Shape{}
}

// Decodes tells whether the fields are decoded by a schema, without an envelope.
func (m Mapping) Decodes() bool { return m.Unwraps && !m.IsCopy }

// ColumnOf returns the index of the first column whose whole expression is one variable, such as
// "offset". It returns -1 if there is none.
func (m Mapping) ColumnOf(variable string) int {
	return slices.IndexFunc(m.Columns, func(c Column) bool { return strings.Trim(c.Expression, " \t\r\n()") == variable })
}
