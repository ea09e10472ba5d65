package batcher

import (
	"context"
	"errors"
	"maps"
	"time"

	"forebay/internal/record"
)

// window delivers to a sink that has Concurrency, Speculation or MaxRate. It holds consecutive
// batches, from the cursor on. Each attempt has a goroutine. All decisions, the dones and the
// calls of Advanced are made on the worker's goroutine, which owns every field.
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
func (p *window) run(ctx context.Context, cursor uint64) error {
	ctx, p.end = context.WithCancelCause(ctx)
	defer p.end(nil)
	p.next, p.closing, p.failure = cursor, false, nil
	maps.DeleteFunc(p.jobs, func(seq uint64, _ *job) bool {
		return seq < cursor || seq >= cursor+uint64(p.w.cfg.Concurrency)
	})
	var check <-chan time.Time
	if s := p.w.cfg.Speculation; s.Enabled {
		ticker := time.NewTicker(s.Interval)
		defer ticker.Stop()
		check = ticker.C
	}
	for {
		changed := p.w.log.Changed()
		p.concludeFirst(ctx)
		if p.mustStop(ctx) {
			p.withdraw(1) // the batch at the cursor finishes
		}
		held := p.fill(ctx)
		p.show(held)
		switch {
		case len(p.slots) > 0 && p.slots[0].running == 0: // it is concluded in the next round
		case p.running == 0 && held == 0:
			return p.failure
		default:
			p.wait(ctx, changed, check, held)
		}
	}
}

// mustStop reports whether no further batch may begin or settle.
func (p *window) mustStop(ctx context.Context) bool {
	state, known := p.w.log.Sink(p.w.cfg.Name)
	return !known || state.Paused || closed(p.w.stop) || ctx.Err() != nil
}

// isFirst reports whether no batch of the window comes before seq.
func (p *window) isFirst(seq uint64) bool { return len(p.slots) == 0 || p.slots[0].seq == seq }

// wait handles one event. held is the wait for the rate, or 0.
func (p *window) wait(ctx context.Context, changed <-chan struct{}, check <-chan time.Time, held time.Duration) {
	stop, ended := p.w.stop, ctx.Done()
	if p.closing && len(p.slots) <= 1 { // a stop would change nothing
		changed, stop, ended = nil, nil, nil
	}
	var due <-chan time.Time
	if held > 0 {
		timer, since := time.NewTimer(min(held, shareRefresh)), time.Now()
		defer timer.Stop()
		defer func() { p.w.metrics.add(p.w.metrics.all.held, time.Since(since).Seconds()) }()
		due = timer.C
	}
	select {
	case g := <-p.returned:
		p.collect(g)
	case <-check:
		p.speculate(ctx)
	case <-changed:
	case <-due:
	case <-stop:
	case <-ended:
	}
}

// fill starts batches while there is room. It returns how long the next one must wait for the
// rate, or 0.
func (p *window) fill(ctx context.Context) (held time.Duration) {
	for !p.closing && len(p.slots) < p.width() && p.next <= p.w.log.LastSeq() && !p.mustStop(ctx) {
		if !p.isNext(p.next) {
			p.closing = true
			break
		}
		records, held, err := p.admit(ctx, p.next)
		if held > 0 {
			return held
		}
		var f *slot
		if err == nil {
			f, err = p.begin(ctx, p.next, records)
		}
		if err != nil {
			p.cannotStart(err)
			break
		}
		p.slots = append(p.slots, f)
		p.next++
	}
	return 0
}

func (p *window) width() int {
	if p.alone {
		return 1
	}
	return p.w.cfg.Concurrency
}

// isNext reports whether the sink needs seq after the slots. Numbers can be skipped, and only
// the cursor tells where they go on.
func (p *window) isNext(seq uint64) bool {
	if len(p.slots) == 0 {
		return p.atCursor(seq)
	}
	_, there := p.w.reader.Batch(seq)
	return there
}

func (p *window) atCursor(seq uint64) bool {
	state, known := p.w.log.Sink(p.w.cfg.Name)
	return known && state.Cursor == seq
}

// cannotStart handles an error of the log. For a later batch it is dropped, because it comes again
// when that batch is the first.
func (p *window) cannotStart(err error) {
	p.closing = true
	if len(p.slots) == 0 || errors.Is(err, record.ErrLeadLost) {
		p.fail(err)
	}
}

// begin starts the first attempt of a new slot. records is what the rate has admitted.
func (p *window) begin(ctx context.Context, seq uint64, records int64) (*slot, error) {
	admitted := time.Now()
	if err := p.w.log.Verify(ctx); err != nil {
		return nil, err
	}
	f := newSlot(seq)
	if p.isFirst(seq) {
		close(f.turn)
	}
	g, err := p.start(ctx, f)
	if err != nil {
		return nil, err
	}
	g.booking = p.pacer.book(admitted, records)
	return f, nil
}

// start starts an attempt. No other attempt of the slot may be in settle.
func (p *window) start(ctx context.Context, f *slot) (*gatedAttempt, error) {
	g, err := newGatedAttempt(ctx, p.w, f)
	if err != nil {
		return nil, err
	}
	p.jobs[f.seq] = g.job
	f.attempts = append(f.attempts, g)
	f.running++
	p.running++
	p.w.metrics.attempts.Inc()
	go func() {
		g.run()
		p.returned <- g
	}()
	return g, nil
}

// collect takes the result of an attempt that has returned.
func (p *window) collect(g *gatedAttempt) {
	f := g.slot
	p.running--
	f.running--
	p.charge(g)
	if isBug(g.err) || errors.Is(g.err, record.ErrLeadLost) {
		p.fail(g.err) // these count even if the attempt was not needed
	}
	if g.wasWithdrawn() {
		return
	}
	p.w.metrics.delivery.Observe(g.clock.elapsed().Seconds())
	if f.result == nil || f.result.err != nil && (g.err == nil || isFinal(g.err)) {
		f.result = g
	}
	if g.err == nil || isFinal(g.err) {
		f.cancel(g)
	}
}

// isFinal reports whether another attempt at the same batch would fail in the same way.
func isFinal(err error) bool {
	var blocked *BlockedError
	return isPermanent(err) || isReopening(err) || errors.As(err, &blocked)
}

// concludeFirst withdraws the batches after a failed one. Then it concludes the first batch, if
// its attempts have returned.
func (p *window) concludeFirst(ctx context.Context) {
	for i, f := range p.slots {
		if f.running == 0 && f.result != nil && f.result.err != nil {
			p.withdraw(i + 1)
			break
		}
	}
	if len(p.slots) == 0 || p.slots[0].running > 0 {
		return
	}
	f := p.slots[0]
	if f.result == nil {
		p.beginAgain(ctx)
		return
	}
	p.slots = p.slots[1:]
	delivered, err := p.w.finish(ctx, f.result.attempt, f.result.err)
	if p.w.job == nil {
		delete(p.jobs, f.seq)
	}
	if !delivered {
		p.withdraw(0)
		if err != nil {
			p.fail(err)
		}
		return
	}
	p.alone = p.failure != nil
	p.noteSuccess(f)
	p.w.showCursor()
	// The next batch goes on first. Advanced may need a connection that waiting batches hold.
	p.passTurn(ctx)
	if p.failure == nil {
		if err := p.w.advance(ctx); err != nil {
			p.fail(err)
		}
	}
}

// passTurn lets the next batch settle, if the sink may go on and the cursor stands at that batch.
func (p *window) passTurn(ctx context.Context) {
	if p.failure != nil || p.mustStop(ctx) || !p.atCursor(p.first()) {
		p.withdraw(0)
		return
	}
	if len(p.slots) > 0 {
		p.w.job = p.jobs[p.first()]
		p.w.showStarted(p.w.job)
		close(p.slots[0].turn)
	}
}

func (p *window) first() uint64 { return p.next - uint64(len(p.slots)) }

// beginAgain replaces the first slot, which was prepared without the batch's exclusions. That is
// no failure of the sink, and the later batches go on waiting.
func (p *window) beginAgain(ctx context.Context) {
	if p.failure != nil || p.mustStop(ctx) {
		p.withdraw(0)
		return
	}
	f, err := p.begin(ctx, p.slots[0].seq, 0)
	if err != nil {
		p.withdraw(0)
		p.fail(err)
		return
	}
	p.slots[0] = f
}

// withdraw cancels the slots from index from on, and starts no more. None of them has passed
// settle, so nothing of them is durable.
func (p *window) withdraw(from int) {
	p.closing = true
	for len(p.slots) > from {
		f := p.slots[len(p.slots)-1]
		f.cancel(nil)
		p.w.showWithdrawn(f.attempts[0].job)
		p.slots = p.slots[:len(p.slots)-1]
		p.next--
	}
}

// fail chooses the error that run returns: a lost lead, or else the first bug, or else the first
// error.
func (p *window) fail(err error) {
	p.closing, p.alone = true, true
	switch {
	case errors.Is(p.failure, record.ErrLeadLost):
	case errors.Is(err, record.ErrLeadLost):
		p.failure = err
		p.end(err)
	case p.failure == nil || isBug(err) && !isBug(p.failure):
		p.failure = err
	}
}

func (p *window) show(held time.Duration) {
	if p.w.cfg.MaxRate > 0 {
		p.w.showHeld(held)
	}
	if p.w.cfg.Concurrency > 1 {
		p.w.metrics.set(p.w.metrics.all.concurrent, float64(len(p.slots)))
	}
}
