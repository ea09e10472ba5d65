package receiver

import (
	"sync"
	"sync/atomic"
)

// fetchBudget bounds the bytes that are fetched and not yet taken, over all brokers of a session.
type fetchBudget struct {
	limit int64
	// shared is the size of all sharedResponses that still have a chunk. limit bounds it, too.
	shared atomic.Int64

	mu      sync.Mutex
	used    int64         // buffered, or reserved for a request
	more    chan struct{} // closed and replaced when there is space again
	waiting bool          // a fetcher waits on more
}

func newFetchBudget(limit int64) *fetchBudget {
	return &fetchBudget{limit: limit, more: make(chan struct{})}
}

// reserve returns the size allowed for the next response, or 0 if less than an eighth is free. A
// request gets half of the free bytes, so that the next broker finds some too.
func (r *fetchBudget) reserve() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	free := r.limit - r.used
	if free < r.limit/8 {
		r.waiting = true
		return 0
	}
	n := min(maxFetch, max(free/2, r.limit/8))
	r.used += n
	return n
}

// free gives n bytes back. A negative n takes bytes, even beyond the limit, because a response may
// exceed its reservation.
func (r *fetchBudget) free(n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.used -= n
	if n > 0 && r.waiting && r.limit-r.used >= r.limit/8 {
		r.waiting = false
		close(r.more)
		r.more = make(chan struct{})
	}
}

// changed returns a channel that is closed when a failed reserve is worth repeating.
func (r *fetchBudget) changed() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.more
}

// sharedResponse is a response whose chunks point into it, however small they are. That saves a
// copy of every byte when there are many partitions. A nil one ignores all calls.
type sharedResponse struct {
	budget  *fetchBudget
	size    int64
	holders atomic.Int32
}

// share returns a response that the caller holds. It returns nil if the limit is reached, as when
// slow partitions hold many responses. Small chunks must then be copied out.
func (r *fetchBudget) share(size int) *sharedResponse {
	if r.shared.Add(int64(size)) > r.limit {
		r.shared.Add(-int64(size))
		return nil
	}
	return (&sharedResponse{budget: r, size: int64(size)}).hold()
}

func (s *sharedResponse) hold() *sharedResponse {
	if s != nil {
		s.holders.Add(1)
	}
	return s
}

func (s *sharedResponse) release() {
	if s != nil && s.holders.Add(-1) == 0 {
		s.budget.shared.Add(-s.size)
	}
}
