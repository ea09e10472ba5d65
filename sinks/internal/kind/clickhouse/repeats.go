package clickhouse

import (
	"fmt"
	"sync"
	"time"

	"forebay/internal/base/httpclient"
	"forebay/sinks/internal/bulk"
)

const (
	// maxViewFailures limits the attempts of a request that fails in a view, if each attempt may
	// store its rows again. The pauses between attempts begin at firstViewPause and grow fourfold,
	// to 6 hours in total.
	maxViewFailures = 9
	firstViewPause  = time.Second
)

// repeats remembers the INSERTs of the current batch that have failed but may have stored rows. It
// is safe for concurrent use.
type repeats struct {
	mu sync.Mutex
	// since is the time of the first such INSERT, or zero.
	since time.Time
	// held has, by token, the INSERTs that have failed in a view and would not be deduplicated.
	held map[string]heldInsert
}

type heldInsert struct {
	cause    error
	failures int
	// until is the time of the next retry. It is zero if only the operator can end the wait.
	until time.Time
}

// noteMaybeSent notes the earliest time at which the server may have received the batch.
func (r *repeats) noteMaybeSent(at time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.since.IsZero() {
		r.since = at
	}
}

// mayHaveStored reports whether an INSERT with this judged error can have had an effect.
func mayHaveStored(err error) bool {
	return err != nil && bulk.VerdictOf(err) != bulk.Rejected && !httpclient.IsDialError(err)
}

// hold delays the retry of an INSERT that has failed in a view. mayBeTransient is true unless the
// rows are the cause.
func (r *repeats) hold(token string, cause error, mayBeTransient bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.held == nil {
		r.held = map[string]heldInsert{}
	}
	h := heldInsert{cause: cause, failures: r.held[token].failures + 1}
	if mayBeTransient && h.failures < maxViewFailures {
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
		return nil
	case h.until.IsZero():
		return fmt.Errorf(waits+"you alter or drop the view, or restart the node: %w", h.cause)
	case time.Now().Before(h.until):
		return fmt.Errorf(waits+"%s: %w", h.until.UTC().Format(time.RFC3339), h.cause)
	}
	return nil
}

// release allows all held INSERTs to be retried.
func (r *repeats) release() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.held = nil
}

// age returns the time since the server may first have received the batch, or 0.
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
