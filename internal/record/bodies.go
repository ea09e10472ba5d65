package record

import (
	"slices"
	"sync"
	"sync/atomic"

	"forebay/internal/base/ringcache"
)

// BodyCache lets the readers of one log decompress each block once. Each reader gets a copy of
// its own spans, so none can change or hold what another reads. It is safe for concurrent use.
type BodyCache struct {
	bodies *ringcache.Cache
	// filling makes the readers of a new block wait for the first of them.
	filling [16]sync.Mutex
	// headers has the parsed headers of recent blocks, at their keys modulo its length. With hundreds
	// of topics, parsing a header costs a reader more than its own records do.
	headers [128]atomic.Pointer[keptHeader]
}

// A header is kept only if its number of spans is within these bounds. A smaller one is parsed
// quickly, and larger ones would take too much memory.
const minKeptSpans, maxKeptSpans = 8, 512

// keptHeader is shared by all readers, so it never changes.
type keptHeader struct {
	header
	key    uint64
	bodyAt int
}

// parseHeader is the function of that name for the block of a key, or for that block's start.
func (c *BodyCache) parseHeader(key uint64, block []byte) (header, wire) {
	if c == nil {
		return parseHeader(block)
	}
	slot := &c.headers[key%uint64(len(c.headers))]
	if kept := slot.Load(); kept != nil && kept.key == key && kept.bodyAt <= len(block) {
		return kept.header, wire{data: block, at: kept.bodyAt}
	}
	h, stored := parseHeader(block)
	isWholeKafkaBlock := stored.err == nil && h.Parts == 0 && h.Posted == nil
	if isWholeKafkaBlock && len(h.Spans) >= minKeptSpans && len(h.Spans) <= maxKeptSpans {
		slot.Store(&keptHeader{header: h, key: key, bodyAt: stored.at})
	}
	return h, stored
}

// Summary is [ParseSummary] for the block of a key. The caller must not modify the result's slices.
// c may be nil.
func (c *BodyCache) Summary(key uint64, block []byte) (Summary, error) {
	h, stored := c.parseHeader(key, block)
	if stored.err != nil {
		return Summary{}, stored.err
	}
	return h.Summary, nil
}

// NewBodyCache returns a cache of some bytes.
func NewBodyCache(size int) *BodyCache { return &BodyCache{bodies: ringcache.New(size)} }

// Open is [Decoder.Open]. key names the block for as long as the cache lives. c may be nil.
func (c *BodyCache) Open(d *Decoder, key uint64, block []byte, want func(topic string) bool) error {
	h, stored := c.parseHeader(key, block)
	if !d.takeHeader(&h, stored.err, want) {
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

// OpenCached is Open without the block, of which it needs only [SummaryLength] bytes. It returns false
// unless a span is wanted and the cache has the body.
func (c *BodyCache) OpenCached(d *Decoder, key uint64, summary []byte, want func(topic string) bool) bool {
	h, stored := c.parseHeader(key, summary)
	return d.takeHeader(&h, stored.err, want) && c.bodies.View(key, d.copySpans)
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
