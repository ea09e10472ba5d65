package rate

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// drainThrough takes records through each limiter for some time, and returns their counts.
func drainThrough(t *testing.T, d time.Duration, limiters ...*Limiter) []int64 {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	defer cancel()
	taken := make([]int64, len(limiters))
	var all sync.WaitGroup
	for i, l := range limiters {
		all.Go(func() {
			var part Bucket
			for ctx.Err() == nil {
				g, err := l.Acquire(ctx, &part, 1000, 1)
				if err != nil {
					return
				}
				l.Reconcile(&part, g, g.Records, g.Records)
				taken[i] += int64(g.Records)
			}
		})
	}
	all.Wait()
	return taken
}

func wantNear(t *testing.T, what string, got int64, want float64) {
	t.Helper()
	if math.Abs(float64(got)-want) > 0.03*want {
		t.Errorf("%s: %d records, want %v within 3 %%", what, got, want)
	}
}

func TestReceiversShareTheThrottle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var throttle Throttle
		throttle.SetRate(5000)
		capped, free := NewLimiter(Limits{Records: 1000}, &throttle), NewLimiter(Limits{}, &throttle)
		taken := drainThrough(t, 4*time.Second, capped, free)
		wantNear(t, "both", taken[0]+taken[1], 20000)
		if taken[0] > 4040 || taken[0] == 0 {
			t.Errorf("the capped receiver took %d records in 4 s at a cap of 1000/s", taken[0])
		}
		if by := free.HeldBy(); by != HeldBackpressure {
			t.Errorf("held by %q", by)
		}
	})
}

func TestTheThrottleNeverLiftsACap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var throttle Throttle
		throttle.SetRate(1e6)
		l := NewLimiter(Limits{Records: 1000}, &throttle)
		wantNear(t, "capped", drainThrough(t, 4*time.Second, l)[0], 4000)
		if by := l.HeldBy(); by != HeldMaxRate {
			t.Errorf("held by %q", by)
		}
	})
}

func TestClaimsLeaveRoomForAdmit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var throttle Throttle
		throttle.SetRate(1000)
		var admitted atomic.Int64
		var client sync.WaitGroup
		client.Go(func() {
			for range 100 {
				time.Sleep(100 * time.Millisecond)
				if throttle.Admit(20) == 0 {
					admitted.Add(20)
				}
			}
		})
		taken := drainThrough(t, 10*time.Second, NewLimiter(Limits{}, &throttle))
		client.Wait()
		wantNear(t, "admitted", admitted.Load(), 2000)
		wantNear(t, "in all", admitted.Load()+taken[0], 10000)
	})
}

func TestADebtIsPaidAtTheNewRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var throttle Throttle
		throttle.SetRate(100)
		if wait := throttle.Admit(10000); wait != 0 {
			t.Fatalf("the first request waits %v", wait)
		}
		if wait := throttle.Admit(1); wait != 100*time.Second {
			t.Errorf("the second waits %v", wait)
		}
		throttle.SetRate(10000)
		if wait := throttle.Admit(1); wait != time.Second {
			t.Errorf("at the new rate it waits %v", wait)
		}
		throttle.SetRate(0)
		if wait := throttle.Admit(1); wait != 0 {
			t.Errorf("without a rate it waits %v", wait)
		}
	})
}

// One large record leaves a debt of 17 minutes at the first rate.
func TestARaisedLimitEndsALongWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := NewLimiter(Limits{Bytes: 1 << 10}, nil), time.Now()
		time.AfterFunc(time.Second, func() { l.Set(Limits{Bytes: 1 << 20}) })
		var part Bucket
		for range 2 {
			g, err := l.Acquire(t.Context(), &part, 1, 1<<20)
			if err != nil {
				t.Fatal(err)
			}
			l.Reconcile(&part, g, 1, 1<<20)
		}
		if took := time.Since(began); took < 1900*time.Millisecond || took > 3100*time.Millisecond {
			t.Errorf("the second record came after %v", took)
		}
	})
}

func TestAPaidDebtNoLongerHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var throttle Throttle
		throttle.SetRate(100)
		throttle.Admit(100_000)
		throttle.Admit(1)
		throttle.SetRate(100_000)
		if debt := throttle.Debt(); debt != time.Second {
			t.Errorf("the debt is %v", debt)
		}
		time.Sleep(5 * time.Second) // virtual
		if throttle.Holds() {
			t.Error("the throttle is said to hold the intake after the debt is paid")
		}
	})
}

func TestALowerRateLengthensOnlyTheThrottlesDebt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var throttle Throttle
		throttle.SetRate(1000)
		throttle.Admit(1000)
		throttle.SetRate(100)
		if wait := throttle.Admit(1); wait != 10*time.Second {
			t.Errorf("the throttle waits %v", wait)
		}
		l := NewLimiter(Limits{Bytes: 1000}, nil)
		l.try(l.now(), &Bucket{}, 1, 1000)
		l.Set(Limits{Bytes: 100})
		if _, wait := l.try(l.now(), &Bucket{}, 1, 1); wait != time.Second {
			t.Errorf("the cap waits %v", wait)
		}
	})
}
