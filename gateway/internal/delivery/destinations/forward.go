package destinations

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"forebay/internal/record"
	"forebay/sinks"
)

// deliveredBefore reports whether err only means that the cursor was set back. In that case the
// destination is beyond the cursor, but all its batches came from this log. next is the
// destination's next batch.
func (cl *claimer) deliveredBefore(name string, err error) (next uint64, ok bool) {
	ahead, ok := errors.AsType[*sinks.AheadError](err)
	if !ok {
		return 0, false
	}
	known, there := cl.lane.Sink(name)
	h, _ := cl.holders(name)
	return ahead.Next.Seq, there && !known.Detached && ahead.Next.Seq <= h.Reached
}

// setForward moves a cursor that was set back up to the destination's next batch, and returns the
// cursor.
func (cl *claimer) setForward(ctx context.Context, name, place string, to uint64) (uint64, error) {
	if err := cl.owedElsewhere(name, place, to); err != nil {
		if !cl.shortages.accepted(name, err) {
			return 0, err
		}
		cl.logger.Warn("skipping batches that are missing from the destination, as accepted by an operator", "sink", name, "lane", cl.number, "reason", err)
	}
	// The previous holder must have only the batches below the present cursor.
	if err := cl.noteHolder(ctx, name, place, nil); err != nil {
		return 0, err
	}
	known, _ := cl.lane.Sink(name)
	cl.logger.Info("the destination already contains batches for which the cursor was moved back; they will not be redelivered", "sink", name,
		"lane", cl.number, "from", cl.batch(known.Cursor).String(), "next", cl.batch(to).String())
	err := cl.passOver(ctx, name, to)
	known, _ = cl.lane.Sink(name)
	return known.Cursor, err
}

// passOver appends done entries for the batches below `to`, which the destination has.
func (cl *claimer) passOver(ctx context.Context, name string, to uint64) error {
	known, _ := cl.lane.Sink(name)
	for known.Cursor < to {
		_, last := cl.lane.RunOf(name, known.Cursor)
		if last >= to {
			return sinks.Permanent(fmt.Errorf("the destination's next batch is %v, which falls inside a run of gathered batches that ends at %v, "+
				"so this is not the destination that received that run. Restore the original destination and run `forebay sinks resume %s`", record.ShortBatch(cl.batch(to)), record.ShortBatch(cl.batch(last)), name))
		}
		now := time.Now().UnixMilli()
		if err := cl.term.Done(ctx, record.Done{Sink: name, Seq: last, Attempts: 1, StartedAt: now, DoneAt: now}); err != nil {
			return fmt.Errorf("moving the sink's cursor to the destination's next batch, %v: %w", record.ShortBatch(cl.batch(to)), err)
		}
		known, _ = cl.lane.Sink(name)
	}
	return nil
}

// owedElsewhere returns an error if another holder may still lack batches between the cursor and
// batch number `to`. The destination at place cannot take them, because it is past their numbers.
func (cl *claimer) owedElsewhere(name, place string, to uint64) error {
	if cl.exactlyOnce(name) { // it has only one destination
		return nil
	}
	known, _ := cl.lane.Sink(name)
	h, _ := cl.holders(name)
	for _, who := range slices.Sorted(maps.Keys(h.Lacked)) {
		if who == cl.holder(name, place) || h.Lacked[who] <= known.Cursor {
			continue
		}
		whose, advice := who, "Point the sink back at that destination"
		if node := nodeOfHolder(who); !cl.shared(name) && node != cl.config.Node.ID {
			whose = "the destination of node " + node
			advice = fmt.Sprintf("Run `forebay operator transfer %d %s` so that the node leads the lane until it has delivered them, "+
				"and repeat the command if leadership moves away too early", cl.number, node)
		}
		return sinks.Permanent(fmt.Errorf("%s was restored from a copy and may still be missing batches %v to %v. "+
			"The current destination is already past those batches and cannot accept them. %s. Alternatively, run `%s` to continue without them",
			whose, record.ShortBatch(cl.batch(known.Cursor)), record.ShortBatch(cl.batch(min(to, h.Lacked[who])-1)), advice, sinks.Identity{Sink: name}.AcceptCommand()))
	}
	return nil
}

// batch names a batch of the lane.
func (cl *claimer) batch(seq uint64) record.BatchID { return record.BatchID{Lane: cl.number, Seq: seq} }
