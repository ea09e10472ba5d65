package readback

import (
	"context"
	"errors"

	"forebay/internal/record"
)

// Evaluator tells what a sink would do with a record, and writes nothing. An audit and a rewind both
// ask through this interface. One goroutine uses it.
type Evaluator interface {
	// Try maps a record and converts its rows. It may reuse the memory of into. An error says nothing
	// about the record: a refusal is part of the outcome.
	Try(ctx context.Context, rec *record.Record, into *Outcome) error
}

// Outcome is what a sink would do with one record.
type Outcome struct {
	// Table is "" if the record names none. Stream is what a row would say of its origin.
	Table  string
	Stream Stream
	// Rows is 0 if the record is filtered out or refused, and for a [Truncation].
	Rows    int
	Refused error
	// Digests has one item for each row, if the evaluator is a [Reader] that finds rows by their
	// offsets.
	Digests []uint64
	// Writes has one item for each row of a table with a key. A [Trial] also gives the writes of a
	// refused record, unless one of their keys is unknown.
	Writes []Write
}

// Reset empties an outcome, and keeps its memory.
func (o *Outcome) Reset() { *o = Outcome{Digests: o.Digests[:0], Writes: o.Writes[:0]} }

// Write writes or deletes the row of a key.
type Write struct {
	inTable
	Key Key
	// Version makes a write void if the row has a greater one. A write without one always applies.
	Version Version
	Flags   WriteFlags

	// A [KeyedReader] sets the following fields, with which an audit computes the row.

	// Cells is empty for a delete. One cell serves a row that is always replaced whole.
	Cells []Cell
	// Members are applied in order. The row keeps the members that they do not name.
	Members []Member
	// Amounts has one item for each running total, if [Traits.Totals] is true. Cells then has the
	// values that only the first write of a key sets.
	Amounts []Amount
	// Locator is zero unless [Abilities.UseLocators] was called.
	Locator Locator

	// A [Trial] sets the following fields, with which a rewind decides what later writes replace.

	// Exact is a second digest of the key's bytes, independent of the first.
	Exact uint64
	// Columns is as in record.Superseded.
	Columns uint64
	Unique  []UniqueValue
}

// WriteFlags describe a [Write]. Only a [Trial] sets NeedsRow and KeepsVersion, and a [KeyedReader]
// need not set Whole.
type WriteFlags uint8

// The flags.
const (
	// Deletes removes the row.
	Deletes WriteFlags = 1 << iota
	// Whole leaves nothing of what earlier records have written.
	Whole
	// NeedsRow takes a value from the stored row, and is refused without one.
	NeedsRow
	// Unordered has a version whose order only the database knows.
	Unordered
	// Yields leaves a stored row as it is.
	Yields
	// SoftDeletes sets the flag and the version of a stored row, and creates none.
	SoftDeletes
	// Truncates goes with Deletes or SoftDeletes, and extends it to all rows of the write's table
	// (see [TableOf]), whatever their versions are. The write's key is that of no row.
	Truncates
	// KeepsVersion is a snapshot event without a version, which leaves the stored version unchanged.
	KeepsVersion
)

// Is reports whether the write has any of the flags.
func (w *Write) Is(flag WriteFlags) bool { return w.Flags&flag != 0 }

// DeleteFlag returns the flag of a write that deletes its row, for a sink with or without soft deletes.
func DeleteFlag(soft bool) WriteFlags {
	if soft {
		return SoftDeletes
	}
	return Deletes
}

// errRefused stands for the reason that [Expected] cannot carry.
var errRefused = errors.New("the sink would refuse the record")

// EvaluatorOf returns a reader's own [Evaluator], or else an adapter for [Reader.Expect], which is
// the form that other modules implement.
func EvaluatorOf(r Reader) Evaluator {
	abilities := AbilitiesOf(r)
	if abilities.Keyed != nil {
		return abilities.Keyed
	}
	if abilities.Evaluator != nil {
		return abilities.Evaluator
	}
	return &expectAdapter{reader: r}
}

type expectAdapter struct {
	reader   Reader
	expected Expected
}

func (a *expectAdapter) Try(ctx context.Context, rec *record.Record, into *Outcome) error {
	into.Reset()
	if err := a.reader.Expect(ctx, rec, &a.expected); err != nil {
		return err
	}
	into.Stream = a.expected.Stream
	into.Table = a.expected.Stream.Table
	into.Rows = len(a.expected.Digests)
	into.Digests = append(into.Digests, a.expected.Digests...)
	if a.expected.Refused {
		into.Refused = errRefused
	}
	return nil
}

// ExpectBy implements [Reader.Expect] for a reader that is an [Evaluator].
func ExpectBy(ctx context.Context, e Evaluator, rec *record.Record, into *Expected) error {
	outcome := Outcome{Digests: into.Digests}
	err := e.Try(ctx, rec, &outcome)
	*into = Expected{Stream: outcome.Stream, Digests: outcome.Digests, Refused: outcome.Refused != nil}
	return err
}
