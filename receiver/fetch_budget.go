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

	mu       sync.Mutex
	window   int64         // the part of limit that is in use; see adapt
	used     int64         // buffered, or reserved for a request
	buffered int64         // fetched, and not yet taken
	more     chan struct{} // closed and replaced when there is space again
	waiting  bool          // a fetcher waits on more
}

// smallestWindow is how far a session reads ahead while that keeps its claims busy, in bytes.
const smallestWindow = 8 << 20

func newFetchBudget(limit int64) *fetchBudget {
	return &fetchBudget{limit: limit, window: min(limit, smallestWindow), more: make(chan struct{})}
}

// reserve returns the size allowed for the next response, or 0 if less than an eighth is free. A
// request gets at most half of the free bytes, so that the next broker finds some too. It gets no
// more than it wants.
func (r *fetchBudget) reserve(want int64) int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	free := r.window - r.used
	if free < r.window/8 {
		r.waiting = true
		return 0
	}
	n := min(want, maxFetch, max(free/2, r.window/8))
	r.used += n
	return n
}

// free gives n reserved bytes back.
func (r *fetchBudget) free(n int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.used -= n
	r.wakeIfFree()
}

// buffer counts n fetched bytes, even beyond the limit, because a response may exceed its
// reservation. A negative n means that they were taken or dropped.
func (r *fetchBudget) buffer(n int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.used, r.buffered = r.used+int64(n), r.buffered+int64(n)
	r.wakeIfFree()
}

// adapt sizes the window before a response of total bytes is buffered. Its request allowed most.
//
// Data that only waits costs memory, and is out of the processor's cache when its turn comes. So
// the window grows only if the claims have run dry, as on a link with a long round trip. With
// uneven set, some partitions are slower than others, and their data would fill a small window.
func (r *fetchBudget) adapt(total, most int64, uneven bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case uneven:
		r.window = r.limit
	case total >= most/2 && most >= r.window/8 && r.buffered == 0:
		r.window = min(r.limit, 2*r.window)
	case r.buffered > r.window/4:
		r.window = max(min(r.limit, smallestWindow), r.window-r.window/4)
	}
	r.wakeIfFree()
}

// size returns the present window, in bytes.
func (r *fetchBudget) size() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.window
}

func (r *fetchBudget) wakeIfFree() {
	if r.waiting && r.window-r.used >= r.window/8 {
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
