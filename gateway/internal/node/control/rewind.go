package control

import (
	"context"

	"forebay/batcher"
	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/recovery/rewind"
	"forebay/internal/api"
)

var rewindSink = forward.New("rewindSink", sinkLane.serveRewind)

// RewindSink pauses a sink and sets it back, in all lanes.
func (ops *Sinks) RewindSink(ctx context.Context, name string, order api.RewindOrder) (api.SinkRewound, error) {
	check := (*destinations.Registry).CanRewind
	if order.WithRefused {
		check = (*destinations.Registry).CanRepair
	}
	if order.From != "" {
		check = (*destinations.Registry).CanBackfill
	}
	if len(order.Topics) > 0 {
		check = (*destinations.Registry).CanNarrow
	}
	if err := ops.awaitAble(ctx, check); err != nil {
		return api.SinkRewound{}, err
	}
	return ops.InAllLanes(name).Rewind(ctx, order)
}

// awaitAble fails unless the cluster's version passes a check.
func (ops *Sinks) awaitAble(ctx context.Context, check func(*destinations.Registry) error) error {
	local, err := ops.Lanes.At(0)
	if err == nil {
		_, _, err = local.Opened()
	}
	if err != nil {
		return err
	}
	able := func() error { return check(ops.InForce.Setup().Destinations) }
	if err := forward.AwaitVersion(ctx, ops.Lanes.ElectionWait(), able); err != nil {
		return forward.Refuse(api.ErrConflict, "%w", err)
	}
	return nil
}

// InAllLanes returns the coordinator of a sink's rewinds, which asks the leader of each lane.
func (ops *Sinks) InAllLanes(sink string) rewind.Sink {
	return rewind.Sink{
		Name: sink, Lanes: len(ops.Lanes.All()), Local: repairedSink{ops, sink}.local,
		Ask: func(ctx context.Context, lane uint32, q rewind.Request) (rewind.Answer, error) {
			return rewindSink.Retry(ctx, ops.router(), lane, q)
		},
	}
}

func (local sinkLane) serveRewind(ctx context.Context, q rewind.Request) (none rewind.Answer, err error) {
	lane, lead, err := local.Leading()
	if err != nil {
		return none, err
	}
	if _, known := lane.Sink(q.Sink); !known {
		return none, unknownSink(lane, q.Sink)
	}
	s := local.ops.InForce.Setup()
	if s.Versions[q.Sink] == nil {
		return none, forward.Refuse(api.ErrConflict, "sink %q is not configured; add it to the configuration file and reload the configuration", q.Sink)
	}
	disk := local.ops.Disk()
	room := disk.Free - disk.MinFree
	if disk.MaxLog > 0 {
		room = min(room, disk.MaxLog-disk.Log)
	}
	status, _ := lead.SinkStatus(q.Sink)
	return rewind.Leader{
		Health: rewind.Health{Stopped: status.State == batcher.StateBlocked || status.State == batcher.StateFailed, Problem: status.LastError},
		Lead:   lead.Claim, Registry: s.Destinations, Logger: local.ops.Logger, RoomBytes: max(room, 0), Commit: lead.Intake.Commit,
		Config: &s.File.Config, Kafka: local.ops.History,
		WhileClosed: func(ctx context.Context, sink string, do destinations.Step) error {
			return lead.Changes.WhileClosed(ctx, s, sink, do)
		},
	}.Serve(ctx, q)
}
