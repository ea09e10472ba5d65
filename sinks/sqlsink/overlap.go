package sqlsink

import (
	"context"
	"errors"
	"sync"
	"time"

	"forebay/internal/record"
)

// turnGrace is how long a batch waits for an earlier batch that is neither running nor known to be
// applied. The earlier batch may be about to start, but with at-most-once delivery it may never
// arrive.
const turnGrace = time.Second

// errPreempted ends an attempt that may hold a lock which an earlier batch needs.
var errPreempted = errors.New("the attempt was canceled because an earlier batch must write to the table first")

// call is one running call of Deliver. callSet.mu guards hasTurn and claim.
type call struct {
	seq uint64
	// atCursor is true if no earlier batch remains to be delivered, even if the sink has not seen
	// the numbers of all earlier batches.
	atCursor bool
	cancel   context.CancelCauseFunc
	hasTurn  bool

	claim connectionClaim
}

// callSet orders the running calls of Deliver. It is safe for concurrent use.
type callSet struct {
	progress *progressTracker
	// isServer is [Traits.Server].
	isServer bool

	mu      sync.Mutex
	running map[*call]struct{}
	// callEnded is closed and replaced when a call ends.
	callEnded chan struct{}
}

func newCallSet(progress *progressTracker, isServer bool) *callSet {
	return &callSet{progress: progress, isServer: isServer, running: map[*call]struct{}{}, callEnded: make(chan struct{})}
}

// beginCall registers a call. The returned context is canceled if the call must yield to an earlier
// batch.
func (s *callSet) beginCall(ctx context.Context, b *record.Batch) (context.Context, *call) {
	ctx, cancel := context.WithCancelCause(ctx)
	f := &call{seq: b.ID.Seq, atCursor: b.AtCursor, cancel: cancel}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running[f] = struct{}{}
	s.requeueLater(f)
	return ctx, f
}

func (s *callSet) endCall(f *call) {
	f.cancel(nil)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.running, f)
	s.admitEarliest()
	close(s.callEnded)
	s.callEnded = make(chan struct{})
}

// endLater cancels the attempts for all batches after f, which cannot commit before f anyway.
func (s *callSet) endLater(f *call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for other := range s.running {
		if other.seq > f.seq {
			other.cancel(errPreempted)
		}
	}
}

// awaitTurn waits until the calls for earlier batches have ended, and then gives f the turn to
// write. If a later batch has the turn, awaitTurn cancels it, because that batch would otherwise
// hold its locks while it waits in settle for f.
func (s *callSet) awaitTurn(ctx context.Context, f *call) error {
	grace := time.NewTimer(turnGrace)
	defer grace.Stop()
	for waited := !s.isServer; ; {
		callEnded := s.takeTurn(f, waited)
		if callEnded == nil {
			return nil
		}
		select {
		case <-callEnded:
		case <-grace.C:
			waited = true
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// takeTurn gives f the turn if it can, and then returns nil. Otherwise it returns a channel that is
// closed when the next call ends.
func (s *callSet) takeTurn(f *call, waited bool) <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if f.hasTurn {
		return nil
	}
	known := s.progress.known()
	ready := waited || f.atCursor || f.seq <= max(known.FirstNew, known.Next)
	for other := range s.running {
		if other.seq < f.seq || other.hasTurn {
			ready = false
		}
		if other.seq > f.seq && other.hasTurn {
			other.cancel(errPreempted)
		}
	}
	f.hasTurn = ready
	if ready {
		return nil
	}
	return s.callEnded
}
