package replicate

import (
	"context"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// RunOf is [state.State.RunOf].
func (v views) RunOf(sink string, seq uint64) (first, last uint64) {
	return query2(v, func(st *state.State) (uint64, uint64) { return st.RunOf(sink, seq) })
}

// CanFixRuns returns an error that wraps state.ErrTooNew until every node runs version 0.4.
func (t *Term) CanFixRuns() error {
	if t.lane.cfg.Readable == nil {
		return nil
	}
	return t.lane.cfg.Readable(state.Encode(state.Run{}))
}

// FixRun records that a sink gets the batches from its cursor, first, up to last as one. Only the
// end of the term interrupts it, because no delivery may begin while the outcome is open.
func (t *Term) FixRun(sink string, first, last uint64) error {
	return t.propose(t.ctx, state.Run{Sink: sink, Term: t.number, First: first, Last: last})
}

// MaxRunBytes is a quarter of the lane's share of Config.MaxBytes. So the run under way and the
// next one take at most half the log, and the intake goes on.
func (t *Term) MaxRunBytes() int64 {
	return t.lane.limits.Load().MaxBytes / 4 / int64(max(t.lane.cfg.Lanes, 1))
}

// RangesOf is [Lane.RangesOf].
func (t *Term) RangesOf(ctx context.Context, info record.BatchInfo) ([]record.Range, error) {
	return t.lane.RangesOf(ctx, info)
}
