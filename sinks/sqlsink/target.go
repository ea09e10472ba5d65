package sqlsink

import "forebay/sinks/sqlsink/internal/sqlmodel"

// Target holds the settings that all SQL sinks share. Each kind of SQL sink embeds it in its own
// settings.
//
// See [sqlmodel.Target] for its fields and methods.
type Target = sqlmodel.Target

// Defaults returns a Target in which each setting has its default value.
func Defaults() Target { return sqlmodel.Defaults() }

// Mode says what a record does to the table.
type Mode = sqlmodel.Mode

// The modes.
const (
	// Insert adds a row.
	Insert = sqlmodel.Insert
	// Upsert adds a row, or replaces the other columns of the row with the same key.
	Upsert = sqlmodel.Upsert
	// Accumulate adds a row, or updates the row with the same key using the Update expressions.
	Accumulate = sqlmodel.Accumulate
)

// Absent says what an upsert does to a column whose field is missing from the record. See
// [Target.Absent].
type Absent = sqlmodel.Absent

// The values of Absent.
const (
	// Keep leaves the column unchanged.
	Keep = sqlmodel.Keep
	// Reset sets the column to its default, or to NULL if it has none.
	Reset = sqlmodel.Reset
)

// Bad returns the error for one invalid setting.
func Bad(key, format string, args ...any) error { return sqlmodel.Bad(key, format, args...) }
