package batcher

import (
	"context"
	"slices"
	"time"

	"forebay/internal/record"
)

// A batch that has nothing for a sink is empty for that sink. With hundreds of sinks, most
// deliveries are of that kind, so the worker passes over them without calling the sink. See "Empty
// batches" in DESIGN.md.

// markInterval is the longest time for which empty batches are passed over. The next one is then
// delivered, so that the destination's mark and positions stay recent.
const markInterval = 5 * time.Minute

// EmptyBatches lets the batcher pass over the batches that have nothing for a sink.
type EmptyBatches interface {
	// Excuse records that the destination will have no mark of the batches from the sink's cursor
	// up to last, and returns when that is durable. If it returns false, they must be delivered.
	Excuse(ctx context.Context, last uint64) (bool, error)
}

// selectiveLog is an optional part of a Log. It saves waking a worker for other sinks' records.
type selectiveLog interface {
	// SinkChanged is like [BatchIndex.Changed], but only for a cut or a change of the sink's state.
	SinkChanged(sink string) <-chan struct{}
	// OpenBatchHas reports whether the open batch has records of a topic that want accepts.
	OpenBatchHas(want func(topic string) bool) bool
}

// changed returns a channel that is closed at the next cut or change of the sink's state, or
// earlier. Call it before reading the state.
func (w *worker) changed() <-chan struct{} {
	if changed := w.sinkChanged(); changed != nil {
		return changed
	}
	return w.log.Changed()
}

// sinkChanged is changed, but returns nil instead of a channel that may be closed earlier.
func (w *worker) sinkChanged() <-chan struct{} {
	if log, ok := w.b.log.(selectiveLog); ok && !w.backfills() {
		return log.SinkChanged(w.cfg.Name)
	}
	return nil
}

// mayPassOver reports whether the delivery at the cursor is empty, and may be left out. A sink that
// has failed gets it, because only a successful delivery shows that the sink works again.
func (w *worker) mayPassOver(ctx context.Context, cursor uint64) bool {
	if w.cfg.Empty == nil || !w.gather.untouched || !time.Now().Before(w.markAt) {
		return false
	}
	return w.loggedFailure == "" && w.isEmpty(ctx, cursor)
}

// isEmpty reports whether the delivery that begins with seq is known to have nothing for the sink.
func (w *worker) isEmpty(ctx context.Context, seq uint64) bool {
	if w.gather.log == nil || w.backfills() {
		return false
	}
	for _, last := w.gather.runOf(seq); seq <= last; seq++ {
		info, ok := w.reader.Batch(seq)
		if !ok {
			return false
		}
		ranges, err := w.gather.log.RangesOf(ctx, info)
		if err != nil || w.concerns(info, ranges) { // the delivery reports the error
			return false
		}
	}
	return true
}

// concerns reports whether a batch with these ranges has records or letters for the sink.
func (w *worker) concerns(info record.BatchInfo, ranges []record.Range) bool {
	want := w.rules.Routes.At(info.ID.Seq)
	return slices.ContainsFunc(ranges, func(r record.Range) bool { return want == nil || want(r.Topic) }) ||
		slices.ContainsFunc(info.Letters, func(l record.LetterCount) bool { return l.Sink == w.cfg.Name })
}

// passOver moves the cursor past an empty delivery. It needs no Verify, because it writes only to
// the log.
func (w *worker) passOver(ctx context.Context, cursor uint64) error {
	if err := w.watchIfDue(ctx); err != nil {
		return err
	}
	a := blankAttempt(ctx, w, cursor)
	excused, err := w.cfg.Empty.Excuse(ctx, a.last())
	if err != nil || !excused {
		w.markAt = time.Time{}
		return err
	}
	if err := a.noteCut(); err != nil {
		return err
	}
	a.readWhole, a.passedOver = true, true
	_, err = w.finish(ctx, a, nil)
	return err
}

// noteMarked follows a delivery that has checked the destination, and has left a mark there. The
// random part keeps the sinks of one database from refreshing their marks all at once.
func (w *worker) noteMarked() {
	now := time.Now()
	w.watchAt = now.Add(watchInterval)
	if w.cfg.Empty != nil {
		w.markAt = now.Add(markInterval - time.Duration(w.b.cfg.Rand()*float64(markInterval/5)))
	}
}
