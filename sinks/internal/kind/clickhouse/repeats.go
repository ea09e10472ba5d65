package clickhouse

import (
	"fmt"
	"sync"
	"time"

	"forebay/internal/base/httpclient"
	"forebay/sinks/internal/bulk"
)

const (
	// maxViewFailures bounds how often a request meets a view's outage, if each time may store its
	// rows. The pauses between them begin at firstViewPause and grow fourfold, to 6 hours in all.
	maxViewFailures = 9
	firstViewPause  = time.Second
)

// repeats remembers the INSERTs of the current batch that may have stored rows though they failed.
// It is safe for concurrent use.
type repeats struct {
	mu sync.Mutex
	// since is the time of the first of them, or zero.
	since time.Time
	// held has by token those that have failed in a view, and that the tables would not drop.
	held map[string]heldInsert
}

type heldInsert struct {
	cause    error
	failures int
	// until is zero if only the operator ends the wait.
	until time.Time
}

// doubtSince notes that the server may have had the batch at some time.
func (r *repeats) doubtSince(at time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.since.IsZero() {
		r.since = at
	}
}

// mayHaveStored tells whether an INSERT with this judged error can have had an effect.
func mayHaveStored(err error) bool {
	return err != nil && bulk.VerdictOf(err) != bulk.Rejected && !httpclient.IsDialError(err)
}

// hold notes an INSERT that has failed in a view. passes is true unless its rows are the cause.
func (r *repeats) hold(token string, cause error, passes bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.held == nil {
		r.held = map[string]heldInsert{}
	}
	h := heldInsert{cause: cause, failures: r.held[token].failures + 1}
	if passes && h.failures < maxViewFailures {
		h.until = time.Now().Add(firstViewPause << (2 * (h.failures - 1)))
	}
	r.held[token] = h
}

// permit fails if an INSERT must not be repeated at present.
func (r *repeats) permit(token string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	const waits = "retrying could insert duplicate rows, so the sink is waiting until "
	switch h, held := r.held[token]; {
	case !held:
	case h.until.IsZero():
		return fmt.Errorf(waits+"you alter or drop the view, or restart the node: %w", h.cause)
	case time.Now().Before(h.until):
		return fmt.Errorf(waits+"%s: %w", h.until.UTC().Format(time.RFC3339), h.cause)
	}
	return nil
}

// release permits each INSERT again.
func (r *repeats) release() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.held = nil
}

// age says for how long the batch has been in doubt.
func (r *repeats) age() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.since.IsZero() {
		return 0
	}
	return time.Since(r.since)
}

// finish ends a batch.
func (r *repeats) finish() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.since = time.Time{}
	r.held = nil
}
