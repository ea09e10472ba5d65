package node

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/base/system"
)

// A start that hangs on any file ends with the reason. A pipe without a writer stands in for the
// hanging file.
func TestAStartThatHangsAtTheDisk(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells the processor time of a thread")
	}
	if !inChild(t) {
		return
	}
	starts := map[string]*running{}
	for name, says := range map[string]string{
		"node.json": "taking the data directory", "lanes/0/segments": "opening the log", "lanes/0/mark": "opening the log",
	} {
		p := newPlace(t, nil, "clicks")
		r := p.start()
		r.awaitLead()
		r.stop()
		// Set only now, so that a busy disk cannot fail the first start.
		p.wal = `stallTimeout = "1s"`
		path := filepath.Join(p.path("data"), name)
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		if err := syscall.Mkfifo(path, 0o600); err != nil {
			t.Fatal(err)
		}
		starts[says+" in "+p.path("data")+" gets no further"] = p.start()
	}
	for says, r := range starts {
		err := r.end()
		if err == nil || !strings.Contains(err.Error(), "has not answered within wal.stallTimeout (1s)") || !strings.Contains(err.Error(), says) {
			t.Errorf("ended with %v, want %q", err, says)
		}
	}
}

// Work is not stuck as long as it makes progress within each timeout, however long it takes in
// total.
func TestStuckOrSlow(t *testing.T) {
	const limit = 10 * time.Second
	for name, c := range map[string]struct {
		step time.Duration // between two signs of life
		over time.Duration
		want bool
	}{
		"hangs at once": {time.Hour, time.Hour, true}, "slow": {9 * time.Second, time.Hour, false},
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

// A thread's processor time advances while the thread runs.
func TestAThreadsTime(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux tells the processor time of a thread")
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	thread := system.ThreadClock()
	before := processorTime(thread)
	await(t, "the thread's time to go on", func() bool { return processorTime(thread) > before })
	if now := processorTime(thread); now > int64(time.Hour) {
		t.Errorf("%s are no time of a thread", time.Duration(now))
	}
}
