package readback

import "context"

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
	Evaluator
	// ScanStored reads the tables that records have named so far, like [KeyedReader.ScanKeyed].
	ScanStored(ctx context.Context, each func(*KeyedRow, []UniqueValue) error) error
	Close()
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
