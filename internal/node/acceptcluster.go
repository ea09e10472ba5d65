package node

import (
	"context"
	"errors"
	"slices"

	"forebay/internal/admin"
	"forebay/internal/forward"
	"forebay/receiver"
)

// acceptCluster returns whether the lane had another Kafka cluster to accept.
var acceptCluster = forward.New("acceptCluster", (*localLane).acceptCluster)

// AcceptCluster lets all lanes go on with a Kafka cluster other than the one that the log's
// records came from. It may be repeated.
func (n *Node) AcceptCluster(ctx context.Context, id string) error {
	accepted, err := onAllLanes(ctx, n, acceptCluster, id)
	if err != nil {
		return err
	}
	if !slices.Contains(accepted, true) {
		return forward.Refuse(admin.ErrConflict, "%w: there is nothing to accept", receiver.ErrNoOtherCluster)
	}
	return nil
}

func (h *localLane) acceptCluster(ctx context.Context, id string) (bool, error) {
	_, lead, err := h.leading()
	if err != nil {
		return false, err
	}
	if len(lead.receiver.sources) == 0 {
		return false, nil
	}
	err = lead.receiver.sources[0].AcceptCluster(ctx, id)
	if errors.Is(err, receiver.ErrNoOtherCluster) {
		return false, nil
	}
	if err != nil {
		return false, forward.Refuse(admin.ErrConflict, "%w", err)
	}
	h.logger.Warn("another Kafka cluster was accepted by an operator", "cluster", id)
	return true, nil
}
