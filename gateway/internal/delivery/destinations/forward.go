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
		cl.logger.Warn("what a destination lacks is given up, as an operator has said", "sink", name, "lane", cl.number, "reason", err)
	}
	// The previous holder must have only the batches below the present cursor.
	if err := cl.noteHolder(ctx, name, place, nil); err != nil {
		return 0, err
	}
	known, _ := cl.lane.Sink(name)
	cl.logger.Info("the destination has batches for which the cursor was set back: they are not delivered again", "sink", name,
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
			return sinks.Permanent(fmt.Errorf("the destination's next batch is %v, within batches that the sink gets as one, up to %v: "+
				"it is not the destination that got them. Put that one back, and `forebay sinks resume %s`", cl.batch(to), cl.batch(last), name))
		}
		now := time.Now().UnixMilli()
		if err := cl.term.Done(ctx, record.Done{Sink: name, Seq: last, Attempts: 1, StartedAt: now, DoneAt: now}); err != nil {
			return fmt.Errorf("moving the sink's cursor to %v, the destination's next batch: %w", cl.batch(to), err)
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
		whose, advice := who, "Point the sink at that destination again"
		if node := nodeOfHolder(who); !cl.shared(name) && node != cl.config.Node.ID {
			whose = "the destination of node " + node
			advice = fmt.Sprintf("Let that node lead until it has them: `forebay operator transfer %d %s`, and again if the lead moves away too early", cl.number, node)
		}
		return sinks.Permanent(fmt.Errorf("%s was put back from a copy, and may still lack %v to %v. This destination is past those batches, and cannot take them. %s. Or go on without them: `%s`",
			whose, cl.batch(known.Cursor), cl.batch(min(to, h.Lacked[who])-1), advice, sinks.Identity{Sink: name}.AcceptCommand()))
	}
	return nil
}

// batch names a batch of the lane.
func (cl *claimer) batch(seq uint64) record.BatchID { return record.BatchID{Lane: cl.number, Seq: seq} }
