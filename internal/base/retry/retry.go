// Package retry implements the waits between retries. Any package may import it.
package retry

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"time"
)

// The default waits of a sink after a failed delivery. The configuration and the batcher both
// need them, and neither imports the other.
const (
	// SinkInitial is the wait after the first failure.
	SinkInitial = 200 * time.Millisecond
	// SinkMax caps every wait.
	SinkMax = 30 * time.Second
)

// Schedule says how long to wait after failures in a row.
type Schedule struct {
	// Initial is the wait after the first failure.
	Initial time.Duration
	// Max caps every wait.
	Max time.Duration
	// Multiplier is the factor from one wait to the next. Zero means 2.
	Multiplier float64
	// Jitter is the share of each wait that may be taken off at random, from 0 to 1.
	// It only shortens a wait, so Max always holds.
	Jitter float64
}

// Delay is the wait after the n-th failure in a row. The first failure has n = 1.
func (s Schedule) Delay(n int) time.Duration { return s.DelayWith(n, rand.Float64()) }

// DelayWith is Delay with a random number from the caller. chance is in [0, 1).
func (s Schedule) DelayWith(n int, chance float64) time.Duration {
	multiplier := cmp.Or(s.Multiplier, 2)
	full := float64(s.Initial) * math.Pow(multiplier, float64(max(n, 1)-1))
	return time.Duration(min(full, float64(s.Max)) * (1 - s.Jitter*chance))
}

// Sleep waits for d. If ctx ends first, it returns the error of ctx.
func Sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
