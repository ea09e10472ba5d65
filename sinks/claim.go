package sinks

import (
	"fmt"
)

// adviceAdopt is the way on for a log that is lost, or older than its destinations.
const adviceAdopt = "stop the node and run `forebay operator adopt -c FILE`, which moves the present log aside and goes on where the destinations end"

// CheckHeld returns a permanent ErrAhead if the destination holds batch seq and the log has not
// cut it. The log's next batch with that number would count as delivered, and be lost. The
// argument advice describes the operator's alternative to restoring the newer data directory.
func (id Identity) CheckHeld(seq uint64, advice string) error {
	if seq <= id.Newest.Seq {
		return nil
	}
	return Permanent(fmt.Errorf("%w: it holds batch %v, and the last that this log has cut is %v: the data directory is older than what it delivered; "+
		"bring the newer one back; if it is lost, %s; or %s", ErrAhead, BatchID{Lane: id.Lane, Seq: seq}, id.Newest, adviceAdopt, advice))
}

// CheckNext returns a permanent ErrAhead if the destination's next batch lies beyond the log's
// cursor. The log may still have those batches, for example after it lost its tail or was
// continued from another disk. The error then names the command that moves the cursor.
func (id Identity) CheckNext(next uint64, advice string) error {
	if next <= id.Next.Seq {
		return nil
	}
	last := BatchID{Lane: id.Lane, Seq: next - 1}
	if last.Seq > id.Newest.Seq {
		return id.CheckHeld(last.Seq, advice)
	}
	if id.New {
		return Permanent(fmt.Errorf("%w, and this new sink would begin with %v: an earlier sink has delivered there. "+
			"Add the sink anew with startFrom = \"newest\"; if you have emptied its table or topic, `forebay sinks rewind %s --to oldest` then fills it; or %s",
			&AheadError{Next: BatchID{Lane: id.Lane, Seq: next}}, id.Next, id.Sink, advice))
	}
	lane := ""
	if id.Lane > 0 {
		lane = fmt.Sprintf(" --lane %d", id.Lane)
	}
	return Permanent(fmt.Errorf("%w, the log's is %v: stop the node, and tell the log that the sink has those before, `forebay wal repair -c FILE%s --sink-has %s=%v` "+
		"(where several nodes vote, it changes nothing and says how to go on); or %s",
		&AheadError{Next: BatchID{Lane: id.Lane, Seq: next}}, id.Next, lane, id.Sink, last, advice))
}

// AheadError is the ErrAhead of a destination that is ahead of the log's cursor. It applies only
// if the log has cut every batch number that the destination holds.
type AheadError struct {
	// Next is the destination's next batch.
	Next BatchID
}

func (e *AheadError) Error() string { return fmt.Sprintf("%v: its next batch is %v", ErrAhead, e.Next) }

// Unwrap returns ErrAhead.
func (e *AheadError) Unwrap() error { return ErrAhead }

// CheckBatch returns a permanent error for a batch that does not match the identity. Such a batch
// is a bug of the node, never a mistake of the operator.
func (id Identity) CheckBatch(b *Batch) error {
	switch {
	case b.Gateway != id.Gateway || b.LogID != id.LogID:
		return Permanent(fmt.Errorf("batch %v of gateway %q, log %s: %w: opened for gateway %q, log %s",
			b.ID, b.Gateway, b.LogID, ErrForeign, id.Gateway, id.LogID))
	case b.ID.Lane != id.Lane || b.ID.Seq == 0:
		return Permanent(fmt.Errorf("batch %v came to the sink of lane %d", b.ID, id.Lane))
	case b.Term < id.Term:
		return Permanent(fmt.Errorf("batch %v of term %d: %w: term %d", b.ID, b.Term, ErrFenced, id.Term))
	case b.Term > id.Term:
		return Permanent(fmt.Errorf("batch %v of term %d came to a sink opened for term %d", b.ID, b.Term, id.Term))
	}
	return nil
}
