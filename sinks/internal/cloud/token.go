package cloud

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"
)

const (
	// LoginTimeout bounds the fetching of a token.
	LoginTimeout = 15 * time.Second
	// renewAhead is below the few minutes at which the clouds' own caches renew a token.
	renewAhead = 2 * time.Minute
)

// Token is a bearer token.
type Token struct {
	Value   string
	Expires time.Time
}

// Tokens keeps a token until shortly before it expires.
type Tokens struct {
	// Fetch logs in. One call runs at a time, for all requests that wait.
	Fetch func(context.Context) (Token, error)

	fetching singleflight.Group
	held     atomic.Pointer[Token]
}

// Get returns a token. It returns when ctx ends, even if Fetch does not.
func (t *Tokens) Get(ctx context.Context) (string, error) {
	if held := t.held.Load(); held != nil && time.Until(held.Expires) > renewAhead {
		return held.Value, nil
	}
	done := t.fetching.DoChan("", func() (any, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), LoginTimeout)
		defer cancel()
		token, err := t.Fetch(ctx)
		if err == nil {
			t.held.Store(&token)
		}
		return token.Value, err
	})
	select {
	case result := <-done:
		return result.Val.(string), result.Err
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

// Forget drops a token that the store has refused.
func (t *Tokens) Forget() { t.held.Store(nil) }

// LoginFailed puts the error of a cloud's library on one line, without its horizontal rules.
func LoginFailed(at, advice string, err error) error {
	words := slices.DeleteFunc(strings.Fields(err.Error()), func(word string) bool { return strings.HasPrefix(word, "---") })
	return fmt.Errorf("the login at %s failed: %s (%s)", at, advice, strings.Join(words, " "))
}
