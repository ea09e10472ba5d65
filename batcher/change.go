package batcher

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// This file changes a batcher while it runs. Sinks that are not named go on undisturbed.

// ErrStopped says that the batcher takes no more changes.
var ErrStopped = errors.New("the batcher has stopped")

// retireGrace is how long an exactly-once sink may finish its attempt before it is replaced. Other
// sinks get their whole Timeout, because breaking an attempt off could repeat or lose records.
const retireGrace = 30 * time.Second

// Cuts are the fields of Config that say when a batch is cut.
type Cuts struct {
	Interval             time.Duration
	MaxBytes, MaxRecords int64
}

// SetCuts changes when batches are cut, beginning with the open one. Interval must be above 0.
func (b *Batcher) SetCuts(c Cuts) {
	if c == *b.limits.Load() {
		return
	}
	b.limits.Store(&c)
	select {
	case b.newLimits <- struct{}{}:
	default:
	}
}

// lifecycle starts and ends one worker.
type lifecycle struct {
	stop     chan struct{} // closed when the worker must begin no further attempt
	stopOnce sync.Once
	// cancel and ended are nil for a worker that was never started.
	cancel context.CancelFunc
	ended  chan struct{}
}

func (l *lifecycle) tellToStop() { l.stopOnce.Do(func() { close(l.stop) }) }

// workerGroup owns the goroutines of the workers.
type workerGroup struct {
	ctx  context.Context
	fail context.CancelCauseFunc
	all  sync.WaitGroup
}

// start runs a worker. The caller holds Batcher.mu.
func (g *workerGroup) start(w *worker) {
	ctx, cancel := context.WithCancel(g.ctx)
	w.cancel, w.ended = cancel, make(chan struct{})
	g.all.Go(func() {
		defer close(w.ended)
		defer cancel()
		if err := w.run(ctx); err != nil {
			g.fail(err)
		}
	})
}

// sinks returns the current workers.
func (b *Batcher) sinks() []*worker {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.workers
}

// Replace adds a sink, or gives it another configuration. The old sink finishes its attempt and is
// closed before build is called. If build fails, the sink shows as failed until the next Replace.
//
// Replace and Remove wait for Run to begin. Calls for one name must not overlap.
func (b *Batcher) Replace(ctx context.Context, name string, build func() (SinkConfig, error)) error {
	old, err := b.retire(ctx, name)
	if err != nil {
		return err
	}
	cfg, err := build()
	if err == nil {
		cfg.setDefaults()
		err = errors.Join(cfg.validate()...)
	}
	if err != nil {
		cfg = SinkConfig{Name: name}
	}
	w := newWorker(b, cfg)
	if old != nil {
		old.mu.Lock()
		w.shown.LastSuccess = old.shown.LastSuccess
		w.history.inherit(&old.history)
		old.mu.Unlock()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.group == nil || closed(b.stop) || ctx.Err() != nil {
		return ErrStopped
	}
	b.workers = append(b.without(name), w)
	slices.SortStableFunc(b.workers, func(x, y *worker) int { return strings.Compare(x.cfg.Name, y.cfg.Name) })
	if err != nil {
		w.shown.LastError = err.Error()
		w.showState(StateFailed)
		return err
	}
	b.group.start(w)
	return nil
}

// Remove stops the deliveries to a sink, after its running attempt. The cursor stays in the log.
func (b *Batcher) Remove(ctx context.Context, name string) error {
	if _, err := b.retire(ctx, name); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.workers = b.without(name)
	return nil
}

// without returns a copy of the list of workers, without the named one. The caller holds mu.
func (b *Batcher) without(name string) []*worker {
	return slices.DeleteFunc(slices.Clone(b.workers), func(w *worker) bool { return w.cfg.Name == name })
}

// retire ends a sink's worker and returns it, or nil if there is none. The worker stays listed.
func (b *Batcher) retire(ctx context.Context, name string) (*worker, error) {
	select {
	case <-b.begun:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	workers := b.sinks()
	at := slices.IndexFunc(workers, func(w *worker) bool { return w.cfg.Name == name })
	if at < 0 {
		return nil, nil
	}
	w := workers[at]
	w.tellToStop()
	if w.ended != nil {
		if w.cfg.Guarantee == ExactlyOnce {
			defer time.AfterFunc(retireGrace, w.cancel).Stop()
		}
		select {
		case <-w.ended:
		case <-ctx.Done():
			return nil, fmt.Errorf("waiting for the current delivery attempt of sink %s: %w", name, context.Cause(ctx))
		}
	}
	w.metrics.end()
	return w, nil
}
