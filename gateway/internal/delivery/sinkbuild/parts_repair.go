package sinkbuild

import (
	"forebay/internal/readback"
	"forebay/sinks"
)

// Repair has the parts of a sink that serve a rewind and a backfill. A field is nil if the sink
// lacks the part.
type Repair struct {
	// Forgets is true for a [sinks.Forgetter].
	Forgets bool
	Finder  sinks.RepeatFinder
	Table   RepairableTable
}

// MayDelete is false for a table from which no record deletes a row.
func (r Repair) MayDelete() bool { return r.Table == nil || r.Table.Mode() == readback.Replaces }

// RepairableTable is the part of a sink that serves `forebay sinks rewind --apply`. The sink need
// not be open.
type RepairableTable interface {
	readback.TrialSource
	// Deleter is nil if the sink cannot delete rows by their offsets. Only an upsert can do without.
	Deleter() sinks.RowDeleter
	// Keeps says in whole sentences which stored values a rewind does not correct, or returns "".
	Keeps() string
}

func repairOf(sink sinks.Sink) (r Repair) {
	_, r.Forgets = sink.(sinks.Forgetter)
	r.Finder, _ = sink.(sinks.RepeatFinder)
	if table, ok := sink.(RepairableTable); ok && (table.Deleter() != nil || table.Mode() == readback.Replaces) {
		r.Table = table
	}
	return r
}
