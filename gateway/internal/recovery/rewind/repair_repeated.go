package rewind

import (
	"context"
	"slices"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/internal/api"
	"forebay/internal/readback"
)

// takeUp finishes an earlier run that has already deleted the rows. The table may have been emptied
// again since then, so the repair is repeated unless its rows are known to be there.
func (r *repair) takeUp(ctx context.Context, lanes []Answer) (none api.SinkRepaired, _ error) {
	r.progress.say("an earlier run of this command already deleted the rows; resuming that run")
	hadDelivered := slices.ContainsFunc(lanes, func(l Answer) bool { return l.Rewind.Phase == destinations.Running })
	if err := r.cluster.Resume(ctx, api.SinkResumption{}); err != nil {
		return none, err
	}
	result, err := r.finish(ctx, lanes, api.SinkRepaired{SinkRewound: r.report(lanes, false)}, nil)
	if err != nil || !hadDelivered || r.hasAllRows(ctx) {
		return result, err
	}
	r.progress.say("rows may have been deleted since that run began, so the repair is repeated")
	again, err := r.run(ctx)
	if err != nil && !r.hasPaused && ctx.Err() == nil && r.local.mode() != readback.Appends {
		result.Warnings = append(result.Warnings, "The earlier run has finished. If the table was emptied during that run, it is still incomplete, "+
			"because the repair could not be repeated: "+api.OneLine(err))
		return result, nil
	}
	return again, err
}

// hasAllRows reports whether a table has as many rows as the range produces. A table with a key gives no
// such evidence, because later records create its rows again with incomplete values.
func (r *repair) hasAllRows(ctx context.Context) bool {
	if r.local.mode() != readback.Appends {
		return false
	}
	r.progress.say("counting the redelivered rows")
	lanes, found, err := r.tryAfresh(ctx, false)
	if err != nil {
		return false
	}
	d, err := r.local.count(ctx, newDeletion(lanes).sparing(&found.current), lanes, found)
	return err == nil && d.Matches >= found.rows
}

// tryAfresh surveys the command's range again, and runs the mapping over it.
func (r *repair) tryAfresh(ctx context.Context, keys bool) ([]Answer, *forecast, error) {
	q, err := requestFor(r.command.RewindOrder)
	if err != nil {
		return nil, nil, err
	}
	lanes, err := r.all(ctx, q)
	if err != nil {
		return nil, nil, err
	}
	found, err := r.local.try(ctx, lanes, keys, r.progress.counter())
	return lanes, found, err
}
