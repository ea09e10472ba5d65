package audit

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"forebay/internal/record"
	"forebay/receiver"
)

// partitionReader reads one partition of Kafka.
type partitionReader struct {
	partition
	brokers *receiver.Rereader
	// extent is that of the audit's start.
	extent  receiver.Extent
	cleanup cleanup
	// first is the first offset that is compared. It rises if retention overtakes the reading.
	first int64
	// firstTimestamp is that of the first record that was read, or never.
	firstTimestamp int64
	// expiredAt is when the log last cut a batch with an offset that Kafka no longer has, or 0.
	expiredAt int64
	// gaps has the log's gaps. unread has the parts of them that cannot be read.
	gaps, unread offsetSet
}

// past says what lies before the compared offsets, or returns "".
func (r *partitionReader) past() Past {
	switch {
	case r.extent.AtTime > r.extent.Oldest:
		return BeforeSince
	case r.first > 0:
		return BeforeKafka
	}
	return ""
}

// extentNow also finds a leader that has moved.
func (r *partitionReader) extentNow(ctx context.Context) (receiver.Extent, error) {
	isThis := func(_ string, number int32) bool { return number == r.Number }
	found, err := r.brokers.Extents(ctx, []string{r.extent.Topic}, isThis, time.Time{})
	if err != nil {
		return receiver.Extent{}, err
	}
	if len(found) == 0 || found[0].TopicID != r.extent.TopicID {
		return receiver.Extent{}, fmt.Errorf("topic %s was deleted during the audit", r.Topic)
	}
	return found[0], nil
}

// readToEnd reads from an offset to the partition's present end, and fails if any have expired.
func (r *partitionReader) readToEnd(ctx context.Context, from int64, each func(*record.Record) error) error {
	now, err := r.extentNow(ctx)
	if err != nil {
		return err
	}
	rest := partitionReader{partition: r.partition, brokers: r.brokers, extent: now, first: from, gaps: r.gaps}
	if err := rest.read(ctx, now.End, each); err != nil {
		return err
	}
	if rest.first > from {
		return fmt.Errorf("offsets %d to %d of %v have expired: run the audit again", from, rest.first-1, r.partition)
	}
	return nil
}

// read passes on the records from first on and below end, each once and in order.
func (r *partitionReader) read(ctx context.Context, end int64, each func(*record.Record) error) error {
	next := r.first
	var stopped error
	take := func(rec *record.Record) error {
		rec.Topic = r.Topic
		rec.Partition = r.Number
		if r.firstTimestamp == never {
			r.firstTimestamp = rec.Timestamp
		}
		next = rec.Offset + 1
		stopped = each(rec)
		return stopped
	}
	for next < end {
		want := record.Range{Topic: r.extent.Topic, Partition: r.Number, First: next, Last: min(end-1, r.gaps.lastAlike(next))}
		after, err := r.brokers.ReadNext(ctx, want, take)
		if stopped != nil {
			return stopped
		}
		if err == nil {
			next = after
			continue
		}
		switch now, unknown := r.extentNow(ctx); {
		case unknown == nil && now.Oldest > next:
			r.first, next = now.Oldest, now.Oldest
		case unknown == nil && r.gaps.has(want.First): // it may have been skipped for that reason
			r.unread.add(want.First, want.Last)
			next = want.Last + 1
		default:
			return cmp.Or(unknown, err)
		}
	}
	return nil
}
