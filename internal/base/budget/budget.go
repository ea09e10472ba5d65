// Package budget shares memory among the deliveries on a node. A [Budget] lends memory for work
// that a delivery can also complete without the extra memory, so callers never wait for a Budget. A
// [Queue] makes memory-intensive work wait for its turn.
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

// Overdraw takes bytes that are in use already, even if fewer are free. Take then fails until
// enough has been given back.
func (b *Budget) Overdraw(bytes int64) { b.Give(-bytes) }

// Give undoes Take or Overdraw.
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

type cacheKey struct{}

// AttachAsCache returns a context in which [CacheOf] finds b.
func (b *Budget) AttachAsCache(ctx context.Context) context.Context {
	return context.WithValue(ctx, cacheKey{}, b)
}

// CacheOf returns the Budget for what sinks keep between their deliveries, or nil.
func CacheOf(ctx context.Context) *Budget {
	b, _ := ctx.Value(cacheKey{}).(*Budget)
	return b
}
