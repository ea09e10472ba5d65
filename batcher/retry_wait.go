package batcher

import (
	"cmp"
	"context"
	"errors"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/record"
)

// This file decides how long a sink waits after a failed delivery. Operators set Initial and Max
// with a sink's key backoff, whose defaults are in internal/base/retry.

const (
	// DefaultBlockedRetry is the default of SinkConfig.BlockedRetry.
	DefaultBlockedRetry = time.Minute

	// Defaults of Backoff.
	defaultMultiplier = 2
	defaultJitter     = 0.5

	// reopenRetry caps the wait for a missing destination. Checking for it is cheap, and nobody
	// thinks of resuming a sink after mounting its disk.
	reopenRetry = 5 * time.Second
	// never is the wait of a sink that only an operator can restart.
	never time.Duration = -1
)

// Backoff is the schedule of waits between attempts.
type Backoff struct {
	// Initial is the wait after the first failure; default 200 ms.
	Initial time.Duration
	// Max caps every wait, jitter included; default 30 s.
	Max time.Duration
	// Multiplier leads from one wait to the next, and is at least 1; default 2.
	Multiplier float64
	// Jitter is the share of each wait that may be taken off at random, at most 1; default 0.5.
	// A negative value means no jitter.
	Jitter float64
}

// logBackoff is the schedule for a cut or a done that the log did not take.
func logBackoff() Backoff {
	return Backoff{Initial: 50 * time.Millisecond, Max: 5 * time.Second}.withDefaults()
}

func (b Backoff) withDefaults() Backoff {
	b.Initial = cmp.Or(b.Initial, retry.SinkInitial)
	b.Max = cmp.Or(b.Max, max(retry.SinkMax, b.Initial))
	b.Multiplier = cmp.Or(b.Multiplier, defaultMultiplier)
	b.Jitter = max(0, cmp.Or(b.Jitter, defaultJitter))
	return b
}

func (b Backoff) validate() []error {
	var errs []error
	if b.Initial < 0 || b.Max < b.Initial {
		errs = append(errs, errors.New("invalid backoff: expected 0 < initial <= max"))
	}
	if !(b.Multiplier >= 1) || !(b.Jitter <= 1) {
		errs = append(errs, errors.New("invalid backoff: expected multiplier >= 1 and jitter <= 1"))
	}
	return errs
}

// delay is the wait after the n-th failure in a row, from n = 1. Jitter only shortens it, so the
// operator's Max always holds. chance is in [0, 1), and comes from Config.Rand.
func (b Backoff) delay(n int, chance float64) time.Duration {
	return retry.Schedule(b).DelayWith(n, chance)
}

// retryWait returns the sink's state after an error, and the wait until its next attempt.
func (w *worker) retryWait(err error) (State, time.Duration) {
	var blocked *BlockedError
	chance := w.b.cfg.Rand()
	switch {
	case errors.As(err, &blocked):
		slow := w.cfg.Backoff
		slow.Initial, slow.Max = w.cfg.BlockedRetry, w.cfg.BlockedRetry
		return StateBlocked, slow.delay(1, chance)
	case obstacleIn(err).isPoison():
		return StateBlocked, w.suspicion.limit(w.cfg.Backoff.delay(w.status().Retries+1, chance))
	case record.IsPermanent(err):
		return StateFailed, never
	case isReopening(err):
		return StateRetrying, min(w.cfg.Backoff.delay(w.status().Retries+1, chance), reopenRetry)
	default:
		return StateRetrying, w.cfg.Backoff.delay(w.status().Retries+1, chance)
	}
}

// handleFailure reports a failure, and waits until the next attempt is due.
func (w *worker) handleFailure(ctx context.Context, err error) {
	w.metrics.failures.Inc()
	state, wait := w.retryWait(err)
	w.showFailure(state, wait, err)
	w.logFailure(state, err)
	if state == StateFailed || isReopening(err) {
		w.close()
	}
	w.awaitRetry(ctx, wait)
}

// awaitRetry returns when the wait is over, or earlier when:
//   - an operator resumes, pauses or removes the sink, or skips a record;
//   - the sink's cursor moves;
//   - the sink had every cut batch, and the next one is cut (unless wait is never);
//   - the batcher stops.
func (w *worker) awaitRetry(ctx context.Context, wait time.Duration) {
	var timer <-chan time.Time
	if wait != never {
		t := time.NewTimer(wait)
		defer t.Stop()
		timer = t.C
	}
	before, _ := w.log.Sink(w.cfg.Name)
	endAtCut := w.log.LastSeq() < before.Cursor && wait != never
	for {
		changed := w.changed()
		now, known := w.log.Sink(w.cfg.Name)
		if !known || now.Paused || now.Cursor != before.Cursor ||
			(endAtCut && w.log.LastSeq() >= before.Cursor) {
			return
		}
		select {
		case <-changed:
		case <-timer:
			return
		case <-w.resumed:
			return
		case request := <-w.skips:
			reading, release := withReadingMemory(ctx)
			err := w.skip(reading, request)
			release()
			request.result <- err
			if err == nil {
				return
			}
		case <-w.stop:
			return
		case <-ctx.Done():
			return
		}
	}
}

// resume ends the wait of a retrying, blocked or failed sink.
func (w *worker) resume() {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch w.shown.State {
	case StateRetrying, StateBlocked, StateFailed:
		select {
		case w.resumed <- struct{}{}:
		default:
		}
	}
}
