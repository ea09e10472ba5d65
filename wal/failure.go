package wal

import (
	"fmt"
	"sync"
	"time"

	"forebay/internal/base/awake"
)

// failure keeps the log's first error. It is never cleared.
type failure struct {
	done   chan struct{}
	mu     sync.Mutex
	err    error
	report func(error)
}

func (f *failure) get() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.err
}

// set keeps and reports err if it is the first error. It returns the first error.
func (f *failure) set(err error) error {
	f.mu.Lock()
	if f.err != nil {
		defer f.mu.Unlock()
		return f.err
	}
	f.err = err
	close(f.done)
	f.mu.Unlock()
	if f.report != nil {
		f.report(err)
	}
	return err
}

// fail marks the log as failed, and returns its first failure.
func (l *Log) fail(op, path string, err error) error {
	return l.failure.set(&FailedError{Op: op, Path: path, Err: err})
}

// watched runs do under watch.
func (l *Log) watched(do func() error) error {
	defer l.watch()()
	return do()
}

// watch fails the log if an operation exceeds the stall timeout. Reads and the steps of a trim are
// watched too, because an idle log has no store that would notice a hung disk. Any number of
// watches may run at once.
func (l *Log) watch() (end func()) {
	if l.cfg.StallTimeout <= 0 {
		return func() {}
	}
	began := time.Now()
	return awake.AfterFunc(l.cfg.StallTimeout, func() { l.stalled(time.Since(began)) }).Stop
}

// stalled fails the log because an operation hangs.
func (l *Log) stalled(took time.Duration) {
	_ = l.failure.set(fmt.Errorf("%w: %s has not responded for %s", ErrStalled, l.p.Dir, took.Round(time.Millisecond)))
}
