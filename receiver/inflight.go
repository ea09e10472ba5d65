package receiver

import (
	"context"
	"sync"
)

// inFlight counts the blocks in flight over all sessions. A block is in flight from its Append
// until the log reports the result. The zero value is ready.
type inFlight struct {
	mu    sync.Mutex
	n     int
	empty chan struct{} // closed when n falls to 0
}

func (f *inFlight) begin() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.n == 0 {
		f.empty = make(chan struct{})
	}
	f.n++
}

// end reports whether that was the last block in flight.
func (f *inFlight) end() (last bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.n--
	if f.n == 0 {
		close(f.empty)
	}
	return f.n == 0
}

// none reports whether no block is in flight.
func (f *inFlight) none() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.n == 0
}

// wait returns when no block is in flight, or with the error of ctx.
func (f *inFlight) wait(ctx context.Context) error {
	f.mu.Lock()
	n, empty := f.n, f.empty
	f.mu.Unlock()
	if n == 0 {
		return nil
	}
	select {
	case <-empty:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
