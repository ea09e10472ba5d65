package receiver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"forebay/internal/record"
)

// Extent is what Kafka has of a partition.
type Extent struct {
	Cluster   string
	Topic     string
	TopicID   record.TopicID
	Partition int32
	// Oldest is the first offset. End is above the last, or at the first open transaction under
	// read_committed.
	Oldest, End int64
	// AtTime is the first offset of the time that was asked for, or later.
	AtTime int64
}

// Extents asks afresh for the wanted partitions of some topics. It leaves out a topic that does not
// exist. The zero time means the oldest record.
func (r *Rereader) Extents(ctx context.Context, topics []string, want func(topic string, partition int32) bool, at time.Time) (all []Extent, err error) {
	if len(topics) == 0 {
		return nil, nil
	}
	err = r.retrying(ctx, func(bool) error {
		all, err = r.askExtents(ctx, topics, want, at)
		return err
	})
	return all, err
}

func (r *Rereader) askExtents(ctx context.Context, topics []string, want func(topic string, partition int32) bool, at time.Time) ([]Extent, error) {
	found, err := r.client.Metadata(ctx, topics)
	if err != nil {
		return nil, err
	}
	for topic, why := range found.Missing {
		if !errors.Is(why, kerr.UnknownTopicOrPartition) {
			return nil, fmt.Errorf("topic %s: %w", topic, why)
		}
	}
	keys := slices.DeleteFunc(topology{Metadata: found}.lane(0, 1), func(p key) bool { return !want(p.Topic, p.Partition) })
	if len(keys) == 0 {
		return nil, nil
	}
	ranges, err := r.client.Ranges(ctx, keys, r.committed)
	if err != nil {
		return nil, err
	}
	timed, err := (&Config{StartAt: at}).offsetsAtStart(ctx, r.client, ranges, keys)
	if err != nil {
		return nil, err
	}
	var all []Extent
	for _, p := range keys {
		has, answered := ranges[p]
		if !answered {
			return nil, fmt.Errorf("no broker returned offsets for %s", p)
		}
		all = append(all, Extent{
			Cluster: found.Cluster, Topic: p.Topic, TopicID: found.Topics[p.Topic].ID, Partition: p.Partition,
			Oldest: has.Oldest, End: has.Latest, AtTime: max(has.Oldest, timed[p]),
		})
	}
	return all, nil
}

// Timestamps returns that of the first record at or after each offset, where a broker tells it.
func (r *Rereader) Timestamps(ctx context.Context, at []record.RecordID) map[record.RecordID]int64 {
	from := map[key]int64{}
	for _, id := range at {
		from[key{Topic: id.Topic, Partition: id.Partition}] = id.Offset
	}
	all := map[record.RecordID]int64{}
	for p, found := range peek(ctx, r.client, from) {
		all[record.RecordID{Topic: p.Topic, Partition: p.Partition, Offset: from[p]}] = found.timestamp
	}
	return all
}
