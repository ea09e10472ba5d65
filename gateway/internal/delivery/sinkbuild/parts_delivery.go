package sinkbuild

import (
	"context"

	"forebay/internal/poison"
	"forebay/internal/record/provenance"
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
	// findOrigins is nil until SetOrigins.
	findOrigins sinks.FindOrigins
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

// SetOrigins is that of [sinks.OriginUser]. It also enables [Delivery.WithTopics].
func (d *Delivery) SetOrigins(find sinks.FindOrigins) {
	d.findOrigins = find
	if d.originUser != nil {
		d.originUser.SetOrigins(find)
	}
}

// WithTopics returns a context in which a delivery or a dry run can look up the sink's topics.
// The context remembers the results, so it is meant for one goroutine and one attempt or dry run.
func (d *Delivery) WithTopics(ctx context.Context) context.Context {
	if d.findOrigins == nil {
		return ctx
	}
	known := map[string][]provenance.Topic{}
	return provenance.WithTopics(ctx, func(ctx context.Context, name string) ([]provenance.Topic, error) {
		if topics, isKnown := known[name]; isKnown {
			return topics, nil
		}
		var names []string
		if name != "" {
			names = []string{name}
		}
		origins, err := d.findOrigins(ctx, names, nil)
		if err != nil {
			return nil, err
		}
		topics := make([]provenance.Topic, len(origins))
		for i, o := range origins {
			topics[i] = provenance.Topic{Name: o.Topic, Partitions: o.Partitions, Posted: o.Posted}
		}
		known[name] = topics
		return topics, nil
	})
}

// Deliver is that of [sinks.Sink], with the context of [Delivery.WithTopics].
func (s *Sink) Deliver(ctx context.Context, b sinks.Batch, settle sinks.Settle) error {
	return s.Sink.Deliver(s.Delivery.WithTopics(ctx), b, settle)
}

// TrialsStore reports whether the destination stores what the search for a poison record sends.
// writesFirst is that of the sink's kind.
func (d *Delivery) TrialsStore(writesFirst bool) bool {
	return poison.TrialsStore(writesFirst, d.dryRunner)
}
