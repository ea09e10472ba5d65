// Package tabular is the path from a mapping's row to the columns of a table, which the SQL,
// ClickHouse and Iceberg sinks share. It performs no I/O, and one goroutine uses each value at a time.
//
// A [Binder] puts the values of a row into the columns, and collects in the rest column what no
// other column stores. A [Survey] examines the rows of a batch, and plans the columns to add and to
// widen. The sink describes its table, converts the values to its own types, and applies the planned
// changes. DESIGN.md explains how to add a feature.
package tabular

// Sink identifies a family of sinks. As a bit mask, it lists the sinks that have a behavior.
type Sink uint8

// The families. SQL covers SQLite, PostgreSQL and MySQL.
const (
	SQL Sink = 1 << iota
	ClickHouse
	Iceberg
)

// This table lists the behaviors in which the released sinks differ, with the sinks that have each
// of them. They determine the stored rows or the order of a table's columns, so they must stay. A
// new feature should behave the same in all sinks, and then needs no row. The differences between
// the sinks' types are in package widening.
const (
	// A field of the key that the mapping excludes is ignored. In the other sinks, such a field
	// counts as a match for its column, although it has no value.
	ignoresExcludedFields = Iceberg

	// A mapping column whose expression is just `row.NAME` has that field as its source, so the
	// column follows the field's schema, and a misfit has the field's name in the rest column. A
	// misfit of any other expression has the column's name. In the other sinks, an expression has no
	// source, and its misfit has the name of the record's field that is spelled like the column.
	followsRenames = SQL

	// If two fields match one column, and the rest column therefore stores them, neither field gets
	// a new column. The other sinks treat them like any field without a column.
	displacesAmbiguousFields = Iceberg

	// Under addColumns, a null without a column is left out of the rest column even if a schema
	// gives its type.
	omitsTypedNulls = Iceberg

	// Under addColumns, a null without a type does not reserve a position for its field, so new
	// columns are in the order of their first values. In the other sinks, they are in the order in
	// which their fields first appear.
	forgetsUntypedNulls = ClickHouse

	// A survey ignores the fields whose names are invalid, and remembers only a limited number of
	// fields that are always null, so that they cannot crowd out the others.
	limitsSurveyedFields = Iceberg

	// A field of an event without a schema needs a column even if the event omits its value as
	// unchanged. The other sinks wait for its first value.
	needsColumnForUnchanged = ClickHouse
)

func (s Sink) has(behavior Sink) bool { return s&behavior != 0 }
