package wal

import (
	"errors"
	"os"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/tidwall/wal"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
)

// errDead is what a process that was killed would see.
var errDead = errors.New("killed here")

// dyingFiles allows the first n changes and no more. That leaves the disk as a kill would.
func dyingFiles(n int64) (files *logtest.HookedFiles, done *atomic.Int64) {
	done = new(atomic.Int64)
	return &logtest.HookedFiles{Files: logtest.QuickFiles{}, Before: func(string, string) error {
		if done.Load() >= n {
			return errDead
		}
		done.Add(1)
		return nil
	}}, done
}

// failingFiles fails one kind of operation once it is armed. Only files whose names contain part
// are affected.
type failingFiles struct {
	logtest.HookedFiles
	armed atomic.Bool
}

func newFailingFiles(op, part string, err error) *failingFiles {
	f := &failingFiles{}
	f.HookedFiles = logtest.HookedFiles{Files: logfile.OS{}, Before: func(gotOp, name string) error {
		if f.armed.Load() && gotOp == op && strings.Contains(name, part) {
			return err
		}
		return nil
	}}
	return f
}

// countingFiles counts operations by kind, while it is on.
type countingFiles struct {
	logtest.HookedFiles
	mu     sync.Mutex
	counts map[string]int
}

func newCountingFiles() *countingFiles {
	c := &countingFiles{counts: map[string]int{}}
	c.HookedFiles = logtest.HookedFiles{Files: logfile.OS{}, Before: func(op, _ string) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.counts[op]++
		return nil
	}}
	return c
}

func (c *countingFiles) take() map[string]int {
	c.mu.Lock()
	defer c.mu.Unlock()
	got := c.counts
	c.counts = map[string]int{}
	return got
}

// failingLibrary fails a write, after having written a part of it, as a full disk does.
type failingLibrary struct {
	library
	path string
	part []byte
	err  error
}

func (f *failingLibrary) WriteBatch(*wal.Batch) error {
	file, err := os.OpenFile(f.path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = file.Write(f.part)
	return errors.Join(f.err, err, file.Close())
}
