package batcher

import (
	"context"
	"errors"
	"maps"
	"time"

	"forebay/internal/base/budget"
	"forebay/internal/record"
)

// window delivers to a sink that has Concurrency, Speculation or MaxRate. It holds consecutive
// batches, from the cursor on. Each attempt has a goroutine. All decisions, the done entries and
// the calls of Advanced are made on the worker's goroutine, which owns every field.
//
// Only the first batch may pass settle; see gate.go. So the log and the destination see the same
// steps in the same order as with one batch at a time.
type window struct {
	w *worker

	// These fields last for the term.
	jobs      map[uint64]*job // of batches that were started and are not done
	alone     bool            // a batch has failed, and none has succeeded since
	durations durations
	pacer     pacer
	returned  chan *gatedAttempt

	// These fields last for one call of run.
	slots   []*slot
	cursor  uint64 // the first batch
	next    uint64 // the batch after the last slot
	running int    // attempts that have not returned, including those of withdrawn slots
	closing bool   // no more batches are started
	failure error  // what run returns
	end     context.CancelCauseFunc
}

func newWindow(w *worker) *window {
	m := w.metrics
	if w.cfg.Speculation.Enabled {
		m.add(m.all.speculated, 0)
		m.add(m.all.speculationWon, 0)
	}
	if w.cfg.MaxRate > 0 {
		m.add(m.all.held, 0)
	}
	return &window{
		w: w, jobs: map[uint64]*job{}, pacer: pacer{spent: time.Now()},
		returned: make(chan *gatedAttempt, 2*w.cfg.Concurrency),
	}
}

// run delivers from the cursor on. It returns when there is nothing more to start, a batch has
// failed, or the sink must stop. No attempt is running then, so the sink may be closed.
func (win *window) run(ctx context.Context, cursor uint64) error {
	ctx, win.end = context.WithCancelCause(ctx)
	defer win.end(nil)
	win.cursor, win.next, win.closing, win.failure = cursor, cursor, false, nil
	maps.DeleteFunc(win.jobs, func(seq uint64, _ *job) bool {
		return seq < cursor || seq >= cursor+uint64(win.w.cfg.Concurrency)
	})
	var check <-chan time.Time
	if s := win.w.cfg.Speculation; s.Enabled {
		ticker := time.NewTicker(s.Interval)
		defer ticker.Stop()
		check = ticker.C
	}
	for {
		changed := win.w.changed()
		win.concludeFirst(ctx)
		if win.w.mustStop(ctx) {
			win.withdraw(1) // the batch at the cursor finishes
		}
		held := win.fill(ctx)
		win.show(held)
		switch {
		case len(win.slots) > 0 && win.slots[0].running == 0: // it is concluded in the next round
		case win.running == 0 && held == 0:
			return win.failure
		default:
			win.wait(ctx, changed, check, held)
		}
	}
}

// isFirst reports whether no batch of the window comes before seq.
func (win *window) isFirst(seq uint64) bool { return len(win.slots) == 0 || win.slots[0].seq == seq }

// wait handles one event. held is the wait for the rate, or 0.
func (win *window) wait(ctx context.Context, changed <-chan struct{}, check <-chan time.Time, held time.Duration) {
	stop, ended := win.w.stop, ctx.Done()
	if win.closing && len(win.slots) <= 1 { // a stop would change nothing
		changed, stop, ended = nil, nil, nil
	}
	var due <-chan time.Time
	if held > 0 {
		timer, since := time.NewTimer(min(held, shareRefresh)), time.Now()
		defer timer.Stop()
		defer func() { win.w.metrics.add(win.w.metrics.all.held, time.Since(since).Seconds()) }()
		due = timer.C
	}
	select {
	case g := <-win.returned:
		win.collect(g)
	case <-check:
		win.speculate(ctx)
	case <-changed:
	case <-due:
	case <-stop:
	case <-ended:
	}
}

// fill starts batches while there is room. It returns how long the next one must wait for the
// rate, or 0.
func (win *window) fill(ctx context.Context) (held time.Duration) {
	for !win.closing && len(win.slots) < win.width() && win.next <= win.w.log.LastSeq() && !win.w.mustStop(ctx) {
		if !win.isNext(win.next) || win.isLeftToWorker(ctx, win.next) {
			win.closing = true
			break
		}
		records, held, err := win.admit(ctx, win.next)
		if held > 0 {
			return held
		}
		var sl *slot
		if err == nil {
			sl, err = win.begin(ctx, win.next, records)
		}
		if errors.Is(err, errMemoryBusy) {
			break // the batch waits for memory when it is the first
		}
		if err != nil {
			win.cannotStart(err)
			break
		}
		win.slots = append(win.slots, sl)
		win.next++
	}
	return 0
}

func (win *window) width() int {
	if win.alone {
		return 1
	}
	return win.w.cfg.Concurrency
}

// isNext reports whether the sink needs seq after the slots. Numbers can be skipped, and only the
// cursor shows the next one.
func (win *window) isNext(seq uint64) bool {
	if seq != win.cursor && win.w.gather.concerns(seq) {
		return false // the worker begins each run
	}
	if len(win.slots) == 0 {
		return win.atCursor(seq)
	}
	_, there := win.w.reader.Batch(seq)
	return there
}

// isLeftToWorker reports whether the window must end before a batch, so that the worker can pass
// over it.
func (win *window) isLeftToWorker(ctx context.Context, seq uint64) bool {
	return seq != win.cursor && win.w.cfg.Empty != nil && win.w.isEmpty(ctx, seq)
}

func (win *window) atCursor(seq uint64) bool {
	state, known := win.w.log.Sink(win.w.cfg.Name)
	return known && state.Cursor == seq
}

// cannotStart handles an error of the log. For a later batch it is dropped, because it comes again
// when that batch is the first.
func (win *window) cannotStart(err error) {
	win.closing = true
	if len(win.slots) == 0 || errors.Is(err, record.ErrLeadLost) {
		win.fail(err)
	}
}

// begin starts the first attempt of a new slot. records is what the rate has admitted.
func (win *window) begin(ctx context.Context, seq uint64, records int64) (*slot, error) {
	memory, err := win.reserve(ctx, seq)
	if err != nil {
		return nil, err
	}
	admitted := time.Now()
	if err := win.w.log.Verify(ctx); err != nil {
		memory.Release()
		return nil, err
	}
	sl := newSlot(seq)
	if win.isFirst(seq) {
		close(sl.turn)
	}
	g, err := win.start(ctx, sl, memory)
	if err != nil {
		return nil, err
	}
	g.booking = win.pacer.book(admitted, records)
	return sl, nil
}

// start starts an attempt, which takes over memory. No other attempt of the slot may be in settle.
func (win *window) start(ctx context.Context, sl *slot, memory *budget.Reservation) (*gatedAttempt, error) {
	g, err := newGatedAttempt(ctx, win.w, sl)
	if err != nil {
		memory.Release()
		return nil, err
	}
	g.memory = memory
	win.jobs[sl.seq] = g.job
	sl.attempts = append(sl.attempts, g)
	sl.running++
	win.running++
	win.w.metrics.attempts.Inc()
	go func() {
		g.run()
		win.returned <- g
	}()
	return g, nil
}

// collect takes the result of an attempt that has returned.
func (win *window) collect(g *gatedAttempt) {
	sl := g.slot
	win.running--
	sl.running--
	win.charge(g)
	if isBug(g.err) || errors.Is(g.err, record.ErrLeadLost) {
		win.fail(g.err) // these count even if the attempt was not needed
	}
	if g.wasWithdrawn() {
		return
	}
	win.w.metrics.delivery.Observe(g.clock.elapsed().Seconds())
	if sl.result == nil || (sl.result.err != nil && (g.err == nil || isFinal(g.err))) {
		sl.result = g
	}
	if g.err == nil || isFinal(g.err) {
		sl.cancel(g)
	}
}

// isFinal reports whether another attempt at the same batch would fail in the same way.
func isFinal(err error) bool {
	var blocked *BlockedError
	return record.IsPermanent(err) || isReopening(err) || errors.As(err, &blocked)
}

// concludeFirst withdraws the batches after a failed one. Then it concludes the first batch, if
// its attempts have returned.
func (win *window) concludeFirst(ctx context.Context) {
	for i, sl := range win.slots {
		if sl.running == 0 && sl.result != nil && sl.result.err != nil {
			win.withdraw(i + 1)
			break
		}
	}
	if len(win.slots) == 0 || win.slots[0].running > 0 {
		return
	}
	sl := win.slots[0]
	if sl.result == nil {
		win.beginAgain(ctx)
		return
	}
	win.slots = win.slots[1:]
	delivered, err := win.w.finish(ctx, sl.result.attempt, sl.result.err)
	if win.w.job == nil {
		delete(win.jobs, sl.seq)
	}
	if !delivered {
		win.withdraw(0)
		if err != nil {
			win.fail(err)
		}
		return
	}
	win.alone = win.failure != nil
	win.noteSuccess(sl)
	win.w.showCursor()
	// The next batch goes on first. Advanced may need a connection that waiting batches hold.
	win.passTurn(ctx)
	if win.failure == nil {
		if err := win.w.advance(ctx); err != nil {
			win.fail(err)
		}
	}
}

// passTurn lets the next batch settle, if the sink may go on and the cursor stands at that batch.
func (win *window) passTurn(ctx context.Context) {
	if win.failure != nil || win.w.mustStop(ctx) || !win.atCursor(win.first()) {
		win.withdraw(0)
		return
	}
	if len(win.slots) > 0 {
		win.w.job = win.jobs[win.first()]
		win.w.showStarted(win.w.job)
		close(win.slots[0].turn)
	}
}

func (win *window) first() uint64 { return win.next - uint64(len(win.slots)) }

// beginAgain replaces the first slot, which was prepared without the batch's exclusions. That is
// no failure of the sink, and the later batches go on waiting.
func (win *window) beginAgain(ctx context.Context) {
	if win.failure != nil || win.w.mustStop(ctx) {
		win.withdraw(0)
		return
	}
	sl, err := win.begin(ctx, win.slots[0].seq, 0)
	if err != nil {
		win.withdraw(0)
		if !errors.Is(err, errMemoryBusy) { // the next call of run waits for the memory
			win.fail(err)
		}
		return
	}
	win.slots[0] = sl
}

// withdraw cancels the slots from index from on, and starts no more. None of them has passed
// settle, so nothing of them is durable.
func (win *window) withdraw(from int) {
	win.closing = true
	for len(win.slots) > from {
		sl := win.slots[len(win.slots)-1]
		sl.cancel(nil)
		win.w.showWithdrawn(sl.attempts[0].job)
		win.slots = win.slots[:len(win.slots)-1]
		win.next--
	}
}

// fail chooses the error that run returns: a lost lead, or else the first bug, or else the first
// error.
func (win *window) fail(err error) {
	win.closing, win.alone = true, true
	switch {
	case errors.Is(win.failure, record.ErrLeadLost):
	case errors.Is(err, record.ErrLeadLost):
		win.failure = err
		win.end(err)
	case win.failure == nil || (isBug(err) && !isBug(win.failure)):
		win.failure = err
	}
}

func (win *window) show(held time.Duration) {
	if win.w.cfg.MaxRate > 0 {
		win.w.showHeld(held)
	}
	if win.w.cfg.Concurrency > 1 {
		win.w.metrics.set(win.w.metrics.all.concurrent, float64(len(win.slots)))
	}
}
