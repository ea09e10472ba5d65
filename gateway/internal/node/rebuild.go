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
	local.setStage("it cannot be mended, and is brought up anew once the other nodes can do without this one: " + advice.Summary(cause))
	defer local.setStage("")
	local.node.logger.Warn("the lane cannot be mended, and this node leaves all lanes to come back without it", "lane", local.Number, "reason", cause)
	if local.node.members.Leave(ctx) != nil {
		return nil
	}
	return &mend.RebuildError{Lane: local.Number, Cause: cause}
}
