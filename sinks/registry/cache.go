package registry

import (
	"math"
	"reflect"
	"sync"
	"sync/atomic"

	"golang.org/x/time/rate"

	"forebay/internal/base/shared"
	"forebay/sinks"
	"forebay/sinks/registry/internal/flights"
	"forebay/sinks/registry/internal/lineage"
)

// Bounds of one cache.
const (
	// maxCached and maxCachedText bound the schemas, in number and in bytes of their source.
	maxCached     = 8000
	maxCachedText = 32 << 20
	// maxOutlines bounds the versions that are remembered for the names of their fields.
	maxOutlines = 2 * maxCached
	// requestsPerSecond caps the requests, and is also their burst.
	requestsPerSecond = 100
)

// cache is what the clients of one registry share: its schemas, and the limit on its requests.
type cache struct {
	// settings identify the registry. Other credentials or headers may lead to other schemas.
	settings sinks.Registry
	pace     *rate.Limiter

	schemaLookups  flights.Group[schemaKey]
	outlineLookups flights.Group[reference]
	confirmations  flights.Group[use]

	mu      sync.RWMutex
	schemas map[schemaKey]*entry
	text    int
	// clock counts the schemas that were added.
	clock uint64
	// outlines has versions of subjects, whose names include their context.
	outlines map[reference]lineage.Outline
}

type schemaKey struct {
	ref     Ref
	context string
	// withHistory keeps the other names of fields from the clients that have not asked for them. Their
	// rows would otherwise depend on which client was first.
	withHistory bool
}

type entry struct {
	schema *Schema
	// generation is that of the client which has fetched the schema.
	generation uint64
	// added and used are the clock when the schema was added, and at its last use.
	added uint64
	used  atomic.Uint64
}

// cacheOf returns the cache of all clients that have the same pool and settings, in any context.
func cacheOf(settings sinks.Registry) *cache {
	pool := settings.Pool
	settings.Pool, settings.Context = nil, ""
	matches := func(c *cache) bool { return reflect.DeepEqual(c.settings, settings) }
	return shared.Find(pool, matches, func() *cache {
		return &cache{
			settings: settings, pace: rate.NewLimiter(requestsPerSecond, requestsPerSecond),
			schemas: map[schemaKey]*entry{}, outlines: map[reference]lineage.Outline{},
		}
	})
}

// schema returns nil unless a client of at least that generation has fetched the schema.
func (c *cache) schema(key schemaKey, generation uint64) *Schema {
	c.mu.RLock()
	defer c.mu.RUnlock()
	e := c.schemas[key]
	if e == nil || e.generation < generation {
		return nil
	}
	if e.used.Load() != c.clock { // a write for every record would slow down the other processors
		e.used.Store(c.clock)
	}
	return e.schema
}

func (c *cache) now() uint64 {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.clock
}

// isOvertaken tells whether a schema that was added after some clock knows a newer version than s does.
func (c *cache) isOvertaken(s *Schema, after uint64) bool {
	for _, e := range c.schemas {
		if e.added > after && e.schema.knowsNewerVersion(s.history) {
			return true
		}
	}
	return false
}

// keep adds a schema whose lookup began at some clock. It removes the schemas that know fewer versions
// of a subject than s does, so that they are fetched again with the new names of their fields. It
// returns false if s itself must be fetched again for that reason.
func (c *cache) keep(key schemaKey, s *Schema, generation, began uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(s.newest) > 0 {
		if c.isOvertaken(s, began) {
			return false
		}
		for other, e := range c.schemas {
			if s.knowsNewerVersion(e.schema.history) {
				c.remove(other)
			}
		}
	}
	if c.schemas[key] != nil {
		c.remove(key)
	}
	for len(c.schemas) >= maxCached || c.text+s.text > maxCachedText {
		c.remove(c.leastRecentlyUsed())
	}
	c.clock++
	e := &entry{schema: s, generation: generation, added: c.clock}
	e.used.Store(c.clock)
	c.schemas[key], c.text = e, c.text+s.text
	return true
}

// remove also tells the mappings to release the schema.
func (c *cache) remove(key schemaKey) {
	s := c.schemas[key].schema
	s.outdated.Store(true)
	c.text -= s.text
	delete(c.schemas, key)
}

func (c *cache) leastRecentlyUsed() (oldest schemaKey) {
	used := uint64(math.MaxUint64)
	for key, e := range c.schemas {
		if e.used.Load() < used {
			oldest, used = key, e.used.Load()
		}
	}
	return oldest
}

func (c *cache) outline(version reference) (_ lineage.Outline, known bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	o, known := c.outlines[version]
	return o, known
}

func (c *cache) keepOutline(version reference, o lineage.Outline) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.outlines) == maxOutlines {
		clear(c.outlines)
	}
	c.outlines[version] = o
}
