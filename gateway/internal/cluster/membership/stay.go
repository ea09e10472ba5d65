package membership

import (
	"context"
	"time"

	"forebay/internal/base/retry"
	"forebay/replicate"
)

const (
	// stopsTogether is the longest gap between two nodes' stops that still counts as one stop.
	stopsTogether = 300 * time.Millisecond
	// stayPoll is how often a stopping node checks whether a lane still needs it.
	stayPoll = 100 * time.Millisecond
)

// StayForLeader waits while a lane's leader is stopping and still at work. A stopping follower
// calls it before it closes the lane. Without followers the leader could not commit its last
// deliveries. It returns when ctx ends at the latest, and at once without a hub.
func (m *Manager) StayForLeader(ctx context.Context, lane uint32, l *replicate.Lane) {
	if m.node.Hub() == nil {
		return
	}
	stayWhile(ctx, func() bool {
		leader := l.Status().Leader
		if leader == "" || leader == m.config.Node.ID {
			return false
		}
		ctx, cancel := context.WithTimeout(ctx, m.config.PeerTimeouts().Ask)
		defer cancel()
		r, answers := m.reportOf(ctx, leader)
		return answers && r.finishes(lane)
	})
}

// stayWhile waits until needed is false or ctx ends. It first waits for stopsTogether, because the
// leader may be told to stop a moment after this node.
func stayWhile(ctx context.Context, needed func() bool) {
	wait := stopsTogether
	for retry.Sleep(ctx, wait) == nil && needed() {
		wait = stayPoll
	}
}

// finishes tells whether a node is stopping and still at work in a lane.
func (r Report) finishes(lane uint32) bool {
	return r.Stops && int(lane) < len(r.Lanes) && r.Lanes[lane].Works
}
