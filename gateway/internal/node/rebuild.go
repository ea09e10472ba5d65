package node

import (
	"context"

	"forebay/internal/base/advice"
	"forebay/internal/storage/repair/mend"
)

// leaveCluster handles a lane that cannot be repaired. It waits until this node has left all
// lanes, and returns a *mend.RebuildError. It returns cause if no other node could supply the
// lane, and nil if ctx ends first.
func (local *localLane) leaveCluster(ctx context.Context, cause error) error {
	if len(local.node.hub().Peers()) == 0 {
		return cause
	}
	local.setStage("the lane cannot be repaired, and will be rebuilt once the other nodes can continue without this node: " + advice.Summary(cause))
	defer local.setStage("")
	local.node.logger.Warn("the lane cannot be repaired; this node will leave all lanes and rejoin without its damaged copy", "lane", local.Number, "reason", cause)
	if local.node.members.Leave(ctx) != nil {
		return nil
	}
	return &mend.RebuildError{Lane: local.Number, Cause: cause}
}
