package waltool

import (
	"forebay/internal/record"
	"forebay/replicate/state"
)

// lostBackfill returns the entry that restores a sink's newest backfill, if the shorter log lacks
// that. Without it, the numbers of the chunks in the destination would pass for the log's batches.
// The sink is detached even if it had joined, because that batch may be lost too.
func (p *repairPlan) lostBackfill(k record.SinkState) (_ state.Backfill, lost bool) {
	known, _ := p.known.Sink(k.Name)
	next, progress := known.Cursor, known.Backfill
	if !known.Detached { // its cursor has gone on through batches, which are no chunks
		next = known.Joined
	}
	if seen := p.facts.backfills[k.Name]; seen.index > p.known.AppliedIndex() {
		next, progress = seen.Next, seen.Progress
	}
	return state.Backfill{
		Sink: k.Name, Term: p.after.Term(), Cursor: k.Cursor, Next: max(next, k.Delivered+1),
		Detached: true, Progress: progress, At: p.after.Clock(),
	}, progress != "" && progress != k.Backfill
}
