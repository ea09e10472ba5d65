package sqlsink

import "forebay/sinks/sqlsink/internal/model"

// Target holds the keys that all SQL sinks have. Each kind embeds it in its settings.
//
// See [model.Target] for its fields and methods.
type Target = model.Target

// Defaults returns the default of each key.
func Defaults() Target { return model.Defaults() }

// Mode says what a record does to the table.
type Mode = model.Mode

// The modes.
const (
	// Insert adds a row.
	Insert = model.Insert
	// Upsert adds a row, or replaces the other columns of the row with its key.
	Upsert = model.Upsert
	// Accumulate adds a row, or changes the row with its key by the Update expressions.
	Accumulate = model.Accumulate
)

// Absent is a value of [Target.Absent].
type Absent = model.Absent

// The values of Absent.
const (
	// Keep leaves the column alone.
	Keep = model.Keep
	// Reset gives it its default, or else NULL.
	Reset = model.Reset
)

// Bad returns the error for one invalid setting.
func Bad(key, format string, args ...any) error { return model.Bad(key, format, args...) }
