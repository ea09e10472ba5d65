package batcher

import (
	"sync"
	"time"

	"forebay/internal/record"
)

// State is what a sink is doing. The API and the metrics use its values.
type State string

// States of a sink.
const (
	// StateIdle means that the sink has every batch that was cut.
	StateIdle State = "idle"
	// StateGathering means that batches wait for later ones. See Gather.
	StateGathering State = "gathering"
	// StateDelivering means that an attempt or an opening is under way.
	StateDelivering State = "delivering"
	// StateRetrying waits after a temporary error.
	StateRetrying State = "retrying"
	// StateBlocked waits at a record that the sink refuses.
	StateBlocked State = "blocked"
	// StateFailed waits for an operator after a permanent error.
	StateFailed State = "failed"
	// StatePaused means that an operator has paused the sink.
	StatePaused State = "paused"
	// StateRemoved means that an operator has removed a configured sink's cursor from the log. The
	// batcher does not know sinks that have a cursor and no configuration.
	StateRemoved State = "removed"
)

// HeldByMaxRate is a value of SinkStatus.HeldBy.
const HeldByMaxRate = "maxRate"

// SinkStatus is what a sink is doing. A time that does not apply is zero.
type SinkStatus struct {
	Name string
	// Cursor is the batch that the sink needs next.
	Cursor record.BatchID
	// Lag counts the cut batches that the sink lacks.
	Lag   uint64
	State State
	// HeldBy is HeldByMaxRate while the sink's next attempt waits for its rate, and otherwise "".
	HeldBy string
	// Retries counts the failures in a row.
	Retries int
	// LastError is the text of the last failure. It is "" after a success.
	LastError string
	// Blocked names the record that blocks the sink.
	Blocked *BlockedError
	// Obstacle names the records at which the last attempt has failed. It must not be changed.
	Obstacle *Obstacle
	// NextRetry is when the sink tries again by itself.
	NextRetry time.Time
	// StartedAt is the start of the first attempt at the current batch. If the attempt started
	// before the cut, it is the time of the cut.
	StartedAt   time.Time
	LastSuccess time.Time
	// GathersUntil is when StateGathering ends at the latest.
	GathersUntil time.Time
}

// States of a delivery, besides StateDelivering, StateRetrying, StateBlocked and StateFailed.
const (
	// StateDone is a batch that the sink has.
	StateDone State = "done"
	// StateLost is a batch that an at-most-once sink failed to write after its done entry.
	StateLost State = "lost"
)

// Delivery is the history of one batch at one sink in this term. A time that does not apply is
// zero.
type Delivery struct {
	Batch    record.BatchID
	Sink     string
	State    State
	Attempts int
	// Error is the text of the last failed attempt.
	Error     string
	StartedAt time.Time
	DoneAt    time.Time
	// SchedulingDelay runs from the cut until the sink gets the batch, or its remainder.
	// ProcessingTime runs from there to the done. TotalDelay is their sum.
	SchedulingDelay, ProcessingTime, TotalDelay time.Duration
}

// Status returns the status of each sink, in the order of the configuration.
func (b *Batcher) Status() []SinkStatus {
	workers := b.sinks()
	all := make([]SinkStatus, len(workers))
	for i, w := range workers {
		all[i] = w.status()
	}
	return all
}

// Deliveries returns this term's deliveries of a batch, in the order of the configuration. Sinks
// that have not attempted the batch are left out.
func (b *Batcher) Deliveries(seq uint64) []Delivery {
	var all []Delivery
	for _, w := range b.sinks() {
		if d, ok := w.delivery(seq); ok {
			all = append(all, d)
		}
	}
	return all
}

// Recent returns at most limit deliveries of a sink, newest first.
func (b *Batcher) Recent(sink string, limit int) []Delivery {
	for _, w := range b.sinks() {
		if w.cfg.Name == sink {
			return w.recent(limit)
		}
	}
	return nil
}

// cutTimes remembers when the newest batches were cut. It uses the monotonic clock, so setting the
// wall clock changes no delay. Safe for concurrent use.
type cutTimes struct {
	mu   sync.Mutex
	ring []cutTime
}

type cutTime struct {
	seq uint64
	at  time.Time
}

func newCutTimes(n int) *cutTimes { return &cutTimes{ring: make([]cutTime, n)} }

func (c *cutTimes) put(seq uint64, at time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ring[seq%uint64(len(c.ring))] = cutTime{seq, at}
}

// since returns the time from a cut until now, and false if the cut is not remembered.
func (c *cutTimes) since(seq uint64, now time.Time) (time.Duration, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.ring[seq%uint64(len(c.ring))]
	return now.Sub(t.at), t.seq == seq
}
