package destinations

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"forebay/gateway/internal/delivery/aging"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
)

// CanAcceptDeletions fails while a node could lead that would ignore them.
func (r *Registry) CanAcceptDeletions() error {
	if !r.allRun(version07) {
		return fmt.Errorf("accepting deletions requires version %v on every node; upgrade the other nodes", version07)
	}
	return nil
}

// CheckDeletionsCanChange fails while a sink receives older records. Its rows may then be missing because
// of that repair, and every attempt at a batch or a chunk must have the same records.
func CheckDeletionsCanChange(l positions.Values, sink record.SinkState) error {
	if ModeOf(l, sink).CatchesUp() {
		return errors.New("accepted deletions cannot change while the sink is rewound, detached or backfilling: " +
			"let the sink catch up, as `forebay status` describes, and run the command again")
	}
	return nil
}

// omit removes records from a batch in the same way as refused records, so that the others keep their slots.
func omit(b *record.Batch, isOmitted func(context.Context, *record.Record) (bool, error)) {
	inner := *b
	b.SetReader(func(ctx context.Context, fn func(*record.Record, record.Presence) error) error {
		return inner.Each(ctx, func(rec *record.Record, presence record.Presence) error {
			omits, err := isOmitted(ctx, rec)
			if err != nil {
				return err
			}
			if omits {
				presence = record.Excluded
			}
			return fn(rec, presence)
		})
	})
}

// omitExpired applies only to records that are redelivered. A first delivery includes records of any age.
func (d *redelivery) omitExpired(ctx context.Context, b *record.Batch) error {
	r := d.rewind()
	known, _ := d.feed.lane.Sink(d.feed.sink)
	if !r.Expired.Applies() || !d.repeats(known.Cursor) {
		return nil
	}
	slot := b.Slot
	isRepeated := func(*record.Record) bool { return r.Repeats(slot().Seq) }
	if known.Detached {
		progress, err := backfill.Of(known)
		if err != nil {
			return err
		}
		isRepeated = func(rec *record.Record) bool {
			return rec.Offset < progress.Had[positions.Partition{Topic: rec.Topic, Number: rec.Partition}].Next
		}
	}
	clock, err := d.takeClock(ctx, r.Expired)
	if err != nil {
		return err
	}
	omit(b, func(ctx context.Context, rec *record.Record) (bool, error) {
		if !isRepeated(rec) {
			return false, nil
		}
		age, err := clock.ageOf(ctx, rec)
		return age == aging.Expired, err
	})
	return nil
}

// sharedClock serves all deliveries of a rewind, which may overlap. Its mapper caches schemas.
type sharedClock struct {
	mu    sync.Mutex
	clock *aging.Clock
}

func (c *sharedClock) ageOf(ctx context.Context, rec *record.Record) (aging.Age, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.clock.AgeOf(ctx, rec)
}

// takeClock relies on the sink being closed whenever its settings or its rewind change.
func (d *redelivery) takeClock(ctx context.Context, rule aging.Rule) (*sharedClock, error) {
	if shared := d.clock.Load(); shared != nil {
		return shared, nil
	}
	clock, err := aging.NewClock(ctx, d.live.now.Load().settings, rule)
	if err != nil {
		return nil, err
	}
	shared := &sharedClock{clock: clock}
	d.clock.Store(shared)
	return shared, nil
}
