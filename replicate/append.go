package replicate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/record"
)

// queuedEntry is a proposed block, or a part of one, that waits for its outcome.
type queuedEntry struct {
	// future is nil if the term ended before this part could be proposed.
	future raft.Future
	block  *appendedBlock
	// weight is the entry's share of Config.InFlightBytes.
	weight int64
	// last is set on a block's only entry, or its last part.
	last bool
}

// appendedBlock is the block of one call of Append. The entries of all its parts share it.
type appendedBlock struct {
	done  func(error)
	start time.Time
	size  int
	// err is the first failure of its parts.
	err error
}

// Append proposes a sealed block. The log keeps the bytes, so the caller must not change them.
//
// Append blocks while Config.InFlightBytes is used up, and while intake is held. If it returns an
// error, nothing was proposed. Bytes that are not a block are such an error.
//
// If it returns nil, done is called exactly once. One goroutine makes these calls, in the order of
// the Appends, so done must not block. done(nil) means that the block is synced on a majority and
// accepted.
//
// A block larger than record.MaxEntry is proposed in parts, and has one outcome. Append returns
// when the last part is proposed.
func (t *Term) Append(ctx context.Context, block []byte, done func(error)) error {
	if err := checkBlock(block); err != nil {
		return fmt.Errorf("cannot append an invalid block, so nothing was proposed: %w", err)
	}
	if record.HasFingerprints(block) {
		if err := t.TakesFingerprints(); err != nil {
			return err
		}
	}
	if record.IsPosted(block) {
		if err := t.TakesPosts(); err != nil {
			return err
		}
	}
	select {
	case t.appendLock <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-t.ctx.Done():
		return leadLost(t.ctx)
	}
	defer func() { <-t.appendLock }()
	b := &appendedBlock{done: done, size: len(block)}
	weight := t.weightOf(min(len(block), record.MaxEntry))
	if err := t.admit(ctx, weight, int64(len(block))); err != nil {
		return err
	}
	t.lane.metrics.inFlight.Add(float64(b.size))
	b.start = time.Now()
	t.blockGate.Lock()
	defer t.blockGate.Unlock()
	if !t.redrivesAreCut {
		if b.err = t.cutRedrives(); b.err != nil {
			t.slots.release()
			t.queue <- queuedEntry{block: b, weight: weight, last: true}
			return nil
		}
	}
	parts := record.Split(block)
	for i, part := range parts {
		// admit has reserved the bytes and the slot of the first part. Append cannot fail after
		// that, so only the end of the term stops the later parts.
		if i > 0 {
			weight = t.weightOf(len(part))
			if t.bytes.Acquire(t.ctx, weight) != nil {
				t.queue <- queuedEntry{block: b, last: true}
				return nil
			}
			if !t.slots.acquire(t.ctx, t.ctx) {
				t.queue <- queuedEntry{block: b, weight: weight, last: true}
				return nil
			}
		}
		future := t.lane.endsWithRaft(t.lane.raft.Apply(part, 0))
		t.queue <- queuedEntry{future: future, block: b, weight: weight, last: i == len(parts)-1}
		parts[i] = nil // the log owns the part now
	}
	return nil
}

// weightOf is an entry's share of InFlightBytes. An entry above that limit takes all of it.
func (t *Term) weightOf(size int) int64 { return min(int64(size), t.lane.cfg.InFlightBytes) }

// checkBlock refuses bytes that no node could apply. They would stop every node, again at each
// start. It reads only the block's summary, so it is cheap.
func checkBlock(block []byte) error {
	n, err := record.SummaryLength(block)
	switch {
	case err != nil:
		return err
	case block[0] != record.TagBlock:
		return errors.New("the data is only one part of a block")
	case len(block) > record.MaxEntry && n > record.MaxEntry/2: // each part repeats the summary
		return fmt.Errorf("the block's partition summary of %d bytes is too large to repeat in each part", n)
	}
	return nil
}

// admit waits for disk space for a block of size bytes. Then it reserves weight bytes and a slot.
func (t *Term) admit(ctx context.Context, weight, size int64) error {
	for {
		if err := t.awaitRoom(ctx); err != nil {
			return err
		}
		if err := t.acquireBytes(ctx, weight); err != nil {
			return err
		}
		if !t.slots.acquire(ctx, t.ctx) {
			t.bytes.Release(weight)
			return interrupted(ctx, t.ctx)
		}
		if err := interrupted(ctx, t.ctx); err != nil {
			t.slots.release()
			t.bytes.Release(weight)
			return err
		}
		// The disk may have filled up during the waits above. The block is counted before that
		// check, so that whoever sees a hold also sees each block that got past it.
		t.appending.Add(1)
		if t.lane.space.admit(size) {
			return nil
		}
		t.appending.Add(-1)
		t.slots.release()
		t.bytes.Release(weight)
	}
}

func (t *Term) awaitRoom(ctx context.Context) error {
	for {
		if err := interrupted(ctx, t.ctx); err != nil {
			return err
		}
		reason, changed := t.Held()
		if reason == "" {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
		case <-t.ctx.Done():
		}
	}
}

func (t *Term) acquireBytes(ctx context.Context, weight int64) error {
	if t.bytes.TryAcquire(weight) {
		return nil
	}
	both, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	if t.bytes.Acquire(both, weight) != nil {
		return interrupted(ctx, t.ctx)
	}
	return nil
}

// reportOutcomes calls each block's done function, in order, until the queue is closed and empty.
func (t *Term) reportOutcomes() {
	for p := range t.queue {
		err := record.ErrLeadLost
		if p.future != nil {
			var res *response
			if res, err = t.lane.outcome(p.future); err == nil {
				err = res.Err
			}
			if errors.Is(err, record.ErrLeadLost) {
				t.end(err)
			}
			t.slots.release()
		}
		t.bytes.Release(p.weight)
		b := p.block
		if b.err == nil {
			b.err = err
		}
		if !p.last {
			continue
		}
		t.lane.metrics.inFlight.Sub(float64(b.size))
		t.lane.metrics.appends.Observe(time.Since(b.start).Seconds())
		b.done(b.err)
		t.appending.Add(-1)
	}
}
