package receiver

import (
	"context"
	"sync"
	"time"
)

// accumulator tracks the runs that claims have filled and the sealer has not yet taken. Lock
// order: a claim's lock comes before this one.
type accumulator struct {
	mu       sync.Mutex
	dirty    []*claim // claims whose runs are not empty
	unsealed int      // encoded bytes in those runs
	since    time.Time
	space    chan struct{} // closed and replaced when the sealer takes runs
	wake     chan struct{} // wakes the sealer; capacity 1
}

func newAccumulator() *accumulator {
	return &accumulator{space: make(chan struct{}), wake: make(chan struct{}, 1)}
}

// added books bytes that c has put into its run. The caller holds c's lock. first means that the
// run was empty before. full is the size at which a block is due.
func (acc *accumulator) added(c *claim, bytes int, first bool, full int) {
	acc.mu.Lock()
	begun := acc.unsealed == 0
	if first {
		acc.dirty = append(acc.dirty, c)
	}
	if begun {
		acc.since = time.Now()
	}
	wasFull := acc.unsealed >= full
	acc.unsealed += bytes
	isFull := acc.unsealed >= full
	acc.mu.Unlock()
	if begun || (isFull && !wasFull) {
		notify(acc.wake)
	}
}

// waitForSpace waits until fewer than limit bytes are unsealed.
func (acc *accumulator) waitForSpace(ctx context.Context, limit int) error {
	return acc.waitUntil(ctx, func() bool {
		acc.mu.Lock()
		defer acc.mu.Unlock()
		return acc.unsealed < limit
	})
}

// waitUntil waits for a condition. It checks it again each time that the sealer takes runs.
func (acc *accumulator) waitUntil(ctx context.Context, enough func() bool) error {
	for {
		acc.mu.Lock()
		space := acc.space // before the check, so that no change is missed
		acc.mu.Unlock()
		if enough() {
			return nil
		}
		select {
		case <-space:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// due returns the time until a block must be sealed. It is negative if there is nothing to seal.
func (acc *accumulator) due(full int, interval time.Duration) time.Duration {
	acc.mu.Lock()
	defer acc.mu.Unlock()
	switch {
	case acc.unsealed == 0:
		return -1
	case acc.unsealed >= full:
		return 0
	default:
		return max(0, interval-time.Since(acc.since))
	}
}

// takeDirty returns the claims that have records to seal, and clears the list.
func (acc *accumulator) takeDirty() []*claim {
	acc.mu.Lock()
	defer acc.mu.Unlock()
	dirty := acc.dirty
	acc.dirty = nil
	return dirty
}

// taken books bytes that the sealer has taken out of runs.
func (acc *accumulator) taken(bytes int) {
	acc.mu.Lock()
	defer acc.mu.Unlock()
	acc.unsealed -= bytes
	acc.since = time.Now() // counts for records that arrived during the swap
	close(acc.space)
	acc.space = make(chan struct{})
}
