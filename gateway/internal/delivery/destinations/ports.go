package destinations

import (
	"forebay/gateway/internal/delivery/logpoint"
	"forebay/internal/record"
	"forebay/replicate/state"
)

// logState is what a lane's log says. An open lane has it, and so has a state read from files. It
// writes nothing. An open lane shows only entries that are synced on a majority, in log order. It
// may apply further entries between two calls.
type logState interface {
	laneFacts
	sinkIndex
	batchIndex
	logpoint.Log
}

// laneFacts tells what the log stores besides sinks and batches. A value shows once the Term.Set
// that stores it has returned.
type laneFacts interface {
	// Identity returns the entry that formed the lane, or false if there is none yet.
	Identity() (state.Form, bool)
	// Value returns the newest value of a key, or false if the key has none.
	Value(key string) (string, bool)
	// SpareValues returns how many more keys can get a value.
	SpareValues() int
	// Topics lists the topics that have positions, sorted.
	Topics() []string
}

// sinkIndex tells how far the sinks are. A cursor moves only when the entry that moves it is
// durable, so a destination may have more than its cursor says.
type sinkIndex interface {
	// Sink returns a sink's state, or false if the log does not know the sink.
	Sink(name string) (record.SinkState, bool)
	// Sinks lists the sinks, by name.
	Sinks() []record.SinkState
	// RunOf returns the bounds of the run that holds a batch. Both are seq if there is none.
	RunOf(sink string, seq uint64) (first, last uint64)
	// Excluded lists the records of a batch whose refusal by a sink is durable.
	Excluded(sink string, seq uint64) []record.RecordID
}

// batchIndex says which batches exist. A batch counts once its cut is durable. Batches are cut in
// the order of their numbers.
type batchIndex interface {
	// Open describes the blocks accepted since the last cut, and the letters that wait.
	Open() record.OpenBatch
	// FirstSeq is the oldest batch that the log still has, or LastSeq+1 if it has none.
	FirstSeq() uint64
	// LastSeq is the newest cut batch, or 0 before the first cut.
	LastSeq() uint64
}
