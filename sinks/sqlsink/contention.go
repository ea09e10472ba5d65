package sqlsink

import (
	"context"
	"errors"
	"sync"
	"time"

	"forebay/internal/record"
	"forebay/sinks"
)

// This file keeps a delivery that waits, either for a lock or for an earlier batch, within the long
// leases of the pool. DESIGN.md explains why that prevents starvation and deadlocks.

// lockPatience is how long a sink retries on brief leases before it reports a lock timeout. It
// equals the timeout of a long lease.
const lockPatience = 30 * time.Second

// errRequeued ends a try that must wait for a long lease, because an earlier batch has started.
var errRequeued = errors.New("an earlier batch needs the connection")

// lockWaits remembers a sink's lock timeouts since its last success. It is safe for concurrent use.
type lockWaits struct {
	mu      sync.Mutex
	blocked bool
	// since is the time of the first timeout that has not been reported, or zero.
	since time.Time
}

// retries tells whether work that has failed is repeated without reporting the error.
func (w *lockWaits) retries(err error, longLease bool) bool {
	if !LockWait.Is(err) {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.blocked = true
	if w.since.IsZero() {
		w.since = time.Now()
	}
	if longLease || time.Since(w.since) >= lockPatience {
		w.since = time.Time{}
		return false
	}
	return true
}

func (w *lockWaits) isBlocked() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.blocked
}

func (w *lockWaits) clear() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.blocked = false
	w.since = time.Time{}
}

// callKey is the context key of the *call on whose behalf a connection is acquired.
type callKey struct{}

// connectionClaim is the relation between a call's current try and the pool.
type connectionClaim struct {
	endTry context.CancelCauseFunc
	// earliest is closed when all earlier calls have ended. It is nil unless the try is queued for a
	// long lease because of them.
	earliest chan struct{}
	// brief is true if the try has a brief lease, or is queued and would accept one.
	brief bool
	// settling is true once the try has called settle, after which it cannot be repeated.
	settling bool
}

// run delivers the batch. It starts over on another connection if its lease turns out to be too
// short, which it never does after settle.
func (a *attempt) run(ctx context.Context, settle sinks.Settle) error {
	for initial := *a; ; {
		again, err := a.tryWithLease(ctx, settle)
		if !again {
			return err
		}
		*a = initial
		clear(a.unfit)
	}
}

// tryWithLease calls try. If again is true, the attempt has given up its session.
func (a *attempt) tryWithLease(ctx context.Context, settle sinks.Settle) (again bool, err error) {
	s, settled := a.sink, false
	tryCtx, endTry := context.WithCancelCause(context.WithValue(ctx, callKey{}, a.call))
	defer endTry(nil)
	s.calls.beginTry(a.call, endTry)
	err = a.try(tryCtx, func(ctx context.Context, refused []record.Refusal) error {
		if err := a.beginSettling(ctx); err != nil {
			return err
		}
		settled = true
		return settle(ctx, refused)
	})
	if !settled {
		a.settleErr = nil
	}
	switch {
	case err == nil || settled || ctx.Err() != nil:
		return false, err
	case errors.Is(context.Cause(tryCtx), errRequeued):
		a.abandon()
	case a.session != nil && s.conns.lockWaits.retries(err, a.session.lease.Long()):
		s.conns.giveBack(a.session)
	default:
		return false, err
	}
	return true, nil
}

// beginSettling gives the commit the normal lock timeout. A brief one could fail the attempt after
// settle, and an at-most-once sink would then lose the batch.
func (a *attempt) beginSettling(ctx context.Context) error {
	if !a.session.lease.Long() {
		if err := a.step(ctx, "", func(ctx context.Context, tx Tx) error { return tx.(PooledTx).WaitLonger(ctx) }); err != nil {
			return err
		}
	}
	return a.sink.calls.noteSettling(ctx, a.call)
}

// beginTry clears a call's relation to the pool. endTry makes the call queue again.
func (s *callSet) beginTry(f *call, endTry context.CancelCauseFunc) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.claim = connectionClaim{endTry: endTry}
}

// noteSettling fails if the try that ctx belongs to has already been told to queue again.
func (s *callSet) noteSettling(ctx context.Context, f *call) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := context.Cause(ctx); errors.Is(err, errRequeued) {
		return err
	}
	f.claim.settling = true
	return nil
}

// queueCall notes that a call is about to wait for a connection. If earlier calls are running, the
// call needs a long lease, and queueCall returns a channel that is closed when they have ended.
func (s *callSet) queueCall(f *call) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.claim.earliest = nil
	f.claim.brief = s.isEarliest(f)
	if !f.claim.brief {
		f.claim.earliest = make(chan struct{})
	}
	return f.claim.earliest
}

func (s *callSet) noteLease(f *call, long bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.claim.earliest = nil
	f.claim.brief = !long
}

// isEarliest needs callSet.mu.
func (s *callSet) isEarliest(f *call) bool {
	for other := range s.running {
		if other.seq < f.seq {
			return false
		}
	}
	return true
}

// admitEarliest lets a queued call accept a brief lease once the earlier calls have ended. It needs
// callSet.mu.
func (s *callSet) admitEarliest() {
	for f := range s.running {
		if f.claim.earliest != nil && s.isEarliest(f) {
			close(f.claim.earliest)
			f.claim.earliest = nil
			f.claim.brief = true
		}
	}
}

// requeueLater takes the brief leases from the later calls that have started before f. They would
// otherwise keep those connections while they wait for f. It needs callSet.mu.
func (s *callSet) requeueLater(f *call) {
	for later := range s.running {
		if later.seq <= f.seq || !later.claim.brief {
			continue
		}
		if later.claim.settling {
			later.cancel(errPreempted)
		} else {
			later.claim.endTry(errRequeued)
		}
	}
}
