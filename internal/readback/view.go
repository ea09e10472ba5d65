package readback

import (
	"context"
	"time"

	"forebay/internal/record"
)

// Viewer shows rows with their values, so that the rehearsal of a switch can compare what a sink would
// write with what another program has stored. Such rows need not identify their records, and the sink
// need not have claimed the destination. A viewer changes nothing, and one goroutine uses it.
//
// gateway/internal/setup/rehearsal/DESIGN.md explains how the rows are paired.
type Viewer interface {
	// View returns what the sink would write for a record. The result owns its memory. An error says
	// nothing about the record.
	View(ctx context.Context, rec *record.Record) (View, error)
	// Find reads the stored rows that may correspond to some rows of one table, which View has
	// returned. Its cost does not depend on the destination's size.
	Find(ctx context.Context, table string, rows []*RowView) (Found, error)
}

type viewingKey struct{}

// ForViewing returns a context with which [Source.ReadBack] returns a reader for
// [Abilities.Viewer], even if the destination cannot be audited. A source without a viewer ignores it.
func ForViewing(ctx context.Context) context.Context {
	return context.WithValue(ctx, viewingKey{}, true)
}

// IsViewing reports whether a context comes from [ForViewing].
func IsViewing(ctx context.Context) bool { return ctx.Value(viewingKey{}) != nil }

// ReaderOf returns a reader that has only [Abilities.Viewer]. Closing the reader calls release.
func ReaderOf(v Viewer, release func()) Reader { return viewingReader{viewer: v, release: release} }

type viewingReader struct {
	KeyedOnly
	viewer  Viewer
	release func()
}

func (r viewingReader) Abilities() Abilities { return Abilities{Viewer: r.viewer} }
func (r viewingReader) Traits() Traits       { return Traits{} }
func (r viewingReader) Close()               { r.release() }

// View is what a sink would do with one record.
type View struct {
	// Table is "" for files, and if the record names no table.
	Table string
	// Rows is empty if the record is filtered out. A refused record has its rows only if their keys
	// are known, and those rows have no values.
	Rows    []RowView
	Refused error
	// Truncates is true for a truncate event, whether or not the sink would apply it.
	Truncates bool
}

// RowView is a row that a sink would write, or a stored row.
type RowView struct {
	// Key is zero unless the row can be identified by a key or by its record's offset.
	Key     Key
	Version Version
	// Flags may have Deletes, SoftDeletes and Yields. Whole means that the row has no values besides
	// Values, whereas the stored row may otherwise have columns that belong to an application.
	Flags WriteFlags
	// Record is set by the caller of [Viewer.View]. Only the viewer interprets Locator.
	Record  record.RecordID
	Locator string
	Values  []Value
}

// Value is a column of a row, or a top-level field of a document.
type Value struct {
	Column string
	// Digest is equal for values that the destination stores alike, and is 0 for NULL.
	Digest uint64
	// Text shows the value to people. It quotes strings, so that they differ from other types.
	Text string
	// Open is true if the value is not compared, for example because the database chooses it.
	Open bool
	// Unset goes with Open, if the record has no value and another writer may fill the column.
	Unset bool
}

// Found is the result of [Viewer.Find].
type Found struct {
	Rows []RowView
	// IsEmpty is true if the table does not exist, or has no rows. It is false if the table is unknown.
	IsEmpty bool
	// IsExhaustive is true if Rows has every stored row with one of the wanted keys.
	IsExhaustive bool
	// IsMutable is true if later records replace or delete rows.
	IsMutable bool
	// Limit says why records may lack a partner in Rows, as in "the table is too large". It may be "".
	Limit string
	// Lags is true if the table's writer commits its offsets before its rows. The table then has the
	// records with timestamps before Through, which is zero if the table does not say.
	Lags    bool
	Through time.Time
}

// NewestRows bounds the rows that a viewer returns if it cannot look them up by their keys.
const NewestRows = 5000
