package wal

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
)

// TestReadersWhileTheLogChanges reads at random while the log is appended to, trimmed, cut and
// emptied. Each read returns an entry that was stored under that index, or ErrLogNotFound.
func TestReadersWhileTheLogChanges(t *testing.T) {
	cfg := testConfig(t.TempDir())
	cfg.Files, cfg.RingBytes = logtest.QuickFiles{}, 4<<10
	l := mustOpen(t, cfg)
	var last, term atomic.Uint64
	term.Store(1)
	stop := make(chan struct{})
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			var e raft.Log
			for {
				select {
				case <-stop:
					return
				default:
				}
				end := last.Load()
				index := end - rand.Uint64N(min(end, 120)+1)
				err := l.GetLog(index, &e)
				if errors.Is(err, raft.ErrLogNotFound) {
					continue
				}
				if err == nil && e.Type == raft.LogNoop {
					continue // the placeholder for the entry before the log's beginning
				}
				if err == nil {
					err = logtest.SameEntry(&e, logtest.Entry(index, e.Term, int(200+e.Term%50)))
				}
				if err == nil && e.Term > term.Load() {
					err = fmt.Errorf("entry %d of term %d, which is yet to come", index, e.Term)
				}
				if err != nil {
					t.Errorf("entry %d: %v", index, err)
					return
				}
			}
		})
	}
	change := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	next := uint64(1)
	for round := range uint64(300) {
		tm := term.Load()
		n := rand.Uint64N(12) + 1
		logtest.MustStore(t, l, logtest.Entries(next, next+n-1, tm, int(200+tm%50))...)
		next += n
		last.Store(next - 1)
		switch {
		case round%100 == 99: // a snapshot is installed
			term.Add(1)
			l.SetApplied(next + 10)
			l.Installed(next+10, tm)
			first, err := l.FirstIndex()
			change(err)
			change(l.DeleteRange(first, next-1))
			next += 11
		case round%7 == 0 && n > 2: // a conflict
			term.Add(1)
			change(l.DeleteRange(next-n/2, next-1))
			next -= n / 2
		case round%11 == 0 && next > 200: // compaction
			l.SetApplied(next - 100)
			l.SetFloor(next - 110)
			first, err := l.FirstIndex()
			change(err)
			change(l.DeleteRange(first, next-100))
		}
	}
	close(stop)
	readers.Wait()
	if err := l.Err(); err != nil {
		t.Fatal(err)
	}
	logtest.MustClose(t, l)
	r, err := Inspect(cfg.Dir)
	change(err)
	rep, err := r.Verify(nil)
	if err != nil || len(rep.Damage) > 0 || rep.Torn != nil {
		t.Fatalf("verify: %+v, %v", rep, err)
	}
}

// TestFreshEntriesAreReadFromMemory: no file is opened or read for them.
func TestFreshEntriesAreReadFromMemory(t *testing.T) {
	cfg := testConfig(t.TempDir())
	cfg.RingBytes = 10 * (300 + entryOverhead)
	l := mustOpen(t, cfg)
	stored := logtest.Entries(1, 40, 1, 300)
	logtest.MustStore(t, l, stored...)
	if st := l.Stats(); st.RingEntries != 10 || st.RingBytes > cfg.RingBytes {
		t.Fatalf("ring holds %d entries of %d bytes", st.RingEntries, st.RingBytes)
	}
	var e raft.Log
	for i := uint64(31); i <= 40; i++ {
		if !l.ring.get(i, &e) {
			t.Fatalf("entry %d is not in memory", i)
		}
		if &e.Data[0] != &stored[i-1].Data[0] {
			t.Fatalf("entry %d was copied", i)
		}
	}
	if l.ring.get(30, &e) {
		t.Fatal("entry 30 is beyond the ring's bytes")
	}
	if n := testing.AllocsPerRun(100, func() { _ = l.GetLog(40, &e) }); n != 0 {
		t.Fatalf("a read from memory allocates %v times", n)
	}
	// An entry that is larger than the whole ring must not corrupt the ring.
	logtest.MustStore(t, l, logtest.Entry(41, 1, 10_000))
	logtest.MustStore(t, l, logtest.Entry(42, 1, 300))
	for i := uint64(1); i <= 42; i++ {
		if err := l.GetLog(i, &e); err != nil || e.Index != i {
			t.Fatalf("entry %d: %+v, %v", i, e.Index, err)
		}
	}
}

// TestOneSyncPerGroup: as long as no segment ends, a group costs one sync, and
// one write of the mark.
func TestOneSyncPerGroup(t *testing.T) {
	files := newCountingFiles()
	cfg := testConfig(t.TempDir())
	cfg.Files, cfg.SegmentSize = files, 1<<20
	l := mustOpen(t, cfg)
	files.take()
	for i := uint64(1); i < 50; i += 5 {
		logtest.MustStore(t, l, logtest.Entries(i, i+4, 1, 300)...)
		if got := files.take(); got["sync"] != 1 || got["write"] != 1 || len(got) != 2 {
			t.Fatalf("a group took %v", got)
		}
	}
}

// TestSequentialColdReaderIndexesOnce: each finished segment is opened and indexed once.
func TestSequentialColdReaderIndexesOnce(t *testing.T) {
	cfg := sampleLog(t)
	opened := &openCounter{Files: logfile.OS{}}
	cfg.Files = opened
	l := mustOpen(t, cfg)
	opened.n.Store(0)
	segments := int64(l.Stats().Segments)
	logtest.WantEntries(t, l, 1, 120, 1, 300)
	if got := opened.n.Load(); got != segments-1 {
		t.Fatalf("%d files were opened to read %d segments", got, segments)
	}
	if n := len(l.cold.items); n > coldSegments {
		t.Fatalf("%d segments are kept", n)
	}
}

type openCounter struct {
	Files
	n atomic.Int64
}

func (c *openCounter) Open(name string, flag int) (File, error) {
	c.n.Add(1)
	return c.Files.Open(name, flag)
}

func TestColdCacheIsBounded(t *testing.T) {
	cfg := testConfig(t.TempDir())
	cfg.Files = logtest.QuickFiles{}
	l := mustOpen(t, cfg)
	logtest.Fill(t, l, 1, 600, 1, 300)
	for range 3 {
		logtest.WantEntries(t, l, 1, 600, 1, 300)
	}
	if n := len(l.cold.items); n != coldSegments {
		t.Fatalf("%d segments are kept, want %d", n, coldSegments)
	}
}

// TestNobodyWaitsForAnIndex: a reader hangs while it indexes a segment that leaves the cache.
// Neither the removal nor appends nor other readers wait for it, and the file that it opened is
// closed.
func TestNobodyWaitsForAnIndex(t *testing.T) {
	for name, leave := range map[string]func(*testing.T, *Log){
		"let go": func(t *testing.T, l *Log) {
			l.SetFloor(100)
			if err := l.DeleteRange(1, 99); err != nil {
				t.Fatal(err)
			}
			waitTrim(t, l)
		},
		"pushed out": func(t *testing.T, l *Log) { logtest.Fill(t, l, 241, 480, 1, 300) },
	} {
		t.Run(name, func(t *testing.T) {
			cfg := testConfig(t.TempDir())
			cfg.Files = logtest.QuickFiles{}
			l := mustOpen(t, cfg)
			logtest.Fill(t, l, 1, 240, 1, 300)
			s := *l.segs[0]
			indexing, release, done := make(chan *handle), make(chan struct{}), make(chan struct{})
			go func() {
				defer close(done)
				c, err := l.cold.get(s.id, s.first, func(c *coldSegment) error {
					err := l.index(c, s.last, s.size)
					select {
					case indexing <- c.file:
					case <-release:
					}
					<-release
					return err
				})
				if err == nil {
					c.file.giveUp()
				}
			}()
			file := <-indexing
			hung := time.AfterFunc(time.Minute, func() { close(release) })
			leave(t, l)
			last := l.last
			logtest.Fill(t, l, last+1, last+60, 1, 300)
			logtest.WantEntries(t, l, l.first, last+60, 1, 300)
			if hung.Stop() {
				close(release)
			} else {
				t.Error("all waited for the reader")
			}
			<-done
			if n := file.users.Load(); n != 0 {
				t.Errorf("the file has %d users", n)
			}
		})
	}
}

func TestBytesBefore(t *testing.T) {
	l := mustOpen(t, sampleLog(t))
	one := logfile.DiskSize(300)
	for _, index := range []uint64{1, 2, 13, 25, 60, 119, 120, 121, 500} {
		want := int64(min(index, 121)-1) * one
		if got := l.BytesBefore(index); got < want-2 || got > want+2 {
			t.Errorf("BytesBefore(%d) = %d, want %d", index, got, want)
		}
		if got := l.BytesSince(index) + l.BytesBefore(index); got != l.Bytes() {
			t.Errorf("before and since %d are %d, all is %d", index, got, l.Bytes())
		}
	}
}
