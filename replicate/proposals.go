package replicate

import (
	"context"
	"errors"

	"forebay/internal/record"
	"forebay/replicate/state"
)

// This file has the methods that propose entries for other packages. Each returns nil only when
// its entry is synced on a majority and accepted. state/entries.go defines the entries.
//
// SetEpochs, Rewind, SetSinkBack and MoveSink need version 0.3 on every node. Until then their
// error wraps state.ErrTooNew.

// SetBases records the offsets at which partitions begin.
func (t *Term) SetBases(ctx context.Context, bases []record.Base) error {
	return t.propose(ctx, state.Bases{Bases: bases, At: t.now()})
}

// Advance moves a partition's next offset without records. Before it moves an offset back, it cuts
// the open batch.
func (t *Term) Advance(ctx context.Context, a record.Advance) error {
	if a.Next < a.Base {
		if err := t.CutOpenBatch(ctx); err != nil {
			return err
		}
	}
	return t.propose(ctx, state.Advance{Advance: a, At: t.now()})
}

// ReplaceTopic cuts the open batch, and starts a new incarnation of a topic at offset 0. suspect
// is the first entry that may hold records of the new incarnation under the old id, or 0 if that
// is not known.
func (t *Term) ReplaceTopic(ctx context.Context, c record.TopicChange, suspect uint64) error {
	if err := t.CutOpenBatch(ctx); err != nil {
		return err
	}
	return t.propose(ctx, state.TopicChange{TopicChange: c, Suspect: suspect, At: t.now()})
}

// SetEpochs records the Kafka leader epoch of each partition, from its next offset on. No block of
// these partitions may be in flight.
func (t *Term) SetEpochs(ctx context.Context, epochs []record.Epoch) error {
	return t.propose(ctx, state.Epochs{Epochs: epochs, At: t.now()})
}

// Rewind moves a partition back to the offset where Kafka's history differs from the log's. No
// block of the partition may be in flight. If the open batch holds records of the partition,
// Rewind cuts it first.
func (t *Term) Rewind(ctx context.Context, r record.Rewind) error {
	for {
		err := t.propose(ctx, state.Rewind{Rewind: r, At: t.now()})
		if !errors.Is(err, record.ErrInOpenBatch) {
			return err
		}
		if err := t.CutOpenBatch(ctx); err != nil {
			return err
		}
	}
}

// CutOpenBatch cuts the open batch before offsets repeat. Within a batch an offset must name one
// record, because a refusal would otherwise leave out both. No block of the partitions that go
// back may be in flight.
func (t *Term) CutOpenBatch(ctx context.Context) error {
	for {
		open := t.Open()
		if open.Records == 0 {
			return nil
		}
		err := t.Cut(ctx, open.Seq, t.now())
		if !errors.Is(err, record.ErrRefused) || t.LastSeq() < open.Seq {
			return err
		}
		// The batcher's own cut came first, or the number was given up.
	}
}

// Cut ends the open batch as batch seq. at is in Unix milliseconds. The error is
// record.ErrNothingToCut if the open batch is empty.
func (t *Term) Cut(ctx context.Context, seq uint64, at int64) error {
	if err := t.correctLogTime(ctx); err != nil {
		return err
	}
	return t.propose(ctx, state.Cut{Term: t.number, Seq: seq, At: at})
}

// Skip gives up all batch numbers up to seq, with one entry. It is for a log that may have lost
// batches which sinks already hold.
func (t *Term) Skip(ctx context.Context, seq uint64) error {
	return t.propose(ctx, state.Skip{Term: t.number, Seq: seq, At: t.now()})
}

// Done moves a sink's cursor past a batch. If all nodes can read version 2 of the entry, the state
// also keeps the batch's refusals for [Term.SetSinkBack].
func (t *Term) Done(ctx context.Context, done record.Done) error {
	err := t.propose(ctx, state.Done{Done: done, Term: t.number, Keeps: true})
	if errors.Is(err, state.ErrTooNew) {
		return t.propose(ctx, state.Done{Done: done, Term: t.number})
	}
	return err
}

// AddSink adds a sink. Its cursor starts at the oldest kept batch, or with newest at the next
// batch to be cut.
func (t *Term) AddSink(ctx context.Context, name, destination string, newest bool) error {
	return t.propose(ctx, state.SinkAdd{Name: name, Destination: destination, Newest: newest, At: t.now()})
}

// RemoveSink forgets a sink. It is refused unless the sink's cursor equals from.
func (t *Term) RemoveSink(ctx context.Context, name string, from uint64) error {
	return t.propose(ctx, state.SinkRemove{Name: name, GivesUpFrom: from, At: t.now()})
}

// PauseSink pauses or resumes a sink for this and later terms.
func (t *Term) PauseSink(ctx context.Context, name string, paused bool) error {
	return t.propose(ctx, state.SinkPause{Name: name, Paused: paused, At: t.now()})
}

// SetSinkBack moves a sink's cursor from batch cursor back to batch to, because the destination
// lacks those batches. They are delivered again, without the records that the sink refused. The
// entry is refused if one of them was released.
func (t *Term) SetSinkBack(ctx context.Context, name string, cursor, to uint64) error {
	return t.propose(ctx, state.SinkBack{Name: name, Term: t.number, Cursor: cursor, To: to, At: t.now()})
}

// MoveSink records a new place for a sink's destination. generation must be one more than the
// sink's.
func (t *Term) MoveSink(ctx context.Context, name, from, to string, generation uint64) error {
	return t.propose(ctx, state.SinkPlace{Name: name, From: from, To: to, Generation: generation, At: t.now()})
}

// Discard forgets parked records for good.
func (t *Term) Discard(ctx context.Context, ids []uint64) error {
	return t.propose(ctx, state.Discard{IDs: ids, At: t.now()})
}

// Set writes an administrative value; "" removes it.
func (t *Term) Set(ctx context.Context, key, value string) error {
	return t.propose(ctx, state.Set{Key: key, Value: value})
}
