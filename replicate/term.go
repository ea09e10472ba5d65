package replicate

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/replicate/state"
)

// Term is one term in which this node leads. After the term, every operation returns
// record.ErrLeadLost, but the read-only methods still show the current state. If the state machine
// refuses an operation, nothing changes and the error wraps record.ErrRefused.
type Term struct {
	views
	lane   *Lane
	number uint64
	ctx    context.Context
	end    context.CancelCauseFunc
	cache  readCache

	// appendLock keeps calls of Append in order. queue carries their entries to reportOutcomes.
	appendLock chan struct{}
	bytes      *semaphore.Weighted
	slots      slots
	queue      chan queuedEntry
	work       sync.WaitGroup
	// appending counts the admitted blocks that have no outcome yet.
	appending atomic.Int64

	// blockGate is held while an admitted block is proposed, and during redriveOrdered. It is
	// separate from appendLock, whose holder may wait for space indefinitely. It guards redrivesAreCut,
	// which is false while letters may be waiting that no block must overtake.
	blockGate      sync.Mutex
	redrivesAreCut bool

	// checkpointTriedAt is when retain last proposed a checkpoint, in Unix milliseconds.
	checkpointTriedAt int64
	// warnedAhead is set once correctLogTime has warned that it must wait for an upgrade.
	warnedAhead atomic.Bool
	// fingerprints is set once all nodes are known to read blocks with fingerprints.
	fingerprints atomic.Bool
}

func newTerm(ctx context.Context, l *Lane, number uint64) *Term {
	t := &Term{
		views: l.views, lane: l, number: number, cache: newReadCache(int(l.cfg.ReadCacheBytes)),
		appendLock: make(chan struct{}, 1),
		bytes:      semaphore.NewWeighted(l.cfg.InFlightBytes),
		slots:      newSlots(blockSlots),
		queue:      make(chan queuedEntry, blockSlots),
	}
	t.ctx, t.end = context.WithCancelCause(ctx)
	l.space.open()
	t.work.Go(t.reportOutcomes)
	t.work.Go(t.retain)
	return t
}

// finish waits for the term's goroutines and for all outcomes. t.ctx must have ended.
func (t *Term) finish() {
	t.appendLock <- struct{}{}
	close(t.queue)
	t.work.Wait()
	<-t.appendLock
	t.lane.space.close()
}

// Number is Raft's number for the term. Sinks use it to fence older leaders.
func (t *Term) Number() uint64 { return t.number }

// now is the leader's clock in Unix milliseconds.
func (t *Term) now() int64 { return t.lane.cfg.Clock().UnixMilli() }

// propose encodes and proposes an entry. A long list becomes several entries, proposed in order.
func (t *Term) propose(ctx context.Context, entry any) error {
	for _, e := range state.EncodeAll(entry) {
		if err := t.proposeEncoded(ctx, e); err != nil {
			return err
		}
	}
	return nil
}

// proposeEncoded proposes one entry, and ends the term if the lead turns out to be lost.
func (t *Term) proposeEncoded(ctx context.Context, entry []byte) error {
	_, err := t.lane.propose(ctx, t.ctx, entry)
	if errors.Is(err, record.ErrLeadLost) {
		t.end(err)
	}
	return err
}

// Held returns why intake is held, or "" if it is open. The reason is a lack of room, or a drain.
// The channel is closed when the reason changes.
func (t *Term) Held() (reason string, changed <-chan struct{}) { return t.lane.space.heldReason() }

// Verify returns nil if a majority still accepts this node as the leader of this term. A leader
// that is cut off gets an error when its lease runs out.
//
// Verify commits an entry, because raft.VerifyLeader is not safe. That counts any answer that
// arrives after the call. The answer may have waited in a socket while this process was paused and
// another leader was elected.
func (t *Term) Verify(ctx context.Context) error {
	for {
		if err := interrupted(ctx, t.ctx); err != nil {
			return err
		}
		err := t.lane.barrier(ctx, t.ctx)
		switch {
		case errors.Is(err, record.ErrRefused): // a hand-over is running, and may fail
			_ = retry.Sleep(ctx, transferPoll) // the next round reports an ended ctx
			continue
		case err == nil && t.lane.raft.CurrentTerm() != t.number:
			err = fmt.Errorf("%w: this node was elected again in a later term", record.ErrLeadLost)
		}
		if errors.Is(err, record.ErrLeadLost) {
			t.end(err)
		}
		return err
	}
}

// transferPoll is how often Verify tries again during a hand-over.
const transferPoll = 10 * time.Millisecond
