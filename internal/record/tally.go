package record

import (
	"context"
	"sync"
)

// Tally counts the records that a mapping leaves out of one attempt at a batch. It travels in the
// attempt's context, so no sink needs to know of it. It is safe for concurrent use.
//
// A sink may read its batch several times, and map only a part in some readings. So the count is
// that of the reading which left out the most.
type Tally struct {
	mu            sync.Mutex
	reading, most int64
	last          RecordID
	findings      Findings
	tables        []TableCount
}

type tallyKey struct{}

// Attach returns a context in which [NoteLeftOut] counts into t.
func (t *Tally) Attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, tallyKey{}, t)
}

// BeginReading says that the batch is read from its start.
func (t *Tally) BeginReading() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.reading = 0
}

// LeftOut returns the count.
func (t *Tally) LeftOut() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.most
}

// NoteLeftOut counts a record, if ctx has a Tally. Calls in a row for one record count once.
func NoteLeftOut(ctx context.Context, rec *Record) {
	t, ok := ctx.Value(tallyKey{}).(*Tally)
	if !ok {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if id := (RecordID{rec.Topic, rec.Partition, rec.Offset}); t.reading == 0 || id != t.last {
		t.reading, t.last = t.reading+1, id
		t.most = max(t.most, t.reading)
	}
}

// AddLeftOut adds records that another Tally has counted for a part of the current reading.
func AddLeftOut(ctx context.Context, records int64) {
	if t, ok := ctx.Value(tallyKey{}).(*Tally); ok && records > 0 {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.reading, t.last = t.reading+records, RecordID{Offset: -1}
		t.most = max(t.most, t.reading)
	}
}
