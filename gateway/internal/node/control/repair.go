package control

import (
	"context"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/recovery/rewind"
	"forebay/internal/api"
)

// RepairSink rewinds an SQL sink, deletes the rows that come again, and waits until they are back.
func (ops *Sinks) RepairSink(ctx context.Context, name string, order api.RewindOrder, progress func(string)) (api.SinkRepaired, error) {
	check := (*destinations.Registry).CanRepair
	if len(order.Topics) > 0 {
		check = (*destinations.Registry).CanNarrow
	}
	if err := ops.awaitAble(ctx, check); err != nil {
		return api.SinkRepaired{}, err
	}
	return ops.InAllLanes(name).Repair(ctx, ops.RepairCluster(name), order, progress)
}

// RepairCluster returns the steps of a sink's repair that involve all nodes.
func (ops *Sinks) RepairCluster(name string) rewind.Cluster { return repairedSink{ops, name} }

// repairedSink is the rewind.Cluster of one sink.
type repairedSink struct {
	ops  *Sinks
	name string
}

func (r repairedSink) local(ctx context.Context) (_ *rewind.Local, err error) {
	s := r.ops.InForce.Setup()
	l := &rewind.Local{Name: r.name, Config: &s.File.Config, Kafka: r.ops.History}
	if l.Settings, l.Rejected = r.ops.Mappings.pending(ctx, r.name); l.Settings == nil {
		return nil, l.Rejected
	}
	for _, local := range r.ops.Lanes.All() {
		lane, _, err := local.Opened()
		if err != nil {
			return nil, err
		}
		l.Lanes = append(l.Lanes, lane)
	}
	if l.Built, err = s.Destinations.Build(ctx, r.name, l.Settings); err != nil {
		return nil, err
	}
	return l, nil
}

// CheckFiles implements rewind.Cluster.
func (r repairedSink) CheckFiles(ctx context.Context, checksum uint32) error {
	return r.ops.Mappings.checkFiles(ctx, r.name, checksum)
}

// Remap implements rewind.Cluster.
func (r repairedSink) Remap(ctx context.Context) error {
	if err := r.ops.PauseSink(ctx, r.name, true); err != nil {
		return err
	}
	r.ops.Mappings.rereadEverywhere(ctx, r.name)
	return nil
}

// Resume implements rewind.Cluster.
func (r repairedSink) Resume(ctx context.Context, accepts api.SinkResumption) error {
	_, _, err := r.ops.resume(ctx, r.name, accepts)
	return err
}
