package node

import (
	"context"
	"sync"
	"time"

	"forebay/gateway/internal/cluster/membership"
)

// monitor keeps this node's picture of the cluster up to date, until lifetime ends.
func (n *Node) monitor(lifetime context.Context, running *sync.WaitGroup) {
	// Locate has its own goroutine, because it may have to wait for a file system.
	running.Go(func() {
		every(lifetime, membership.Interval, func() { n.currentSetup().Destinations.Locate(lifetime) })
	})
	running.Go(func() {
		before := map[uint32]membership.LaneReport{}
		every(lifetime, membership.Interval, func() {
			all := n.members.Refresh(lifetime)
			if err := n.members.CheckAdopted(all); err != nil {
				n.fail(err)
			}
			if all.AnyLaneWorks() {
				n.lanes.NoteWorking()
			}
			n.noteCaughtUp(all, before)
			n.readCertificates()
		})
	})
}

// certificateInterval is how often the node checks whether its certificate files have changed.
const certificateInterval = time.Second

// watchCertificates keeps the status's certificates up to date until stop is called.
func (n *Node) watchCertificates() (stop func()) {
	certificates := n.services.api.Certificates
	certificates.Refresh() // so that the node is never ready without them
	ctx, cancel := context.WithCancel(context.Background())
	var watching sync.WaitGroup
	watching.Go(func() { every(ctx, certificateInterval, certificates.Refresh) })
	return func() {
		cancel()
		watching.Wait()
	}
}

// every calls do at once and then at each interval, until ctx ends.
func every(ctx context.Context, interval time.Duration, do func()) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for ctx.Err() == nil {
		do()
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

// noteCaughtUp marks the lanes that have stored and applied all that their leaders had at the
// previous call. before keeps the leaders' reports between calls.
func (n *Node) noteCaughtUp(all membership.Reports, before map[uint32]membership.LaneReport) {
	for _, local := range n.localLanes() {
		l, _ := local.View()
		if l == nil || local.CaughtUp.Load() {
			continue
		}
		at := l.Status()
		leader, there := all[at.Leader]
		if !there || int(local.Number) >= len(leader.Lanes) {
			continue
		}
		if end := before[local.Number]; end.Last > 0 && at.Last >= end.Last && at.Applied >= end.Applied {
			local.CaughtUp.Store(true)
		}
		before[local.Number] = leader.Lanes[local.Number]
	}
}

// maxClockSkew is how far a clock may differ from the median of all. Beyond that, the node
// releases nothing by age (HARD-CASES 8).
const maxClockSkew = 5 * time.Second

// clockSkewed tells whether this node's clock is too far off to judge ages. It logs each change.
func (n *Node) clockSkewed() bool {
	ahead, clocks := n.hub().ClockOffset()
	is := clocks > 2 && ahead.Abs() > maxClockSkew
	if n.skewed.Swap(is) != is {
		if is {
			n.logger.Warn("clock skew detected between this node and the others; time-based release of batches is suspended on this node until its clock is corrected", "ahead", ahead.Round(time.Millisecond))
		} else {
			n.logger.Info("this node's clock is back in sync with the other nodes")
		}
	}
	return is
}
