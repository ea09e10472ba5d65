package replicate

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// TopicCounts is [state.State.TopicCounts].
func (v views) TopicCounts(seq uint64) ([]record.TopicCount, bool) {
	return query2(v, func(st *state.State) ([]record.TopicCount, bool) { return st.TopicCounts(seq) })
}

// ReadTopicCounts counts a kept batch's records by topic, from the summaries of its blocks.
func (l *Lane) ReadTopicCounts(ctx context.Context, seq uint64) (counts []record.TopicCount, _ error) {
	records := map[string]int64{}
	err := l.blocks(ctx, l.ctx, seq, func(_ []uint64, block []byte) error {
		sum, err := record.ParseSummary(block)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		for _, span := range sum.Spans {
			records[span.Topic] += span.Records
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for _, topic := range slices.Sorted(maps.Keys(records)) {
		counts = append(counts, record.TopicCount{Topic: topic, Records: records[topic]})
	}
	return counts, nil
}
