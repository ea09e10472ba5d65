package replicate

import (
	"context"
	"errors"
	"time"

	"forebay/internal/record"
	"forebay/replicate/keep"
	"forebay/replicate/state"
)

// clockSkewed reports whether the clocks of the other nodes contradict this node's.
func (t *Term) clockSkewed() bool { return t.lane.cfg.Astray != nil && t.lane.cfg.Astray() }

// correctLogTime sets the log's time back to the leader's clock, if a wrong clock left it far
// ahead. While some node cannot read that entry, it only warns, once per term.
func (t *Term) correctLogTime(ctx context.Context) error {
	latest, now := query(t.views, (*state.State).Latest), t.now()
	if !keep.Ahead(latest, now) || t.clockSkewed() {
		return nil
	}
	logger := t.lane.cfg.Logger.With("log_time", time.UnixMilli(latest).UTC(), "clock", time.UnixMilli(now).UTC())
	switch err := t.propose(ctx, state.ClockBack{Term: t.number, From: latest, At: now}); {
	case err == nil:
		logger.Warn("the log's time was more than a day ahead of this node's clock and has been set back; " +
			"new batches are timestamped by this node's clock, so check that it is correct")
	case errors.Is(err, state.ErrTooNew):
		if !t.warnedAhead.Swap(true) {
			logger.Warn("the log's time is more than a day ahead of this node's clock; "+
				"until all nodes are upgraded, new batches get future timestamps and no batches are released by age", "error", err)
		}
	case errors.Is(err, record.ErrRefused):
		// Another entry moved the time first, or the lead is being handed over.
	default:
		return err
	}
	return nil
}
