package admin

import (
	"context"
	"sync"
	"time"

	"forebay/internal/api"
	"forebay/internal/notice"
)

// ownStatus is what a node knows by itself, with its problems.
func ownStatus(n Reporter) api.Status {
	status := n.Status()
	status.SetProblems(nil)
	return status
}

// FullStatus is the answer of /api/v1/status: the status with its problems. In a cluster it asks
// the other nodes.
func FullStatus(ctx context.Context, n Reporter) api.Status {
	status, _ := Survey(ctx, n)
	return status
}

const (
	// probeWait is how long /-/ready waits for the problems. Probes give up after a second.
	probeWait = 250 * time.Millisecond
	// probeAge is how long an earlier list may replace one that is late.
	probeAge = 15 * time.Second
)

// problemCache finds the problems for /-/ready, which must answer even while another node or a
// disk hangs. One search runs at a time, and concurrent requests share it.
type problemCache struct {
	node Reporter

	mu      sync.Mutex
	running chan struct{} // closed when the search ends; nil while there is none
	found   []api.Finding
	at      time.Time
}

// problems returns the current list, or a recent one if the search takes too long.
func (p *problemCache) problems(reasons []string) []api.Finding {
	late := time.NewTimer(probeWait)
	defer late.Stop()
	select {
	case <-p.search():
	case <-late.C:
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.found != nil && time.Since(p.at) < probeAge {
		return p.found
	}
	return append(api.Diagnose(api.Status{Reasons: reasons}, nil), api.NewFinding("", nil, notice.Notice{
		Code:    notice.Incomplete,
		Message: "This list may be incomplete because a node or a disk is responding slowly.",
		Next:    "Run `forebay status`, which waits longer for a response.",
	}))
}

func (p *problemCache) search() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running == nil {
		p.running = make(chan struct{})
		go func() { // it ends, because a node limits its waits for the others
			found := FullStatus(context.Background(), p.node).Problems
			p.mu.Lock()
			defer p.mu.Unlock()
			close(p.running)
			p.running, p.found, p.at = nil, found, time.Now()
		}()
	}
	return p.running
}
