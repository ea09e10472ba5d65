package batcher

import (
	"context"
	"errors"
	"sync"
	"time"

	"forebay/internal/record"
)

// errWithdrawn ends an attempt that is not needed. It is no failure of the sink.
var errWithdrawn = errors.New("the attempt is no longer needed")

// slot is one batch in a window, with its one or two attempts.
type slot struct {
	seq  uint64
	turn chan struct{} // closed when all earlier batches are done

	// settling is a lock that an attempt holds while it settles. A channel lets the wait end with
	// a context. It guards settledBy, and appends to attempts.
	settling  chan struct{}
	settledBy *gatedAttempt
	attempts  []*gatedAttempt

	// Only the worker's goroutine uses these.
	running int
	result  *gatedAttempt // the attempt that decides; nil while none has succeeded or failed
}

func newSlot(seq uint64) *slot {
	return &slot{seq: seq, turn: make(chan struct{}), settling: make(chan struct{}, 1)}
}

// cancel withdraws all attempts but one, which may be nil.
func (sl *slot) cancel(except *gatedAttempt) {
	for _, g := range sl.attempts {
		if g != except {
			g.end(errWithdrawn)
		}
	}
}

// gatedAttempt is an attempt in a window. It stands between the attempt and the sink, and makes
// settle wait for the batch's turn.
type gatedAttempt struct {
	*attempt
	slot    *slot
	limited context.Context //nolint:containedctx // settle checks it, whatever context the sink passes
	end     context.CancelCauseFunc
	clock   *stopwatch
	// exclusions counts the batch's exclusions at the start. They only grow.
	exclusions int
	booking    booking

	// The attempt's goroutine writes these. The worker reads them after it has returned.
	err    error
	given  int64     // records of the longest read
	readAt time.Time // the start of the first read
}

func newGatedAttempt(ctx context.Context, w *worker, sl *slot) (*gatedAttempt, error) {
	g := &gatedAttempt{slot: sl, exclusions: w.countExcluded(sl.seq)}
	g.attempt = newAttempt(ctx, w, sl.seq)
	g.atCursor = w.window.isFirst(sl.seq)
	if err := g.noteCut(); err != nil {
		return nil, err
	}
	g.sink = g
	g.limited, g.end = context.WithCancelCause(ctx)
	g.clock = startStopwatch(w.cfg.Timeout, func() { g.end(context.DeadlineExceeded) })
	return g, nil
}

// run makes the attempt.
func (g *gatedAttempt) run() {
	err := g.w.call(g.term, g.limited, "deliver", &g.logPanicked, g.deliver)
	g.memory.Release()
	g.clock.pause()
	g.end(nil)
	g.err = g.outcome(err)
}

// wasWithdrawn reports whether the attempt failed because the batcher ended it.
func (g *gatedAttempt) wasWithdrawn() bool {
	return g.err != nil &&
		(errors.Is(context.Cause(g.limited), errWithdrawn) || errors.Is(g.settleErr, errWithdrawn))
}

// Deliver implements Sink. It puts the gate before each callback that writes to the log.
func (g *gatedAttempt) Deliver(
	ctx context.Context, b record.Batch, settle func(context.Context, []record.Refusal) error,
) error {
	if g.w.cfg.MaxRate > 0 {
		g.countReads(&b)
	}
	if found := b.Found; found != nil {
		b.Found = func(ctx context.Context, lastRefusal uint64) error {
			return g.inTurn(ctx, func() error { return found(ctx, lastRefusal) })
		}
	}
	return g.w.cfg.Sink.Deliver(ctx, b, func(ctx context.Context, refused []record.Refusal) error {
		g.settleErr = g.inTurn(ctx, func() error {
			if !g.agrees(refused) {
				return errWithdrawn
			}
			return settle(ctx, refused)
		})
		return g.settleErr
	})
}

// agrees reports whether the attempt may settle what it has prepared. The caller holds settling.
func (g *gatedAttempt) agrees(refused []record.Refusal) bool {
	switch by := g.slot.settledBy; {
	case by == g:
		return true
	case by != nil && len(refused) > 0:
		return false // the other attempt may be writing these records
	}
	// The batch's exclusions may have changed since the attempt read them.
	return g.w.countExcluded(g.slot.seq) == g.exclusions
}

// inTurn runs step when all earlier batches are done, and no other attempt is settling. The first
// attempt whose step succeeds withdraws the other one.
func (g *gatedAttempt) inTurn(ctx context.Context, step func() error) error {
	sl := g.slot
	if err := g.enter(ctx); err != nil {
		return err
	}
	defer func() { <-sl.settling }()
	if g.limited.Err() != nil {
		return context.Cause(g.limited)
	}
	if err := step(); err != nil {
		return err
	}
	if sl.settledBy == nil {
		sl.settledBy = g
		sl.cancel(g)
	}
	return nil
}

// enter waits for the turn and takes the lock. The timeout does not run meanwhile.
func (g *gatedAttempt) enter(ctx context.Context) error {
	g.clock.pause()
	defer g.clock.resume()
	turn, lock := g.slot.turn, chan struct{}(nil)
	for {
		select {
		case <-turn:
			turn, lock = nil, g.slot.settling
		case lock <- struct{}{}:
			return nil
		case <-g.limited.Done():
			return context.Cause(g.limited)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// stopwatch measures the time in which an attempt works. Safe for concurrent use.
type stopwatch struct {
	mu     sync.Mutex
	limit  time.Duration
	timer  *time.Timer
	before time.Duration // the time until the last pause
	since  time.Time     // zero while paused
}

// startStopwatch returns a running stopwatch. It calls expired when it reaches limit.
func startStopwatch(limit time.Duration, expired func()) *stopwatch {
	return &stopwatch{limit: limit, since: time.Now(), timer: time.AfterFunc(limit, expired)}
}

func (s *stopwatch) pause() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.since.IsZero() {
		s.timer.Stop()
		s.before, s.since = s.before+time.Since(s.since), time.Time{}
	}
}

func (s *stopwatch) resume() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.since.IsZero() {
		s.since = time.Now()
		s.timer.Reset(s.limit - s.before)
	}
}

func (s *stopwatch) running() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.since.IsZero()
}

func (s *stopwatch) elapsed() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.since.IsZero() {
		return s.before
	}
	return s.before + time.Since(s.since)
}
