package receiver

import (
	"testing"
	"testing/synctest"
	"time"
)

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
		l := newLimiter(Limits{Bytes: 1000})
		l.try(l.now(), &bucket{}, 1, 1000)
		l.set(Limits{Bytes: 100})
		if _, wait := l.try(l.now(), &bucket{}, 1, 1); wait != time.Second {
			t.Errorf("the cap waits %v", wait)
		}
	})
}
