package recordview

import (
	"context"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
	"forebay/replicate/state"
)

// Node is what a Reader asks of its process.
type Node interface {
	// Logs returns this node's copy of each lane, by number. It fails unless all are open.
	Logs() ([]Log, error)
	// Configured returns the sinks, each with the mapping that is in force.
	Configured() Sinks
	// Registries returns the settings of the schema registries, by name.
	Registries() map[string]config.Registry
}

// Sinks holds the settings of each sink, by name. A pointer changes when its settings do.
type Sinks map[string]*config.Sink

// Log is a copy of one lane. Each call shows the state of its own moment.
type Log interface {
	positions.Values
	replica
	batchIndex
	intakeHistory
	deliveryHistory
}

type replica interface {
	Identity() (state.Form, bool)
	Leader() string
	AppliedIndex() uint64
	EntryReader(ctx context.Context) state.Fetch
}

type batchIndex interface {
	FirstSeq() uint64
	LastSeq() uint64
	Reach() (since int64, whole bool)
	Batches(from uint64, limit int) []record.BatchInfo
	BatchesBefore(before uint64, limit int) []record.BatchInfo
	Layout(seq uint64) (state.Layout, bool)
	Growing(seq, from uint64) (state.Layout, bool)
}

type intakeHistory interface {
	Topics() []string
	Position(topic string, partition int32) (record.Position, bool)
	Gaps() []record.Gap
	GapsForgotten() uint64
	MayRepeat(id record.RecordID) bool
}

type deliveryHistory interface {
	Sinks() []record.SinkState
	RunOf(sink string, seq uint64) (first, last uint64)
	Dones(seq uint64) []record.Done
	HasRefused(sink string, seq uint64, id record.RecordID) (refused, sure bool)
	ParkedAs(id record.RecordID) []record.Parked
	Dropped() []state.DroppedRecord
	WaitingWith(id record.RecordID) []state.Parcel
}
