package replicate

import (
	"context"
	"fmt"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// Uncut lists each partition's first offset that is in no cut batch. last is LastSeq at that
// moment.
func (v views) Uncut() (positions []state.PartitionPosition, last uint64) {
	return query2(v, (*state.State).Uncut)
}

// ParkedOf counts the records that a sink has parked now, and names the first limit of them.
func (v views) ParkedOf(sink string, limit int) (count int64, first []record.RecordID) {
	return query2(v, func(st *state.State) (int64, []record.RecordID) { return st.ParkedOf(sink, limit) })
}

// OpenParcels lists the parcels that their recipients have not finished, oldest first.
func (v views) OpenParcels() []state.OpenParcel { return query(v, (*state.State).OpenParcels) }

// LettersOf reads the list of a parcel's letters, without their records.
func (l *Lane) LettersOf(ctx context.Context, p state.Parcel) ([]state.Letter, error) {
	return p.Letters(l.fetcher(ctx, l.ctx))
}

// RangesOf returns the offsets of a kept batch. Those of one partition ascend. If the state has
// forgotten them, they come from the summaries of the batch's blocks, one range for each
// partition.
func (l *Lane) RangesOf(ctx context.Context, info record.BatchInfo) ([]record.Range, error) {
	if len(info.Ranges) > 0 || info.Records == 0 {
		return info.Ranges, nil
	}
	var ranges []record.Range
	at := map[record.RecordID]int{} // by topic and partition
	err := l.blocks(ctx, l.ctx, info.ID.Seq, func(_ []uint64, block []byte) error {
		sum, err := record.ParseSummary(block)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		for _, span := range sum.Spans {
			key := record.RecordID{Topic: span.Topic, Partition: span.Partition}
			if i, seen := at[key]; seen {
				ranges[i].Last = span.Last
				continue
			}
			at[key] = len(ranges)
			ranges = append(ranges, record.Range{Topic: span.Topic, Partition: span.Partition, First: span.First, Last: span.Last})
		}
		return nil
	})
	return ranges, err
}
