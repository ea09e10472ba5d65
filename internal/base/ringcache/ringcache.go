// Package ringcache caches copies of the most recent byte strings in a single fixed-size buffer. It
// is designed for keys that are nearly consecutive, such as the indexes of log entries.
package ringcache

import "sync"

// slots bounds the values. A key displaces one that is a multiple of this away.
const slots = 4096

// Cache is safe for concurrent use. It allocates at the first Put, and never again.
type Cache struct {
	size int

	mu     sync.RWMutex
	ring   []byte
	places []place
	// end counts all bytes that were written or skipped. The last size of them are in the ring.
	end int
}

type place struct {
	key           uint64
	start, length int
}

// New returns a Cache of size bytes.
func New(size int) *Cache { return &Cache{size: size} }

// Takes tells whether Put would keep a value of some length.
func (c *Cache) Takes(length int) bool { return length > 0 && length <= c.size/2 }

// Put stores a copy of value, and overwrites the oldest ones.
func (c *Cache) Put(key uint64, value []byte) {
	if !c.Takes(len(value)) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ring == nil {
		c.ring = make([]byte, c.size)
		c.places = make([]place, slots)
	}
	if left := c.size - c.end%c.size; left < len(value) {
		c.end += left
	}
	c.places[key%slots] = place{key, c.end, len(value)}
	c.end += copy(c.ring[c.end%c.size:], value)
}

// View calls read with the value of a key, or returns false. read holds up Put, so it must not
// block. It must neither change nor keep the value.
func (c *Cache) View(key uint64, read func(value []byte)) bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if c.ring == nil {
		return false
	}
	p := c.places[key%slots]
	if p.key != key || p.length == 0 || c.end-p.start > c.size {
		return false
	}
	read(c.ring[p.start%c.size:][:p.length])
	return true
}
