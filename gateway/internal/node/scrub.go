package node

import (
	"context"
	"fmt"
	"sync"

	"forebay/gateway/internal/cluster/membership"
	"forebay/internal/storage/repair/mend"
	"forebay/replicate/peer"
)

// scrub looks for damage in finished segments until lifetime ends.
func (n *Node) scrub(lifetime context.Context, running *sync.WaitGroup) {
	cfg := mend.ScrubConfig{
		Node: n.config.Node.ID, Hub: n.hub(), Peers: n.reachable, Copies: n.copies, BytesPerSecond: int64(n.config.WAL.ScrubRate),
		Logger: n.partLogger, Registerer: n.metrics,
		Found: func(lane uint32, err error) { n.localLanes()[lane].scrubFound(lifetime, err) },
		Whole: func(lane uint32) { n.localLanes()[lane].setDamage("") },
	}
	for k := range n.localLanes() {
		cfg.Lanes = append(cfg.Lanes, uint32(k))
	}
	running.Go(func() {
		if err := mend.Scrub(lifetime, cfg); err != nil {
			n.fail(fmt.Errorf("scrubbing: %w", err))
		}
	})
}

// reachable lists the other nodes that can be asked. A node by itself has none.
func (n *Node) reachable() []string {
	if n.standalone() {
		return nil
	}
	var others []string
	for _, p := range n.hub().Peers() {
		if p.Reachable && n.members.Former(peer.Identity{Node: p.Node, Incarnation: p.Incarnation}) == "" {
			others = append(others, p.Node)
		}
	}
	return others
}

// scrubFound handles damage that the scrub has found and logged.
//
// A node by itself goes on, and shows the damage in its status. No other node would take in
// records meanwhile, and the segment may never be needed. If it is, the read ends the node.
func (local *localLane) scrubFound(lifetime context.Context, err error) {
	switch {
	case local.node.standalone():
		local.setDamage(err.Error())
		return
	case !local.node.mends():
		local.fail(local.node.unmended(err))
		return
	}
	// The repair closes the lane, so hand the lead to another node first.
	if _, lead := local.View(); lead != nil {
		ctx, cancel := context.WithTimeout(lifetime, membership.ChangeTimeout+local.node.config.ExtraElectionTime())
		defer cancel()
		if err := local.node.members.GiveUpLead(ctx, local.Number); err != nil {
			local.node.logger.Warn("failed to transfer leadership of a damaged lane", "lane", local.Number, "error", err)
		}
	}
	local.closeForRepair(err)
}
