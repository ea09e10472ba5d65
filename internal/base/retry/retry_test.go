package retry

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestDelay(t *testing.T) {
	plain := Schedule{Initial: time.Second, Max: time.Minute}
	jittered := Schedule{Initial: time.Second, Max: time.Minute, Multiplier: 3, Jitter: 0.5}
	for name, c := range map[string]struct {
		schedule Schedule
		n        int
		chance   float64
		want     time.Duration
	}{
		"the first wait":         {plain, 1, 0.9, time.Second},
		"doubles by default":     {plain, 4, 0.9, 8 * time.Second},
		"stops at the cap":       {plain, 7, 0, time.Minute},
		"does not overflow":      {plain, 1 << 30, 0, time.Minute},
		"another multiplier":     {jittered, 3, 0, 9 * time.Second},
		"jitter shortens a wait": {jittered, 100, 0.5, 45 * time.Second},
	} {
		if got := c.schedule.DelayWith(c.n, c.chance); got != c.want {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
		defer cancel()
		if err := Sleep(ctx, time.Minute); err != nil || time.Since(start) != time.Minute {
			t.Errorf("a whole sleep: %v after %v", err, time.Since(start))
		}
		err := Sleep(ctx, time.Minute)
		if !errors.Is(err, context.DeadlineExceeded) || time.Since(start) != 90*time.Second {
			t.Errorf("a sleep that was ended: %v after %v", err, time.Since(start))
		}
	})
}
