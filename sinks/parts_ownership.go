package sinks

import (
	"context"
	"fmt"
)

// This file defines the optional interfaces that report who owns a Sink's destination, and how far
// the owner has written.

// Claimant is an optional interface for a [Sink] whose destination stores its owner.
type Claimant interface {
	// Claim reads the owner without modifying the destination, and may be called while the sink is
	// closed. It returns [ErrAbsent] if the destination is missing or has no owner.
	Claim(ctx context.Context) (Claim, error)
}

// Inspector is an optional interface for a [Sink] that can predict whether Open would reject the
// destination.
type Inspector interface {
	// Inspect returns the [ErrAhead] that Open would return, or [ErrForeign] if the destination
	// contains batches but has no owner. It is called while the sink is closed, and must not modify
	// the destination. Another process may be delivering at the same time. The Term of id is not
	// set.
	Inspect(ctx context.Context, id Identity) error
}

// Sharer is an optional interface for a [Sink] whose settings implement [PatternSettings].
type Sharer interface {
	// Owners returns the names of all sinks that have claimed the pattern in this destination. It
	// must not modify the destination, and may be called while the sink is closed.
	Owners(ctx context.Context) ([]string, error)
}

// Deduplicator is an optional interface for a [Sink] that does not store positions, but can
// identify each stored record by its location in Kafka.
type Deduplicator interface {
	// Deduplicates reports whether a record that a new log consumes again replaces the copy that is
	// already stored. It is called while the sink is closed, and must not modify the destination.
	Deduplicates(ctx context.Context) (bool, error)
}

// Mark is the progress that a destination has stored for one lane of its owner's log.
type Mark struct {
	Lane uint32
	// Term is the highest term that has opened the lane.
	Term uint64
	// Next is higher than the number of every batch in the destination, and is at least as high as
	// the destination's copy of the cursor.
	Next uint64
	// Positions is the text that was stored together with exactly this mark. It is empty if the
	// mark has since advanced without a text, as happens when version 0.3 delivers a batch.
	Positions string
}

// Adoptable is an optional interface for an exactly-once [Sink]. It allows a node with an empty
// data directory to take over the destination without losing or duplicating records.
//
// The sink stores positions together with each lane's mark. Positions are a single line of text, of
// any length, that specifies the Kafka offsets at which the destination's records end. Deliver
// obtains the text from the batch, and Open obtains it from the [Identity]. The sink must treat the
// text as opaque. After a crash at any point, the [Mark] must contain the text that corresponds to
// the batches in the destination. Advanced must preserve the stored text.
//
// An adoption calls Claim and Marks, and then calls Fence for each lane. Finally, it opens every
// lane of the old log and of the new log with a much higher term and cursor, and with new
// positions.
type Adoptable interface {
	Claimant
	// Marks returns the mark of each lane that the owner's log has opened, ordered by lane number.
	// It is called while the sink is closed, and must not modify the destination. It returns
	// [ErrAbsent] if the destination or its records are missing.
	Marks(ctx context.Context) ([]Mark, error)
	// Fence prevents lower terms from writing to a lane, and returns the lane's final mark. If a
	// batch is partially visible, Fence must either complete it or roll it back. Only the owner
	// fields of id (Gateway, LogID and Sink) and Node, Lane and Term are set. Fence must be safe to
	// repeat, even with the same term. The sink is closed before the call and remains closed
	// afterward.
	Fence(ctx context.Context, id Identity) (Mark, error)
}

// FencedError is the form of [ErrFenced] that specifies both terms. The difference between the
// terms distinguishes an adoption from a leader election.
type FencedError struct {
	// Held is the term that is stored in the destination, and Term is the sink's own term.
	Held, Term uint64
}

// Error implements error.
func (e *FencedError) Error() string {
	return fmt.Sprintf("%v: the destination is at term %d, but this leader is at term %d", ErrFenced, e.Held, e.Term)
}

// Unwrap returns ErrFenced.
func (e *FencedError) Unwrap() error { return ErrFenced }
