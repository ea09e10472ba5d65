package status

import (
	"maps"

	"forebay/batcher"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate"
	"forebay/replicate/state"
)

// showBackfill adds to a sink whose state is set. logged returns the positions of the log, which
// only a detached sink needs.
func (local laneStatus) showBackfill(shown *api.Sink, s record.SinkState, logged func() []state.PartitionPosition) {
	progress, _ := backfill.Of(s) // the sink fails with that error
	shown.UnlistedGapOffsets, shown.Skipped = progress.Gaps.Unlisted, progress.Gaps.Skipped()
	if !s.Detached {
		return
	}
	if shown.State == string(batcher.StateIdle) {
		shown.State = string(batcher.StateDelivering)
	}
	shown.Backfill = local.BackfillMeter.Show(*shown, &progress, logged())
}

// showAdoption says how far each sink is ahead of the log, in the partitions that are read.
func showAdoption(l *api.Lane, log positions.Values) {
	for i := range l.Sinks {
		s := &l.Sinks[i]
		adopted, _ := positions.AdoptedBy(log, s.Name) // the sink fails with that error
		if len(adopted.Offsets) == 0 || s.Backfill != nil {
			continue
		}
		read := positions.Offsets{}
		for _, p := range l.Partitions {
			if p.Next >= 0 {
				read[positions.Partition{Topic: p.Topic, Number: p.Partition}] = record.Position{Next: p.Next}
			}
		}
		has := maps.Clone(read)
		adopted.Raise(has)
		for p, at := range read {
			s.AheadOfLog += has[p].Next - at.Next
		}
	}
}

// backfillGaps lists what the backfills of each sink have left out.
func backfillGaps(number uint32, lane *replicate.Lane) (list []api.Gap) {
	for _, s := range lane.Sinks() {
		progress, _ := backfill.Of(s) // the sink fails with that error
		for _, g := range progress.Gaps.List {
			list = append(list, api.Gap{
				Lane: number, Sink: s.Name, Topic: g.Topic, Partition: g.Partition,
				First: g.First, Last: g.Last, Reason: string(g.Reason), At: new(millis(g.At)),
			})
		}
	}
	return list
}
