package rate

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestHeldByTheCapThatBinds: bursts below the limit do not count as held, however often a claim
// waits briefly. A backlog counts as held until shortly after it is gone.
func TestHeldByTheCapThatBinds(t *testing.T) {
	const ms, second = float64(time.Millisecond), float64(time.Second)
	// taking offers burst records every 20 ms, for the given seconds. In the last second, it calls
	// heldBy once per millisecond. It returns how often each result came.
	taking := func(from, seconds float64, burst int, l *Limiter) map[string]int {
		var part Bucket
		held := map[string]int{}
		waiting, wake := 0, from
		for now := from; now < from+seconds*second; now += ms {
			if int((now-from)/ms)%20 == 0 {
				waiting += burst
			}
			for waiting > 0 && wake <= now {
				g, wait := l.try(now, &part, min(waiting, atOnce), 100)
				if wait > 0 {
					wake = now + float64(wait)
					break
				}
				l.reconcile(now, &part, g, g.Records, 100*g.Records)
				waiting -= g.Records
			}
			if now >= from+(seconds-1)*second {
				held[l.heldBy(now)]++
			}
		}
		return held
	}
	for name, c := range map[string]struct {
		limits Limits
		burst  int // every 20 ms
		want   string
	}{
		"far below":                     {Limits{Records: 5000}, 60, ""},
		"almost at it":                  {Limits{Records: 5000}, 99, HeldMaxRate},
		"backlog":                       {Limits{Records: 5000}, 200, HeldMaxRate},
		"backlog at one a second":       {Limits{Records: 1}, 1, HeldMaxRate},
		"backlog at a high rate":        {Limits{Records: 100_000}, 4000, HeldMaxRate},
		"bytes":                         {Limits{Records: 5000, Bytes: 1e5}, 60, HeldMaxBytesRate},
		"partition":                     {Limits{Records: 5000, PerPartition: 100}, 60, HeldMaxRatePerPartition},
		"a trickle, a record at a time": {Limits{Records: 100}, 1, ""},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLimiter(c.limits, nil)
			if held := taking(0, 6, c.burst, l); held[c.want] != 1000 {
				t.Errorf("held by %v, want %q all the time", held, c.want)
			}
			if by := l.heldBy(8 * second); by != "" {
				t.Errorf("two seconds later still held by %q", by)
			}
		})
	}
}

// atOnce is how many records wait for a claim in these tests.
const atOnce = 64

// On a busy machine, a claim sleeps much longer than the millisecond that it was told.
func TestHeldByACapAlthoughTimersAreLate(t *testing.T) {
	for want, c := range map[string]struct {
		limits   Limits
		throttle float64
	}{
		HeldMaxRate:             {limits: Limits{Records: 1000}},
		HeldMaxBytesRate:        {limits: Limits{Bytes: 1e5}},
		HeldMaxRatePerPartition: {limits: Limits{PerPartition: 1000}},
		HeldBackpressure:        {throttle: 1000},
	} {
		synctest.Test(t, func(t *testing.T) {
			var part Bucket
			l := NewLimiter(c.limits, new(Throttle))
			l.throttle.SetRate(c.throttle)
			by := ""
			for began := time.Now(); time.Since(began) < 2*time.Second; by = l.HeldBy() {
				if g, wait := l.tryAll(&part, 1, 100); wait > 0 {
					time.Sleep(wait + 5*time.Millisecond)
				} else {
					l.Reconcile(&part, g, 1, 100)
				}
			}
			if by != want {
				t.Errorf("held by %q, want %q", by, want)
			}
			if _, err := l.Acquire(t.Context(), &part, 1, 100); err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Second)
			l.tryAll(&part, 1, 100)
			if l.HeldBy() != "" {
				t.Errorf("the time without records counts as a wait for %s", want)
			}
		})
	}
}
