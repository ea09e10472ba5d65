// Package awake provides timers that count only the time during which the process is able to run.
// Use them wherever a timeout is taken as evidence that something has hung, because SIGSTOP, a CPU
// quota, an overloaded machine or a suspended VM can delay healthy work indefinitely.
//
// No operating system reports all of those causes, so a timer measures the effect that they have in
// common: it wakes up at short intervals, and does not count the time by which a wakeup is late. As
// a result, a timer never fires early, and it eventually fires in any process that receives some
// CPU time.
//
// All types and functions are safe for concurrent use.
package awake

import (
	"context"
	"runtime"
	"sync"
	"time"
)

const (
	// step is the time between two checks. It is well below the period of a cgroup's CPU quota,
	// which is usually 100 ms, so that the checks notice throttling.
	step = 10 * time.Millisecond
	// tolerance is how much of a check's delay still counts, since no timer is exactly on time.
	tolerance = 10 * time.Millisecond
	// The first check comes after 1/firstCheckDivisor of the duration, so that a timer which is
	// stopped soon never wakes up. A pause can use up at most that part.
	firstCheckDivisor = 10
)

// Timer calls a function once the process has been able to run for some time.
type Timer struct {
	fire func()

	mu      sync.Mutex
	next    *time.Timer
	stopped bool
	// left is the time that remained when the present wait began.
	left time.Duration
	// began and wait describe the present wait for a check.
	began time.Time
	wait  time.Duration
}

// AfterFunc calls fire in a goroutine of its own, once the process has been able to run for d.
func AfterFunc(d time.Duration, fire func()) *Timer {
	t := &Timer{fire: fire, left: d, began: time.Now(), wait: d / firstCheckDivisor}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.next = time.AfterFunc(t.wait, t.check)
	return t
}

// Stop prevents the call, unless the timer has already expired. It does not wait for the call.
func (t *Timer) Stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopped = true
	t.next.Stop()
}

func (t *Timer) check() {
	// Go runs a timer's goroutine ahead of others. Yielding makes the check wait for a CPU as long
	// as the timed work has to.
	runtime.Gosched()
	if t.advance() {
		t.fire()
	}
}

// advance counts the wait that has ended, and schedules the next check unless the time is up.
func (t *Timer) advance() (expired bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped {
		return false
	}
	now := time.Now()
	t.left -= min(now.Sub(t.began), t.wait+tolerance)
	if t.left <= 0 {
		return true
	}
	t.began, t.wait = now, min(step, t.left)
	t.next.Reset(t.wait)
	return false
}

// WithTimeout returns a context that ends once the process has been able to run for d. It has no
// deadline, and its cause is then [context.DeadlineExceeded].
func WithTimeout(parent context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	timer := AfterFunc(d, func() { cancel(context.DeadlineExceeded) })
	return ctx, func() {
		timer.Stop()
		cancel(nil)
	}
}
