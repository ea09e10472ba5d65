package batcher

import (
	"context"
	"slices"

	"forebay/internal/record"
)

// This file serves record.Batch.LastRefusal and Found. A batch's refusals only grow, so what an
// attempt leaves out is the beginning of what any later attempt leaves out. One number says where
// that beginning ends. Destinations store it, so its form never changes:
//
//	upper 24 bits   how many records the attempt leaves out, at most maxCounted
//	lower 40 bits   the highest id among those of them that are parked, or 0
const (
	parkedBits = 40
	maxCounted = 1<<(64-parkedBits) - 1
)

// leavesOut reports whether the attempt does not deliver a record.
func (a *attempt) leavesOut(id record.RecordID) bool {
	_, excluded := a.excluded[id]
	_, leftOut := a.leftOut[id]
	return excluded || leftOut
}

// lastRefusal uses the attempt's own exclusions, not the log's. The log of a deposed leader also
// shows the refusals of its successor, and this attempt delivers those records.
func (a *attempt) lastRefusal() uint64 {
	count := len(a.excluded) + len(a.leftOut)
	if count == 0 {
		return 0
	}
	var lastParked uint64
	for _, p := range a.parts {
		if p.refused == 0 {
			continue
		}
		if ids := a.refusals.LeftOutParked(a.w.cfg.Name, p.seq, a.leavesOut); len(ids) > 0 {
			lastParked = max(lastParked, ids[len(ids)-1])
		}
	}
	return uint64(min(count, maxCounted))<<parkedBits | lastParked
}

// found is called when the destination already holds the write of an earlier attempt. It takes
// back the refusals that were recorded after that attempt.
func (a *attempt) found(_ context.Context, lastRefusal uint64) error {
	count, lastParked := int(lastRefusal>>parkedBits), lastRefusal&(1<<parkedBits-1)
	stillOut := 0
	for _, p := range a.parts {
		n, err := a.unpark(p.seq, lastParked)
		if err != nil {
			return err
		}
		stillOut += n
	}
	if landed := stillOut - count; landed > 0 && count < maxCounted {
		a.w.logger.Warn("an earlier attempt had already delivered records that were later dropped, discarded or sent to another sink; the destination contains them anyway", "batch", a.info.ID.String(), "records", landed)
	}
	return nil
}

// unpark takes back one batch's parked records above an id, and counts the refusals that remain.
func (a *attempt) unpark(seq, lastParked uint64) (int, error) {
	name := a.w.cfg.Name
	excluded := a.refusals.Excluded(name, seq)
	if len(excluded) == 0 {
		return 0, nil
	}
	// An earlier sink of this name may have parked other records of the batch.
	refused := make(map[record.RecordID]bool, len(excluded))
	for _, id := range excluded {
		refused[id] = true
	}
	ids := a.refusals.LeftOutParked(name, seq, func(id record.RecordID) bool { return refused[id] })
	ids = slices.DeleteFunc(ids, func(id uint64) bool { return id <= lastParked })
	if len(ids) > 0 {
		// Like a refusal, the entry ignores the attempt's timeout.
		if err := a.refusals.Unpark(a.term, name, seq, ids); err != nil {
			return 0, err
		}
		a.w.logger.Warn("an earlier attempt had already delivered records that were later refused; they are no longer parked",
			"batch", a.w.b.id(seq).String(), "records", len(ids))
	}
	return len(excluded) - len(ids), nil
}
