// Package fanout overlaps the requests for many files, because each request to an object store spends
// most of its time waiting.
package fanout

import (
	"context"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
)

const (
	// Width bounds the concurrent tasks of a Pool. The stores' clients keep that many idle connections.
	Width = 16
	// poolBytes bounds the memory of those tasks.
	poolBytes = 32 << 20
)

// Pool limits the tasks of one lane. It is safe for concurrent use.
type Pool struct{ memory *semaphore.Weighted }

// NewPool returns an idle Pool.
func NewPool() *Pool { return &Pool{semaphore.NewWeighted(poolBytes)} }

// Each runs a task for each item, and returns the first error once all tasks have ended. bytes estimates a
// task's memory, and a task that needs the whole pool runs alone. A task must not use the pool itself.
// Tasks receive the index of their item, and are not started after an error.
func Each[T any](ctx context.Context, p *Pool, items []T, bytes func(T) int64, task func(index int, item T) error) error {
	group, running := errgroup.WithContext(ctx)
	for i, item := range items {
		share := min(max(bytes(item), poolBytes/Width), poolBytes)
		if p.memory.Acquire(running, share) != nil {
			if err := group.Wait(); err != nil {
				return err
			}
			return context.Cause(ctx)
		}
		group.Go(func() error {
			defer p.memory.Release(share)
			return task(i, item)
		})
	}
	return group.Wait()
}

// Small is the estimate for tasks that need little memory.
func Small[T any](T) int64 { return 0 }
