package destinations

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"

	"forebay/gateway/internal/delivery/aging"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/upserts"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/internal/record/provenance"
	"forebay/internal/selection"
	"forebay/sinks"
)

// redelivery is the batcher.Rewind of one sink.
type redelivery struct {
	live *reloadable
	feed *Feed
	// plan is nil unless an upsert gets batches again. It lasts until the sink is closed.
	plan atomic.Pointer[upserts.Plan]
	// hasNoKeys is true once the preparation has found that the sink needs no plan.
	hasNoKeys atomic.Bool
	// clock is nil until a delivery without a plan has to omit expired records.
	clock atomic.Pointer[sharedClock]
}

func (d *redelivery) rewind() Rewind { return RewindOf(d.feed.lane, d.feed.sink) }

// repeats tells whether the sink has yet to reach where it stood before a rewind or a backfill.
func (d *redelivery) repeats(cursor uint64) bool {
	known, _ := d.feed.lane.Sink(d.feed.sink)
	if !known.Detached {
		return d.rewind().Repeats(cursor)
	}
	progress, _ := backfill.Of(known) // the backfill itself reports the error
	return LeftToRepeat(progress) > 0
}

// LeftToRepeat counts the offsets between where a backfill is, and where its sink stood before.
func LeftToRepeat(progress backfill.Progress) (n int64) {
	for p, had := range progress.Had {
		if at := progress.At[p]; at.TopicID == had.TopicID {
			n += max(0, had.Next-at.Next)
		}
	}
	return n
}

// Retried implements batcher.Rewind.
func (d *redelivery) Retried(ctx context.Context, seq uint64) ([]record.RecordID, error) {
	r := d.rewind()
	if !r.WithRefused || !r.Repeats(seq) {
		return nil, nil
	}
	ids, err := d.feed.Retriable(ctx, seq)
	omits := r.Narrowed.Omits()
	return slices.DeleteFunc(ids, func(id record.RecordID) bool { return omits(seq, id.Topic) }), err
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
	if !d.mayNeedPlan() || d.plan.Load() != nil || !d.repeats(cursor) {
		return nil
	}
	if d.live.stale() {
		return nil // the delivery asks for another opening
	}
	return func(ctx context.Context) error {
		plan, err := d.makePlan(ctx, cursor)
		if err != nil {
			return fmt.Errorf("finding the last record of each key among the records to redeliver: %w", err)
		}
		d.plan.Store(plan)
		d.hasNoKeys.Store(plan == nil)
		return nil
	}
}

// mayNeedPlan is true for an upsert. If records expire, it is also true for any other sink that may
// keep rows by key.
func (d *redelivery) mayNeedPlan() bool {
	if table := d.live.now.Load().sink.Repair.Table; table != nil {
		return table.Mode() == readback.Replaces
	}
	return d.rewind().Expired.Applies() && !d.hasNoKeys.Load()
}

// makePlan returns nil if the sink's rows have no keys.
func (d *redelivery) makePlan(ctx context.Context, cursor uint64) (none *upserts.Plan, _ error) {
	now := d.live.now.Load()
	clock, err := aging.NewClock(ctx, now.settings, d.rewind().Expired)
	if err != nil {
		return none, err
	}
	keys, err := now.sink.KeyEvaluator(ctx)
	if err != nil || keys == nil {
		return none, err
	}
	defer keys.Close()
	planner := upserts.NewPlanner(d.live.cl.config.Node.DataDir)
	defer planner.Close()
	var outcome readback.Outcome
	var isLetter bool
	ctx = provenance.WithLetters(now.sink.Delivery.WithTopics(ctx), &isLetter)
	add := func(rec selection.Item, at upserts.Place, delivered bool) error {
		isLetter = rec.Letter
		if err := keys.Try(ctx, rec.Record, &outcome); err != nil {
			return err
		}
		role := upserts.Untried
		if outcome.Refused == nil && delivered {
			role = upserts.Repeated
		}
		return planner.AddWithAge(ctx, clock, rec.Record, outcome.Writes, at, role)
	}
	if known, _ := d.feed.lane.Sink(d.feed.sink); known.Detached {
		err = d.readKafka(ctx, known, planner.ByPartition(), add)
	} else {
		err = d.readLog(ctx, cursor, add)
	}
	if err == nil && keys.Trial != nil {
		err = planner.AddStored(ctx, keys.Trial)
	}
	if err != nil {
		return nil, err
	}
	return planner.Plan(ctx)
}

// planFunc takes a record that comes again. delivered says that the sink has taken it before.
type planFunc func(rec selection.Item, at upserts.Place, delivered bool) error

func (d *redelivery) readLog(ctx context.Context, cursor uint64, add planFunc) error {
	r := d.rewind()
	omits := r.Narrowed.Omits()
	for b := range BatchesBetween(d.feed.lane, cursor, r.Until) {
		err := d.feed.Read(ctx, b.ID.Seq, r.WithRefused, func(rec selection.Item) error {
			if omits(b.ID.Seq, rec.Topic) {
				return nil
			}
			at := upserts.Place{Seq: b.ID.Seq, Index: rec.Index, Offset: rec.Offset}
			return add(rec, at, !rec.Refused && r.Got.Has(b.ID.Seq))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *redelivery) readKafka(ctx context.Context, sink record.SinkState, places upserts.Partitions, add planFunc) error {
	progress, err := backfill.Of(sink)
	if err != nil {
		return err
	}
	feed := KafkaFeed{Kafka: d.live.cl.history(sink.Name), Omissions: backfill.OmissionsOf(d.feed.lane, sink.Name)}
	defer feed.Kafka.Close()
	if feed.Deleted, err = d.feed.deleted.List(); err != nil {
		return err
	}
	return feed.Read(ctx, progress.At, progress.Had, func(rec *record.Record) error {
		_, refused := progress.Gaps.Find(record.IDOf(rec))
		return add(selection.Item{Record: rec}, places.Place(rec), !refused)
	})
}

// annotate omits the records that a sink must not receive again, and tells an upsert which rows of a
// batch later ones replace.
func (d *redelivery) annotate(ctx context.Context, b *record.Batch) error {
	deleted, err := d.feed.deleted.List()
	if err != nil {
		return sinks.Permanent(err)
	}
	d.omitOtherTopics(b)
	if deleted != nil {
		omit(b, func(_ context.Context, rec *record.Record) (bool, error) { return deleted.Has(rec), nil })
	}
	if plan := d.plan.Load(); plan != nil {
		plan.Attach(b)
		return nil
	}
	return d.omitExpired(ctx, b)
}

// advanced frees the plan at the end of the rewind.
func (d *redelivery) advanced(cursor uint64) {
	if d.plan.Load() != nil && !d.repeats(cursor) {
		d.close()
	}
}

func (d *redelivery) close() {
	d.hasNoKeys.Store(false)
	d.clock.Store(nil)
	if plan := d.plan.Swap(nil); plan != nil {
		plan.Close()
	}
}
