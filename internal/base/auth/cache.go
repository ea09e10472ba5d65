// Package auth obtains and caches credentials for all of Forebay's clients. This package handles
// OAuth 2 tokens and TLS files. AWS keys are in package awsauth and Kerberos tickets are in package
// krb, which are separate because they have large dependencies.
//
// Error messages never contain secrets. All types and functions are safe for concurrent use.
package auth

import (
	"context"
	"sync"
	"time"
)

const (
	// defaultReuse is how long a token serves if nobody states its expiry.
	defaultReuse = 5 * time.Minute
	// MinReuse keeps a wrong clock or a failing source from causing a fetch for each use.
	MinReuse = time.Second
	// maxRetryWait bounds the wait after a failed renewal.
	maxRetryWait = time.Minute
)

// Fetch gets a token. expires is zero if it is unknown. It must return soon after ctx ends.
type Fetch[T any] func(ctx context.Context) (token T, expires time.Time, err error)

// Cache keeps a token, and renews it after half of its life. While the renewal fails, the token
// serves until it expires. The zero value is empty and ready.
type Cache[T any] struct {
	mu               sync.Mutex
	token            T
	held             bool
	expires, renewAt time.Time
	failure          error // of the last fetch
	// fetching is closed when the running fetch ends. It is nil if none runs.
	fetching chan struct{}
}

// Get returns the token, and fetches one if that is due. One caller fetches at a time. The others
// wait for it only if there is no valid token.
func (c *Cache[T]) Get(ctx context.Context, fetch Fetch[T]) (none T, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.fetching != nil && !c.valid() {
		if err := c.awaitFetch(ctx); err != nil {
			return none, err
		}
	}
	if c.fetching == nil && !time.Now().Before(c.renewAt) {
		c.renew(ctx, fetch)
	}
	if c.failure != nil && !c.valid() {
		return none, c.failure
	}
	return c.token, nil
}

func (c *Cache[T]) valid() bool {
	return c.held && (c.expires.IsZero() || time.Now().Before(c.expires))
}

// awaitFetch releases the lock while it waits.
func (c *Cache[T]) awaitFetch(ctx context.Context) error {
	done := c.fetching
	c.mu.Unlock()
	defer c.mu.Lock()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (c *Cache[T]) renew(ctx context.Context, fetch Fetch[T]) {
	if deadline, ok := ctx.Deadline(); ok && c.valid() {
		// A source that hangs must leave the caller time to use the old token.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	token, expires, err := c.fetchUnlocked(ctx, fetch)
	c.failure = err
	switch {
	case err == nil:
		c.store(token, expires)
	case c.valid() && c.expires.IsZero():
		c.renewAfter(maxRetryWait)
	case c.valid():
		c.renewAfter(min(maxRetryWait, time.Until(c.expires)/4))
	case ctx.Err() == nil: // a caller that gave up says nothing about the source
		c.renewAfter(MinReuse)
	}
}

func (c *Cache[T]) fetchUnlocked(ctx context.Context, fetch Fetch[T]) (T, time.Time, error) {
	c.fetching = make(chan struct{})
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		close(c.fetching)
		c.fetching = nil
	}()
	return fetch(ctx)
}

func (c *Cache[T]) renewAfter(d time.Duration) { c.renewAt = time.Now().Add(max(MinReuse, d)) }

func (c *Cache[T]) store(token T, expires time.Time) {
	c.token, c.held, c.expires, c.failure = token, true, expires, nil
	if expires.IsZero() {
		c.renewAfter(defaultReuse)
	} else {
		c.renewAfter(time.Until(expires) / 2)
	}
}

// Set stores a token that came by another way.
func (c *Cache[T]) Set(token T, expires time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.store(token, expires)
}

// MarkStale makes the next Get fetch. The token stays in use if that fails.
func (c *Cache[T]) MarkStale() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.renewAt = time.Time{}
}

// Forget drops a token that a server has refused.
func (c *Cache[T]) Forget() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held, c.renewAt = false, time.Time{}
}
