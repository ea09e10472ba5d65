package resources

import (
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/base/system"
	"forebay/internal/test/await"
	"forebay/internal/test/paused"
)

// Work is not stuck as long as it makes progress within each timeout, however long it takes in
// total.
func TestStuckOrSlow(t *testing.T) {
	const limit = 10 * time.Second
	for name, c := range map[string]struct {
		step time.Duration // between two signs of life
		over time.Duration
		want bool
	}{
		"hangs at once": {time.Hour, time.Hour, true}, "slow": {9 * time.Second, 3 * time.Minute, false},
		"slower than that": {12 * time.Second, time.Hour, true}, "over in time": {time.Hour, 9 * time.Second, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, over := time.Now(), make(chan struct{})
				time.AfterFunc(c.over, func() { close(over) })
				if got := stuck(over, limit, func() int64 { return int64(time.Since(began) / c.step) }); got != c.want {
					t.Errorf("stuck is %v after %s", got, time.Since(began))
				}
				if took := time.Since(began); c.want && took > c.step+limit*11/10 {
					t.Errorf("noticed after %s", took)
				}
				<-over
			})
		})
	}
}

func TestWorkInAStarvedProcessIsNotStuck(t *testing.T) {
	if !paused.InChild(t) {
		return
	}
	over, verdict := make(chan struct{}), make(chan bool)
	go func() { verdict <- stuck(over, time.Second, func() int64 { return 0 }) }()
	paused.Starve(t)
	close(over)
	if <-verdict {
		t.Error("the pauses were taken for a hung disk")
	}
}

// A thread's processor time advances while the thread runs.
func TestAThreadsTime(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells the processor time of a thread")
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	thread := system.ThreadClock()
	before := processorTime(thread)
	await.That(t, "the thread's time to go on", func() bool { return processorTime(thread) > before })
	if now := processorTime(thread); now > int64(time.Hour) {
		t.Errorf("%s are no time of a thread", time.Duration(now))
	}
}
