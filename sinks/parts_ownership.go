package sinks

import (
	"context"
	"fmt"
)

// This file has the optional parts of a Sink that tell who owns its destination, and how far the
// owner has written.

// Claimant is an optional part of a Sink whose destination stores its owner.
type Claimant interface {
	// Claim reads the owner and changes nothing. The sink need not be open. The error is ErrAbsent
	// if the destination is missing or has no owner.
	Claim(ctx context.Context) (Claim, error)
}

// Inspector is an optional part of a Sink that can tell whether Open would refuse the destination.
type Inspector interface {
	// Inspect returns the ErrAhead that Open would return, or the ErrForeign for a destination
	// that has batches but no owner. It changes nothing, and the sink is not open. Another process
	// may be delivering meanwhile. id has no term.
	Inspect(ctx context.Context, id Identity) error
}

// Sharer is an optional part of a Sink with PatternSettings.
type Sharer interface {
	// Owners names all sinks that have claimed the pattern in this destination. It changes
	// nothing, and the sink need not be open.
	Owners(ctx context.Context) ([]string, error)
}

// Deduplicator is an optional part of a Sink that keeps no positions, and can name what it stores
// after each record's place in Kafka.
type Deduplicator interface {
	// Deduplicates tells whether a record that another log reads again replaces its first copy. It
	// changes nothing, and the sink is not open.
	Deduplicates(ctx context.Context) (bool, error)
}

// Mark is what a destination knows of one lane of its owner's log.
type Mark struct {
	Lane uint32
	// Term is the highest term that has opened the lane.
	Term uint64
	// Next is above every batch that the destination has, and not below its copy of the cursor.
	Next uint64
	// Positions is the text that was stored with exactly this mark. It is "" if the mark has moved
	// without a text, as it does when version 0.3 delivers.
	Positions string
}

// Adoptable is an optional part of an exactly-once Sink. It lets an empty data directory take the
// destination over, with no record missing and none twice.
//
// The sink stores positions with each lane's mark: one line of text of any length, which says
// where in Kafka the destination's records end. Deliver gets the text from the batch, and Open
// from the [Identity]. The sink does not interpret it. After a crash at any moment, [Mark] has
// the text that belongs to the batches which the destination holds. Advanced keeps the text.
//
// An adoption calls Claim and Marks, and then Fence for each lane. It then opens every old and
// new lane with a far higher term and cursor, and with new positions.
type Adoptable interface {
	Claimant
	// Marks lists the lanes that the owner's log has opened, by number. It changes nothing, and
	// the sink is not open. The error is ErrAbsent if the destination or its records are missing.
	Marks(ctx context.Context) ([]Mark, error)
	// Fence shuts lower terms out of a lane, and returns the lane's final mark. It completes or
	// undoes a batch that is partly visible. Of id, only the owner, Node, Lane and Term are set.
	// Fence can be repeated, also with the same term. The sink is not open, before or after.
	Fence(ctx context.Context, id Identity) (Mark, error)
}

// FencedError is ErrFenced with the two terms. Their distance tells an adoption from an election.
type FencedError struct {
	// Held is the destination's term, and Term is the sink's.
	Held, Term uint64
}

// Error implements error.
func (e *FencedError) Error() string {
	return fmt.Sprintf("%v: term %d, and this is term %d", ErrFenced, e.Held, e.Term)
}

// Unwrap returns ErrFenced.
func (e *FencedError) Unwrap() error { return ErrFenced }
