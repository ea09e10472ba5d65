package httplogin

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// maxReuse is how long credentials serve at most before they are fetched again. Some have an
	// expiry that nobody states.
	maxReuse = 5 * time.Minute
	// minReuse keeps a wrong clock or a failing source from causing a request for each use.
	minReuse = 5 * time.Second
)

// Lease keeps credentials, and renews them after half of their life. While their source fails,
// they serve until they expire.
type Lease[T any] struct {
	// fetch returns a zero time if the expiry is unknown.
	fetch func(context.Context) (T, time.Time, error)
	// turn lets one caller fetch; capacity 1. Unlike a mutex, it lets the others give up.
	turn chan struct{}
	held atomic.Pointer[grant[T]]
}

type grant[T any] struct {
	value          T
	renew, expires time.Time
}

// NewLease returns a Lease that holds nothing yet.
func NewLease[T any](fetch func(context.Context) (T, time.Time, error)) *Lease[T] {
	return &Lease[T]{fetch: fetch, turn: make(chan struct{}, 1)}
}

// Get returns the credentials, and fetches them if that is due.
func (l *Lease[T]) Get(ctx context.Context) (none T, _ error) {
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
	old := l.held.Load()
	if old != nil && time.Now().Before(old.renew) {
		return old.value, nil
	}
	value, expires, err := l.fetch(ctx)
	if err == nil {
		l.Set(value, expires)
		return value, nil
	}
	if old == nil || !old.expires.IsZero() && !time.Now().Before(old.expires) {
		return none, err
	}
	l.held.CompareAndSwap(old, &grant[T]{old.value, time.Now().Add(minReuse), old.expires})
	return old.value, nil
}

// Set stores credentials that came by another way.
func (l *Lease[T]) Set(value T, expires time.Time) {
	reuse := maxReuse
	if !expires.IsZero() {
		reuse = min(maxReuse, max(minReuse, time.Until(expires)/2))
	}
	l.held.Store(&grant[T]{value, time.Now().Add(reuse), expires})
}

// Drop forgets credentials that a server has refused.
func (l *Lease[T]) Drop() { l.held.Store(nil) }
