package planning

import (
	"slices"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// keepsVersion reports whether a row is a snapshot event without a version. v is the row's value
// for the version column c, before its conversion.
func keepsVersion(l *sqlmodel.Layout, from *sinks.Row, c *sqlmodel.Column, v *typed.Value) bool {
	getsDefault := v.Class == typed.Absent && l.Target.Absent != sqlmodel.Keep && allowsOmission(c)
	return from.Op == sinks.OpRead && v.IsNil() && !getsDefault
}

// lacksVersion reports whether a converted write is ignored if its stored row has a version. An insert
// does not count, because it can meet a stored row only if Debezium has repeated it.
func lacksVersion(from *sinks.Row, v *typed.Value) bool {
	return v.Class == typed.Null && from.Op != sinks.OpCreate
}

// DropKeptVersions turns each kept version of a record into an ordinary NULL, which is older
// than any stored version. It does nothing unless the record is the last one in the chunk.
func (c *Chunk) DropKeptVersions(rec *record.Record) {
	for i := range slices.Backward(c.Rows) {
		row := &c.Rows[i]
		if sqlmodel.InfoOf(row).ID != record.IDOf(rec) {
			return
		}
		if sqlmodel.KeepsVersion(row) {
			row.Values[sqlmodel.VersionColumn(sqlmodel.InfoOf(row).Table)] = typed.Value{}
		}
	}
}

// IsVersion reports whether the table has this column, and the sink uses it as its version.
func (e *Evidence) IsVersion(column string) bool {
	return e.hasColumnWith(column, func(c *sqlmodel.Column) bool { return c.Version })
}
