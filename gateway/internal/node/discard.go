package node

import (
	"context"
	"fmt"

	"forebay/gateway/internal/cluster/forward"
	"forebay/internal/api"
	"forebay/replicate/state"
)

var discardAllParked = forward.New("discardAll", (*localLane).discardAll)

// discardAllSince is the first version whose leaders know that operation.
const discardAllSince state.Version = 0<<16 | 5

// DiscardAllParked forgets a sink's parked records in one lane, or for "" those of all sinks.
func (ops *operations) DiscardAllParked(ctx context.Context, lane uint32, sink string) (api.Discarded, error) {
	if _, err := ops.n.laneAt(lane); err != nil {
		return api.Discarded{}, err
	}
	if err := forward.AwaitVersion(ctx, ports{ops.n}.ElectionWait(), ops.n.allCanDiscardAll); err != nil {
		return api.Discarded{}, forward.Refuse(api.ErrConflict, "%w", err)
	}
	return discardAllParked.Call(ctx, ports{ops.n}, lane, sink)
}

func (n *Node) allCanDiscardAll() error {
	if v := (ports{n}).ClusterVersion(); n.hub() != nil && v != 0 && v < discardAllSince {
		return fmt.Errorf("--all works once all nodes run version %v: upgrade the others, or name the IDs", discardAllSince)
	}
	return nil
}

func (local *localLane) discardAll(ctx context.Context, sink string) (done api.Discarded, err error) {
	l, lead, err := local.leading()
	if err != nil {
		return done, err
	}
	ids, err := allParked(l, sink)
	if err != nil {
		return done, err
	}
	done.Count, err = lead.term.DiscardRemaining(ctx, ids)
	if done.Count > 0 {
		local.logger.Warn("parked records discarded by an operator", "records", done.Count, "lane", local.number)
	}
	if err != nil {
		return done, fmt.Errorf("%d or more records were discarded, and `forebay parked list` shows the rest: %w", done.Count, err)
	}
	return done, nil
}
