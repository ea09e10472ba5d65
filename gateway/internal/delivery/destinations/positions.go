package destinations

import (
	"context"
	"errors"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/record"
	"forebay/replicate"
	"forebay/sinks"
)

// tracker returns the tracker of the lane's positions. A lane that was opened again gets a new
// one.
func (l *LaneState) tracker(lane *replicate.Lane) *positions.Tracker {
	if was := l.tracked.Load(); !was.Tracks(lane) {
		now := positions.NewTracker(lane)
		l.tracked.CompareAndSwap(was, now)
		return now
	}
	return l.tracked.Load()
}

// SafeOffsets returns each partition's first offset that some sink still lacks. The first call
// may have to read the backlog of a sink that is far behind. A cancelled call keeps its progress.
func (l *LaneState) SafeOffsets(ctx context.Context, lane *replicate.Lane) (positions.Offsets, error) {
	gets := func(sink record.SinkState) func(string) bool {
		routes := pruned(routesOf(lane, sink.Name), sink.Cursor)
		if len(routes) == 0 {
			return nil
		}
		topics := routes[0].Topics
		for _, r := range routes[1:] {
			topics = union(topics, r.Topics)
		}
		return record.SelectTopics(topics)
	}
	detached := func(sink record.SinkState) (positions.Offsets, error) {
		p, err := backfill.Of(sink)
		return p.Positions(lane.Positions()), err
	}
	return l.tracker(lane).Safe(ctx, gets, detached)
}

// storesPositions tells whether a sink's destination gets positions with its marks.
func (cl *claimer) storesPositions(name string, sink *sinkbuild.Sink) bool {
	return sink.Ownership.Adoptable != nil && cl.exactlyOnce(name)
}

// deletedTopics returns the test for the topics that positions may omit. It returns nil while a node
// may run 0.6, which would take an omitted topic for one that the sink has never received.
func (cl *claimer) deletedTopics() func(topic string) bool {
	if !cl.allRun(version07) {
		return nil
	}
	return cl.isDeleted
}

// positionsBefore returns the positions for an opening. A probe gets none, because it might have to
// wait for a backlog to be read. The exception is a probe that moves the mark past empty batches,
// which invalidates the stored positions.
func (cl *claimer) positionsBefore(ctx context.Context, name string, sink *sinkbuild.Sink, next uint64) (string, error) {
	h, _ := cl.holders(name)
	switch known, _ := cl.lane.Sink(name); {
	case !cl.storesPositions(name, sink):
		return "", nil
	case known.Detached:
		return cl.chunkPositions(ctx, known, next)
	case sinks.IsProbe(ctx) && h.Unmarked == 0:
		return "", nil
	}
	stored, err := cl.positions.Before(ctx, name, next, cl.narrowingAt(name, next))
	if err != nil {
		return "", cl.withoutPositions(ctx, name, err)
	}
	stored.OmitDeleted(cl.led, cl.deletedTopics())
	stored.Rewound = RewindOf(cl.lane, name).Holds()
	return stored.Text(), nil
}

// withPositions gives a batch its positions, which are worked out once it is settled.
func (cl *claimer) withPositions(name string, b *record.Batch, settle sinks.Settle) sinks.Settle {
	var text string
	b.Positions = func() string { return text }
	return func(ctx context.Context, refused []record.Refusal) (err error) {
		if err := settle(ctx, refused); err != nil {
			return err
		}
		if known, _ := cl.lane.Sink(name); known.Detached {
			text, err = cl.chunkPositions(ctx, known, b.ID.Seq+1)
			return err
		}
		text, err = cl.positions.After(ctx, name, b.ID.Seq, cl.narrowingAt(name, b.ID.Seq), cl.deletedTopics())
		return cl.withoutPositions(ctx, name, err)
	}
}

// withoutPositions lets a delivery go on if its positions cannot be worked out. A damaged batch
// must not hold up the batches before it.
func (cl *claimer) withoutPositions(ctx context.Context, name string, err error) error {
	if err == nil || ctx.Err() != nil || errors.Is(err, record.ErrLeadLost) {
		return err
	}
	cl.logger.Warn("failed to determine the sink's positions, so the destination's mark is stored without them; an adoption at this point would duplicate records",
		"sink", name, "lane", cl.number, "error", err)
	return nil
}
