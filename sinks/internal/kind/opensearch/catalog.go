package opensearch

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
)

// catalog describes the indexes that one attempt writes to. It is safe for concurrent use.
type catalog struct {
	searcher searcher
	writer   *writer
	dangers  dangers

	mu    sync.Mutex
	known map[string]description
	// failed is the first error of mappingOf.
	failed error
}

type description struct {
	// index is nil if the server does not create it.
	index *indexInfo
	err   error
}

// forget begins an attempt. The operator may have changed an index since the last.
func (c *catalog) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.known = map[string]description{}
	c.failed = nil
}

// failure says why encoded records must be neither sent nor refused, or is nil.
func (c *catalog) failure() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failed
}

// mappingOf serves the encoder, whose errors would refuse records. So it leaves its own to failure,
// and returns nil.
func (c *catalog) mappingOf(ctx context.Context, name string) *indexMapping {
	if c.failure() != nil {
		return nil
	}
	index, err := c.writeIndex(ctx, name)
	forbidden := hasStatus(err, http.StatusForbidden)
	c.dangers.set(unreadMapping, name, forbidden)
	if err != nil && !forbidden {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.failed = errors.New(err.Error()) // without a verdict on any record
	}
	if index == nil {
		return nil
	}
	return &index.Mappings
}

// writeIndex returns the index that a name's documents go to, or nil if there can be none.
func (c *catalog) writeIndex(ctx context.Context, name string) (*indexInfo, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	d, ok := c.known[name]
	if !ok {
		if len(c.known) == maxTargets {
			clear(c.known)
		}
		d.index, d.err = c.fetch(ctx, name)
		c.known[name] = d
	}
	return d.index, d.err
}

// fetch has the server create a missing index, because only then do its templates show. A delete
// with an external version does that as a write would, and with the version 0 it removes nothing.
func (c *catalog) fetch(ctx context.Context, name string) (*indexInfo, error) {
	indexes, err := c.searcher.describe(ctx, name)
	if err != nil || len(indexes) > 0 {
		return writeIndexOf(name, indexes), err
	}
	address := indexMember + name + `","_id":"~forebay"`
	outcomes, errCreate := c.writer.post(ctx, appendConditional(nil, deleteVerb, address, 0), 1)
	if indexes, err = c.searcher.describe(ctx, name); err != nil || len(indexes) > 0 {
		return writeIndexOf(name, indexes), err
	}
	switch {
	case errCreate != nil:
		return nil, fmt.Errorf("creating index %s: %w", name, errCreate)
	case outcomes[0].Error == nil:
		return nil, fmt.Errorf("index %s does not exist yet", name)
	case outcomes[0].Error.is("index_not_found_exception"): // the write will say so too
		return nil, nil
	}
	return nil, fmt.Errorf("creating index %s: %w", name, outcomes[0].Error)
}
