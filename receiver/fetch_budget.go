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
func (fb *fetchBudget) reserve(want int64) int64 {
	fb.mu.Lock()
	defer fb.mu.Unlock()
	free := fb.window - fb.used
	if free < fb.window/8 {
		fb.waiting = true
		return 0
	}
	n := min(want, maxFetch, max(free/2, fb.window/8))
	fb.used += n
	return n
}

// overdraw is like reserve, for a small response while the window is full. It may exceed the limit
// by an eighth.
func (fb *fetchBudget) overdraw(want int64) int64 {
	fb.mu.Lock()
	defer fb.mu.Unlock()
	n := max(0, min(want, fb.window/32, fb.limit+fb.limit/8-fb.used))
	fb.used += n
	return n
}

// free gives n reserved bytes back.
func (fb *fetchBudget) free(n int64) {
	fb.mu.Lock()
	defer fb.mu.Unlock()
	fb.used -= n
	fb.wakeIfFree()
}

// buffer counts n fetched bytes, even beyond the limit, because a response may exceed its
// reservation. A negative n means that they were taken or dropped.
func (fb *fetchBudget) buffer(n int) {
	fb.mu.Lock()
	defer fb.mu.Unlock()
	fb.used, fb.buffered = fb.used+int64(n), fb.buffered+int64(n)
	fb.wakeIfFree()
}

// adapt sizes the window before a response of total bytes is buffered. Its request allowed most.
//
// Data that only waits costs memory, and is out of the processor's cache when its turn comes. So
// the window grows only if the claims have run dry, as on a link with a long round trip.
func (fb *fetchBudget) adapt(total, most int64) {
	fb.mu.Lock()
	defer fb.mu.Unlock()
	switch {
	case total >= most/2 && most >= fb.window/8 && fb.buffered == 0:
		fb.window = min(fb.limit, 2*fb.window)
	case fb.buffered > fb.window/4:
		fb.window = max(min(fb.limit, smallestWindow), fb.window-fb.window/4)
	}
	fb.wakeIfFree()
}

// widen makes the whole limit the window.
func (fb *fetchBudget) widen() {
	fb.mu.Lock()
	defer fb.mu.Unlock()
	fb.window = fb.limit
	fb.wakeIfFree()
}

// awaited reports whether a fetcher waits for space.
func (fb *fetchBudget) awaited() bool {
	fb.mu.Lock()
	defer fb.mu.Unlock()
	return fb.waiting
}

// size returns the present window, in bytes.
func (fb *fetchBudget) size() int64 {
	fb.mu.Lock()
	defer fb.mu.Unlock()
	return fb.window
}

func (fb *fetchBudget) wakeIfFree() {
	if fb.waiting && fb.window-fb.used >= fb.window/8 {
		fb.waiting = false
		close(fb.more)
		fb.more = make(chan struct{})
	}
}

// changed returns a channel that is closed when a failed reserve is worth repeating.
func (fb *fetchBudget) changed() <-chan struct{} {
	fb.mu.Lock()
	defer fb.mu.Unlock()
	return fb.more
}

// sharedResponse is a response whose chunks point into it, even small ones. That saves a copy of
// every byte when there are many partitions. A nil one ignores all calls.
type sharedResponse struct {
	budget  *fetchBudget
	size    int64
	holders atomic.Int32
}

// share returns a response that the caller holds. It returns nil if the limit is reached, as when
// slow partitions hold many responses. Small chunks must then be copied out.
func (fb *fetchBudget) share(size int) *sharedResponse {
	if fb.shared.Add(int64(size)) > fb.limit {
		fb.shared.Add(-int64(size))
		return nil
	}
	return (&sharedResponse{budget: fb, size: int64(size)}).hold()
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
