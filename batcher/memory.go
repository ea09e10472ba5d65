package batcher

import (
	"context"
	"errors"
	"time"

	"forebay/internal/base/budget"
	"forebay/internal/record"
)

// A batch with a large block is admitted through the budget.Queue of the term's context, which all
// sinks and lanes of a node share. The worker waits before it calls the sink, because a sink holds
// locks and transactions while it reads. See "Large records" in DESIGN.md.

// noticeAfter is how long a sink waits for memory before its status says so.
const noticeAfter = 2 * budget.Patience

const noticeWaitsForMemory = "waiting for memory to deliver a large record, because other sinks or lanes are using that memory; " +
	"check for a slow or hanging sink, or give the node more memory"

var (
	// errLeftQueue ends a step that was waiting for memory. It is no failure of the sink.
	errLeftQueue = errors.New("the sink was paused or stopped while it was waiting for memory")
	// errMemoryBusy puts off work that must not wait.
	errMemoryBusy = errors.New("the memory for large records is in use by other deliveries")
)

// blockSizer is an optional part of a Log and of a Backfill.
type blockSizer interface {
	// LargestBlock returns the bytes of the largest block that a sink reads in a cut batch. It may
	// return 0 if that is below record.LargeBytes.
	LargestBlock(ctx context.Context, seq uint64, sink string, want func(topic string) bool) int64
}

// memoryFor returns the bytes to reserve for the delivery that begins with seq, usually 0.
func (w *worker) memoryFor(ctx context.Context, seq uint64) int64 {
	_, last := w.gather.runOf(seq)
	return w.memoryForBatches(ctx, seq, last)
}

// memoryForBatches returns the bytes to reserve for reading some batches one after the other.
func (w *worker) memoryForBatches(ctx context.Context, first, last uint64) int64 {
	sizer, ok := w.b.log.(blockSizer)
	if w.backfills() {
		sizer, ok = w.cfg.Backfill.(blockSizer)
	}
	if !ok || budget.QueueOf(ctx) == nil {
		return 0
	}
	var largest int64
	for seq := first; seq <= last; seq++ {
		if _, cut := w.reader.Batch(seq); !cut {
			break // the numbers may jump far
		}
		largest = max(largest, sizer.LargestBlock(ctx, seq, w.cfg.Name, w.rules.Routes.At(seq)))
	}
	return record.DeliveryMemory(largest)
}

// awaitMemory reserves bytes. The worker must have no other reservation, and its sink no lock. The
// error is errLeftQueue if the sink is paused or removed, or the worker must stop.
func (w *worker) awaitMemory(ctx context.Context, bytes int64) (*budget.Reservation, error) {
	queue := budget.QueueOf(ctx)
	if memory := queue.TryReserve(bytes); memory != nil {
		return memory, nil
	}
	defer w.showMemoryWait()()
	waiting, leave := context.WithCancel(ctx)
	defer leave()
	granted := make(chan *budget.Reservation, 1)
	go func() {
		memory, _ := queue.Reserve(waiting, bytes)
		granted <- memory
	}()
	for changed := w.log.Changed(); !w.mustStop(ctx); changed = w.log.Changed() {
		select {
		case memory := <-granted:
			if memory == nil {
				return nil, errLeftQueue
			}
			return memory, nil
		case <-changed:
		case <-w.stop:
		}
	}
	leave()
	(<-granted).Release()
	return nil, errLeftQueue
}

// showMemoryWait shows a wait until its result is called. A sink that has failed keeps that state.
func (w *worker) showMemoryWait() (ended func()) {
	since := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.memoryWait = since
	if w.shown.State != StateRetrying && w.shown.State != StateBlocked {
		w.setStateLocked(StateDelivering)
	}
	return func() {
		w.metrics.add(w.metrics.all.memoryWait, time.Since(since).Seconds())
		w.mu.Lock()
		defer w.mu.Unlock()
		w.memoryWait = time.Time{}
	}
}

func (w *worker) waitsLongForMemory() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return !w.memoryWait.IsZero() && time.Since(w.memoryWait) >= noticeAfter
}

// reserve gets the memory for a batch of the window. Only an empty window waits, because the
// attempts in it hold reservations, and need the worker's goroutine to finish.
func (win *window) reserve(ctx context.Context, seq uint64) (*budget.Reservation, error) {
	bytes := win.w.memoryFor(ctx, seq)
	if win.running == 0 && len(win.slots) == 0 {
		return win.w.awaitMemory(ctx, bytes)
	}
	if memory := budget.QueueOf(ctx).TryReserve(bytes); memory != nil {
		return memory, nil
	}
	return nil, errMemoryBusy
}

// readingMemory is the reservation for the reads and trials between two attempts.
type readingMemory struct{ held *budget.Reservation }

type readingMemoryKey struct{}

// withReadingMemory returns a context in which worker.reading reserves memory, until release.
func withReadingMemory(ctx context.Context) (_ context.Context, release func()) {
	m := &readingMemory{}
	return context.WithValue(ctx, readingMemoryKey{}, m), func() { m.held.Release() }
}

// reserveForReading waits only for the first batch. A later one may be read within a trial.
func (w *worker) reserveForReading(ctx context.Context, seq uint64) (err error) {
	m, ok := ctx.Value(readingMemoryKey{}).(*readingMemory)
	switch {
	case !ok:
	case m.held == nil:
		m.held, err = w.awaitMemory(ctx, w.memoryFor(ctx, seq))
	case !m.held.TryGrow(w.memoryFor(ctx, seq)):
		err = errMemoryBusy
	}
	return err
}
