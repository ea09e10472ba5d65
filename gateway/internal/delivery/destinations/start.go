package destinations

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"forebay/gateway/internal/delivery/logpoint"
	"forebay/gateway/internal/delivery/sinkstate"
)

// timedStart returns the first batch of a new sink. It returns 0 if startFrom is no time, or if
// the time means the oldest batch.
func (cl *claimer) timedStart(name string) (uint64, error) {
	at, timed := cl.config.Sinks[name].StartTime(time.Now())
	if _, known := cl.lane.Sink(name); known || !timed {
		return 0, nil
	}
	first, err := logpoint.Point{Time: at}.First(cl.lane)
	if err != nil {
		return 0, fmt.Errorf(`startFrom: %w; specify a later time or "oldest". To backfill the older records from Kafka, replace startFrom with backfill = %q`,
			err, cl.config.Sinks[name].StartFrom)
	}
	if first <= cl.lane.FirstSeq() {
		return 0, nil
	}
	return first, nil
}

// plannedStart reads the value. It returns 0 if there is none.
func (cl *claimer) plannedStart(name string) uint64 {
	text, _ := sinkstate.PlannedStart.Of(cl.lane, name)
	first, _ := strconv.ParseUint(text, 10, 64)
	return first
}

// planStart records where a new sink begins, before the sink gets a cursor. It finishes a start
// that a crash has interrupted.
func (cl *claimer) planStart(ctx context.Context, name string) error {
	first, err := cl.timedStart(name)
	switch {
	case err != nil:
		return err
	case first == 0:
		return cl.finishStart(ctx, name)
	case !cl.allRun(version04):
		return fmt.Errorf("using a time in startFrom requires version %v on every node; upgrade the other nodes", version04)
	}
	return cl.term.Set(ctx, sinkstate.PlannedStart.Key(name), strconv.FormatUint(first, 10))
}

// finishStart sets a sink that was added at the log's end back to its planned start.
func (cl *claimer) finishStart(ctx context.Context, name string) error {
	first := cl.plannedStart(name)
	if first == 0 {
		return nil
	}
	if oldest := cl.lane.FirstSeq(); oldest > first {
		cl.logger.Warn("the batch at startFrom has since been released from the log; the sink starts at the oldest remaining batch",
			"sink", name, "lane", cl.number, "next", cl.batch(oldest).String())
		first = oldest
	}
	if known, _ := cl.lane.Sink(name); known.Cursor > first {
		if err := cl.term.SetSinkBack(ctx, name, known.Cursor, first); err != nil {
			return fmt.Errorf("moving the cursor back to startFrom: %w", err)
		}
	}
	return sinkstate.PlannedStart.Remove(ctx, cl.term, name)
}
