package batcher

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/record"
)

// job is the delivery of one cut batch to one sink, over all attempts of this term.
type job struct {
	id       record.BatchID
	attempts uint32
	wall     time.Time // the start on Config.Clock, for people and for the done
	began    time.Time // the start on the monotonic clock, for delays
	// scheduling is the time from the cut until the sink got the batch, or its remainder.
	scheduling time.Duration
	// counts are those of the last attempt that may have written the batch, or nil.
	counts atomic.Pointer[attemptCounts]
}

// deliver makes one attempt at a cut batch, and moves the cursor if it succeeds.
func (w *worker) deliver(ctx context.Context, seq uint64) error {
	_, last := w.gather.runOf(seq)
	a, err := w.attemptAt(ctx, seq, last)
	if a == nil {
		return err
	}
	defer a.memory.Release()
	return w.conclude(ctx, a, err)
}

// attemptAt gives the sink the batches from the cursor to last as one, and returns the result of
// Deliver. The attempt is nil if the sink was not called. Otherwise the caller releases its memory.
func (w *worker) attemptAt(ctx context.Context, cursor, last uint64) (*attempt, error) {
	memory, err := w.awaitMemory(ctx, w.memoryForBatches(ctx, cursor, last))
	if err != nil {
		return nil, err
	}
	// Verify has no timeout, because a slow majority is not the sink's failure. A leader that is
	// cut off gets an error when its lease ends.
	if err := w.log.Verify(ctx); err != nil {
		memory.Release()
		return nil, err
	}
	a := newAttempt(ctx, w, cursor)
	a.memory = memory
	a.extendTo(last)
	if err := a.noteCut(); err != nil {
		memory.Release()
		return nil, err
	}
	w.metrics.attempts.Inc()
	limited, cancel := context.WithTimeout(ctx, w.cfg.Timeout)
	defer cancel()
	return a, w.call(ctx, limited, "deliver", &a.logPanicked, a.deliver)
}

// beginAttempt counts an attempt at a cut batch, and returns the batch's job.
func (w *worker) beginAttempt(info record.BatchInfo) *job {
	j := w.jobOf(info)
	j.attempts++
	atCursor := w.window == nil || w.window.isFirst(info.ID.Seq)
	w.mu.Lock()
	defer w.mu.Unlock()
	if atCursor {
		w.job = j
		// The frequent retries of a poison record must not reset an alert.
		if w.shown.State != StateBlocked || !w.shown.Obstacle.isPoison() {
			w.setStateLocked(StateDelivering)
		}
		w.shown.StartedAt, w.shown.NextRetry = j.wall, time.Time{}
		if j.attempts == 1 {
			w.shown.Retries = 0 // failures before the cut do not lengthen the backoff
		}
	}
	w.history.update(j.id.Seq, func(d *Delivery) {
		d.State, d.StartedAt, d.Attempts, d.SchedulingDelay = StateDelivering, j.wall, int(j.attempts), j.scheduling
	})
	return j
}

// jobOf returns the job of a batch. The first attempt makes it.
func (w *worker) jobOf(info record.BatchInfo) *job {
	if w.job != nil && w.job.id.Seq == info.ID.Seq {
		return w.job
	}
	if w.window != nil && w.window.jobs[info.ID.Seq] != nil {
		return w.window.jobs[info.ID.Seq]
	}
	j := &job{id: w.b.id(info.ID.Seq), began: time.Now(), wall: w.now()}
	j.scheduling = w.sinceCut(info)
	w.metrics.scheduling.Observe(j.scheduling.Seconds())
	return j
}

// sinceCut is the age of a batch.
func (w *worker) sinceCut(info record.BatchInfo) time.Duration {
	if w.backfills() {
		return 0 // a chunk is made when the sink is ready for it
	}
	if age, known := w.b.cuts.since(info.ID.Seq, time.Now()); known {
		return age
	}
	// Only the cut's wall time is left, as for a cut of an earlier term.
	return max(0, w.now().Sub(time.UnixMilli(info.CutAt)))
}

// conclude handles the result of an attempt at a cut batch.
func (w *worker) conclude(ctx context.Context, a *attempt, err error) error {
	w.metrics.delivery.Observe(time.Since(a.began).Seconds())
	delivered, err := w.finish(ctx, a, a.outcome(err))
	a.memory.Release() // Advanced may reserve memory itself
	if !delivered {
		return err
	}
	return w.advance(ctx)
}

// finish takes the outcome of an attempt at the cursor. After a success it appends the done entry.
// It returns false and nil if the sink was removed, or if the next attempt can follow at once.
func (w *worker) finish(ctx context.Context, a *attempt, outcome error) (delivered bool, err error) {
	err = a.shed(outcome)
	if err == nil && !a.done {
		// ctx ends when the lead is lost, so the log would refuse a done entry. The next leader
		// delivers the batch again.
		if ctx.Err() != nil {
			return false, context.Cause(ctx)
		}
		err = w.appendDone(ctx, a.job, a.last())
	}
	switch {
	case errors.Is(err, errShed):
		return false, nil
	case errors.Is(err, errGone):
		w.job = nil
		return false, nil
	case err != nil && a.done:
		w.reportLost(a, err)
		w.job = nil
		return false, err
	case err != nil:
		return false, err
	}
	w.reportDelivered(a)
	w.reportAcceptance(ctx, a.job)
	w.gather.untouched = a.settled || (a.readWhole && a.records == 0)
	if !a.passedOver {
		w.noteMarked()
	}
	w.job = nil
	return true, nil
}

// appendDone appends the done entry, and retries for as long as the term lasts. A slow log is no
// reason to deliver the batch again.
func (w *worker) appendDone(ctx context.Context, j *job, last uint64) error {
	for failures := 1; ; failures++ {
		err := w.log.Done(ctx, record.Done{
			Sink: w.cfg.Name, Seq: last, Attempts: j.attempts,
			StartedAt: j.wall.UnixMilli(), DoneAt: w.now().UnixMilli(),
		})
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.Is(err, record.ErrLeadLost):
			return err
		case errors.Is(err, record.ErrRefused):
			state, known := w.log.Sink(w.cfg.Name)
			if !known {
				return errGone
			}
			if state.Cursor > j.id.Seq { // an earlier try succeeded after all
				return nil
			}
		}
		if failures == 1 {
			w.logger.Error("failed to record a delivery in the log; retrying",
				"batch", j.id.String(), "error", err)
		}
		_ = retry.Sleep(ctx, logBackoff().delay(failures, w.b.cfg.Rand())) // the loop checks ctx
	}
}

// reportDelivered puts a delivered batch into the metrics, the status and the history.
func (w *worker) reportDelivered(a *attempt) {
	j := a.job
	now, processing := w.now(), time.Since(j.began)
	records, bytes := a.delivered()
	w.measure(a, records)
	w.count(a)
	m := w.metrics
	m.batches.Add(float64(len(a.parts)))
	m.records.Add(float64(records))
	m.bytes.Add(float64(bytes))
	m.processing.Observe(processing.Seconds())
	m.total.Observe((j.scheduling + processing).Seconds())
	m.succeeded(float64(now.UnixMilli()) / 1e3)
	w.clearFailure()
	w.mu.Lock()
	w.shown.LastSuccess, w.shown.StartedAt = now, time.Time{}
	w.history.update(j.id.Seq, func(d *Delivery) { d.State, d.DoneAt, d.ProcessingTime = StateDone, now, processing })
	w.mu.Unlock()
	w.logger.Debug("batch delivered",
		"batch", j.id.String(), "records", records, "attempts", j.attempts)
}

// reportLost reports a batch that an at-most-once sink failed to write after its done entry.
func (w *worker) reportLost(a *attempt, err error) {
	j := a.job
	w.metrics.lost.Add(float64(len(a.parts)))
	w.logger.Error("batch lost: delivery to an at-most-once sink failed after its cursor had advanced",
		"batch", j.id.String(), "batches", len(a.parts), "error", err)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.history.update(j.id.Seq, func(d *Delivery) { d.State, d.Error = StateLost, err.Error() })
	w.shown.StartedAt = time.Time{}
}

// advance tells an Advancer its cursor. An error is only logged, because the next call makes up
// for it. A panic is a failure of the sink.
func (w *worker) advance(ctx context.Context) error {
	sink, ok := w.cfg.Sink.(Advancer)
	if !ok || ctx.Err() != nil {
		return nil
	}
	state, known := w.log.Sink(w.cfg.Name)
	if !known {
		return nil
	}
	next, oldest := w.b.id(state.Cursor), w.b.id(w.log.FirstSeq())
	err := w.callWithTimeout(ctx, "advance", func(ctx context.Context) error {
		return sink.Advanced(ctx, next, oldest)
	})
	if _, ok := errors.AsType[*PanicError](err); ok {
		return err
	}
	text := ""
	if err != nil && ctx.Err() == nil {
		text = err.Error()
		if text != w.loggedAdvance {
			w.logger.Warn("failed to notify the sink of its new cursor; retrying with the next batch",
				"next", next.String(), "error", err)
		}
	}
	w.loggedAdvance = text
	return nil
}
