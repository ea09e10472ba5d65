package sinkbuild

import (
	"context"

	"forebay/sinks"
)

// Ownership has the parts of a sink that tell who owns its destination, and how far the owner has
// written. None of them needs an open sink. A field is nil if the sink lacks the part.
type Ownership struct {
	Claimant  sinks.Claimant
	Inspector sinks.Inspector
	Sharer    sinks.Sharer
	Adoptable sinks.Adoptable

	deduplicator sinks.Deduplicator
}

func ownershipOf(sink sinks.Sink) (o Ownership) {
	o.Claimant, _ = sink.(sinks.Claimant)
	o.Inspector, _ = sink.(sinks.Inspector)
	o.Sharer, _ = sink.(sinks.Sharer)
	o.Adoptable, _ = sink.(sinks.Adoptable)
	o.deduplicator, _ = sink.(sinks.Deduplicator)
	return o
}

// Deduplicates is that of [sinks.Deduplicator]. It is false for a sink that lacks the part.
func (o *Ownership) Deduplicates(ctx context.Context) (bool, error) {
	if o.deduplicator == nil {
		return false, nil
	}
	return o.deduplicator.Deduplicates(ctx)
}
