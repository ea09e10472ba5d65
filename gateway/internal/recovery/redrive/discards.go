package redrive

import (
	"context"
	"encoding/json"
	"fmt"

	"forebay/gateway/internal/delivery/positions"
	"forebay/gateway/internal/delivery/sinkstate"
	"forebay/internal/record"
	"forebay/replicate"
)

// NoteDiscards must precede an operator's discard of a sink's parked records in the term's lane. Kafka
// still has those records, so a later redrive would otherwise assume that the sink has accepted them.
//
// It stores the offset after the last discarded record of each partition, unless no record of the sink
// remains parked in any lane. The ids must be distinct.
func NoteDiscards(ctx context.Context, term *replicate.Term, lanes []*replicate.Lane, sink string, ids []uint64) error {
	offsets, _ := discardsOf(term, sink)
	remaining := -int64(len(ids))
	for _, lane := range lanes {
		count, _ := lane.ParkedOf(sink, 0)
		remaining += count
	}
	if remaining == 0 {
		return sinkstate.Discarded.Remove(ctx, term, sink)
	}
	for _, id := range ids {
		if ref, isParked := term.ParkedRecord(id); isParked {
			p := positions.Partition{Topic: ref.Record.Topic, Number: ref.Record.Partition}
			offsets[p] = record.Position{Next: max(offsets[p].Next, ref.Record.Offset+1)}
		}
	}
	text, err := json.Marshal(offsets)
	if err == nil {
		err = term.Set(ctx, sinkstate.Discarded.Key(sink), string(text))
	}
	if err != nil {
		return fmt.Errorf("recording the offsets of the discarded records: %w", err)
	}
	return nil
}

func discardsOf(log sinkstate.Log, sink string) (offsets positions.Offsets, isDamaged bool) {
	offsets = positions.Offsets{}
	if text, found := sinkstate.Discarded.Of(log, sink); found && json.Unmarshal([]byte(text), &offsets) != nil {
		return positions.Offsets{}, true
	}
	return offsets, false
}
