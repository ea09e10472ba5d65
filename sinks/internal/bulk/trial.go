package bulk

import (
	"maps"
	"sync"
	"sync/atomic"

	"forebay/sinks"
)

// trial is the part of an attempt that serves a [sinks.Trial]. Unless the kind has [Config.Trial],
// the server stores what passes. Chunks are sent one at a time, in order.
type trial struct {
	sink  *Sink
	batch *sinks.Batch
	order keyOrder
}

// newTrial returns nil for an ordinary batch.
func newTrial(s *Sink, b *sinks.Batch) *trial {
	if b.Trial == nil {
		return nil
	}
	return &trial{sink: s, batch: b, order: keyOrder{keyOf: s.config.KeyOf, waiting: map[string]bool{}}}
}

// HasDryTrials implements poison.DryRunner.
func (s *Sink) HasDryTrials() bool { return s.config.Trial != nil }

// isAhead tells whether an item is of a later batch.
func (t *trial) isAhead(it *item) bool { return it.seq > t.batch.ID.Seq }

// count takes an item as unsent, until afterSend finds a response to it.
func (t *trial) count(it *item) {
	if it.presence == sinks.Included {
		t.batch.Trial.Unsent.Add(1)
	}
}

// beforeSend withholds the items that have a response already, or would overtake their key.
func (t *trial) beforeSend(c *chunk, r *results) {
	for at := range c.items {
		it := &c.items[at]
		if it.presence == sinks.Excluded {
			continue
		}
		if r.states[at] != unanswered {
			it.presence = sinks.Withheld
			continue
		}
		if t.order.mustWait(c, at) {
			it.presence = sinks.Withheld
		}
	}
}

// afterSend notes the responses.
func (t *trial) afterSend(c *chunk, r *results) {
	for at := range c.items {
		it := &c.items[at]
		if it.presence != sinks.Included || r.states[at] == unanswered {
			continue
		}
		t.batch.Trial.Unsent.Add(-1)
		if r.states[at] == taken && t.isAhead(it) && !t.sink.HasDryTrials() {
			t.sink.early.add(&t.sink.id, it)
		}
	}
}

// keyOrder keeps a record from overtaking a withheld one that changes the same thing. A delete with
// a target of its own may concern any record.
type keyOrder struct {
	keyOf func([]byte, Target) string
	// waiting holds the keys of the withheld records. Without keyOf, that is "".
	waiting     map[string]bool
	deleteWaits bool
}

// mustWait is called in order, for each item that the server lacks.
func (o *keyOrder) mustWait(c *chunk, at int) bool {
	it, target, key := &c.items[at], c.targetOf(at), ""
	if o.keyOf != nil {
		key = o.keyOf(c.body[it.from:it.to], target)
	}
	overtakes := o.deleteWaits || (target.Delete && len(o.waiting) > 0) || (key != "" && o.waiting[key])
	if it.presence == sinks.Included && !overtakes {
		return false
	}
	o.waiting[key] = true
	o.deleteWaits = o.deleteWaits || target.Delete
	return true
}

// earlyRecords are those of later batches that the server has taken in a trial. Like progress,
// they only spare a repeat. It is safe for concurrent use.
type earlyRecords struct {
	used  atomic.Bool
	mu    sync.Mutex
	taken map[earlyRecord]bool
}

type earlyRecord struct {
	sinks.RecordID
	seq, rewinds uint64
}

func (e *earlyRecords) add(id *sinks.Identity, it *item) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.taken == nil {
		e.taken = map[earlyRecord]bool{}
	}
	e.taken[earlyRecord{it.RecordID, it.seq, id.Rewinds}] = true
	e.used.Store(true)
}

func (e *earlyRecords) has(id *sinks.Identity, it *item) bool {
	if !e.used.Load() {
		return false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.taken[earlyRecord{it.RecordID, it.seq, id.Rewinds}]
}

// forgetThrough drops the records of delivered batches.
func (e *earlyRecords) forgetThrough(seq uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	maps.DeleteFunc(e.taken, func(r earlyRecord, _ bool) bool { return r.seq <= seq })
	e.used.Store(len(e.taken) > 0)
}
