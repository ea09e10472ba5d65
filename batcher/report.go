package batcher

import (
	"errors"
	"time"
)

// This file keeps a worker's status, gauges and log lines up to date.

// showState shows a state in which no retry is scheduled.
func (w *worker) showState(state State) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.setStateLocked(state)
	w.shown.NextRetry = time.Time{}
}

func (w *worker) setStateLocked(state State) {
	w.metrics.inState(w.shown.State, state)
	w.shown.State, w.shown.GathersUntil = state, time.Time{}
}

func (w *worker) showGathering(until time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.shown.State != StateGathering {
		w.setStateLocked(StateGathering)
		w.shown.GathersUntil = until
	}
}

// showHeld shows that the next attempt waits for the rate, or that it no longer does if wait is 0.
// A sink that has failed keeps that state, because nothing has cured it yet.
func (w *worker) showHeld(wait time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if wait == 0 {
		w.shown.HeldBy = ""
		return
	}
	w.shown.HeldBy = HeldByMaxRate
	if w.shown.State == StateRetrying || w.shown.State == StateBlocked {
		w.shown.NextRetry = w.now().Add(wait)
	} else {
		w.setStateLocked(StateDelivering)
	}
}

// showStarted shows when the delivery of the batch at the cursor began.
func (w *worker) showStarted(j *job) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.shown.StartedAt = j.wall
}

// showWithdrawn shows a batch as one that waits, after its attempts were cancelled.
func (w *worker) showWithdrawn(j *job) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.history.forget(j.id.Seq)
}

// showFailure puts a failure into the status and the history.
func (w *worker) showFailure(state State, wait time.Duration, err error) {
	var blocked *BlockedError
	errors.As(err, &blocked)
	w.mu.Lock()
	defer w.mu.Unlock()
	select { // a resume from before this failure does not count
	case <-w.resumed:
	default:
	}
	w.setStateLocked(state)
	w.shown.LastError, w.shown.Blocked = err.Error(), blocked
	w.shown.Obstacle = obstacleIn(err)
	w.shown.Retries++
	if wait != never {
		w.shown.NextRetry = w.now().Add(wait)
	}
	if w.job != nil {
		w.history.update(w.job.id.Seq, func(d *Delivery) { d.State, d.Error = state, err.Error() })
	}
}

// logFailure logs a failure when it starts or changes, not at every attempt.
func (w *worker) logFailure(state State, err error) {
	text := string(state) + err.Error()
	if text == w.loggedFailure {
		return
	}
	w.loggedFailure = text
	attrs := []any{"error", err}
	if w.job != nil {
		attrs = append(attrs, "batch", w.job.id.String())
	}
	if panicked, ok := errors.AsType[*PanicError](err); ok {
		attrs = append(attrs, "stack", string(panicked.Stack))
	}
	switch state {
	case StateFailed:
		w.logger.Error("sink failed permanently; delivery is stopped until the sink is resumed or the node is restarted", attrs...)
	case StateBlocked:
		w.logger.Error("sink is blocked by a record that it cannot accept", attrs...)
	default:
		w.logger.Warn("sink failed; retrying", attrs...)
	}
}

// clearFailure reports that the sink works again, and resets the backoff.
func (w *worker) clearFailure() {
	if w.loggedFailure != "" {
		w.loggedFailure = ""
		w.logger.Info("sink recovered", "retries", w.status().Retries)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	s := &w.shown
	s.Retries, s.LastError, s.Blocked, s.NextRetry = 0, "", nil, time.Time{}
	s.Obstacle = nil
}

// showCursor updates the gauges of cursor and lag. The cutter calls it too, so the lag of a
// hanging sink keeps growing.
func (w *worker) showCursor() {
	w.mu.Lock() // covers the read too, so that an older cursor never replaces a newer one
	defer w.mu.Unlock()
	state, known := w.log.Sink(w.cfg.Name)
	if !known {
		return
	}
	w.metrics.at(state.Cursor, state.Behind)
	if state.Behind > 0 && w.shown.State == StateIdle && !w.gather.on() { // see status
		w.setStateLocked(StateDelivering)
	}
}

func (w *worker) status() SinkStatus {
	state, known := w.log.Sink(w.cfg.Name)
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.shown
	if known {
		s.Cursor, s.Lag = w.b.id(state.Cursor), state.Behind
	}
	if s.Obstacle != nil && s.Obstacle.Cursor != s.Cursor {
		s.Obstacle = nil
	}
	if s.State == StateIdle && s.Lag > 0 {
		// The attempt started before the cut, and has not noticed the cut. It may be hanging.
		s.State = StateDelivering
	}
	return s
}

func (w *worker) delivery(seq uint64) (Delivery, bool) {
	first, _ := w.gather.runOf(seq)
	w.mu.Lock()
	defer w.mu.Unlock()
	d, ok := w.history.find(first)
	d.Batch.Seq = seq
	return d, ok
}

func (w *worker) recent(limit int) []Delivery {
	last := w.log.LastSeq()
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.history.recent(last, limit)
}
