package receiver

import (
	"context"
	"fmt"
	"sync"
	"time"

	"forebay/internal/record"
)

// Transaction markers, aborted records and compacted records are holes: offsets without a record.
// A block passes the holes before its records. Those after a partition's last record need an
// Advance. If they expired without one, they would look like lost records.

// holeTimer says when holes have waited long enough for a record. An Advance for every marker
// would cost a log entry for each transaction and partition. The zero value is ready.
type holeTimer struct {
	due  <-chan time.Time // nil if no hole waits
	from int64            // the first of the waiting holes
}

// watch sets the timer for the holes from next up to end. Further holes do not put it off.
func (h *holeTimer) watch(next, end int64, wait time.Duration) {
	switch {
	case end <= next:
		h.due = nil
	case h.due == nil || h.from != next:
		h.due, h.from = time.After(wait), next
	}
}

// rebase moves an empty claim to the offset that an Advance has reached.
func (c *claim) rebase(next int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.next = next
}

// advanceOverHoles moves the log over the holes after the claim's last record. It runs in the
// claim's loop or after it, so no record of this claim can come in between.
func (c *claim) advanceOverHoles(ctx context.Context) error {
	pos, ok := c.offsetLog.Position(c.Topic, c.Partition)
	if !ok || pos.TopicID != c.id || pos.Next != c.next || c.batchEnd <= c.next || !c.empty() {
		return nil // there are no holes, or records are still on their way to the log
	}
	a := record.Advance{
		Topic: c.Topic, TopicID: c.id, Partition: c.Partition, Base: c.next, Next: c.batchEnd,
		Reason: record.AdvanceControl,
	}
	// A marker may be the first thing that a new leader writes.
	if err := c.s.r.advance(ctx, a, c.batchEpoch); err != nil {
		return fmt.Errorf("advancing past offsets without records at the end of %s: %w", c.key, err)
	}
	c.rebase(c.batchEnd)
	c.s.commits.mark(c.key, c.batchEnd)
	return nil
}

// passLastHoles advances the claims of a session that has ended. It does all at once, so that
// their entries share syncs. The next session reads again what is not passed in time.
func passLastHoles(ctx context.Context, claims []*claim, within time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	var passing sync.WaitGroup
	for _, c := range claims {
		passing.Go(func() { _ = c.advanceOverHoles(ctx) })
	}
	passing.Wait()
}
