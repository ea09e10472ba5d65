package control

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"forebay/gateway/internal/cluster/forward"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate"
	"forebay/replicate/state"
)

var redriveParked = forward.New("redrive", parkedLane.redrive)

// underWayWait bounds the wait for records that were parked a moment ago. Their batch is usually
// done within milliseconds.
const underWayWait = 3 * time.Second

// maxRedriveTime bounds a redrive, which may have to read days of records from Kafka.
const maxRedriveTime = 12 * time.Hour

var errRedriveTime = fmt.Errorf("the comparison with later records did not finish within %v; use a backfill with --with-refused instead", maxRedriveTime)

// RedriveParked gives parked records of one lane to their sinks again.
func (ops *ParkedRecords) RedriveParked(ctx context.Context, r api.Redrive) (api.Redriven, error) {
	if _, err := ops.Lanes.At(r.Lane); err != nil {
		return api.Redriven{}, err
	}
	if err := forward.AwaitVersion(ctx, ops.Lanes.ElectionWait(), ops.allCanRedrive); err != nil {
		return api.Redriven{}, forward.Refuse(api.ErrConflict, "%w", err)
	}
	// Without a deadline, a call to another node would end after the peers' much shorter timeout.
	ctx, cancel := context.WithTimeoutCause(ctx, maxRedriveTime, errRedriveTime)
	defer cancel()
	if !ops.allCompare(ctx) {
		return ops.redriveDuringUpgrade(ctx, r)
	}
	return redriveParked.Call(ctx, ops.router(), r.Lane, r)
}

// allCanRedrive refuses while a node of 0.2 may lead. It would only say that the call is unknown.
func (ops *ParkedRecords) allCanRedrive() error {
	if v := ops.Lanes.ClusterVersion(); ops.Lanes.Clustered() && v != 0 {
		return v.Allows(state.Encode(state.Redrive{}))
	}
	return nil
}

func (local parkedLane) redrive(ctx context.Context, r api.Redrive) (done api.Redriven, err error) {
	l, lead, err := local.Leading()
	if err != nil {
		return done, err
	}
	ids, err := local.selectParked(l, r)
	if err != nil {
		return done, err
	}
	why := local.awaitRedrivable(ctx, l, ids)
	if why != "" && !r.All {
		return done, forward.Refuse(api.ErrConflict, "%s; nothing was redriven", why)
	}
	done, err = local.redriveReady(ctx, l, lead.Term, redrivable(l, ids), r)
	if !r.DryRun && done.Redriven > 0 {
		local.ops.Logger.Info("parked records redriven by an operator", "records", done.Redriven, "lane", local.Number)
	}
	if !r.DryRun && done.Obsolete > 0 {
		local.ops.Logger.Info("obsolete parked records discarded by a redrive", "records", done.Obsolete, "lane", local.Number)
	}
	switch {
	case errors.Is(err, state.ErrTooNew):
		return done, forward.Refuse(api.ErrConflict, "%w", err)
	case err != nil && r.DryRun:
		return done, err
	case err != nil:
		return done, fmt.Errorf("at least %d records were redriven before an error occurred (run `forebay parked list` to see the remaining records): %w", done.Redriven, err)
	}
	for _, id := range ids {
		if _, parked := l.ParkedRecord(id); parked {
			done.Left++
		}
	}
	if r.DryRun {
		done.Left = max(0, done.Left-done.Redriven-done.Obsolete)
	}
	if done.Why = cmp.Or(done.Why, why); done.Left == 0 {
		done.Why = ""
	}
	return done, nil
}

func redrivable(l *replicate.Lane, ids []uint64) []uint64 {
	return slices.DeleteFunc(slices.Clone(ids), func(id uint64) bool { return l.Redrivable(id) != nil })
}

// selectParked returns the ids that a request selects.
func (local parkedLane) selectParked(l *replicate.Lane, r api.Redrive) ([]uint64, error) {
	if r.All == (len(r.IDs) > 0) || (r.Sink != "" && !r.All) {
		return nil, forward.Refuse(api.ErrInvalid, `specify which parked records to redrive: either "ids", or "all" with an optional "sink"`)
	}
	if r.All {
		return allParked(l, r.Sink)
	}
	for _, id := range r.IDs {
		if _, ok := l.ParkedRecord(id); !ok {
			return nil, forward.Refuse(api.ErrNotFound, "parked record %s does not exist; nothing was redriven", local.ParkedID(id))
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(r.IDs))), nil
}

// allParked returns the ids of a sink's parked records, or for "" those of all sinks.
func allParked(l *replicate.Lane, sink string) ([]uint64, error) {
	ids := l.ParkedIDs(sink)
	if _, known := l.Sink(sink); len(ids) == 0 && sink != "" && !known {
		return nil, unknownSink(l, sink)
	}
	return ids, nil
}

// awaitRedrivable waits a little for batches that are under way. It then says why one of the
// records cannot be redriven, or returns "" if all can.
func (local parkedLane) awaitRedrivable(ctx context.Context, l *replicate.Lane, ids []uint64) (why string) {
	ctx, cancel := context.WithTimeout(ctx, underWayWait)
	defer cancel()
	for _, id := range ids {
		err := l.Redrivable(id)
		for errors.Is(err, state.ErrUnderWay) && ctx.Err() == nil {
			changed := l.Changed()
			if err = l.Redrivable(id); errors.Is(err, state.ErrUnderWay) {
				select {
				case <-changed:
				case <-ctx.Done():
				}
			}
		}
		if err == nil || why != "" {
			continue
		}
		p, parked := l.ParkedRecord(id)
		if !parked {
			continue // somebody else was faster
		}
		switch sink, _ := l.Sink(p.Sink); {
		case sink.Detached:
			why = fmt.Sprintf("parked record %s belongs to sink %q, which is detached from the log; try again after its backfill has finished", local.ParkedID(id), p.Sink)
		case errors.Is(err, state.ErrUnderWay):
			why = fmt.Sprintf("parked record %s belongs to batch %s, which sink %q is still delivering; try again when `forebay sinks list` shows a later batch",
				local.ParkedID(id), record.ShortBatch(p.Batch), p.Sink)
		default:
			why = fmt.Sprintf("parked record %s belongs to sink %q, which has been removed; configure a sink with that name, or discard the record", local.ParkedID(id), p.Sink)
		}
	}
	return why
}
