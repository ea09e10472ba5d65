package audit

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/receiver"
)

// fetchTries bounds the failed fetches in a row. fetchPause lies between them.
const fetchTries, fetchPause = 5, 500 * time.Millisecond

// source reads one partition of Kafka.
type source struct {
	partition
	brokers *receiver.Rereader
	// extent is that of the audit's start.
	extent  receiver.Extent
	cleanup cleanup
	// first is the first offset that is compared. It rises if retention overtakes the reading.
	first int64
	// gaps has the log's gaps. unread has the parts of them that cannot be read.
	gaps, unread offsetSet
}

// past says what lies before the compared offsets, or returns "".
func (s *source) past() Past {
	switch {
	case s.extent.AtTime > s.extent.Oldest:
		return BeforeSince
	case s.first > 0:
		return BeforeKafka
	}
	return ""
}

// extentNow also finds a leader that has moved.
func (s *source) extentNow(ctx context.Context) (receiver.Extent, error) {
	isThis := func(_ string, number int32) bool { return number == s.Number }
	found, err := s.brokers.Extents(ctx, []string{s.extent.Topic}, isThis, time.Time{})
	if err != nil {
		return receiver.Extent{}, err
	}
	if len(found) == 0 || found[0].TopicID != s.extent.TopicID {
		return receiver.Extent{}, fmt.Errorf("topic %s was deleted during the audit", s.Topic)
	}
	return found[0], nil
}

// readToEnd reads from an offset to the partition's present end, and fails if any have expired.
func (s *source) readToEnd(ctx context.Context, from int64, each func(*record.Record) error) error {
	now, err := s.extentNow(ctx)
	if err != nil {
		return err
	}
	rest := source{partition: s.partition, brokers: s.brokers, extent: now, first: from, gaps: s.gaps}
	if err := rest.read(ctx, now.End, each); err != nil {
		return err
	}
	if rest.first > from {
		return fmt.Errorf("the offsets %d to %d of %v have expired: run the audit again", from, rest.first-1, s.partition)
	}
	return nil
}

// read passes on the records from first on and below end, each once and in order.
func (s *source) read(ctx context.Context, end int64, each func(*record.Record) error) error {
	next := s.first
	var stopped error
	take := func(rec *record.Record) error {
		rec.Topic, rec.Partition = s.Topic, s.Number
		next = rec.Offset + 1
		stopped = each(rec)
		return stopped
	}
	for failures := 0; next < end; {
		want := record.Range{Topic: s.extent.Topic, Partition: s.Number, First: next, Last: min(end-1, s.gaps.lastAlike(next))}
		after, err := s.brokers.ReadNext(ctx, want, take)
		if stopped != nil {
			return stopped
		}
		if err == nil {
			next, failures = after, 0
			continue
		}
		failures++
		switch now, unknown := s.extentNow(ctx); {
		case unknown == nil && now.Oldest > next:
			s.first = now.Oldest
			next, failures = now.Oldest, 0
		case unknown == nil && s.gaps.has(want.First): // it may have been skipped for that reason
			s.unread.add(want.First, want.Last)
			next, failures = want.Last+1, 0
		case failures == fetchTries || retry.Sleep(ctx, fetchPause) != nil:
			return cmp.Or(unknown, err)
		}
	}
	return nil
}
