package intake

import (
	"context"

	"forebay/gateway/internal/delivery/positions"
	"forebay/internal/record"
)

// This file has the entries that move a partition's offset back. Each first ends what an adoption
// leaves out of that partition, because the same offsets then name other records.

func (l *Log) endOmitting(ctx context.Context, partitions ...positions.Partition) error {
	l.in.beginning.Lock()
	defer l.in.beginning.Unlock()
	return positions.EndOmitting(ctx, l.Term, partitions...)
}

// Advance implements receiver.OffsetLog.
func (l *Log) Advance(ctx context.Context, a record.Advance) error {
	if a.Next < a.Base {
		if err := l.endOmitting(ctx, positions.Partition{Topic: a.Topic, Number: a.Partition}); err != nil {
			return err
		}
	}
	return l.Term.Advance(ctx, a)
}

// Rewind implements receiver.EpochLog.
func (l *Log) Rewind(ctx context.Context, r record.Rewind) error {
	if err := l.endOmitting(ctx, positions.Partition{Topic: r.Topic, Number: r.Partition}); err != nil {
		return err
	}
	return l.Term.Rewind(ctx, r)
}

// ReplaceTopic implements receiver.TopicLog.
func (l *Log) ReplaceTopic(ctx context.Context, c record.TopicChange, suspect uint64) error {
	var partitions []positions.Partition
	for _, at := range l.Positions() {
		if at.Topic == c.Topic {
			partitions = append(partitions, positions.Partition{Topic: at.Topic, Number: at.Partition})
		}
	}
	if err := l.endOmitting(ctx, partitions...); err != nil {
		return err
	}
	return l.Term.ReplaceTopic(ctx, c, suspect)
}
