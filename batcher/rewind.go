package batcher

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"forebay/internal/record"
)

// Rewind says how a sink gets the batches for which an operator has set it back. It must be safe
// for concurrent use.
type Rewind interface {
	// Preparation returns the work that must succeed before the batch at the cursor is delivered, or
	// nil. That work may read the whole log, so the sink's timeout does not apply to it.
	Preparation(cursor uint64) func(context.Context) error
	// Retried lists those refused records of a batch that the sink is given once more.
	Retried(ctx context.Context, seq uint64) ([]record.RecordID, error)
	// Readmit takes their refusals back, and returns when that is durable.
	Readmit(ctx context.Context, seq uint64, ids []record.RecordID) error
	// Protects tells whether a batch's records must not be dropped, because the sink once took them.
	Protects(seq uint64) bool
}

// errRetriedChanged ends an attempt that holds a record which would now arrive twice.
var errRetriedChanged = errors.New("a refused record of the batch was redriven during the attempt")

func (w *worker) needsPreparation(cursor uint64) bool {
	return w.cfg.Rewind != nil && w.cfg.Rewind.Preparation(cursor) != nil
}

// prepare runs the preparation of a rewind, unless the worker is told to stop.
func (w *worker) prepare(ctx context.Context, cursor uint64) error {
	work := w.cfg.Rewind.Preparation(cursor)
	if work == nil {
		return nil
	}
	memory, err := w.awaitMemory(ctx, w.memoryForBatches(ctx, cursor, w.log.LastSeq()))
	if err != nil {
		return err
	}
	defer memory.Release()
	return w.untilStopped(ctx, work)
}

// untilStopped runs work that no timeout bounds, and cancels it if the worker is told to stop.
func (w *worker) untilStopped(ctx context.Context, work func(context.Context) error) error {
	w.showState(StateDelivering)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	result := make(chan error, 1)
	run := func() (err error) {
		defer catchPanic(&err, nil)
		return work(ctx)
	}
	go func() { result <- run() }()
	select {
	case err := <-result:
		return err
	case <-w.stop:
		cancel()
		_ = <-result // nobody needs the result any more
		return nil
	}
}

// includeRetried lets the attempt read the refused records that a rewind tries again.
func (a *attempt) includeRetried(p *part) (err error) {
	if a.w.cfg.Rewind == nil || p.refused == 0 {
		return nil
	}
	p.retried, err = a.retriedIn(p.seq)
	for _, id := range p.retried {
		delete(a.excluded, id)
	}
	return err
}

// retriedIn lists the refused records of a batch that are tried again, and have not failed yet.
func (a *attempt) retriedIn(seq uint64) ([]record.RecordID, error) {
	ids, err := a.w.cfg.Rewind.Retried(a.term, seq)
	a.w.mu.Lock()
	defer a.w.mu.Unlock()
	if failed := a.w.failedAgain; failed.cursor == a.info.ID.Seq {
		ids = slices.DeleteFunc(slices.Clone(ids), func(id record.RecordID) bool { return failed.ids[id] })
	}
	return ids, err
}

// failedRecords are those of the delivery at a cursor that a rewind need not try once more.
type failedRecords struct {
	cursor uint64
	ids    map[record.RecordID]bool
}

// stopRetrying keeps records out of all further attempts at this delivery, once the log has their
// refusals. It is for refusals outside settle. Those that the log has already are left out at once.
func (a *attempt) stopRetrying(failed []record.Refusal) {
	w := a.w
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.failedAgain.cursor != a.info.ID.Seq {
		w.failedAgain = failedRecords{a.info.ID.Seq, map[record.RecordID]bool{}}
	}
	for _, r := range failed {
		w.failedAgain.ids[r.RecordID] = true
	}
	for _, p := range a.parts {
		for _, id := range p.retried {
			if w.failedAgain.ids[id] {
				a.leftOut[id] = struct{}{}
			}
		}
	}
}

// forgetFailedRecords is called at each opening, which may bring another mapping or rewind.
func (w *worker) forgetFailedRecords() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.failedAgain = failedRecords{}
}

// retries tells whether the attempt gives the sink records that it has refused before.
func (a *attempt) retries() bool {
	return slices.ContainsFunc(a.parts, func(p part) bool { return len(p.retried) > 0 })
}

// settleRetried readmits the retried records that the sink has taken. The others keep their first
// refusal, so that none is parked or sent twice.
func (a *attempt) settleRetried(refused []record.Refusal) error {
	if !a.retries() {
		return nil
	}
	again := make(map[record.RecordID]string, len(refused))
	for _, r := range refused {
		again[r.RecordID] = r.Reason
	}
	for i := range a.parts {
		if err := a.readmit(&a.parts[i], again); err != nil {
			return err
		}
	}
	return nil
}

func (a *attempt) readmit(p *part, again map[record.RecordID]string) error {
	if len(p.retried) == 0 {
		return nil
	}
	rewind := a.w.cfg.Rewind
	// The batch is at the cursor by now, where the log accepts no redrive.
	now, err := a.retriedIn(p.seq)
	if err != nil {
		return err
	}
	if !slices.Equal(now, p.retried) {
		return errRetriedChanged
	}
	var taken []record.RecordID
	for _, id := range p.retried {
		if reason, refused := again[id]; refused {
			a.leftOut[id] = struct{}{}
			a.w.noteRefused(1, reason)
		} else {
			taken = append(taken, id)
		}
	}
	if err := rewind.Readmit(a.term, p.seq, taken); err != nil {
		return err
	}
	p.refused -= len(taken)
	p.retried = nil
	return nil
}

// checkProtected fails if the policy would drop records whose rows a rewind has had deleted.
func (a *attempt) checkProtected(seq uint64) error {
	cfg := &a.w.cfg
	if cfg.Refused != Drop || cfg.Rewind == nil || !cfg.Rewind.Protects(seq) {
		return nil
	}
	return fmt.Errorf("a rewind does not drop records that were previously delivered: "+
		"correct the mapping and resume the sink, or run `forebay sinks resume %s --accept-refusals` to drop them", cfg.Name)
}
