package destinations

import (
	"context"
	"iter"

	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/delivery/deletions"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
)

// KafkaFeed reads what a backfill gives to a sink in one lane, on any node. One goroutine uses it.
type KafkaFeed struct {
	Kafka     *backfill.Kafka
	Omissions backfill.Omissions
	// Deleted has further records to omit. It may be nil.
	Deleted *deletions.List
}

// Ranges yields a partition's offsets from `from` on and below `until`, without the log's gaps.
func (f KafkaFeed) Ranges(p positions.Partition, from, until int64) iter.Seq[record.Range] {
	return func(yield func(record.Range) bool) {
		r, found := f.Omissions.FirstRange(p, from, until)
		for found && yield(r) {
			r, found = f.Omissions.FirstRange(p, r.Last+1, until)
		}
	}
}

// Read streams the partitions of `from`, one after the other, as far as Kafka has them. It reads to
// their ends if until is nil.
func (f KafkaFeed) Read(ctx context.Context, from, until positions.Offsets, fn func(*record.Record) error) error {
	for _, p := range from.Partitions() {
		if until != nil && until[p].Next <= from[p].Next {
			continue
		}
		// Kafka may have deleted records while the earlier partitions were read.
		extents, err := f.Kafka.Extents(ctx, positions.Offsets{p: from[p]})
		if err != nil {
			return err
		}
		end := extents[p].End
		if until != nil {
			end = min(end, until[p].Next)
		}
		for r := range f.Ranges(p, max(from[p].Next, extents[p].Oldest), end) {
			if err := f.readRange(ctx, r, fn); err != nil {
				return err
			}
		}
	}
	return nil
}

func (f KafkaFeed) readRange(ctx context.Context, r record.Range, fn func(*record.Record) error) (err error) {
	for err == nil && r.First <= r.Last {
		r.First, err = f.Kafka.ReadNext(ctx, r, func(rec *record.Record) error {
			if f.Omissions.Parked(rec) || f.Deleted.Has(rec) {
				return nil
			}
			return fn(rec)
		})
	}
	return err
}
