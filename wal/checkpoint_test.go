package wal

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"forebay/internal/base/checkpoint"
	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
)

// withCheckpoints returns the entries from to to, of which those at the given indexes are checkpoints.
func withCheckpoints(from, to uint64, at ...uint64) []*raft.Log {
	logs := logtest.Entries(from, to, 1, 10)
	for _, index := range at {
		logs[index-from].Extensions = []byte(checkpoint.Extension)
	}
	return logs
}

func wantSegments(t *testing.T, dir string, want ...uint64) {
	t.Helper()
	var got []uint64
	for _, path := range logtest.SegmentFiles(t, dir) {
		first, _ := logfile.ParseSegment(filepath.Base(path))
		got = append(got, first)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("segments: %s", diff)
	}
}

func TestCheckpointStartsASegment(t *testing.T) {
	cfg := testConfig(t.TempDir())
	l := mustOpen(t, cfg)
	logs := withCheckpoints(1, 9, 1, 3, 4, 7, 9)
	logtest.MustStore(t, l, logs[:6]...)
	logtest.MustStore(t, l, logs[6:]...)
	wantSegments(t, cfg.Dir, 1, 3, 4, 7, 9)

	if err := l.DeleteRange(9, 9); err != nil { // a conflict removes the checkpoint
		t.Fatal(err)
	}
	wantSegments(t, cfg.Dir, 1, 3, 4, 7)
	logtest.MustStore(t, l, logs[8])

	l.SetApplied(9)
	l.SetFloor(4)
	if err := l.DeleteRange(1, 3); err != nil {
		t.Fatal(err)
	}
	waitTrim(t, l)
	logtest.MustClose(t, l)
	cfg.SnapshotIndex, cfg.SnapshotTerm = 4, 1
	l = mustOpen(t, cfg)
	wantSegments(t, cfg.Dir, 4, 7, 9)
	for _, want := range logs[3:] {
		var got raft.Log
		if err := errors.Join(l.GetLog(want.Index, &got), logtest.SameEntry(&got, want)); err != nil {
			t.Error(err)
		}
	}
}

func TestCheckpointWhoseSegmentCannotBeCreated(t *testing.T) {
	for cause, stored := range map[syscall.Errno]bool{syscall.ENOSPC: true, syscall.EIO: false} {
		cfg := testConfig(t.TempDir())
		cfg.Files = &logtest.HookedFiles{Files: logfile.OS{}, Before: func(op, name string) error {
			if op == "create" && filepath.Base(name) == logfile.SegmentName(3) {
				return cause
			}
			return nil
		}}
		l := mustOpen(t, cfg)
		if err := l.StoreLogs(withCheckpoints(1, 4, 3)); (err == nil) != stored || (l.Err() == nil) != stored {
			t.Errorf("%v: the store returned %v, and the log's failure is %v", cause, err, l.Err())
		}
		wantSegments(t, cfg.Dir, 1)
	}
}
