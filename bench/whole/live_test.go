package whole

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"forebay/internal/api/apiclient"
)

// live is a gateway that a test starts, watches and stops itself. Most have a single node.
type live struct {
	*plan
	job
	processes
	client *apiclient.Client
}

// live starts a gateway on a topic. With down, its sink fails until restart, because a file takes
// the place of its directory.
func (h *harness) live(t *testing.T, s scenario, topic string, down bool) *live {
	t.Helper()
	j := h.job(t, s, topic)
	p, err := forebay{}.plan(j)
	if err != nil {
		t.Fatal(err)
	}
	if down {
		if err := os.WriteFile(filepath.Join(j.Dir, "out0"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	l := &live{plan: p, job: j, client: apiclient.New(j.address(1), "")}
	l.begin(t)
	t.Cleanup(func() { l.stop() })
	return l
}

func (l *live) begin(t *testing.T) {
	t.Helper()
	var again []*exec.Cmd // a Cmd starts once
	for _, c := range l.commands {
		again = append(again, exec.Command(c.Path, c.Args[1:]...))
	}
	var err error
	if l.processes, err = start(again, l.Dir); err != nil {
		t.Fatal(err)
	}
}

// restart kills the gateway, repairs its sink, empties the page cache and starts it again. It
// needs root. It returns the time of the start.
func (l *live) restart(t *testing.T) time.Time {
	t.Helper()
	if err := l.processes[0].Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	<-l.processes[0].Done()
	syscall.Sync()
	if err := errors.Join(os.Remove(filepath.Join(l.Dir, "out0")),
		os.WriteFile("/proc/sys/vm/drop_caches", []byte("3"), 0)); err != nil {
		t.Fatal(err)
	}
	started := time.Now()
	l.begin(t)
	return started
}

// until waits for a condition, and returns when it became true.
func (l *live) until(t *testing.T, what string, is func(context.Context) bool) time.Time {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), runTimeout)
	defer cancel()
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	for !is(ctx) {
		if err := l.ended(); err != nil {
			t.Fatal(err)
		}
		select {
		case <-ctx.Done():
			t.Fatalf("%s: did not come about; the gateway says:\n%s", what, l.processes[0].said())
		case <-poll.C:
		}
	}
	return time.Now()
}

// balanced reports whether every lane has a leader, and each of so many nodes leads a lane.
func (l *live) balanced(ctx context.Context, nodes int) bool {
	status, _ := l.client.Status(ctx)
	leaders := map[string]bool{}
	for _, lane := range status.Lanes {
		leaders[lane.Leader] = true
	}
	return len(leaders) == nodes && !leaders[""]
}

// errNotYet means that not all partitions are being consumed.
var errNotYet = errors.New("the gateway does not consume yet")

// logged returns how many records of each partition are durable in the log. It fails until all
// partitions are being consumed.
func (l *live) logged(ctx context.Context) ([]int64, error) {
	status, err := l.client.Status(ctx)
	if err != nil {
		return nil, err
	}
	if len(status.Lanes) == 0 || len(status.Lanes[0].Partitions) < l.partitions {
		return nil, errNotYet
	}
	next := make([]int64, l.partitions)
	for _, p := range status.Lanes[0].Partitions {
		if p.State != "consuming" && p.State != "paused" { // a slow disk pauses it briefly
			return nil, errNotYet
		}
		next[p.Partition] = max(0, p.Next)
	}
	return next, nil
}

// has returns a condition: the log has at least this many records.
func (l *live) has(records int) func(context.Context) bool {
	return func(ctx context.Context) bool {
		next, err := l.logged(ctx)
		sum := int64(0)
		for _, n := range next {
			sum += n
		}
		return err == nil && sum >= int64(records)
	}
}

// delivered returns the size of the files.
func (l *live) delivered(t *testing.T) int64 {
	t.Helper()
	size, err := sizeOf(l.Dir, l.files)
	if err != nil {
		t.Fatal(err)
	}
	return size
}
