package readback

import (
	"errors"

	"github.com/cespare/xxhash/v2"
)

// TableID identifies a table among those of one evaluator. It is 0 unless the records are change events.
type TableID uint64

// TableIDOf returns the ID for the name of a table.
func TableIDOf(name string) TableID { return TableID(xxhash.Sum64String(name)) }

// inTable is a part of each [Write] and [KeyedRow]. It is unexported because other modules can reach
// those types, so an exported field could never be removed.
type inTable struct{ id TableID }

func (t *inTable) tableID() *TableID { return &t.id }

// TableOf returns the table of a *[Write] or a *[KeyedRow], which the caller may set.
func TableOf(of interface{ tableID() *TableID }) *TableID { return of.tableID() }

// Truncation returns the only write of a record that truncates [Outcome.Table], and nil for any other
// record, including a truncate that the sink would refuse.
func Truncation(o *Outcome) *Write {
	if len(o.Writes) == 1 && o.Writes[0].Is(Truncates) {
		return &o.Writes[0]
	}
	return nil
}

// RefusedTruncateError wraps [Outcome.Refused] if the record is a truncate of [Outcome.Table].
type RefusedTruncateError struct{ Reason error }

func (e RefusedTruncateError) Error() string { return e.Reason.Error() }

// IsTruncate reports whether a record is a truncate event, whether or not the sink would apply it.
func IsTruncate(o *Outcome) bool {
	_, isRefused := errors.AsType[RefusedTruncateError](o.Refused)
	return isRefused || Truncation(o) != nil
}
