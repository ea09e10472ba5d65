package replicate

import (
	"context"
	"errors"
	"fmt"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// Backfill proposes that entry, with this term and time. Only the end of the term interrupts it,
// because no delivery may begin while the outcome is open. The error wraps state.ErrTooNew until all
// nodes run 0.5.
func (t *Term) Backfill(e state.Backfill) error {
	if len(e.Progress) > state.MaxProgress {
		return fmt.Errorf("the offsets of sink %s require %d bytes in this lane, but a backfill can store at most %d", e.Sink, len(e.Progress), state.MaxProgress)
	}
	e.Term, e.At = t.number, t.now()
	return t.propose(t.ctx, e)
}

// ForceCut returns when the open batch is cut, even if that is empty.
func (t *Term) ForceCut(ctx context.Context) error {
	seq := t.Open().Seq
	err := t.propose(ctx, state.ForcedCut{Term: t.number, Seq: seq, At: t.now()})
	if errors.Is(err, record.ErrRefused) && t.LastSeq() >= seq {
		return nil // another cut came first
	}
	return err
}

// DropFromChunk leaves records out of the next delivery of a detached sink.
func (t *Term) DropFromChunk(ctx context.Context, sink string, seq uint64, refusals []record.Refusal) error {
	dropped := make([]state.RefusedRecord, len(refusals))
	for i, r := range refusals {
		dropped[i].Refusal = r
	}
	return t.propose(ctx, state.Refuse{Sink: sink, Term: t.number, Seq: seq, Drop: true, Refusals: dropped, At: t.now()})
}
