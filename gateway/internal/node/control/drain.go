package control

import (
	"context"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/node/drain"
	"forebay/internal/api"
)

var drainLane = forward.New("drain", func(local intakeLane, ctx context.Context, order api.DrainOrder) (drain.Progress, error) {
	_, lead, err := local.Leading()
	if err != nil {
		return drain.Progress{}, err
	}
	sinks := func() []api.Sink { return local.ops.SinksOf(local.Lane, lead) }
	return drain.Lane{Term: lead.Term, Sinks: sinks, Commit: lead.Intake.Commit}.Step(ctx, order)
})

// Drain implements admin.Drainer.
func (ops *Intake) Drain(ctx context.Context, order api.DrainOrder) (api.Drain, error) {
	if _, err := ops.Lanes.At(0); err != nil {
		return api.Drain{}, err
	}
	g := drain.Gateway{
		Lanes: len(ops.Lanes.All()), TakesPosts: len(ops.InForce.File().HTTPSources()) > 0, ElectionWait: ops.Lanes.ElectionWait(),
		OnLeader: func(ctx context.Context, lane uint32, order api.DrainOrder) (drain.Progress, error) {
			return drainLane.Retry(ctx, ops.router(), lane, order)
		},
	}
	if ops.Lanes.Hub() != nil {
		g.Version = ops.Lanes.ClusterVersion
	}
	return g.Step(ctx, order)
}
