package replicate

import (
	"sync"

	"github.com/hashicorp/raft"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// TakesPosts returns an error that wraps state.ErrTooNew while some node cannot read blocks of
// posted records.
func (t *Term) TakesPosts() error { return t.lane.TakesPosts() }

// TakesPosts is [Term.TakesPosts], also on a node that does not lead.
func (l *Lane) TakesPosts() error {
	if l.cfg.Readable == nil {
		return nil
	}
	return l.cfg.Readable(samplePosted())
}

// samplePosted makes a block of posted records, to ask whether all nodes can read one.
var samplePosted = sync.OnceValue(func() []byte {
	var run record.Buffer
	run.Reset("posted", record.PostedTopicID(), 0, 0)
	_ = run.Append(&record.Record{}) // an empty record is within every limit
	return record.NewSealer(record.None).Seal([]*record.Buffer{&run}, &record.Posted{})
})

// KeyClock is the clock by which idempotency keys age, in milliseconds.
func (v views) KeyClock() int64 { return query(v, (*state.State).KeyClock) }

// Receipt is [state.State.Receipt].
func (v views) Receipt(at *record.Posted, key record.PostKey) (record.Receipt, bool) {
	return query2(v, func(st *state.State) (record.Receipt, bool) { return st.Receipt(at, key) })
}

// Receipts is [state.State.Receipts].
func (v views) Receipts(at *record.Posted) (count int, next int64) {
	return query2(v, func(st *state.State) (int, int64) { return st.Receipts(at) })
}

// Leader is [Status.Leader], without the cost of the other fields.
func (l *Lane) Leader() string {
	if l.raft.State() == raft.Candidate {
		return ""
	}
	_, leader := l.raft.LeaderWithID()
	return string(leader)
}
