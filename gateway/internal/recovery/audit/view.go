package audit

import (
	"context"

	"forebay/gateway/internal/delivery/logpoint"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/record"
	"forebay/internal/selection"
	"forebay/replicate"
	"forebay/replicate/state"
)

// view is one lane as an audit reads it. The state of a view from the log's files never changes. That
// of a running node does, so an audit copies what it must compare later, and expects any batch to
// be released at any time.
type view struct {
	laneState
	Form      state.Form
	newReader func() batchReader
}

// laneState has the methods of [state.State] that an audit uses.
type laneState interface {
	logpoint.Log
	positions.History
	laneBatches
	laneDeliveries
	Topics() []string
	TopicID(topic string) (record.TopicID, bool)
	Position(topic string, partition int32) (record.Position, bool)
	Positions() []state.PartitionPosition
	Uncut() (positions []state.PartitionPosition, last uint64)
}

type laneBatches interface {
	FirstSeq() uint64
	After(seq uint64) uint64
	Kept(seq uint64) uint64
	Open() record.OpenBatch
	Batch(seq uint64) (record.BatchInfo, bool)
	BatchesBefore(before uint64, limit int) []record.BatchInfo
}

type laneDeliveries interface {
	Sink(name string) (record.SinkState, bool)
	DoneOf(sink string, seq uint64) (record.Done, bool)
	RunOf(sink string, seq uint64) (first, last uint64)
	RefusedIn(sink string, seq uint64) (refused func(record.RecordID) bool, known bool)
	Refusals(sink string, seq uint64) []record.RecordID
	Parked() []state.ParkedRef
	Dropped() []state.DroppedRecord
}

type batchReader interface {
	selection.Log
	ReadParked(ctx context.Context, id uint64) (record.Parked, *record.Record, error)
	Close()
}

// openViews returns the present state of all lanes.
func (c *Config) openViews() (views []*view, err error) {
	if c.live != nil {
		for _, lane := range c.live.Lanes {
			views = append(views, liveView(lane))
		}
		return views, nil
	}
	stored, err := waltool.OpenViews(c.File.Node.DataDir)
	for _, v := range stored {
		views = append(views, &view{laneState: v.State, Form: v.Form, newReader: func() batchReader { return v.NewBatchReader() }})
	}
	return views, err
}

// liveLane is a lane of the node in which the audit runs.
type liveLane struct{ *replicate.Lane }

func liveView(lane *replicate.Lane) *view {
	form, _ := lane.Identity()
	return &view{laneState: liveLane{lane}, Form: form, newReader: func() batchReader { return liveReader{lane} }}
}

// RefusedIn copies the refusals, so that the test for each record takes no lock.
func (l liveLane) RefusedIn(sink string, seq uint64) (refused func(record.RecordID) bool, known bool) {
	ids := map[record.RecordID]bool{}
	for _, id := range l.Refusals(sink, seq) {
		ids[id] = true
	}
	_, known = l.HasRefused(sink, seq, record.RecordID{})
	if len(ids) == 0 {
		return nil, known
	}
	return func(id record.RecordID) bool { return ids[id] }, known
}

type liveReader struct{ *replicate.Lane }

func (liveReader) Close() {}

// doneOf returns the zero value if the sink has not been given the batch.
func doneOf(v *view, sink string, seq uint64) record.Done {
	done, _ := v.DoneOf(sink, seq)
	return done
}
