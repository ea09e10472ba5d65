package replicate

import (
	"context"
	"fmt"
	"slices"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// Readmit takes back a sink's refusals in a batch of its next delivery. The error wraps
// state.ErrTooNew until all nodes run 0.5.
func (t *Term) Readmit(ctx context.Context, sink string, seq uint64, ids []record.RecordID) error {
	for some := range slices.Chunk(ids, state.MaxLetters) {
		if err := t.propose(ctx, state.Readmit{Sink: sink, Term: t.number, Seq: seq, Records: some, At: t.now()}); err != nil {
			return fmt.Errorf("clearing the refusals of records that the sink now accepts: %w", err)
		}
	}
	return nil
}

// Refusals lists the records that a sink has refused in a kept batch, in order.
func (v views) Refusals(sink string, seq uint64) []record.RecordID {
	return query(v, func(s *state.State) []record.RecordID { return s.Refusals(sink, seq) })
}

// RedrivesTo lists the parcels of records that were redriven to a sink, delivered or not.
func (v views) RedrivesTo(sink string) []state.OpenParcel {
	return query(v, func(s *state.State) []state.OpenParcel { return s.RedrivesTo(sink) })
}
