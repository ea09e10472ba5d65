// Package spare pools large buffers for reuse. Unlike a sync.Pool, a [Pool] never retains more
// buffers than were in use at the same time.
package spare

import (
	"sync"
	"weak"
)

// Pool is like a sync.Pool, but never holds more items than were in use at one time. A sync.Pool
// keeps one more for each core. The collector empties a Pool that nobody uses for two of its
// cycles. The zero value is ready, and safe for concurrent use.
type Pool[T any] struct {
	mu    sync.Mutex
	items weak.Pointer[[]*T]
	// recent keeps items alive.
	recent sync.Pool
}

// Get takes an item out, if there is one.
func (p *Pool[T]) Get() (item *T, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	items := p.touch()
	last := len(*items) - 1
	if last < 0 {
		return nil, false
	}
	item, (*items)[last] = (*items)[last], nil
	*items = (*items)[:last]
	return item, true
}

// Put adds an item.
func (p *Pool[T]) Put(item *T) {
	p.mu.Lock()
	defer p.mu.Unlock()
	items := p.touch()
	*items = append(*items, item)
}

func (p *Pool[T]) touch() *[]*T {
	items := p.items.Value()
	if items == nil {
		items = new([]*T)
		p.items = weak.Make(items)
	}
	p.recent.Get()
	p.recent.Put(items)
	return items
}
