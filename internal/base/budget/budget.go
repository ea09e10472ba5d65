// Package budget shares memory among deliveries, for work that they can also do without it.
// Nobody waits for a budget, so a hung sink cannot stop another.
package budget

import (
	"context"
	"sync"
)

// Budget counts bytes. It is safe for concurrent use.
type Budget struct {
	mu   sync.Mutex
	free int64
}

// New returns a Budget of some bytes.
func New(bytes int64) *Budget { return &Budget{free: bytes} }

// Take reserves bytes, if that many are free.
func (b *Budget) Take(bytes int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.free < bytes {
		return false
	}
	b.free -= bytes
	return true
}

// Give undoes Take.
func (b *Budget) Give(bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.free += bytes
}

type key struct{}

// Attach returns a context in which [Of] finds b.
func (b *Budget) Attach(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, b) }

// Of returns the Budget of a context, or nil.
func Of(ctx context.Context) *Budget {
	b, _ := ctx.Value(key{}).(*Budget)
	return b
}
