package batcher

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"forebay/internal/record"
	"forebay/internal/selection"
)

// watchInterval is how often a destination is checked between two deliveries.
const watchInterval = 10 * time.Second

// workerLog is the part of the log that a worker needs to follow and move its sink's cursor.
type workerLog interface {
	LeadVerifier
	BatchIndex
	CursorLog
}

// worker delivers batches to one sink. Only its own goroutine and those of its window call the
// sink. Other goroutines may use calling, the channels, and the fields that mu guards.
type worker struct {
	b       *Batcher
	cfg     SinkConfig
	logger  *slog.Logger
	metrics *sinkMetrics
	rules   selection.Rules

	log      workerLog
	reader   BatchReader
	refusals RefusalLog

	opened bool
	job    *job // the batch being delivered at the cursor; nil between batches
	// window is nil unless the sink has Concurrency, Speculation or MaxRate.
	window *window
	gather gatherer
	// chunkBytes is the size of a chunk that the sink can take well within its timeout, or 0.
	chunkBytes int64
	// suspicion is nil unless the last attempt has ended in a record.UnexplainedError.
	suspicion *suspicion
	// awaitCut is a batch that must not be started again before its cut.
	awaitCut uint64
	// watchAt is when the destination is checked next. Changes of the log do not postpone it.
	watchAt time.Time
	// markAt is when an empty batch must be delivered again, so that it leaves a mark.
	markAt time.Time
	// catchUpBatches bounds the next run that catches up. A run that fails halves it.
	catchUpBatches uint64
	// loggedFailure and loggedAdvance are the errors that were logged last, or "".
	loggedFailure, loggedAdvance string

	calling atomic.Int32     // counts the running calls into the sink
	resumed chan struct{}    // an operator has resumed the sink; capacity 1
	wasCut  chan struct{}    // the cutter has made a batch; capacity 1
	skips   chan skipRequest // is read only between two attempts
	lifecycle

	mu          sync.Mutex
	shown       SinkStatus // without Cursor and Lag, which come from the log
	history     history
	speed       speedometer
	counts      Counts
	findings    record.Findings
	unreported  record.Acceptance // the refusals since the last delivery
	failedAgain failedRecords
	memoryWait  time.Time // when the wait for memory began, or zero
}

func newWorker(b *Batcher, cfg SinkConfig) *worker {
	w := &worker{
		b: b, cfg: cfg, log: b.log, reader: b.log, refusals: b.log,
		logger:         b.logger.With("sink", cfg.Name),
		metrics:        b.metrics.forSink(b.lane, cfg.Name),
		rules:          cfg.selectionRules(),
		catchUpBatches: maxCatchUpBatches,
		resumed:        make(chan struct{}, 1),
		wasCut:         make(chan struct{}, 1),
		skips:          make(chan skipRequest),
		lifecycle:      lifecycle{stop: make(chan struct{})},
		shown:          SinkStatus{Name: cfg.Name, State: StateIdle},
		history:        newHistory(cfg.Name, b.cfg.Lane, b.cfg.History),
	}
	if b.log != nil { // New also checks a configuration without a log
		if state, _ := b.log.Sink(cfg.Name); state.Paused {
			w.shown.State = StatePaused
		}
	}
	if cfg.Backfill != nil {
		chunks := chunkLog{b.log, w}
		w.log, w.reader, w.refusals = chunks, chunks, chunks
	}
	w.gather.w = w
	w.gather.log, _ = b.log.(RunLog)
	w.counts.Since = w.now()
	if cfg.Concurrency > 1 || cfg.Speculation.Enabled || cfg.MaxRate > 0 {
		w.window = newWindow(w)
	}
	return w
}

// run takes one step after another until ctx ends or the worker is told to stop. It returns an
// error if it is the first to see the lead lost.
func (w *worker) run(ctx context.Context) error {
	defer w.close()
	defer record.ForgetTables(ctx, w.cfg.Name)
	for ctx.Err() == nil && !closed(w.stop) {
		changed := w.changed()
		state, known := w.log.Sink(w.cfg.Name)
		w.showCursor()
		var err error
		switch {
		case !known:
			w.waitIn(ctx, StateRemoved, changed, nil)
		case state.Paused:
			w.waitIn(ctx, StatePaused, changed, nil)
		case !w.opened:
			err = w.open(ctx, state.Cursor)
		case w.backfills() && state.Cursor > w.log.LastSeq():
			err = w.prepareChunk(ctx)
		case w.mayStartOpen(state.Cursor):
			err = w.deliverOpen(ctx, state.Cursor)
		case state.Cursor > w.log.LastSeq():
			err = w.idle(ctx, state.Cursor, changed)
		case w.needsPreparation(state.Cursor):
			err = w.prepare(ctx, state.Cursor)
		case w.gather.mayBegin(state.Cursor):
			err = w.gather.step(ctx, state.Cursor, changed)
		case w.mayPassOver(ctx, state.Cursor):
			err = w.passOver(ctx, state.Cursor)
		case w.mayCatchUp(state.Cursor):
			err = w.catchUp(ctx, state.Cursor)
		case w.window != nil:
			err = w.window.run(ctx, state.Cursor)
		default:
			err = w.deliver(ctx, state.Cursor)
		}
		reading, release := withReadingMemory(ctx)
		err = w.examine(reading, err)
		release()
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, record.ErrLeadLost):
			return err
		case err != nil && !errors.Is(err, errLeftQueue):
			w.handleFailure(ctx, err)
		}
	}
	return nil
}

// mustStop reports whether no further batch or trial may begin or settle.
func (w *worker) mustStop(ctx context.Context) bool {
	state, known := w.log.Sink(w.cfg.Name)
	return !known || state.Paused || closed(w.stop) || ctx.Err() != nil
}

// open claims the destination. Its failures are handled like those of a delivery.
func (w *worker) open(ctx context.Context, next uint64) error {
	w.forgetFindings()
	w.forgetFailedRecords()
	w.gather.reset()
	if err := w.log.Verify(ctx); err != nil {
		return err
	}
	w.showState(StateDelivering)
	w.metrics.attempts.Inc()
	err := w.callWithTimeout(ctx, "open", func(ctx context.Context) error {
		return w.cfg.Open(ctx, w.b.id(next))
	})
	if state, _ := w.log.Sink(w.cfg.Name); state.Detached && state.Cursor != next {
		w.job = nil // its chunk is given up
	}
	w.showUnstored()
	w.opened, w.watchAt = err == nil, time.Now().Add(watchInterval)
	if err == nil && w.job == nil {
		w.clearFailure()
	}
	return err
}

// close releases the destination. An error or a panic is only logged.
func (w *worker) close() {
	w.calling.Add(1)
	defer w.calling.Add(-1)
	err := func() (err error) {
		defer catchPanic(&err, nil)
		return w.cfg.Close()
	}()
	if err != nil {
		w.logger.Warn("failed to close the sink", "error", err)
	}
	w.opened = false
}

// waitIn shows a state, and waits until the log changes, the timer fires or the batcher stops.
// The timer may be nil.
func (w *worker) waitIn(
	ctx context.Context, state State, changed <-chan struct{}, timer <-chan time.Time,
) {
	w.showState(state)
	select {
	case <-changed:
	case <-w.stop:
	case <-ctx.Done():
	case <-timer:
	}
}

// idle checks the destination if that is due. Then it waits for the log to change, or for the next
// check.
func (w *worker) idle(ctx context.Context, cursor uint64, changed <-chan struct{}) error {
	w.showState(StateIdle)
	if err := w.watchIfDue(ctx); err != nil {
		return err
	}
	if w.startsEarly(cursor) {
		w.awaitOwnRecords(ctx, cursor, changed)
	} else {
		w.waitIn(ctx, StateIdle, changed, w.watchTimer())
	}
	return nil
}

// watchTimer fires when the destination must be checked. It is nil unless the sink is a Watcher.
func (w *worker) watchTimer() <-chan time.Time {
	if _, ok := w.cfg.Sink.(Watcher); !ok {
		return nil
	}
	return time.After(time.Until(w.watchAt))
}

// watchIfDue checks the destination of a Watcher, at most once in watchInterval.
func (w *worker) watchIfDue(ctx context.Context) error {
	sink, ok := w.cfg.Sink.(Watcher)
	if !ok || time.Now().Before(w.watchAt) {
		return nil
	}
	defer func() { w.watchAt = time.Now().Add(watchInterval) }()
	defer w.showUnstored()
	return w.callWithTimeout(ctx, "watch", sink.Watch)
}

// now is the wall clock without Go's monotonic reading, for display.
func (w *worker) now() time.Time { return w.b.cfg.Clock().Round(0) }
