package wal

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
)

// unmarked returns the contents of all files except the mark, which each Open writes.
func unmarked(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := logtest.Contents(t, dir)
	delete(files, "/"+logfile.MarkName)
	return files
}

// TestEachLookOfAnOpen fails each read of an Open in turn. The cause is either a damaged file or
// an error of the system. Only the mark may change.
func TestEachLookOfAnOpen(t *testing.T) {
	cfg := sampleLog(t)
	before := unmarked(t, cfg.Dir)
	logtest.EachFailedRead(t, cfg.Dir, func(t *testing.T, files *logtest.FailingReads) error {
		cfg := cfg
		cfg.Files = files
		l, err := Open(cfg)
		if err == nil {
			err = l.Close()
		}
		if diff := cmp.Diff(before, unmarked(t, cfg.Dir)); diff != "" {
			t.Fatalf("with look %d the directory was changed: %s", files.Nth, diff)
		}
		return err
	})
	l := mustOpen(t, cfg)
	logtest.WantEntries(t, l, 1, 120, 1, 300)
}

// TestEachLookOfAColdRead: a read of an old entry that fails makes the log fail.
func TestEachLookOfAColdRead(t *testing.T) {
	cfg := sampleLog(t)
	logtest.EachFailedRead(t, cfg.Dir, func(t *testing.T, files *logtest.FailingReads) error {
		cfg := cfg
		nth := files.Nth
		files.Nth, cfg.Files = 0, files
		l := mustOpen(t, cfg)
		files.Reads, files.Nth = 0, nth
		for index := uint64(1); index < 60; index += 20 {
			if err := l.GetLog(index, new(raft.Log)); err != nil {
				if !errors.Is(l.Err(), err) {
					t.Errorf("the log goes on after %v", err)
				}
				_ = l.Close() // closing a failed log may fail
				return err
			}
		}
		files.Nth = 0
		return l.Close()
	})
}
