package readback

import (
	"context"

	"forebay/internal/record"
)

// TrialSource is an optional part of a sink that fills tables.
type TrialSource interface {
	// Trial returns a Trial with a mapper and connections of its own.
	Trial(ctx context.Context) (Trial, error)
	// Mode says what a record does to a table.
	Mode() Mode
}

// Mode says what a record does to a table.
type Mode uint8

// The modes.
const (
	// Appends adds a row.
	Appends Mode = iota
	// Replaces writes or deletes the row of a key.
	Replaces
	// Combines adds to the row of a key.
	Combines
)

// Trial tells what a rewind would write into today's tables, and writes nothing. It knows their
// types and NOT NULL, but no constraint that only the database evaluates. One goroutine uses it.
type Trial interface {
	// Try maps a record. It may reuse the memory of into.
	Try(ctx context.Context, rec *record.Record, into *Outcome) error
	// ScanStored reads the tables that records have named so far, like [KeyedReader.ScanKeyed].
	ScanStored(ctx context.Context, each func(*KeyedRow, []UniqueValue) error) error
	Close()
}

// Outcome is what a sink would do with one record.
type Outcome struct {
	// Table is "" if the record names none. Stream is what a row would say of its origin.
	Table  string
	Stream Stream
	// Rows is 0 if the record is filtered out or refused.
	Rows    int
	Refused error
	// Writes has one item for each row, also of a refused record. It is empty if the table has no
	// key, or if a key is unknown.
	Writes []Write
}

// Write is one row on its way into a table with a key.
type Write struct {
	Key Key
	// Exact is a second digest of the key's bytes, independent of the first.
	Exact uint64
	// Version is as in [Change].
	Version Version
	// Columns is as in record.Superseded.
	Columns uint64
	Flags   WriteFlags
	Unique  []UniqueValue
}

// UniqueValue is the digest of what a row has in a unique index besides the key. A list has one for
// each such index, in the table's order.
type UniqueValue uint64

// These are no digests.
const (
	// UniqueKept means that the write leaves the value alone, or that it is unknown.
	UniqueKept UniqueValue = iota
	// UniqueNull conflicts with nothing.
	UniqueNull
)

// WriteFlags describe a [Write].
type WriteFlags uint8

// The flags.
const (
	// Deletes removes the row.
	Deletes WriteFlags = 1 << iota
	// Whole leaves nothing of what earlier records have written.
	Whole
	// NeedsRow takes a value from the stored row, and is refused without one.
	NeedsRow
	// Unordered has a version whose order only the database knows.
	Unordered
	// Yields leaves a stored row as it is.
	Yields
	// SoftDeletes sets the flag and the version of a stored row, and creates none.
	SoftDeletes
)

// Is tells whether the write has a flag.
func (w *Write) Is(flag WriteFlags) bool { return w.Flags&flag != 0 }
