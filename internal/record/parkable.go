package record

import (
	"context"
	"sync"
)

// Parkable lists the refused records of one attempt that must not block their sink, because a
// healthy source can produce them. The batcher parks such a record where its policy would block.
//
// It travels in the attempt's context, because [Refusal] is a released type. The zero value is
// empty, and it is safe for concurrent use.
type Parkable struct{ ids sync.Map }

type parkableKey struct{}

// Attach returns a context in which [NoteParkable] adds to p.
func (p *Parkable) Attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, parkableKey{}, p)
}

// Has reports whether a refused record may be parked instead of blocking its sink.
func (p *Parkable) Has(r Refusal) bool {
	_, found := p.ids.Load(r.RecordID)
	return found
}

// NoteParkable adds a record, if ctx has a Parkable. The sink must call it before it settles, and
// must deliver the records that follow this one even if [Batch.Blocks] is true.
func NoteParkable(ctx context.Context, id RecordID) {
	if p, ok := ctx.Value(parkableKey{}).(*Parkable); ok {
		p.ids.Store(id, nil)
	}
}
