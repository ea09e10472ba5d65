package wal

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/tidwall/wal"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
	"forebay/internal/test/paused"
)

// TestFailStop fails each operation of an append. The group is not acknowledged, nothing is
// retried, and later stores return the first error. The next open has all acknowledged entries.
func TestFailStop(t *testing.T) {
	cases := map[string]struct{ op, part string }{
		"sync of the segment":   {"sync", logfile.SegmentsDir + "/"},
		"write of the mark":     {"write", logfile.MarkName},
		"sync of the directory": {"syncdir", logfile.SegmentsDir},
		"write of the seal":     {"write", logfile.ManifestName},
	}
	for name, c := range cases {
		for _, errno := range []error{syscall.EIO, syscall.ENOSPC} {
			t.Run(name+"/"+errno.Error(), func(t *testing.T) {
				cfg := testConfig(t.TempDir())
				files := newFailingFiles(c.op, c.part, errno)
				cfg.Files = files
				var reports []error
				cfg.OnFailure = func(err error) { reports = append(reports, err) }
				l := mustOpen(t, cfg)
				logtest.Fill(t, l, 1, 30, 1, 300)
				acked, _ := l.LastIndex()
				files.armed.Store(true)
				// The group is large enough to end a segment, so every kind of operation runs.
				err := l.StoreLogs(logtest.Entries(acked+1, acked+20, 1, 300))
				var failed *FailedError
				if !errors.As(err, &failed) || !errors.Is(err, errno) {
					t.Fatalf("got %v, want a FailedError of %v", err, errno)
				}
				files.armed.Store(false)
				if again := l.StoreLog(logtest.Entry(acked+1, 1, 10)); !errors.Is(again, err) {
					t.Fatalf("a later store returned %v, not the first error", again)
				}
				if got := l.DeleteRange(1, 5); !errors.Is(got, err) {
					t.Fatalf("a later deletion returned %v, not the first error", got)
				}
				if len(reports) != 1 || !errors.Is(reports[0], err) || !errors.Is(l.Err(), err) {
					t.Fatalf("reported %v", reports)
				}
				select {
				case <-l.Failed():
				default:
					t.Fatal("Failed is not closed")
				}
				logtest.WantEntries(t, l, 1, acked, 1, 300)
				_ = l.Close() // closing a failed log may fail
				l = mustOpen(t, cfg)
				last, _ := l.LastIndex()
				if last < acked {
					t.Fatalf("acknowledged up to %d, log ends with %d", acked, last)
				}
				logtest.Fill(t, l, last+1, last+30, 1, 300)
				logtest.WantEntries(t, l, 1, last+30, 1, 300)
			})
		}
	}
}

// TestPartialWriteIsNotRetried: a full disk accepts only part of a write. After a retry, the bare
// library would acknowledge entries that read back wrong (hazard 5).
func TestPartialWriteIsNotRetried(t *testing.T) {
	cfg := testConfig(t.TempDir())
	l := mustOpen(t, cfg)
	logtest.Fill(t, l, 1, 5, 1, 300)
	path := l.p.Segment(1)
	frame, _ := logfile.AppendFrame(nil, logtest.Entry(6, 1, 300), logfile.SyncMark{})
	l.lib = &failingLibrary{library: l.lib, path: path, part: append([]byte{0xec, 0x02}, frame[:200]...), err: syscall.ENOSPC}
	if err := l.StoreLog(logtest.Entry(6, 1, 300)); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("got %v", err)
	}
	if err := l.StoreLog(logtest.Entry(6, 1, 300)); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("it was tried again: %v", err)
	}
	logtest.WantEntries(t, l, 1, 5, 1, 300)
	l.lib = l.lib.(*failingLibrary).library
	_ = l.Close() // closing a failed log may fail
	l = mustOpen(t, cfg)
	logtest.WantEntries(t, l, 1, 5, 1, 300)
	if l.Stats().TornBytes != 202 {
		t.Fatalf("cut %d bytes, want 202", l.Stats().TornBytes)
	}
}

// TestHungStoreIsReported: one operation of a store hangs. The watchdog reports that from its own
// goroutine. The group is not acknowledged, even though the operation returns later.
func TestHungStoreIsReported(t *testing.T) {
	for name, c := range map[string]struct{ op, part string }{
		"sync of the segment":     {"sync", logfile.SegmentsDir + "/"},
		"write of the mark":       {"write", logfile.MarkName},
		"sync of the directory":   {"syncdir", logfile.SegmentsDir},
		"write to the manifest":   {"write", logfile.ManifestName},
		"the library's own write": {"library", ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { hungStore(t, c.op, c.part) })
		})
	}
}

func hungStore(t *testing.T, op, part string) {
	hang := make(chan struct{})
	var once sync.Once
	armed := false
	before := func(got, name string) error {
		if armed && got == op && strings.Contains(name, part) {
			once.Do(func() { <-hang })
		}
		return nil
	}
	cfg := testConfig(t.TempDir())
	cfg.StallTimeout = 10 * time.Second
	reported := make(chan error, 1)
	cfg.OnFailure = func(err error) { reported <- err }
	cfg.Files = &logtest.HookedFiles{Files: logfile.OS{}, Before: before}
	l, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	l.lib = hookedLibrary{l.lib, func() { _ = before("library", "") }}
	logtest.MustStore(t, l, logtest.Entry(1, 1, 10))
	time.Sleep(time.Hour) // virtual: an idle log does not hang
	if l.Err() != nil {
		t.Fatalf("an idle log was taken for hung: %v", l.Err())
	}
	armed = true
	stored := make(chan error, 1)
	began := time.Now()
	// The group is large enough to end a segment, so every kind of operation runs.
	go func() { stored <- l.StoreLogs(logtest.Entries(2, 20, 1, 300)) }()
	got := <-reported
	if !errors.Is(got, ErrStalled) || time.Since(began) != cfg.StallTimeout {
		t.Fatalf("after %v: %v", time.Since(began), got)
	}
	close(hang)
	if err := <-stored; !errors.Is(err, ErrStalled) {
		t.Fatalf("the hung store returned %v", err)
	}
	if last, _ := l.LastIndex(); last != 1 {
		t.Fatalf("a hung entry is visible: last is %d", last)
	}
	_ = l.Close() // closing a failed log may fail
}

// hungReads is a file layer whose reads hang until the test releases them.
type hungReads struct {
	logfile.OS
	hang atomic.Pointer[chan struct{}]
}

func (h *hungReads) Open(name string, flag int) (File, error) {
	f, err := h.OS.Open(name, flag)
	return hungFile{f, h}, err
}

type hungFile struct {
	File
	of *hungReads
}

func (f hungFile) ReadAt(b []byte, off int64) (int, error) {
	if hang := f.of.hang.Load(); hang != nil {
		<-*hang
	}
	return f.File.ReadAt(b, off)
}

// TestHungReadIsReported: the log stores nothing, so only a read can notice that the disk hangs.
func TestHungReadIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := &hungReads{}
		cfg := testConfig(t.TempDir())
		cfg.StallTimeout, cfg.Files = 10*time.Second, files
		reported := make(chan error, 1)
		cfg.OnFailure = func(err error) { reported <- err }
		l, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		logtest.Fill(t, l, 1, 40, 1, 300)
		var e raft.Log
		if err := l.GetLog(2, &e); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour) // virtual: a read that has ended does not hang
		if l.Err() != nil {
			t.Fatalf("an idle log was taken for hung: %v", l.Err())
		}
		hang := make(chan struct{})
		files.hang.Store(&hang)
		began := time.Now()
		read := make(chan error, 1)
		go func() { read <- l.GetLog(2, &e) }()
		if err := <-reported; !errors.Is(err, ErrStalled) || time.Since(began) != cfg.StallTimeout {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
		close(hang)
		if err := <-read; err != nil {
			t.Errorf("the read returned %v", err)
		}
		if err := l.StoreLog(logtest.Entry(41, 1, 10)); !errors.Is(err, ErrStalled) {
			t.Errorf("a later store returned %v", err)
		}
		_ = l.Close() // closing a failed log may fail
	})
}

// TestAStoppedProcessIsNoHungDisk: the process is paused again and again during one operation,
// for longer than the stall timeout in total.
func TestAStoppedProcessIsNoHungDisk(t *testing.T) {
	if !paused.InChild(t) {
		return
	}
	cfg := testConfig(t.TempDir())
	cfg.StallTimeout = time.Second
	l := mustOpen(t, cfg)
	end := l.watch()
	paused.Starve(t)
	end()
	if err := l.Err(); err != nil {
		t.Errorf("the pauses were taken for a hung disk: %v", err)
	}
	logtest.MustClose(t, l)
}

// hookedLibrary runs its hook before each write.
type hookedLibrary struct {
	library
	before func()
}

func (h hookedLibrary) WriteBatch(b *wal.Batch) error {
	h.before()
	return h.library.WriteBatch(b)
}

func TestDirectoryInUse(t *testing.T) {
	cfg := testConfig(t.TempDir())
	l := mustOpen(t, cfg)
	_, err := Open(cfg)
	if !errors.Is(err, ErrInUse) || !strings.Contains(err.Error(), fmt.Sprint(os.Getpid())) {
		t.Fatalf("second open: %v", err)
	}
	logtest.MustClose(t, l)
	logtest.MustClose(t, mustOpen(t, cfg))
}

// TestHeldLockIsWaitedFor: Open waits for the lock, because a killed process releases it a moment
// later.
func TestHeldLockIsWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := testConfig(t.TempDir())
		held, err := logfile.LockDir(filepath.Join(cfg.Dir, logfile.LockName), 0)
		if err != nil {
			t.Fatal(err)
		}
		cfg.LockWait = 3 * time.Second
		began := time.Now()
		if _, err := Open(cfg); !errors.Is(err, ErrInUse) || time.Since(began) < cfg.LockWait || time.Since(began) > 2*cfg.LockWait {
			t.Fatalf("after %v: %v", time.Since(began), err)
		}
		time.AfterFunc(time.Second, func() { held.Close() })
		l, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		logtest.MustClose(t, l)
	})
}
