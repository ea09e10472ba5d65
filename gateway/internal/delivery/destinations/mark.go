package destinations

import (
	"context"
	"errors"

	"forebay/sinks"
)

// Mark is what a destination reveals about one lane to the log that owns it.
type Mark struct {
	// Cursor is the lowest cursor at which the destination can be opened. It is never below the
	// cursor that [ReadMark] was given.
	Cursor uint64
	// Next is the first batch that the destination lacks. It is 0 if the destination has no mark of
	// the lane, and equals Cursor for a kind of sink that never checks its marks.
	Next uint64
}

// ReadMark finds out how far a destination is filled. The sink must be closed, and is closed again
// afterwards. Like any opening, this fences lower terms.
//
// It works for every kind of sink, because it only needs the errors of Open. It demands a batch that
// the log has never cut, so a sink that keeps marks reports where they end, and does not move them.
// A caller that does not own the destination must use [sinks.Adoptable] instead.
func ReadMark(ctx context.Context, sink sinks.Sink, id sinks.Identity) (Mark, error) {
	id.Held = id.Newest.Seq + 2
	for {
		err := errors.Join(sink.Open(sinks.AsProbe(ctx), id), sink.Close())
		if ahead, ok := errors.AsType[*sinks.AheadError](err); ok && ahead.Next.Seq > id.Next.Seq {
			id.Next.Seq = ahead.Next.Seq
			continue
		}
		if lacks, ok := errors.AsType[*sinks.LacksError](err); ok {
			return Mark{Cursor: id.Next.Seq, Next: lacks.From.Seq}, nil
		}
		return Mark{Cursor: id.Next.Seq, Next: id.Next.Seq}, err
	}
}
