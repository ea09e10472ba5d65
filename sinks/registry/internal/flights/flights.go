// Package flights joins concurrent lookups of the same key.
package flights

import (
	"context"
	"fmt"
	"sync"
)

// Group lets only one lookup of each key run at a time, while lookups of other keys continue.
type Group[K comparable] struct {
	mu      sync.Mutex
	running map[K]*flight
}

type flight struct {
	done chan struct{}
	// err is nil unless the lookup has failed for a reason that also applies to those who wait for it.
	err error
}

// Do runs look, which must first check the cache. If the key is already being looked up, it waits for
// that lookup, and shares its failure. An unresponsive registry would otherwise cost one timeout for
// each waiting client in turn.
func (f *Group[K]) Do(ctx context.Context, key K, look func() error) error {
	for {
		current, isOwn := f.join(key)
		if isOwn {
			return f.lead(ctx, key, current, look)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("has not responded yet: %w", context.Cause(ctx))
		case <-current.done:
		}
		if current.err != nil {
			return current.err
		}
	}
}

func (f *Group[K]) join(key K) (_ *flight, isOwn bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if current := f.running[key]; current != nil {
		return current, false
	}
	if f.running == nil {
		f.running = map[K]*flight{}
	}
	f.running[key] = &flight{done: make(chan struct{})}
	return f.running[key], true
}

func (f *Group[K]) lead(ctx context.Context, key K, own *flight, look func() error) error {
	defer func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.running, key)
		close(own.done)
	}()
	err := look()
	if ctx.Err() == nil {
		own.err = err
	}
	return err
}
