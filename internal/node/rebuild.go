package node

import (
	"context"

	"forebay/internal/advice"
)

// leaveCluster handles a lane that cannot be mended. It waits until this node is out of all lanes,
// and then returns a *rebuild. It returns cause if no other node could supply the lane, and nil if
// ctx ends first.
func (h *localLane) leaveCluster(ctx context.Context, cause error) error {
	if len(h.hub().Peers()) == 0 {
		return cause
	}
	h.setStage("it cannot be mended, and is brought up anew once the other nodes can do without this one: " + advice.Summary(cause))
	defer h.setStage("")
	h.logger.Warn("the lane cannot be mended, and this node leaves all lanes to come back without it", "lane", h.number, "reason", cause)
	if h.members.Leave(ctx) != nil {
		return nil
	}
	return &rebuild{h.number, cause}
}
