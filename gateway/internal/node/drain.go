package node

import (
	"context"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/node/drain"
	"forebay/gateway/internal/server/admin"
	"forebay/internal/api"
)

var _ admin.Drainer = API{}

var drainLane = forward.New("drain", func(local *localLane, ctx context.Context, order api.DrainOrder) (drain.Progress, error) {
	lane, lead, err := local.leading()
	if err != nil {
		return drain.Progress{}, err
	}
	sinks := func() []api.Sink { return local.complete(api.Lane{Sinks: local.sinkStatus(lane, lead)}).Sinks }
	return drain.Lane{Term: lead.term, Sinks: sinks, Commit: lead.receiver.Commit}.Step(ctx, order)
})

// Drain implements admin.Drainer.
func (ops *operations) Drain(ctx context.Context, order api.DrainOrder) (api.Drain, error) {
	n := ops.n
	if _, err := n.laneAt(0); err != nil {
		return api.Drain{}, err
	}
	g := drain.Gateway{
		Lanes: len(n.localLanes()), TakesPosts: len(n.current().HTTPSources()) > 0, ElectionWait: ports{n}.ElectionWait(),
		OnLeader: func(ctx context.Context, lane uint32, order api.DrainOrder) (drain.Progress, error) {
			return drainLane.Retry(ctx, ports{n}, lane, order)
		},
	}
	if n.hub() != nil {
		g.Version = ports{n}.ClusterVersion
	}
	return g.Step(ctx, order)
}
