package sinkbuild

import (
	"context"

	"forebay/internal/poison"
	"forebay/sinks"
)

// Delivery has the parts of a sink that affect how batches reach it. Its methods do nothing for a
// sink that lacks the part.
type Delivery struct {
	// Overlaps is true for a [sinks.Overlapper], and TakesOpenBatches for a [sinks.OpenBatchTaker].
	Overlaps, TakesOpenBatches bool

	advancer   sinks.Advancer
	watcher    sinks.Watcher
	loopGuard  sinks.LoopGuard
	originUser sinks.OriginUser
	dryRunner  poison.DryRunner
}

func deliveryOf(sink sinks.Sink) (d Delivery) {
	_, d.Overlaps = sink.(sinks.Overlapper)
	_, d.TakesOpenBatches = sink.(sinks.OpenBatchTaker)
	d.advancer, _ = sink.(sinks.Advancer)
	d.watcher, _ = sink.(sinks.Watcher)
	d.loopGuard, _ = sink.(sinks.LoopGuard)
	d.originUser, _ = sink.(sinks.OriginUser)
	d.dryRunner, _ = sink.(poison.DryRunner)
	return d
}

// Advanced is that of [sinks.Advancer].
func (d *Delivery) Advanced(ctx context.Context, next, oldest sinks.BatchID) error {
	if d.advancer == nil {
		return nil
	}
	return d.advancer.Advanced(ctx, next, oldest)
}

// Watch is that of [sinks.Watcher].
func (d *Delivery) Watch(ctx context.Context) error {
	if d.watcher == nil {
		return nil
	}
	return d.watcher.Watch(ctx)
}

// SetSource is that of [sinks.LoopGuard].
func (d *Delivery) SetSource(readers func(topic string) []sinks.Reader) {
	if d.loopGuard != nil {
		d.loopGuard.SetSource(readers)
	}
}

// SetOrigins is that of [sinks.OriginUser].
func (d *Delivery) SetOrigins(find sinks.FindOrigins) {
	if d.originUser != nil {
		d.originUser.SetOrigins(find)
	}
}

// TrialsStore reports whether the destination stores what the search for a poison record sends.
// writesFirst is that of the sink's kind.
func (d *Delivery) TrialsStore(writesFirst bool) bool {
	return poison.TrialsStore(writesFirst, d.dryRunner)
}
