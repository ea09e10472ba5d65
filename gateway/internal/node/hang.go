package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/gateway/internal/server/listen"
	"forebay/internal/base/awake"
)

// unlessHung returns the result of build, but never waits for a hung disk. If the log hangs, it
// closes all connections and returns at once. It does the same if a stop takes longer than
// stopBound, not counting time in which the process cannot run.
func (n *Node) unlessHung(ctx context.Context, build func(context.Context) error) error {
	built := make(chan error, 1)
	go func() { built <- build(ctx) }()
	told := ctx.Done()
	overdue := make(chan struct{})
	for {
		select {
		case err := <-built:
			return err
		case err := <-n.hung:
			n.connections.closeAll()
			return abandoned{err}
		case <-told:
			told = nil
			timer := awake.AfterFunc(n.stopBound(), func() { close(overdue) })
			defer timer.Stop()
		case <-overdue:
			n.connections.closeAll()
			return abandoned{errors.New("shutdown timed out because the node is unresponsive; check its disk")}
		}
	}
}

// stopBound is longer than any stop on a disk that answers.
func (n *Node) stopBound() time.Duration {
	return time.Duration(n.config.Node.StopTimeout) + n.machine.endGrace + closeTimeout + 2*listen.ShutdownTimeout
}

// stalled ends the node because its disk hangs. It never blocks.
func (n *Node) stalled(err error) {
	n.failed.Store(true)
	select {
	case n.hung <- fmt.Errorf("the disk did not respond within wal.stallTimeout (%s): %w; check the disk and restart the node",
		time.Duration(n.config.WAL.StallTimeout), err):
	default:
	}
}
