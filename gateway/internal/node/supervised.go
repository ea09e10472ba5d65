package node

import (
	"context"
	"strings"
	"sync"
	"time"

	"forebay/gateway/internal/server/listen"
	"forebay/internal/record"
)

const (
	// statusInterval is the longest time between two lines for `systemctl status`.
	statusInterval = 2 * time.Second
	// feedsPerWatchdog is how often the watchdog is fed within its limit, at least.
	feedsPerWatchdog = 4
)

// supervised tells the service manager that the node has started, and reports to it until stop is
// called. Call it when the port answers and the data directory is this process's. A start must not
// wait for more: the other nodes or Kafka may be away for hours.
func (n *Node) supervised(ctx context.Context) (stop func()) {
	manager := n.machine.manager
	if manager.Socket == "" {
		return func() {}
	}
	var warned sync.Once
	sent := func(err error) {
		if err != nil {
			warned.Do(func() {
				n.logger.Warn("failed to notify systemd of the node's state; systemd may stop the node as a result", "error", err)
			})
		}
	}
	interval := statusInterval
	if manager.Watchdog > 0 {
		interval = min(interval, max(manager.Watchdog/feedsPerWatchdog, time.Millisecond))
	}
	// The watchdog is fed during a graceful stop, too.
	lifetime, end := context.WithCancel(context.WithoutCancel(ctx))
	var reporting sync.WaitGroup
	reporting.Go(func() {
		sent(manager.Ready())
		reporting.Go(func() { every(lifetime, interval, func() { sent(manager.Alive(n.pulse())) }) })
		select {
		case <-ctx.Done():
		case <-lifetime.Done():
		}
		if ctx.Err() != nil {
			sent(manager.Stopping(n.stopBound()))
		}
	})
	return func() {
		end()
		// A pulse may hang in the very part that ends the node.
		select {
		case <-done(&reporting):
		case <-time.After(listen.ShutdownTimeout):
		}
	}
}

// pulse says in one line how the node is doing. It takes the locks of the node and of each lane's
// log, state machine, receiver and batcher. So it does not return while one of those is stuck
// under its lock. It waits for no other node, no broker and no sink.
func (n *Node) pulse() string {
	status := n.services.api.Status()
	if status.Ready {
		return "ready"
	}
	return record.Redact("not ready: " + strings.Join(status.Reasons, "; "))
}
