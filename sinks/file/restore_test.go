package file

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/sinktest"
)

// A restore with `rm out/*; cp night/* out/` keeps the directory, the lock file and the temporary
// file. The test restores at several moments of a batch. The sink must never write a new cursor
// that hides the missing batches.
func TestVisibleFilesPutBackDuringABatch(t *testing.T) {
	t.Parallel()
	for kind, c := range map[string]struct {
		cfg     Config
		records int
	}{"one file": {Config{}, 3}, "no file": {Config{}, 0}, "split": {splitConfig(), 3}} {
		for _, moment := range []string{"read", "settle", "done"} {
			t.Run(kind+" "+moment, func(t *testing.T) {
				t.Parallel()
				cfg, night := c.cfg, t.TempDir()
				cfg.Dir = t.TempDir()
				s := opened(t, cfg, deliveredBelow(1, 1))
				advanced(t, s, 1, 1)
				must(t, os.CopyFS(night, os.DirFS(cfg.Dir)))
				remove(t, night, ".*")
				advanced(t, s, 1, 2)
				at := func(now string) {
					if now != moment {
						return
					}
					visible, err := filepath.Glob(filepath.Join(cfg.Dir, "[^.]*"))
					must(t, err)
					for _, path := range visible {
						must(t, os.RemoveAll(path))
					}
					must(t, os.CopyFS(cfg.Dir, os.DirFS(night)))
				}
				b, next := sinktest.NewBatch(1, 3, sinktest.Records(300, c.records)), uint64(3)
				read := b.Read
				b.Read = func(ctx context.Context, fn func(*record.Record) error) error {
					defer at("read")
					return read(ctx, fn)
				}
				err := s.Deliver(t.Context(), b, func(context.Context, []record.Refusal) error {
					if moment == "read" {
						t.Error("settled after the restore: an at-most-once sink loses the batch")
					}
					at("settle")
					return nil
				})
				if (err == nil) != (moment == "done") {
					t.Errorf("delivering: %v", err)
				}
				if err == nil {
					at("done")
					next++
					err = s.Advanced(t.Context(), record.BatchID{Seq: next}, record.BatchID{Seq: 1})
				}
				var again interface{ Reopens() bool }
				if !errors.As(err, &again) {
					t.Errorf("got %v, want the directory to be opened again", err)
				}
				closeSink(t, s)
				var lacks *sinks.LacksError
				if err := s.Open(t.Context(), deliveredBelow(1, next)); !errors.As(err, &lacks) || lacks.From.Seq != 2 {
					t.Errorf("got %v, want the batches from 2 on to be missing", err)
				}
			})
		}
	}
}

// beforeCreate calls a function before each file is created.
type beforeCreate struct {
	fsys
	call func()
}

func (f beforeCreate) Create(path string) (file, error) {
	f.call()
	return f.fsys.Create(path)
}

// The restore comes while the new cursor is written and synced under its temporary name.
func TestPutBackWhileTheCursorIsWritten(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := opened(t, Config{Dir: dir}, deliveredBelow(1, 1))
	advanced(t, s, 1, 1)
	deliver(t, s, 1, 2, nil)
	cursor, old := filepath.Join(dir, "cursor-0"), "0-00000000000000000001\n"
	s.dir.fs = beforeCreate{s.dir.fs, func() { _ = os.WriteFile(cursor, []byte(old), 0o600) }}
	var again interface{ Reopens() bool }
	if err := s.Advanced(t.Context(), record.BatchID{Seq: 3}, record.BatchID{Seq: 1}); !errors.As(err, &again) {
		t.Errorf("got %v, want the directory to be opened again", err)
	}
	if got, err := os.ReadFile(cursor); err != nil || string(got) != old {
		t.Errorf("the cursor is %q, %v", got, err)
	}
}

// fullDisk cannot make a lock file.
type fullDisk struct{ fsys }

func (fullDisk) OpenLane(string) (laneFile, error) { return nil, syscall.ENOSPC }

// The lock file of an emptied directory cannot be made at first. A later check makes it.
func TestEmptiedOnAFullDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := opened(t, Config{Dir: dir}, deliveredBelow(1, 1))
	advanced(t, s, 1, 1)
	remove(t, dir, "*")
	s.dir.fs = fullDisk{s.dir.fs}
	for range 2 {
		if err := s.Watch(t.Context()); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("got %v, want %v", err, syscall.ENOSPC)
		}
	}
	s.dir.fs = osFS{}
	advanced(t, s, 1, 2)
	closeSink(t, s)
	closeSink(t, opened(t, Config{Dir: dir}, deliveredBelow(2, 3)))
}
