package record

import (
	"slices"
	"sync"

	"forebay/internal/base/ringcache"
)

// BodyCache lets the readers of one log decompress each block once. Each reader gets a copy of
// its own spans, so none can change or hold what another reads. It is safe for concurrent use.
type BodyCache struct {
	bodies *ringcache.Cache
	// filling makes the readers of a new block wait for the first of them.
	filling [16]sync.Mutex
}

// NewBodyCache returns a cache of some bytes.
func NewBodyCache(size int) *BodyCache { return &BodyCache{bodies: ringcache.New(size)} }

// Open is [Decoder.Open]. key names the block for as long as the cache lives. c may be nil.
func (c *BodyCache) Open(d *Decoder, key uint64, block []byte, want func(topic string) bool) error {
	stored, wanted := d.readHeader(block, want)
	if !wanted {
		return d.err
	}
	if c == nil || d.header.method == None || !c.bodies.Takes(d.header.length) {
		return d.readBody(&stored)
	}
	if c.bodies.View(key, d.copySpans) {
		return nil
	}
	filling := &c.filling[key%uint64(len(c.filling))]
	filling.Lock()
	defer filling.Unlock()
	if c.bodies.View(key, d.copySpans) {
		return nil
	}
	if err := d.readBody(&stored); err != nil {
		return err
	}
	c.bodies.Put(key, d.body)
	return nil
}

// copySpans takes the wanted spans of a decompressed body.
func (d *Decoder) copySpans(body []byte) {
	if len(body) > keepBuffer {
		d.buffer = NewBuffer(len(body))
	}
	d.buffer = slices.Grow(d.buffer[:0], len(body))
	d.body = d.buffer[:len(body)]
	start := 0
	for i, size := range d.header.sizes {
		if d.wanted(&d.header.Spans[i]) {
			copy(d.body[start:], body[start:start+size])
		}
		start += size
	}
}
