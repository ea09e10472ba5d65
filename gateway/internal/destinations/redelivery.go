package destinations

import (
	"context"
	"fmt"
	"sync/atomic"

	"forebay/gateway/internal/upserts"
	"forebay/internal/readback"
	"forebay/internal/record"
)

// redelivery is the batcher.Rewind of one sink.
type redelivery struct {
	live *reloadable
	feed *Feed
	// plan is nil unless an upsert gets batches again. It lasts until the sink is closed.
	plan atomic.Pointer[upserts.Plan]
}

func (d *redelivery) rewind() Rewind { return RewindOf(d.feed.lane, d.feed.sink) }

// Retried implements batcher.Rewind.
func (d *redelivery) Retried(ctx context.Context, seq uint64) ([]record.RecordID, error) {
	if r := d.rewind(); !r.WithRefused || !r.Repeats(seq) {
		return nil, nil
	}
	return d.feed.Retriable(ctx, seq)
}

// Readmit implements batcher.Rewind.
func (d *redelivery) Readmit(ctx context.Context, seq uint64, ids []record.RecordID) error {
	return d.live.cl.term.Readmit(ctx, d.feed.sink, seq, ids)
}

// Protects implements batcher.Rewind.
func (d *redelivery) Protects(seq uint64) bool {
	r := d.rewind()
	return !r.AcceptRefusals && r.Repeats(seq) && r.Got.Has(seq)
}

// Preparation implements batcher.Rewind.
func (d *redelivery) Preparation(cursor uint64) func(context.Context) error {
	table := d.live.now.Load().sink.Repairable
	if table == nil || table.Mode() != readback.Replaces || d.plan.Load() != nil || !d.rewind().Repeats(cursor) {
		return nil
	}
	if d.live.stale() {
		return nil // the delivery asks for another opening
	}
	return func(ctx context.Context) error {
		plan, err := d.makePlan(ctx, table, cursor)
		if err != nil {
			return fmt.Errorf("finding each key's last record in the rewound batches: %w", err)
		}
		d.plan.Store(plan)
		return nil
	}
}

func (d *redelivery) makePlan(ctx context.Context, table readback.TrialSource, cursor uint64) (*upserts.Plan, error) {
	trial, err := table.Trial(ctx)
	if err != nil {
		return nil, err
	}
	defer trial.Close()
	planner := upserts.NewPlanner(d.live.cl.config.Node.DataDir)
	defer planner.Close()
	r := d.rewind()
	var outcome readback.Outcome
	for b := range BatchesBetween(d.feed.lane, cursor, r.Until) {
		err := d.feed.Read(ctx, b.ID.Seq, r.WithRefused, func(rec Fed) error {
			if err := trial.Try(ctx, rec.Record, &outcome); err != nil {
				return err
			}
			role := upserts.Untried
			if outcome.Refused == nil && !rec.Retried && r.Got.Has(b.ID.Seq) {
				role = upserts.Repeated
			}
			return planner.Add(outcome.Writes, upserts.Place{Seq: b.ID.Seq, Index: rec.Index, Offset: rec.Offset}, role)
		})
		if err != nil {
			return nil, err
		}
	}
	return planner.Plan(ctx)
}

// annotate tells an upsert which rows of a batch later ones replace.
func (d *redelivery) annotate(b *record.Batch) {
	if plan := d.plan.Load(); plan != nil {
		plan.Attach(b)
	}
}

// advanced frees the plan at the end of the rewind.
func (d *redelivery) advanced(cursor uint64) {
	if d.plan.Load() != nil && !d.rewind().Repeats(cursor) {
		d.close()
	}
}

func (d *redelivery) close() {
	if plan := d.plan.Swap(nil); plan != nil {
		plan.Close()
	}
}
