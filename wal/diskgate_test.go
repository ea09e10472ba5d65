package wal

import (
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
)

// TestReadersTakeTurnsAtTheDisk: readers take turns only while the log is storing. They never wait
// long, even if another reader hangs or the log is closed.
func TestReadersTakeTurnsAtTheDisk(t *testing.T) {
	const long = 10 * time.Millisecond
	stored := func(d *diskGate) { d.beginStore(); d.endStore() }
	for name, c := range map[string]struct {
		writer func(*diskGate)
		first  time.Duration // how long the first reader takes
		closed time.Duration // when the log is closed
		want   time.Duration // how long the second reader must wait
	}{
		"nothing is stored":     {func(*diskGate) {}, long, time.Hour, 0},
		"a store runs":          {(*diskGate).beginStore, long, time.Hour, long + long/2},
		"a store has ended":     {stored, long, time.Hour, long + long/2},
		"it has ended long ago": {func(d *diskGate) { stored(d); time.Sleep(busyAfterStore) }, long, time.Hour, 0},
		"the other one hangs":   {(*diskGate).beginStore, time.Minute, time.Hour, maxTurn},
		"the log is closed":     {(*diskGate).beginStore, long, long / 2, long / 2},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				stop := make(chan struct{})
				d := &diskGate{stop: stop, turn: make(chan struct{}, 1)}
				c.writer(d)
				var other sync.WaitGroup
				defer other.Wait()
				other.Go(func() { d.read(func() { time.Sleep(c.first) }) })
				synctest.Wait()
				time.AfterFunc(c.closed, func() { close(stop) })
				began := time.Now()
				d.read(func() {
					if waited := time.Since(began); waited != c.want {
						t.Errorf("waited %s, want %s", waited, c.want)
					}
				})
			})
		})
	}
}

// uncachedFiles pretends that the first segment is not in the page cache. Its reads can hang.
type uncachedFiles struct {
	logfile.OS
	none *os.File // empty
	hang atomic.Pointer[chan struct{}]
}

func (u *uncachedFiles) Open(name string, flag int) (File, error) {
	f, err := u.OS.Open(name, flag)
	if err != nil || !strings.HasSuffix(name, logfile.SegmentName(1)) {
		return logtest.QuickFile{File: f}, err // this file cannot report what is cached
	}
	return uncachedFile{f, u}, nil
}

type uncachedFile struct {
	File
	of *uncachedFiles
}

func (f uncachedFile) Fd() uintptr { return f.of.none.Fd() }

func (f uncachedFile) ReadAt(b []byte, off int64) (int, error) {
	if hang := f.of.hang.Load(); hang != nil {
		<-*hang
	}
	return f.File.ReadAt(b, off)
}

// TestReadersAtTheDiskHoldUpNoOthers: one reader per processor hangs at the disk, and a read from
// the page cache still succeeds.
func TestReadersAtTheDiskHoldUpNoOthers(t *testing.T) {
	none, err := os.Create(t.TempDir() + "/none")
	if err != nil {
		t.Fatal(err)
	}
	defer none.Close()
	if _, known := logfile.ReadCached(uncachedFile{of: &uncachedFiles{none: none}}, make([]byte, 1), 0); !known {
		t.Skip("the file system of TMPDIR does not tell what the page cache has (tmpfs does not): all is read as if it were there")
	}
	synctest.Test(t, func(t *testing.T) {
		files := &uncachedFiles{none: none}
		cfg := testConfig(t.TempDir())
		cfg.Files = files
		l, err := Open(cfg)
		if err != nil {
			t.Fatal(err)
		}
		logtest.Fill(t, l, 1, 60, 1, 300)
		logtest.WantEntries(t, l, 1, 60, 1, 300)
		time.Sleep(busyAfterStore) // the log goes idle, so readers need not take turns
		hang := make(chan struct{})
		files.hang.Store(&hang)
		read := func(index uint64) chan error {
			done := make(chan error, 1)
			go func() { done <- l.GetLog(index, new(raft.Log)) }()
			return done
		}
		var hanging []chan error
		for range runtime.GOMAXPROCS(0) {
			hanging = append(hanging, read(2))
		}
		synctest.Wait()
		other := read(40)
		synctest.Wait()
		if len(other) == 0 {
			t.Error("a read from the page cache waits for those at the disk")
		}
		close(hang)
		for _, done := range append(hanging, other) {
			if err := <-done; err != nil {
				t.Error(err)
			}
		}
		logtest.MustClose(t, l)
	})
}
