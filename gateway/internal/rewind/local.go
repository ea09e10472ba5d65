package rewind

import (
	"context"
	"errors"
	"slices"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/destinations"
	"forebay/gateway/internal/sinkbuild"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/replicate"
)

// Local is what the node that was asked has of a sink. It need not lead any lane.
type Local struct {
	Name   string
	Config *config.Config
	Lanes  []*replicate.Lane
	// Settings have the mapping of the file. If Rejected is not nil, they are those in force.
	Settings *config.Sink
	Rejected error
	// Built is made of those settings, and is never opened.
	Built *sinkbuild.Sink
}

// remapped tells whether the destination may have rows of another mapping.
func (l *Local) remapped() bool {
	return slices.ContainsFunc(l.Lanes, func(lane *replicate.Lane) bool { return destinations.UsedOtherMapping(lane, l.Name, l.Settings) })
}

// read streams some batches of a lane, once this node has what the leader has surveyed. It passes
// over a batch that the log releases meanwhile.
func (l *Local) read(ctx context.Context, k int, survey *Survey, batches destinations.Batches, fn func(seq uint64, rec destinations.Fed) error) error {
	lane := l.Lanes[k]
	for changed := lane.Changed(); lane.AppliedIndex() < survey.Applied; changed = lane.Changed() {
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	feed := destinations.NewFeed(lane, l.Name)
	for b := range destinations.BatchesBetween(lane, batches.From, batches.Until) {
		seq := b.ID.Seq
		withRefused := survey.Planned.WithRefused && survey.batches().Has(seq)
		err := feed.Read(ctx, seq, withRefused, func(rec destinations.Fed) error { return fn(seq, rec) })
		if err != nil && !errors.Is(err, record.ErrReleased) {
			return err
		}
	}
	return nil
}

// mode is Appends for all but SQL sinks.
func (l *Local) mode() readback.Mode {
	if l.Built.Repairable == nil {
		return readback.Appends
	}
	return l.Built.Repairable.Mode()
}
