package rewind

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
	"forebay/replicate"
)

const (
	// oldestBatches bounds the batches in which the log's reach is compared with Kafka's.
	oldestBatches = 64
	// settledAfter is the age from which compaction is feared for an undelivered batch. Kafka leaves
	// a partition's newest segment alone, and a healthy sink always lacks a young batch.
	settledAfter = time.Minute
)

// Losses is what a sink gives up when it leaves the log.
type Losses struct {
	// Posts is true if it would miss the posts that arrive during the backfill.
	Posts bool `json:"posts,omitempty"`
	// Undelivered counts the offsets that it lacks, and that Kafka lacks too.
	Undelivered int64 `json:"undelivered,omitempty"`
	// Compactable counts those that it lacks, and that compaction may have removed.
	Compactable int64 `json:"compactable,omitempty"`
	// Letters counts the redriven records and dead letters that are on their way to it.
	Letters int64 `json:"letters,omitempty"`
	// Posted counts the posts since the backfill's start that the log could still redeliver.
	Posted int64 `json:"posted,omitempty"`
	// Further names a partition of which the log has wanted records that Kafka has deleted, or is "".
	Further string `json:"further,omitempty"`
}

func lossesOf(lanes []Answer) (all Losses) {
	for _, l := range lanes {
		if l.Kafka == nil {
			continue
		}
		all.Posts = all.Posts || l.Kafka.Losses.Posts
		all.Undelivered += l.Kafka.Losses.Undelivered
		all.Compactable += l.Kafka.Losses.Compactable
		all.Letters += l.Kafka.Losses.Letters
		all.Posted += l.Kafka.Losses.Posted
		all.Further = cmp.Or(all.Further, l.Kafka.Losses.Further)
	}
	return all
}

// describe returns whole sentences, or "" if nothing is lost.
func (l Losses) describe(sink string) string {
	var all []string
	if l.Posts {
		all = append(all, "The sink receives records over HTTP. Kafka does not have those records, so the sink will miss any that arrive before the backfill finishes.")
	}
	if l.Undelivered > 0 {
		all = append(all, fmt.Sprintf("The sink has not yet received %d records that are not available from Kafka.", l.Undelivered))
	}
	if l.Compactable > 0 {
		all = append(all, fmt.Sprintf("The sink has not yet received %d records that compaction may have removed from Kafka.", l.Compactable))
	}
	if l.Letters > 0 {
		all = append(all, fmt.Sprintf("The sink has not yet received %d redriven records or dead letters that exist only in the log.", l.Letters))
	}
	if l.Posted > 0 {
		all = append(all, fmt.Sprintf("The log contains %d records that the sink has received over HTTP, which a backfill does not redeliver. "+
			"If their rows are wrong or missing, first run `forebay sinks rewind %s --to oldest`, which cannot redeliver them after a backfill.", l.Posted, sink))
	}
	if l.Further != "" {
		all = append(all, fmt.Sprintf("The log contains older records than Kafka, for example in %s. "+
			"`forebay sinks rewind %s --to oldest` can redeliver those records now, but cannot after a backfill.", l.Further, sink))
	}
	return sentences(all...)
}

func (s *kafkaSurveyor) countLosses(ctx context.Context) (l Losses, err error) {
	l.Posts = s.planned.WithoutPosts && !s.earlier.WithoutPosts
	if s.sink.Detached {
		for p, at := range s.planned.Start {
			l.Undelivered += s.expiredFrom(p, at.Next)
		}
		return l, nil
	}
	for _, parcel := range s.leader.Lane.OpenParcels() {
		if parcel.To == s.sink.Name {
			l.Letters += parcel.Records
		}
	}
	if err := s.countBacklog(ctx, &l); err != nil {
		return l, err
	}
	if l.Posted, err = s.countPosted(ctx); err != nil {
		return l, err
	}
	l.Further, err = s.furtherInLog(ctx)
	return l, err
}

// expiredFrom counts the offsets from one on that Kafka has deleted, without the log's own gaps.
func (s *kafkaSurveyor) expiredFrom(p positions.Partition, from int64) (n int64) {
	for r := range s.feed.Ranges(p, from, s.extents[p].Oldest) {
		n += r.Last - r.First + 1
	}
	return n
}

// countBacklog compares the sink's undelivered batches with Kafka.
func (s *kafkaSurveyor) countBacklog(ctx context.Context, l *Losses) error {
	uncut, last := s.leader.Lane.Uncut()
	reached := map[positions.Partition]int64{}
	for b := range destinations.BatchesBetween(s.leader.Lane, s.Cursor, last+1) {
		ranges, err := s.rangesOf(ctx, b)
		if err != nil {
			return err
		}
		for _, r := range ranges {
			p := positions.Partition{Topic: r.Topic, Number: r.Partition}
			l.Undelivered += max(0, reached[p]-r.First) // these offsets name other records by now
			reached[p] = r.Last + 1
			first := max(r.First, s.standing.Next[p].Next)
			kept := r.Last + 1
			if has, inKafka := s.extents[p]; inKafka {
				kept = min(kept, max(first, has.Oldest))
			}
			l.Undelivered += max(0, kept-first)
			if s.Kafka.Thinned != "" && time.Since(time.UnixMilli(b.CutAt)) > settledAfter {
				l.Compactable += r.Last + 1 - kept
			}
		}
	}
	for _, at := range uncut {
		p := positions.Partition{Topic: at.Topic, Number: at.Partition}
		l.Undelivered += max(0, reached[p]-at.Next)
		l.Undelivered += s.expiredFrom(p, max(at.Next, s.standing.Next[p].Next))
	}
	return nil
}

// countPosted gives Losses.Posted.
func (s *kafkaSurveyor) countPosted(ctx context.Context) (n int64, _ error) {
	if !hasPosts(s.leader.Lane, s.planned.Gets()) {
		return 0, nil
	}
	for b := range destinations.BatchesBetween(s.leader.Lane, s.sink.Joined, s.Cursor) {
		if time.UnixMilli(b.CutAt).Before(s.planned.From) {
			continue
		}
		ranges, err := s.rangesOf(ctx, b)
		if err != nil {
			return 0, err
		}
		for _, r := range ranges {
			if isPosted(s.leader.Lane, r.Topic) {
				n += r.Last - r.First + 1
			}
		}
	}
	return n, nil
}

func isPosted(lane *replicate.Lane, topic string) bool {
	id, _ := lane.TopicID(topic)
	return id == record.PostedTopicID()
}

// hasPosts reports whether a lane has ever had a post of a topic that a sink receives.
func hasPosts(lane *replicate.Lane, gets func(topic string) bool) bool {
	return slices.ContainsFunc(lane.Topics(), func(topic string) bool { return gets(topic) && isPosted(lane, topic) })
}

// furtherInLog gives Losses.Further.
func (s *kafkaSurveyor) furtherInLog(ctx context.Context) (string, error) {
	left := oldestBatches
	for b := range destinations.BatchesBetween(s.leader.Lane, s.sink.Joined, s.Cursor) {
		if b.Records == 0 || time.UnixMilli(b.CutAt).Before(s.planned.From) {
			continue
		}
		ranges, err := s.rangesOf(ctx, b)
		if err != nil {
			return "", err
		}
		for _, r := range ranges {
			p := positions.Partition{Topic: r.Topic, Number: r.Partition}
			if has := s.extents[p]; r.First < has.Oldest && has.AtTime == has.Oldest {
				return p.String(), nil
			}
		}
		if left--; left == 0 {
			break
		}
	}
	return "", nil
}

// rangesOf returns the sink's share of a batch. One that was just released has none.
func (s *kafkaSurveyor) rangesOf(ctx context.Context, b record.BatchInfo) ([]record.Range, error) {
	ranges, err := s.leader.Lane.RangesOf(ctx, b)
	if err != nil && !errors.Is(err, record.ErrReleased) {
		return nil, err
	}
	selected := s.rules.At(b.ID.Seq)
	return selected.Ranges(ranges), nil
}
