package opensearch

import (
	"sync"

	"github.com/cespare/xxhash/v2"
)

// maxConflicts bounds the documents whose conflicts are kept.
const maxConflicts = versionsPerCut

// conflicts tells a repeated record from one that another program's edit keeps out. Both meet a
// greater version, but after a repeat the server takes a later record of the document.
type conflicts struct {
	mu sync.Mutex
	// open has the documents whose last record met a greater version, by the hashes of their
	// addresses. raised has those whose record is sent again with that version.
	open, raised map[uint64]conflict
	// hasNews is true if add has been called since takeNews.
	hasNews bool
}

type conflict struct{ sent, stored int64 }

// add returns false if there is no room.
func (c *conflicts) add(a action, stored int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hasNews = true
	key := xxhash.Sum64String(a.address)
	if _, known := c.open[key]; !known && len(c.open) == maxConflicts {
		return false
	}
	if c.open == nil {
		c.open = map[uint64]conflict{}
	}
	c.open[key] = conflict{sent: a.version, stored: stored}
	return true
}

// resolve notes that the server has taken a record of a document.
func (c *conflicts) resolve(address string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.open, xxhash.Sum64String(address))
}

// takeNews reports whether there has been a conflict since the last call.
func (c *conflicts) takeNews() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	had := c.hasNews
	c.hasNews = false
	return had
}

func (c *conflicts) anyOpen() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.open) > 0
}

// raiseOpen lets the records of the open conflicts pass the next time, and tells if there are any.
func (c *conflicts) raiseOpen() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.open) == 0 {
		return false
	}
	for key, earlier := range c.raised {
		earlier.stored = max(earlier.stored, c.open[key].stored) // it may be edited again
		c.open[key] = earlier
	}
	c.raised = c.open
	c.open = nil
	return true
}

// raise returns the version to send in place of a record's own.
func (c *conflicts) raise(address []byte, own int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if raised, ok := c.raised[xxhash.Sum64(address)]; ok && own >= raised.sent {
		return max(own, raised.stored)
	}
	return own
}

func (c *conflicts) forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open, c.raised = nil, nil
}
