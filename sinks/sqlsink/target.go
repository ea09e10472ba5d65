package sqlsink

import "forebay/sinks/sqlsink/internal/model"

// Target holds the settings that all SQL sinks share. Each kind of SQL sink embeds it in its own
// settings.
//
// See [model.Target] for its fields and methods.
type Target = model.Target

// Defaults returns a Target in which each setting has its default value.
func Defaults() Target { return model.Defaults() }

// Mode says what a record does to the table.
type Mode = model.Mode

// The modes.
const (
	// Insert adds a row.
	Insert = model.Insert
	// Upsert adds a row, or replaces the other columns of the row with the same key.
	Upsert = model.Upsert
	// Accumulate adds a row, or updates the row with the same key using the Update expressions.
	Accumulate = model.Accumulate
)

// Absent says what an upsert does to a column whose field is missing from the record. See
// [Target.Absent].
type Absent = model.Absent

// The values of Absent.
const (
	// Keep leaves the column unchanged.
	Keep = model.Keep
	// Reset sets the column to its default, or to NULL if it has none.
	Reset = model.Reset
)

// Bad returns the error for one invalid setting.
func Bad(key, format string, args ...any) error { return model.Bad(key, format, args...) }
