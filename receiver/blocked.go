package receiver

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/internal/base/hint"
	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/receiver/recordset"
)

// ErrNotYet is returned by Skip while the records before the blocking one are still being written.
// Try again.
var ErrNotYet = errors.New("the records before the blocking record are still being written to the log")

// blockage is a record that the log's format cannot hold, or a batch that cannot be unpacked. Its
// partition waits before it. The receiver's lock guards it.
type blockage struct {
	id     record.TopicID
	next   int64 // the log's next offset once all earlier records are written
	offset int64 // the first offset that cannot be taken
	last   int64 // the last one
	why    string
}

// applies reports whether the log has not yet passed the blockage.
func (b *blockage) applies(pos record.Position) bool {
	return b != nil && b.id == pos.TopicID && pos.Next <= b.last
}

// describe names the blocking offsets.
func (b *blockage) describe() string {
	if b.offset == b.last {
		return "that record"
	}
	return fmt.Sprintf("offsets %d to %d", b.offset, b.last)
}

// detail explains the blockage to the operator. k must come from logKey.
func (b *blockage) detail(k key) string {
	return fmt.Sprintf("%s. The partition is blocked at this point. Run %s to skip %s and record the gap",
		b.why, skipCommand(k), b.describe())
}

// skipCommand returns the command that skips in a partition. p must come from logKey.
func skipCommand(p key) string {
	return hint.Command("gaps skip", []string{p.Topic, fmt.Sprint(p.Partition)})
}

// block stops a claim before a blockage. again is the wait before the next fetch. If it is 0, the
// claim waits until the session ends. Earlier records are sealed as usual, and other claims go on.
func (c *claim) block(ctx context.Context, b blockage, again time.Duration) error {
	c.s.r.noteBlockage(c.key, b)
	if pos, ok := c.offsetLog.Position(c.Topic, c.Partition); !ok || !b.applies(pos) {
		// The skip came after this claim began.
		return fmt.Errorf("%w: offsets of %s were skipped", errRejoin, c.key)
	}
	c.refetch(true)
	if again == 0 {
		<-ctx.Done()
		return nil
	}
	if retry.Sleep(ctx, again) == nil {
		c.refetch(false)
	}
	return nil
}

// noteBlockage records a partition's blockage, and logs it once.
func (r *Receiver) noteBlockage(k key, b blockage) {
	r.mu.Lock()
	was := r.blocked[k]
	r.blocked[k] = &b
	r.mu.Unlock()
	r.countBlocked()
	if was != nil && was.id == b.id && was.offset == b.offset && was.last == b.last {
		return
	}
	r.metrics.unkeepable.Inc()
	r.logger.Error("partition is blocked by a record that cannot be stored in the log; other partitions are not affected",
		"topic", k.Topic, "partition", k.Partition,
		"offset", b.offset, "why", b.why, "way_out", skipCommand(r.logKey(k)))
}

// blockageOf returns the partition's current blockage, or nil. The caller holds the lock.
func (r *Receiver) blockageOf(k key) *blockage {
	b := r.blocked[k]
	if b == nil {
		return nil
	}
	if pos, ok := r.offsetLog.Position(k.Topic, k.Partition); !ok || !b.applies(pos) {
		return nil
	}
	return b
}

// countBlocked drops the blockages that no longer apply, and updates the gauge.
func (r *Receiver) countBlocked() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for k := range r.blocked {
		if r.blockageOf(k) == nil {
			delete(r.blocked, k)
		}
	}
	r.metrics.blocked.Set(float64(len(r.blocked)))
}

// handleError handles an error of takeChunk. A record that the log cannot hold, or a batch that
// cannot be unpacked, blocks only this partition. So does a divergence. Then the result is nil
// when it is time to try again. Any other error is returned, and ends the session.
func (c *claim) handleError(ctx context.Context, err error) error {
	var beyond *record.LimitError
	var bad *batchError
	switch {
	case ctx.Err() != nil:
		return nil
	case errors.Is(err, errDiverged):
		c.waitDiverged(ctx)
		return nil
	case errors.As(err, &beyond):
		return c.block(ctx, blockage{
			id: c.id, next: c.next, offset: beyond.Offset, last: beyond.Offset, why: beyond.Error(),
		}, 0)
	case errors.As(err, &bad):
		c.tries++
		if c.tries < maxBatchTries && errors.Is(err, recordset.ErrCorrupt) {
			// The next transfer, or another replica, may give the batch intact.
			if retry.Sleep(ctx, backoff(3*c.tries)) == nil {
				c.refetch(false)
			}
			return nil
		}
		again := corruptBatchRetry
		if large := (*recordset.LargeError)(nil); errors.As(err, &large) {
			again = 0
		}
		why := fmt.Sprintf("%s: %v", c.key, bad.err)
		if bad.lost.Open {
			why += ". The last offset of the batch is unknown, so you may have to skip more than once"
		}
		return c.block(ctx, blockage{
			id: c.id, next: c.next, offset: bad.lost.First, last: bad.lost.Last, why: why,
		}, again)
	}
	return err
}

const (
	// maxBatchTries is how often a damaged batch is fetched before it blocks its partition.
	maxBatchTries = 3
	// corruptBatchRetry is the wait before a blocking damaged batch is fetched again. Kafka may
	// restore it from another replica.
	corruptBatchRetry = 30 * time.Second
)

// refetch drops the fetched data. Fetching restarts at the claim's next offset, unless stop is
// set.
func (c *claim) refetch(stop bool) {
	c.batchEnd = c.next
	c.fetchFrom(c.next, stop)
}

// fetchFrom is refetch at a given offset.
func (c *claim) fetchFrom(offset int64, stop bool) {
	c.s.intake.budget.buffer(-c.feed.restart(offset, stop))
	c.s.intake.wakeFetcher(c.feed)
}
