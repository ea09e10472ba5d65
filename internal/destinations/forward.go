package destinations

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/internal/record"
	"forebay/sinks"
)

// deliveredBefore tells whether err only means that the cursor was set back: the destination is
// beyond the cursor, but this log has delivered all that it has. next is its next batch.
func (d *claimer) deliveredBefore(name string, err error) (next uint64, ok bool) {
	ahead, ok := errors.AsType[*sinks.AheadError](err)
	if !ok {
		return 0, false
	}
	_, there := d.lane.Sink(name)
	h, _ := d.holders(name)
	return ahead.Next.Seq, there && ahead.Next.Seq <= h.Reached
}

// setForward moves a cursor that was set back up to the destination's next batch, and returns the
// cursor.
func (d *claimer) setForward(ctx context.Context, name, place string, to uint64) (uint64, error) {
	known, _ := d.lane.Sink(name)
	d.logger.Info("the destination has batches for which the cursor was set back: they are not delivered again", "sink", name,
		"lane", d.number, "from", d.batch(known.Cursor).String(), "next", d.batch(to).String())
	for known.Cursor < to {
		now := time.Now().UnixMilli()
		if err := d.term.Done(ctx, record.Done{Sink: name, Seq: known.Cursor, Attempts: 1, StartedAt: now, DoneAt: now}); err != nil {
			return 0, fmt.Errorf("moving the sink's cursor to %v, the destination's next batch: %w", d.batch(to), err)
		}
		known, _ = d.lane.Sink(name)
	}
	return known.Cursor, nil
}

// batch names a batch of the lane.
func (d *claimer) batch(seq uint64) record.BatchID { return record.BatchID{Lane: d.number, Seq: seq} }
