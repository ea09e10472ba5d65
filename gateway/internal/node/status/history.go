package status

import (
	"context"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/recovery/rewind"
	"forebay/internal/api"
	"forebay/replicate"
)

var configHistory = forward.New("configHistory", func(local laneReader, _ context.Context, _ struct{}) ([]api.ConfigEvent, error) {
	return local.lists.StoredHistory()
})

// ConfigHistory lists the changes of the configuration, newest first. It names their batches
// unless one of this node's lanes is closed.
func (v *Lists) ConfigHistory(ctx context.Context) ([]api.ConfigEvent, error) {
	events, err := v.askHistory(ctx)
	var lanes []*replicate.Lane
	for l := range v.Lanes.OpenLanes() {
		lanes = append(lanes, l)
	}
	if err != nil || len(lanes) < len(v.Lanes.All()) {
		return events, err
	}
	return rewind.WithBatches(events, lanes), nil
}

// askHistory asks the leader of lane 0. If the leader does not answer, this node's copy does.
func (v *Lists) askHistory(ctx context.Context) ([]api.ConfigEvent, error) {
	local, err := v.Lanes.At(0)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, v.Lanes.AskTimeout())
	defer cancel()
	if events, err := configHistory.Call(ctx, v.router(), 0, struct{}{}); err == nil {
		return events, nil
	}
	if _, _, err := local.Opened(); err != nil {
		return nil, err
	}
	return v.StoredHistory()
}
