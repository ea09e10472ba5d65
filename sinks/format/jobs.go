package format

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"runtime/debug"
	"slices"

	"forebay/internal/base/budget"
)

const (
	// ownBudget serves a Format that runs outside a node.
	ownBudget = 48 << 20
	// spareJobs keep the cores busy while the caller fills one job and empties another.
	spareJobs = 2
	// jobSpareBytes is for a compressor, or for the rows of one record before they are encoded.
	jobSpareBytes = 1 << 20
)

// jobBytes is what a job takes from the budget: for its records, their rows, the sealed rows and a
// compressor.
func (f *Format) jobBytes() int64 { return int64(3*f.chunkBytes + 2*f.sealBytes + jobSpareBytes) }

// job is work for another goroutine: a slice to map, or the rows of a part to seal.
type job struct {
	slice slice
	part  *part
	rows  chunk

	done     chan struct{}
	err      error
	panicked *jobPanic
}

// jobPanic takes a panic to the caller's goroutine, where the batcher catches it.
type jobPanic struct {
	value any
	stack []byte
}

func (p *jobPanic) Error() string { return fmt.Sprint(p.value) }

// Stack returns the stack of the goroutine that has panicked first.
func (p *jobPanic) Stack() []byte { return p.stack }

// queue runs jobs at the same time, and finishes them in order. Only the caller of Write uses it.
type queue struct {
	format *Format
	budget *budget.Budget
	// finish takes the result of a job.
	finish  func(*job) error
	running []*job
	// taken counts the jobs between take and their finish. limit is 0 on one core.
	taken, limit int
}

func (f *Format) newQueue(ctx context.Context, finish func(*job) error) *queue {
	q := &queue{format: f, budget: cmp.Or(budget.Of(ctx), f.budget), finish: finish}
	if cores := runtime.GOMAXPROCS(0); cores > 1 {
		q.limit = cores + spareJobs
	}
	return q
}

// take returns an empty job. It returns nil if the caller must do the work itself. All earlier
// jobs are then finished.
func (q *queue) take() (*job, error) {
	for q.oldestIsDone() || q.taken == q.limit || !q.budget.Take(q.format.jobBytes()) {
		if len(q.running) == 0 {
			return nil, nil
		}
		if err := q.finishOldest(); err != nil {
			return nil, err
		}
	}
	q.taken++
	if j, ok := q.format.idleJobs.Get(); ok {
		return j, nil
	}
	return &job{done: make(chan struct{}, 1)}, nil
}

func (q *queue) oldestIsDone() bool { return len(q.running) > 0 && len(q.running[0].done) > 0 }

func (q *queue) start(j *job, work func() error) {
	q.running = append(q.running, j)
	go func() {
		defer func() {
			if value := recover(); value != nil {
				j.panicked = &jobPanic{value, debug.Stack()}
			}
			j.done <- struct{}{}
		}()
		j.err = work()
	}()
}

// finishOldest drops the job after an error, because a hung write may still read its rows.
func (q *queue) finishOldest() error {
	j := q.running[0]
	q.running = slices.Delete(q.running, 0, 1)
	<-j.done
	if j.panicked != nil {
		panic(j.panicked)
	}
	if j.err != nil {
		return j.err
	}
	if err := q.finish(j); err != nil {
		return err
	}
	j.part = nil
	q.format.idleJobs.Put(j)
	q.taken--
	q.budget.Give(q.format.jobBytes())
	return nil
}

// drain finishes all jobs that have started.
func (q *queue) drain() error {
	for len(q.running) > 0 {
		if err := q.finishOldest(); err != nil {
			return err
		}
	}
	return nil
}

// close waits for the jobs that an error or a panic has left, and drops them.
func (q *queue) close() {
	for _, j := range q.running {
		<-j.done
	}
	q.budget.Give(int64(q.taken) * q.format.jobBytes())
}
