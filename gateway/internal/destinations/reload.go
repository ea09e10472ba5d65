package destinations

import (
	"context"
	"errors"
	"sync/atomic"

	"forebay/batcher"
	"forebay/gateway/internal/config"
	"forebay/internal/record"
	"forebay/sinks"
)

// reloadable is a sink that is rebuilt when its settings change. A mapping never changes within an
// attempt: the next attempt asks for the sink to be opened again.
type reloadable struct {
	cl   *claimer
	name string
	now  atomic.Pointer[builtSink]
}

// builtSink is a sink with the settings that it was built from.
type builtSink struct {
	sinks.Sink
	settings *config.Sink
	open     func(context.Context, record.BatchID) error
}

// reloadable builds a sink from the settings in force.
func (cl *claimer) reloadable(name string) (*reloadable, error) {
	r := &reloadable{cl: cl, name: name}
	return r, r.build()
}

func (r *reloadable) build() error {
	settings, _ := r.cl.sinks.Settings(r.name)
	sink, err := r.cl.sinks.Build(r.name, *settings)
	if err == nil {
		r.now.Store(&builtSink{Sink: sink, settings: settings, open: r.cl.opener(r.name, sink)})
	}
	return err
}

func (r *reloadable) stale() bool {
	settings, _ := r.cl.sinks.Settings(r.name)
	return r.now.Load().settings != settings
}

func (r *reloadable) open(ctx context.Context, next record.BatchID) error {
	if r.stale() {
		if err := errors.Join(r.close(), r.build()); err != nil {
			return err
		}
	}
	return r.now.Load().open(ctx, next)
}

func (r *reloadable) close() error { return r.now.Load().Close() }

// Deliver implements batcher.Sink.
func (r *reloadable) Deliver(ctx context.Context, b record.Batch, settle sinks.Settle) error {
	if r.stale() {
		return sinks.Reopen(errors.New("the mapping has changed, and the sink is opened again"))
	}
	err := r.now.Load().Deliver(ctx, b, r.unlessStale(settle))
	var blocked *batcher.BlockedError
	if _, rejected := r.cl.sinks.Settings(r.name); rejected != nil && errors.As(err, &blocked) {
		// This changes a copy, which the status shows.
		blocked.First.Reason += "; " + rejected.Error()
	}
	return err
}

// Advanced implements batcher.Advancer.
func (r *reloadable) Advanced(ctx context.Context, next, oldest record.BatchID) error {
	if sink, ok := r.now.Load().Sink.(sinks.Advancer); ok {
		return sink.Advanced(ctx, next, oldest)
	}
	return nil
}

// Watch implements batcher.Watcher.
func (r *reloadable) Watch(ctx context.Context) error {
	if sink, ok := r.now.Load().Sink.(sinks.Watcher); ok {
		return sink.Watch(ctx)
	}
	return nil
}
