package sqlmodel

import (
	"cmp"
	"fmt"
	"strings"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
)

// FieldNote records the field for which a column was created. It is stored as the column's comment,
// so it is created, copied and dropped together with the column.
type FieldNote struct {
	Field string
	// Kind is the kind of the field's first values, or the kind that its schema declares.
	Kind string
}

// FieldName returns the name by which fields and settings find the column.
func FieldName(c *Column) string { return cmp.Or(c.binding.Note.Field, c.Name) }

// GoesByOwnName reports whether underscores are significant when a name is matched to the column.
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
	// Kind is the known kind of the column's values: "int", "float", "string", "bool", "bytes" or
	// "any". Without a mapping, it may also be "int32", "time" or "json". With a schema, it may
	// also be "int32", "json" or one of the kinds that package sinks defines.
	Kind string
	typed.Type
	Rules sinks.Rules
	// Version is true for the column of [Target.Version].
	Version bool
	// Key is true if the column is a part of the key.
	Key bool
	// Update is the column's expression in [Accumulate] mode. If it is "", the column keeps its
	// first value.
	Update string
	// MayBeUnset is true for an accumulated column that is NULL in rows which predate the column.
	// The first value then starts the total, as it does in a new row.
	MayBeUnset bool
	// KeepsAbsent is true if an absent value leaves the column of a stored row unchanged. A new row
	// gets the column's default.
	// Preserved is true if the column of a stored row stays unchanged whatever the new value is.
	// Preserved implies KeepsAbsent.
	KeepsAbsent, Preserved bool
	// MarksDeleted is true for the flag column of [Target.SoftDelete]. A delete then updates the
	// stored row: it sets the flag, and also the version if the delete has one. A new flag column
	// is NOT NULL, with the default false.
	MarksDeleted bool
	// Comment is the comment to store with a new column, or "". It contains no quotes, backslashes
	// or asterisks.
	Comment string

	binding Binding
}

// Binding links a column to the mapping and to the stored table. Dialects do not see it.
type Binding struct {
	// Stored is the column in the database, or nil.
	Stored *StoredColumn
	// IsDeclared is true if Target.Types gives the type.
	IsDeclared bool
	// Expression is the column's expression in the mapping, or "".
	Expression string
	// FromValue is true for a column of the mapping that depends on the record's value.
	FromValue bool
	// Cell is the column's position in the mapping, starting at 1. It is 0 for a column that only
	// the table has.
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

// TakesAnyType reports whether the settings leave the column's type undetermined.
func TakesAnyType(c *Column) bool { return c.Kind == colkind.AnyName && !c.binding.IsDeclared }

// NotNull reports whether the column is NOT NULL in a new table. That applies to key columns, which
// need a value, and to accumulated columns, because adding NULL to a total yields NULL.
func (c *Column) NotNull() bool { return c.Key || c.Update != "" }

// StoredType returns the type that the column has in the database, or will have once it is created.
// In a database file, the stored type may differ from the type in the settings.
func (c *Column) StoredType() *typed.Type {
	if c.binding.Stored == nil {
		return &c.Type
	}
	return &c.binding.Stored.Type
}

// ReadsClockDigits reports whether this is a time-of-day column for which a number is sent to the
// server unchanged, as version 0.3 did. The server reads 120000 as noon.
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
