package model

import (
	"cmp"
	"fmt"
	"strings"

	"forebay/internal/typed"
	"forebay/sinks"
)

// FieldNote is what a column remembers of the field that made it. It is stored as the column's
// comment, so it is made, copied and dropped together with the column.
type FieldNote struct {
	Field string
	// Kind is that of the field's first values, or of its schema.
	Kind string
}

// FieldName returns the name by which fields and settings find the column.
func FieldName(c *Column) string { return cmp.Or(c.binding.Note.Field, c.Name) }

// GoesByOwnName tells whether a column matches no name that differs from its own in underscores.
func GoesByOwnName(c *Column) bool { return c.binding.IsRest || c.MarksDeleted }

// OwnID is the column that a dialect may add to a new table as its primary key.
const OwnID = "forebay_id"

// NamesOf returns the names of some columns, in their order.
func NamesOf(columns []Column) []string {
	names := make([]string, len(columns))
	for i := range columns {
		names[i] = columns[i].Name
	}
	return names
}

// Column is one column that the sink fills.
type Column struct {
	Name string
	// Kind is what the column's values are known to be: "int", "float", "string", "bool", "bytes"
	// or "any". A record without a mapping also has "int32", "time" and "json". A schema gives
	// "int32", "json" and the kinds that package sinks names.
	Kind string
	typed.Type
	Rules sinks.Rules
	// Version is true for the column of [Target.Version].
	Version bool
	// Key is true if the column is a part of the key.
	Key bool
	// Update is the expression for Accumulate. If it is "", the first value stays.
	Update string
	// MayBeUnset is true for an accumulated column that is NULL in rows which predate the column.
	// The first value then starts the total, as it does in a new row.
	MayBeUnset bool
	// KeepsAbsent is true if an absent value leaves a stored row's alone. A new row gets the default.
	// Preserved is true if every value does. It implies KeepsAbsent.
	KeepsAbsent, Preserved bool
	// MarksDeleted is true for the flag of [Target.SoftDelete]. A delete then updates the stored row:
	// it sets the flag, and the version if it has one. A new flag is NOT NULL, with the default false.
	MarksDeleted bool
	// Comment is for a new column, or is "". It has no quotes, backslashes or asterisks.
	Comment string

	binding Binding
}

// Binding links a column to the mapping and to the stored table. Dialects do not see it.
type Binding struct {
	// Stored is the column in the database, or nil.
	Stored *StoredColumn
	// IsDeclared is true if Target.Types gives the type.
	IsDeclared bool
	// Expression is that of the mapping, or "".
	Expression string
	// FromValue is true for a column of the mapping that depends on the record's value.
	FromValue bool
	// Cell counts the mapping's columns from 1. It is 0 for a column that only the table has.
	Cell int
	// Note is zero unless addColumns has created the column for a field.
	Note FieldNote
	// IsRest is true for the column of mapping.rest.
	IsRest bool
}

// BindingOf returns a column's binding, which the caller may change.
func BindingOf(c *Column) *Binding { return &c.binding }

// StoredOf returns [Binding.Stored].
func StoredOf(c *Column) *StoredColumn { return c.binding.Stored }

// IsRest returns [Binding.IsRest].
func IsRest(c *Column) bool { return c.binding.IsRest }

// TakesAnyType tells whether the settings leave the column's type open.
func TakesAnyType(c *Column) bool { return c.Kind == "any" && !c.binding.IsDeclared }

// NotNull tells whether a new table forbids NULL in the column. A key needs a value, and a total
// plus NULL is NULL.
func (c *Column) NotNull() bool { return c.Key || c.Update != "" }

// StoredType returns the type that the column has in the database, or will have. In a file, that
// may differ from the type which the settings give it.
func (c *Column) StoredType() *typed.Type {
	if c.binding.Stored == nil {
		return &c.Type
	}
	return &c.binding.Stored.Type
}

// ReadsClockDigits tells whether a number for this column of times of day goes to the server as it
// is, as in version 0.3. The server reads 120000 as noon.
func (c *Column) ReadsClockDigits() bool {
	isPlainNumber := !c.Rules.Strict && c.Rules.Unit == "" && c.Kind != sinks.KindClock
	isTimeOfDay := c.Base == "time" || c.Base == "timetz" || c.Base == "time with time zone"
	return c.Class == typed.Other && isTimeOfDay && isPlainNumber
}

// Refuse returns the error for a value that does not fit the column.
func (c *Column) Refuse(reason error) error {
	return fmt.Errorf("column %q is %s: %w", c.Name, c.SQL, reason)
}

// ComparesAsText reports whether the database orders the values of a column as text, even numbers.
func ComparesAsText(c *Column) bool {
	name := LowerASCII(c.SQL)
	return strings.Contains(name, "char") || strings.Contains(name, "text")
}
