package batcher

import (
	"cmp"
	"context"
	"errors"

	"forebay/internal/record"
)

// A sink with SinkConfig.CatchesUp gets the batches that wait for it as one run. Unlike a gathered
// run, such a run is tentative until the sink settles it, so a run that fails binds nobody. See
// "Catching up" in DESIGN.md.

const (
	// maxCatchUpBatches bounds the work of planning a run, and the distance by which a rewind
	// goes further back than it was asked to.
	maxCatchUpBatches = 1000
	// maxCatchUpBytes keeps the destination's transaction short.
	maxCatchUpBytes = 32 << 20
)

// errRunRefused ends a tentative run that would block the sink. The batches before the refused
// record must be delivered first.
var errRunRefused = errors.New("the sink refused a record of the run")

// mayCatchUp reports whether several batches wait for the sink, and a run may begin at the first.
func (w *worker) mayCatchUp(cursor uint64) bool {
	// An at-most-once sink would lose the whole run with one failed write.
	wantsRuns := w.cfg.CatchesUp && w.window == nil && w.cfg.Guarantee != AtMostOnce
	readsRunLog := w.gather.log != nil && !w.backfills()
	return wantsRuns && readsRunLog && !w.gather.on() && w.log.LastSeq() > cursor && w.gather.canBeginAt(cursor)
}

// catchUp delivers as many of the waiting batches as one run may have.
func (w *worker) catchUp(ctx context.Context, cursor uint64) error {
	last, err := w.planCatchUp(ctx, cursor)
	if err != nil {
		return err
	}
	if last <= cursor {
		return w.deliver(ctx, cursor)
	}
	a, err := w.attemptAt(ctx, cursor, last)
	if a == nil {
		return err
	}
	defer a.memory.Release()
	batches := last - cursor + 1
	if !a.tentative {
		if batches == w.catchUpBatches {
			w.catchUpBatches = min(2*batches, maxCatchUpBatches)
		}
		return w.conclude(ctx, a, err)
	}
	// Nothing is recorded or durable. The first batch now goes alone, and reports its own errors.
	w.catchUpBatches = max(2, batches/2)
	if err = a.outcome(err); isBug(err) || isReopening(err) || errors.Is(err, record.ErrLeadLost) {
		return err
	}
	w.logger.Debug("failed to deliver the waiting batches as one run; continuing with fewer", "batches", batches, "error", err)
	return nil
}

// planCatchUp returns the last batch of the run. The run is never larger than a single batch may
// be, because operators choose those limits to suit the destination's largest transaction.
func (w *worker) planCatchUp(ctx context.Context, cursor uint64) (last uint64, _ error) {
	limits := w.b.limits.Load()
	plan := record.RunPlan{
		MaxBytes:   min(maxCatchUpBytes, cmp.Or(limits.MaxBytes, maxCatchUpBytes), cmp.Or(w.gather.log.MaxRunBytes(), maxCatchUpBytes)),
		MaxRecords: limits.MaxRecords,
	}
	limit := min(w.gather.limit(cursor), cursor+w.catchUpBatches)
	err := w.gather.addBatches(ctx, &plan, cursor, limit)
	return plan.Last, err
}

// fixRun records a tentative run, unless the sink's refusals would block it.
func (a *attempt) fixRun(refused []record.Refusal) error {
	policy, fresh := a.policyFor(a.newRefusals(refused))
	blocks := policy == Block || a.checkProtected(a.info.ID.Seq) != nil
	if blocks && len(fresh) > 0 {
		return errRunRefused
	}
	if err := a.w.gather.log.FixRun(a.w.cfg.Name, a.info.ID.Seq, a.last()); err != nil {
		return err
	}
	a.tentative = false
	return nil
}
