package backfill

import (
	"context"
	"errors"
	"maps"
	"time"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
	"forebay/receiver"
)

// Shortfall finds a range that Kafka has and a lane's log lacks, so that a new sink would not get
// it. It reads the log only until it has found one. The result is nil if there is none.
func (k *Kafka) Shortfall(ctx context.Context, log positions.Batches, gets func(topic string) bool) (*record.Range, error) {
	uncut, last := log.Uncut()
	ends := offsetsOf(uncut, gets)
	maps.DeleteFunc(ends, isPosted)
	unseen, err := k.Extents(ctx, ends)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(unseen, func(p positions.Partition, has receiver.Extent) bool { return ends[p].Next <= has.Oldest })
	for seq := log.FirstSeq(); seq <= last && len(unseen) > 0; {
		batches := log.Batches(seq, 1)
		if len(batches) == 0 {
			break
		}
		ranges, err := log.RangesOf(ctx, batches[0])
		if err != nil && !errors.Is(err, record.ErrReleased) {
			return nil, err
		}
		for _, r := range ranges {
			p := positions.Partition{Topic: r.Topic, Number: r.Partition}
			if older := unseen.below(p, r.First); older != nil {
				return older, nil
			}
			delete(unseen, p)
		}
		seq = batches[0].ID.Seq + 1
	}
	for _, p := range ends.Partitions() {
		if older := unseen.below(p, ends[p].Next); older != nil {
			return older, nil
		}
	}
	return nil, nil
}

// below returns what Kafka has of a partition below an offset, or nil.
func (e Extents) below(p positions.Partition, offset int64) *record.Range {
	has, known := e[p]
	if !known || has.Oldest >= offset {
		return nil
	}
	return &record.Range{Topic: p.Topic, Partition: p.Number, First: has.Oldest, Last: offset - 1}
}

// LateStart returns the time from which Kafka has all of a sink's partitions, if it may have deleted
// records that are not older than from. Otherwise it returns nil.
func (k *Kafka) LateStart(ctx context.Context, gets func(topic string) bool, from time.Time) (*time.Time, error) {
	extents, err := k.Survey(ctx, gets, from)
	if err != nil {
		return nil, err
	}
	r := reserve{extents: extents, oldest: k.Timestamps(ctx, extents.trimmed())}
	return r.lateStart(from, extents.Starts()), nil
}
