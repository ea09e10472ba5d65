package wal

import (
	"errors"
	"io"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
)

// FuzzOpen damages a random place in a random file of a log. Open and the reader must never panic
// or return a wrong entry.
func FuzzOpen(f *testing.F) {
	cfg := testConfig(f.TempDir())
	cfg.Files = logtest.QuickFiles{}
	l, err := Open(cfg)
	if err != nil {
		f.Fatal(err)
	}
	logtest.Fill(f, l, 1, 40, 1, 300)
	logtest.MustClose(f, l)
	for i := range uint8(8) {
		f.Add(i, uint32(i)*157, []byte{i, 0xff}, uint16(i)*3)
	}
	f.Fuzz(func(t *testing.T, which uint8, at uint32, put []byte, cut uint16) {
		cfg := cfg
		cfg.Dir = logtest.CopyDir(t, cfg.Dir)
		paths := append(logtest.SegmentFiles(t, cfg.Dir), logfile.PathsOf(cfg.Dir).Mark, logfile.PathsOf(cfg.Dir).Manifest)
		path := paths[int(which)%len(paths)]
		b := logtest.ReadFile(t, path)
		at %= uint32(len(b) + 1)
		copy(b[at:], put)
		b = b[:len(b)-int(cut)%(len(b)+1)]
		logtest.PutFile(t, path, b)
		r, err := Inspect(cfg.Dir)
		if err == nil {
			if _, err := r.Verify(nil); err != nil {
				t.Fatalf("verify gave up: %v", err)
			}
		}
		l, err := Open(cfg)
		if err != nil {
			var damage *CorruptError
			var newer *VersionError
			if !errors.As(err, &damage) && !errors.As(err, &newer) {
				t.Fatalf("open: %v", err)
			}
			return
		}
		defer logtest.MustClose(t, l)
		last, _ := l.LastIndex()
		if last > 40 {
			t.Fatalf("log ends with %d", last)
		}
		var e raft.Log
		for i := uint64(1); i <= last; i++ {
			if err := l.GetLog(i, &e); err != nil {
				t.Fatalf("entry %d: %v", i, err)
			}
			if err := logtest.SameEntry(&e, logtest.Entry(i, 1, 300)); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// TestUnreadableSector: a sector that the system cannot read counts as damage. The error includes
// the cause.
func TestUnreadableSector(t *testing.T) {
	cfg := sampleLog(t)
	cfg.SnapshotIndex, cfg.SnapshotTerm = 100, 1
	l := mustOpen(t, cfg)
	l.files = unreadableFiles{logfile.OS{}}
	var e raft.Log
	var damage *CorruptError
	if err := l.GetLog(20, &e); !errors.As(err, &damage) || !errors.Is(err, syscall.EIO) {
		t.Fatalf("got %v", err)
	}
}

type unreadableFiles struct{ Files }

func (u unreadableFiles) Open(name string, flag int) (File, error) {
	f, err := u.Files.Open(name, flag)
	return unreadableFile{f}, err
}

type unreadableFile struct{ File }

func (unreadableFile) ReadAt([]byte, int64) (int, error) { return 0, syscall.EIO }

var _ io.ReaderAt = unreadableFile{}
