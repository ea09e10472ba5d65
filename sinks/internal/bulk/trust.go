package bulk

import (
	"context"
	"fmt"
	"sync"
)

// maxSuspects bounds the records in a row that are refused without a success between them.
const maxSuspects = 64

// trust decides whether [Suspected] means a bad record. A server that rejects everything more
// likely has the wrong address, login or format.
type trust struct {
	mu sync.Mutex
	// earned is true if the server has taken a request, and fewer than maxSuspects have followed.
	earned   bool
	suspects int
	// last is the answer to the last suspect, which went to target.
	last   error
	target Target
}

func (t *trust) recordSuccess() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.earned, t.suspects = true, 0
}

func (t *trust) lose() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.earned, t.suspects = false, 0
}

// suspect counts a rejected record. It returns true if check is due before the next request.
func (t *trust) suspect(answer error, target Target) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.suspects, t.last, t.target = t.suspects+1, answer, target
	t.earned = t.earned && t.suspects < maxSuspects
	return t.suspects >= maxSuspects
}

// check returns nil if the suspects may be refused. Otherwise the caller must forget them.
func (t *trust) check(ctx context.Context, probe func(context.Context, Target) error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.earned || t.suspects == 0 {
		return nil
	}
	t.suspects = 0
	if t.earned = probe != nil && probe(ctx, t.target) == nil; t.earned {
		return nil
	}
	return fmt.Errorf("the server rejects every request, which suggests a configuration error, so no record has been refused. "+
		"Check the url, the credentials and the format. If the records really are invalid, add the HTTP status to refuseOn. Last error: %w", t.last)
}
