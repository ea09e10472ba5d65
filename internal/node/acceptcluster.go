package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"forebay/internal/admin"
	"forebay/internal/forward"
	"forebay/internal/record"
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
	switch {
	case slices.Contains(accepted, true):
		return nil
	case len(n.current().KafkaSources()) != 1:
		return forward.Refuse(admin.ErrConflict, "no receiver waits for the Kafka cluster %s, or its brokers do not answer: `forebay status` shows which", id)
	}
	return forward.Refuse(admin.ErrConflict, "%w: there is nothing to accept", receiver.ErrNoOtherCluster)
}

func (h *localLane) acceptCluster(ctx context.Context, id string) (bool, error) {
	_, lead, err := h.leading()
	if err != nil {
		return false, err
	}
	// The id says which receivers are meant. One that is down must not keep the id from the other
	// lanes, so its error is only logged.
	accepted, trouble := false, error(nil)
	for _, s := range lead.receiver.sources {
		again, err := s.log.acceptAgain(ctx, id)
		if !again {
			err = s.AcceptCluster(ctx, id)
		}
		switch {
		case err == nil:
			accepted = true
			h.logger.Warn("another Kafka cluster was accepted by an operator", "cluster", id, "receiver", s.Name)
		case errors.Is(err, record.ErrLeadLost):
			return false, err
		case errors.Is(err, receiver.ErrNoOtherCluster):
		case len(lead.receiver.sources) == 1:
			return false, forward.Refuse(admin.ErrConflict, "%w", err)
		default:
			trouble = errors.Join(trouble, fmt.Errorf("receiver %s: %w", s.Name, err))
		}
	}
	if !accepted && trouble != nil {
		h.logger.Warn("a Kafka cluster could not be accepted", "cluster", id, "error", trouble)
	}
	return accepted, nil
}
