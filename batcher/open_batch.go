package batcher

import (
	"context"
	"errors"
	"time"

	"forebay/internal/record"
)

// A delivery may start before the cut, because a record never leaves the open batch. A sink that
// writes where no consumer looks can then write records as they arrive. That spreads the work over
// the interval, so it competes less with the intake for processors and disk.
//
// Correctness does not depend on this. An attempt that ends before the cut has made nothing
// durable, and the batch is delivered like any other.

// errStillOpen ends an attempt that no longer waits for the cut.
var errStillOpen = errors.New("the batch is still open")

// startsEarly reports whether the sink may start a batch before its cut. A window takes only cut
// batches, because it needs their sizes and compares their durations.
func (w *worker) startsEarly(next uint64) bool {
	return w.cfg.OpenBatches && w.window == nil && !w.gather.on() && w.awaitCut != next
}

// mayStartOpen reports whether the sink needs the open batch next, and has something to start with.
func (w *worker) mayStartOpen(next uint64) bool {
	if !w.startsEarly(next) {
		return false
	}
	if open := w.log.Open(); open.Records == 0 || open.Seq != next {
		return false
	}
	log, selective := w.b.log.(selectiveLog)
	want := w.rules.Routes.At(next)
	return !selective || want == nil || log.OpenBatchHas(want)
}

// awaitOwnRecords waits until the open batch has records for the sink, or the worker has other work.
func (w *worker) awaitOwnRecords(ctx context.Context, next uint64, changed <-chan struct{}) {
	for watchDue := w.watchTimer(); ; {
		appended := w.log.Changed()
		if w.mayStartOpen(next) {
			return
		}
		if w.log.Open().Records > 0 {
			w.linger(ctx, changed)
		}
		select {
		case <-appended:
			if closed(changed) {
				return
			}
		case <-changed:
			return
		case <-watchDue:
			return
		case <-w.stop:
			return
		case <-ctx.Done():
			return
		}
	}
}

// deliverOpen makes an attempt at the open batch. At the cut it becomes an ordinary attempt.
func (w *worker) deliverOpen(ctx context.Context, seq uint64) error {
	if err := w.log.Verify(ctx); err != nil {
		return err
	}
	w.showState(StateIdle)
	a := newAttempt(ctx, w, seq)
	defer func() { a.memory.Release() }()
	limited, end := context.WithCancelCause(ctx)
	defer end(nil)
	a.limit = time.AfterFunc(w.cfg.Timeout, func() { end(context.DeadlineExceeded) })
	defer a.limit.Stop()
	w.metrics.attempts.Inc()
	err := w.call(ctx, limited, "deliver", &a.logPanicked, a.deliver)
	switch {
	case a.job != nil:
		return w.conclude(ctx, a, err)
	case err == nil: // the sink did not wait for the cut, and would not wait next time either
		w.awaitCut = seq
	case a.givenUp && !record.IsPermanent(err):
		return nil
	}
	return err
}

// readUntilCut streams the open batch to fn as it grows. The sink's timeout runs only while there
// are records to write. The attempt may last for hours, so it also has the destination checked.
func (a *attempt) readUntilCut(
	ctx context.Context, fn func(*record.Record) error,
) (soFar record.ReadSoFar, err error) {
	w := a.w
	for {
		changed, sinkChanged := w.log.Changed(), w.sinkChanged()
		a.limit.Reset(w.cfg.Timeout)
		if w.log.LastSeq() >= a.info.ID.Seq {
			if err := a.awaitMemory(ctx); err != nil {
				return soFar, err
			}
			err := a.noteCut()
			// The batch was released along with the sink, or its number was skipped.
			a.givenUp = err != nil
			return soFar, err
		}
		if state, known := w.log.Sink(w.cfg.Name); !known || state.Paused || closed(w.stop) {
			return soFar, a.giveUp()
		}
		if err := w.watchIfDue(ctx); err != nil {
			return soFar, err
		}
		before := soFar.Next
		if soFar, err = a.reader.ReadOpen(ctx, a.info.ID.Seq, soFar, a.parts[0].selected.Topics(), fn); err != nil {
			return soFar, err
		}
		if soFar.Next != before {
			continue // there may be more
		}
		a.limit.Stop()
		idle := time.Now()
		w.linger(ctx, sinkChanged)
		select {
		case <-changed:
		case <-w.watchTimer():
		case <-w.stop:
		case <-ctx.Done():
			return soFar, context.Cause(ctx)
		}
		a.waited += time.Since(idle)
	}
}

// awaitMemory admits an attempt that began before the cut. This is the only wait for memory within
// a call of the sink. It is safe because a sink that takes open batches holds no lock meanwhile.
func (a *attempt) awaitMemory(ctx context.Context) (err error) {
	a.limit.Stop()
	defer a.limit.Reset(a.w.cfg.Timeout)
	since := time.Now()
	a.memory.Release() // a sink may read again after an error
	a.memory, err = a.w.awaitMemory(ctx, a.w.memoryFor(ctx, a.info.ID.Seq))
	a.waited += time.Since(since)
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	}
	return a.giveUp()
}

// Each further sink of a lane adds lingerPerSink to the time between two reads of the open batch.
// Otherwise every small block would wake all of them.
const lingerPerSink, maxLinger = 2 * time.Millisecond, 500 * time.Millisecond

// linger lets some blocks collect. A cut ends it, so no delivery is later for it. So does the
// channel changed, which may be nil.
func (w *worker) linger(ctx context.Context, changed <-chan struct{}) {
	others := time.Duration(len(w.b.sinks()) - 1)
	if others <= 0 {
		return
	}
	select {
	case <-time.After(min(others*lingerPerSink, maxLinger)):
	case <-w.wasCut:
	case <-changed:
	case <-w.stop:
	case <-ctx.Done():
	}
}

// giveUp leaves the batch to a later attempt.
func (a *attempt) giveUp() error {
	a.givenUp = true
	return errStillOpen
}
