package sinks

import (
	"fmt"

	"forebay/internal/record"
)

// adviceAdopt is the next step when the log is lost, or is older than its destinations.
const adviceAdopt = "stop the node and run `forebay operator adopt -c FILE`, which moves the current log aside and resumes from the positions stored in the destinations"

// CheckHeld returns a permanent error that wraps [ErrAhead] if the destination contains batch seq
// although the log has not cut that batch. Without this check, the batch that the log later cuts
// with the same number would be treated as already delivered, and its records would be lost.
//
// The message recommends restoring the newer data directory. The advice argument is an imperative
// clause that describes an alternative, such as the result of [Elsewhere].
func (id Identity) CheckHeld(seq uint64, advice string) error {
	if seq <= id.Newest.Seq {
		return nil
	}
	return Permanent(fmt.Errorf("%w: the destination contains batch %v, but the last batch that this log has cut is %v, "+
		"so the data directory is older than the delivered data. Restore the newer data directory. If it is lost, %s. Alternatively, %s",
		ErrAhead, record.ShortBatch(BatchID{Lane: id.Lane, Seq: seq}), record.ShortBatch(id.Newest), adviceAdopt, advice))
}

// CheckNext returns a permanent error that wraps [ErrAhead] if next, the first batch that the
// destination has not received, is beyond the log's cursor. The log may still contain the batches
// in between, for example if it lost its most recent entries or was resumed from another disk. In
// that case, the error is an [AheadError], and its message includes the command that advances the
// cursor. The advice argument is the same as for [Identity.CheckHeld].
func (id Identity) CheckNext(next uint64, advice string) error {
	if next <= id.Next.Seq {
		return nil
	}
	last := BatchID{Lane: id.Lane, Seq: next - 1}
	if last.Seq > id.Newest.Seq {
		return id.CheckHeld(last.Seq, advice)
	}
	if id.New {
		return Permanent(fmt.Errorf("%w, but this new sink would start at batch %v, so an earlier sink has delivered to this destination. "+
			`Add the sink again with startFrom = "newest". If you have emptied its table or topic, `+
			"run `forebay sinks rewind %s --to oldest` afterward to refill it. Alternatively, %s",
			&AheadError{Next: BatchID{Lane: id.Lane, Seq: next}}, record.ShortBatch(id.Next), id.Sink, advice))
	}
	lane := ""
	if id.Lane > 0 {
		lane = fmt.Sprintf(" --lane %d", id.Lane)
	}
	return Permanent(fmt.Errorf("%w, but the log's cursor is at batch %v. To record that the sink has already received the batches in between, "+
		"stop the node and run `forebay wal repair -c FILE%s --sink-has %s=%v` (in a cluster with several voting nodes, "+
		"that command changes nothing and prints the next step). Alternatively, %s",
		&AheadError{Next: BatchID{Lane: id.Lane, Seq: next}}, record.ShortBatch(id.Next), lane, id.Sink, record.ShortBatch(last), advice))
}

// AheadError is the form of [ErrAhead] for a destination that is ahead of the log's cursor. Use it
// only if the log has cut every batch that the destination contains.
type AheadError struct {
	// Next is the first batch that the destination has not received.
	Next BatchID
}

func (e *AheadError) Error() string {
	return fmt.Sprintf("%v: the destination expects batch %v next", ErrAhead, record.ShortBatch(e.Next))
}

// Unwrap returns ErrAhead.
func (e *AheadError) Unwrap() error { return ErrAhead }

// CheckBatch returns a permanent error if the gateway, log, lane or term of b does not match the
// identity with which the sink was opened. A mismatch indicates a bug in the node, and is never
// caused by an operator.
func (id Identity) CheckBatch(b *Batch) error {
	switch {
	case b.Gateway != id.Gateway || b.LogID != id.LogID:
		return Permanent(fmt.Errorf("cannot deliver batch %v of gateway %q, log %s: %w: the sink was opened for gateway %q, log %s",
			record.ShortBatch(b.ID), b.Gateway, b.LogID, ErrForeign, id.Gateway, id.LogID))
	case b.ID.Lane != id.Lane || b.ID.Seq == 0:
		return Permanent(fmt.Errorf("batch %v was passed to the sink of lane %d", record.ShortBatch(b.ID), id.Lane))
	case b.Term < id.Term:
		return Permanent(fmt.Errorf("cannot deliver batch %v of term %d: %w: the sink was opened for term %d", record.ShortBatch(b.ID), b.Term, ErrFenced, id.Term))
	case b.Term > id.Term:
		return Permanent(fmt.Errorf("batch %v of term %d was passed to a sink that was opened for term %d", record.ShortBatch(b.ID), b.Term, id.Term))
	}
	return nil
}
