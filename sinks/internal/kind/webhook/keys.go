package webhook

import (
	"crypto/sha256"
	"fmt"
	"sync"

	"forebay/sinks"
)

// deriveKey returns an idempotency key that also depends on a text. "" leaves the key as it is.
func deriveKey(key, text string) string {
	if text == "" {
		return key
	}
	return fmt.Sprintf("%.16x", sha256.Sum256([]byte(key+text)))
}

// keyChain makes each idempotency key depend on the requests of the batch that the server has taken
// before it. If a repeated write is new to the server, the DELETE after it is then new too.
// Otherwise the server would skip that DELETE, and the row would stay.
type keyChain struct {
	mu    sync.Mutex
	batch sinks.BatchID
	// first is the own key of the batch's first request. last is the last key that was taken.
	first, last string
}

func (c *keyChain) turnTo(batch sinks.BatchID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.batch != batch {
		c.batch = batch
		c.first = ""
	}
}

// next returns the key to send in place of a request's own.
func (c *keyChain) next(own string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.first == "" || c.first == own { // the batch begins, or begins again
		c.first = own
		c.last = ""
	}
	return deriveKey(own, c.last)
}

// advance adds a key whose request the server has taken.
func (c *keyChain) advance(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = key
}
