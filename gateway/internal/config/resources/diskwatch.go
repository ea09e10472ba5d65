package resources

import (
	"fmt"
	"runtime"
	"sync"
	"time"

	"forebay/internal/base/awake"
	"forebay/internal/base/system"
)

// stallChecks is the number of checks for progress per wal.stallTimeout.
const stallChecks = 10

// Watch watches work that waits only for the disk, such as opening a log. If the work makes no
// progress for wal.stallTimeout, the node ends as with a hung log. The same goroutine must call
// done afterwards. Further calls of done do nothing.
//
// Progress is measured as processor time, because the work consists of many calls in other rooms
// and libraries. The goroutine is locked to its thread meanwhile. A slow disk still lets the
// thread use some time. A thread that hangs in a call, or on a mapped page, uses none.
func (d Disk) Watch(work string) (done func()) {
	runtime.LockOSThread()
	clock := system.ThreadClock()
	over, watched := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(watched)
		limit := time.Duration(d.Config().WAL.StallTimeout)
		if stuck(over, limit, func() int64 { return processorTime(clock) }) {
			d.Stalled(fmt.Errorf("no progress while %s in %s", work, d.Config().Node.DataDir))
		}
	}()
	return sync.OnceFunc(func() {
		close(over)
		<-watched
		runtime.UnlockOSThread()
	})
}

// stuck returns true once spent has not changed for limit, and false if the work ends first. Time
// in which the process cannot run does not count, since the work can make no progress then.
func stuck(over <-chan struct{}, limit time.Duration, spent func() int64) bool {
	due := make(chan struct{}, 1)
	before := spent()
	for still := 0; still < stallChecks; {
		check := awake.AfterFunc(limit/stallChecks, func() { due <- struct{}{} })
		select {
		case <-over:
			check.Stop()
			return false
		case <-due:
		}
		still++
		if now := spent(); now != before {
			before, still = now, 0
		}
	}
	return true
}

// processorTime is the processor time that a thread has used, in nanoseconds.
func processorTime(clock func() (time.Duration, error)) int64 {
	spent, err := clock()
	if err != nil {
		return time.Now().UnixNano() // without such a clock, nothing counts as hung
	}
	return int64(spent)
}
