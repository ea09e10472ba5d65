package sqlsink

import (
	"context"
	"errors"
	"sync"
	"time"

	"forebay/internal/record"
	"forebay/sinks"
)

// This file ensures that a delivery which waits, either for a lock or for an earlier batch, holds a
// long lease of the pool rather than a brief one. DESIGN.md explains why that prevents starvation
// and deadlocks.

// lockRetryPeriod is how long a sink retries on brief leases before it reports a lock timeout. It
// equals the lock timeout of a long lease.
const lockRetryPeriod = 30 * time.Second

// errRequeued ends a try that must wait for a long lease, because an earlier batch has started.
var errRequeued = errors.New("an earlier batch needs the connection")

// lockWaits remembers a sink's lock timeouts since its last success. It is safe for concurrent use.
type lockWaits struct {
	mu      sync.Mutex
	blocked bool
	// since is the time of the first timeout that has not been reported, or zero.
	since time.Time
}

// shouldRetry records a lock timeout, and reports whether the failed work should be repeated
// without reporting the error. It returns false for any other error.
func (w *lockWaits) shouldRetry(err error, longLease bool) bool {
	if !LockWait.Is(err) {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.blocked = true
	if w.since.IsZero() {
		w.since = time.Now()
	}
	if longLease || time.Since(w.since) >= lockRetryPeriod {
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

// connectionClaim records which kind of lease a call's current try holds or is waiting for.
type connectionClaim struct {
	endTry context.CancelCauseFunc
	// earliest is closed when all earlier calls have ended. It is nil unless the try is queued for
	// a long lease because of those calls.
	earliest chan struct{}
	// brief is true if the try has a brief lease, or is queued and would accept one.
	brief bool
	// settling is true once the try has called settle, after which it cannot be repeated.
	settling bool
}

// run delivers the batch. If its lease turns out to be too short, it starts over on another
// connection, but never after it has called settle.
func (a *attempt) run(ctx context.Context, settle sinks.Settle) error {
	for initial := *a; ; {
		again, err := a.tryWithLease(ctx, settle)
		if !again {
			return err
		}
		*a = initial
		clear(a.incompatible)
	}
}

// tryWithLease calls try once. If again is true, the attempt has given up its session, and the
// caller must try again.
func (a *attempt) tryWithLease(ctx context.Context, settle sinks.Settle) (again bool, err error) {
	s := a.sink
	settled := false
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
	case a.session != nil && s.conns.lockWaits.shouldRetry(err, a.session.lease.Long()):
		s.conns.giveBack(a.session)
	default:
		return false, err
	}
	return true, nil
}

// beginSettling restores the normal lock timeout for the commit. A brief timeout could fail the
// attempt after settle, and an at-most-once sink would then lose the batch.
func (a *attempt) beginSettling(ctx context.Context) error {
	if !a.session.lease.Long() {
		if err := a.step(ctx, "", func(ctx context.Context, tx Tx) error { return tx.(PooledTx).WaitLonger(ctx) }); err != nil {
			return err
		}
	}
	return a.sink.calls.noteSettling(ctx, a.call)
}

// beginTry resets a call's connection claim. Calling endTry makes the call queue for a connection
// again.
func (s *callSet) beginTry(f *call, endTry context.CancelCauseFunc) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.claim = connectionClaim{endTry: endTry}
}

// noteSettling records that the call is about to settle. It fails if the try that ctx belongs to
// has already been told to queue again.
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

// isEarliest reports whether no call for an earlier batch is running. The caller must hold s.mu.
func (s *callSet) isEarliest(f *call) bool {
	for other := range s.running {
		if other.seq < f.seq {
			return false
		}
	}
	return true
}

// admitEarliest lets a queued call accept a brief lease once the earlier calls have ended. The
// caller must hold s.mu.
func (s *callSet) admitEarliest() {
	for f := range s.running {
		if f.claim.earliest != nil && s.isEarliest(f) {
			close(f.claim.earliest)
			f.claim.earliest = nil
			f.claim.brief = true
		}
	}
}

// requeueLater revokes the brief leases of calls for later batches that started before f. Those
// calls would otherwise keep their connections while they wait for f. The caller must hold s.mu.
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
