package wal

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
)

// TestRemovalHoldsUpNoAppend: a trim hangs at each step after the manifest's sync. Appends go on,
// including those that end a segment.
func TestRemovalHoldsUpNoAppend(t *testing.T) {
	for _, op := range []string{"remove", "syncdir"} {
		t.Run(op, func(t *testing.T) {
			cfg := testConfig(t.TempDir())
			hanging, release := make(chan struct{}, 1), make(chan struct{})
			armed := false
			removing := false
			cfg.Files = &logtest.HookedFiles{Files: logfile.OS{}, Before: func(got, _ string) error {
				if !armed {
					return nil
				}
				removing = removing || got == "remove"
				if got == op && removing {
					armed = false // hang only once
					hanging <- struct{}{}
					<-release
				}
				return nil
			}}
			l := mustOpen(t, cfg)
			logtest.Fill(t, l, 1, 120, 1, 300)
			armed = true
			l.SetApplied(120)
			l.SetFloor(100)
			if err := l.DeleteRange(1, 99); err != nil {
				t.Fatal(err)
			}
			<-hanging
			logtest.Fill(t, l, 121, 240, 1, 300)
			logtest.WantEntries(t, l, 100, 240, 1, 300)
			close(release)
			waitTrim(t, l)
			var onDisk int64
			for _, s := range logtest.SegmentFiles(t, cfg.Dir) {
				onDisk += int64(len(logtest.ReadFile(t, s)))
			}
			if st := l.Stats(); st.Bytes != onDisk || onDisk > 141*logfile.DiskSize(300)+smallSegments {
				t.Errorf("%d bytes after the removal, the log says %d", onDisk, st.Bytes)
			}
		})
	}
}

// TestLibraryIsOpenedAnewBesideNoRemoval: the library lists the directory, so no file may vanish
// meanwhile. The append does not wait for the trim; a later append reopens the library.
func TestLibraryIsOpenedAnewBesideNoRemoval(t *testing.T) {
	hanging, released := make(chan struct{}, 120), make(chan struct{})
	cfg := testConfig(t.TempDir())
	cfg.Files = &logtest.HookedFiles{Files: logfile.OS{}, Before: func(op, name string) error {
		if op == "remove" && strings.Contains(name, logfile.SegmentsDir+"/") {
			hanging <- struct{}{}
			<-released
		}
		return nil
	}}
	l := mustOpen(t, cfg)
	release := sync.OnceFunc(func() { close(released) })
	t.Cleanup(release)
	logtest.Fill(t, l, 1, 120, 1, 300)
	l.SetApplied(120)
	l.SetFloor(100)
	if err := l.DeleteRange(1, 99); err != nil {
		t.Fatal(err)
	}
	<-hanging
	was := l.lib
	l.rolls = reopenAfter
	logtest.Fill(t, l, 121, 140, 1, 300)
	if l.lib != was {
		t.Error("the library was opened anew while a segment was being removed")
	}
	release()
	waitTrim(t, l)
	logtest.Fill(t, l, 141, 160, 1, 300)
	if l.lib == was || l.rolls >= reopenAfter {
		t.Error("the library was not opened anew afterwards")
	}
	logtest.WantEntries(t, l, 100, 160, 1, 300)
}

// leftAfterRemoval compacts the entries below an index. It returns how many of their segments are
// left once all goroutines wait for the virtual clock.
func leftAfterRemoval(t *testing.T, l *Log, below uint64) int {
	t.Helper()
	l.SetFloor(below)
	if err := l.DeleteRange(1, below-1); err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	return len(logtest.SegmentFiles(t, l.cfg.Dir)) - l.Stats().Segments
}

// TestRemovalRests: a trim pauses after each segment, but only while the log is storing. A pause
// blocks neither a cut, nor a reopen of the library, nor Close.
func TestRemovalRests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, err := Open(testConfig(t.TempDir()))
		if err != nil {
			t.Fatal(err)
		}
		logtest.Fill(t, l, 1, 240, 1, 300)
		l.SetApplied(200)
		time.Sleep(busyAfterStore)
		if left := leftAfterRemoval(t, l, 60); left != 0 {
			t.Errorf("%d segments are left with nothing to store", left)
		}
		logtest.Fill(t, l, 241, 242, 1, 300)
		if left := leftAfterRemoval(t, l, 120); left == 0 {
			t.Error("all segments were removed at once beside a store")
		}
		was := l.lib
		l.rolls = reopenAfter
		logtest.Fill(t, l, 243, 250, 1, 300)
		if l.lib == was {
			t.Error("the library was not opened anew while the removal rests")
		}
		if err := l.DeleteRange(230, 250); err != nil {
			t.Error(err)
		}
		logtest.WantEntries(t, l, 120, 229, 1, 300)
		time.Sleep(busyAfterStore)
		if left := leftAfterRemoval(t, l, 120); left != 0 {
			t.Errorf("%d segments are left after the rests", left)
		}
		logtest.Fill(t, l, 230, 240, 1, 300)
		if left := leftAfterRemoval(t, l, 180); left == 0 {
			t.Error("all segments were removed at once beside a store")
		}
		segments, began := l.Stats().Segments, time.Now()
		logtest.MustClose(t, l)
		if left := len(logtest.SegmentFiles(t, l.cfg.Dir)) - segments; left != 0 || time.Since(began) > 0 {
			t.Errorf("Close took %s and left %d segments", time.Since(began), left)
		}
	})
}

// TestWhatIsLetGoLiesBefore: a trimmed file counts as lying before every index until it is
// removed. So a caller that needs space sees it coming, and trims no more.
func TestWhatIsLetGoLiesBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, err := Open(testConfig(t.TempDir()))
		if err != nil {
			t.Fatal(err)
		}
		logtest.Fill(t, l, 1, 240, 1, 300)
		since := l.BytesSince(200)
		check := func(when string) {
			t.Helper()
			var onDisk, inLog int64
			for _, s := range logtest.SegmentFiles(t, l.cfg.Dir) {
				onDisk += int64(len(logtest.ReadFile(t, s)))
			}
			for _, s := range l.segs {
				inLog += s.size
			}
			if l.Bytes() != onDisk || l.BytesBefore(0) != onDisk-inLog || l.BytesSince(200) != since {
				t.Errorf("%s: %d bytes on disk and %d in the log, it says %d, and %d before it; %d since entry 200, want %d",
					when, onDisk, inLog, l.Bytes(), l.BytesBefore(0), l.BytesSince(200), since)
			}
		}
		if left := leftAfterRemoval(t, l, 120); left == 0 {
			t.Error("all segments were removed at once beside a store")
		}
		check("beside a store")
		time.Sleep(busyAfterStore)
		synctest.Wait()
		check("after the rests")
		logtest.MustClose(t, l)
	})
}

// TestResetTakesWhatARemovalLeft: after its pause the trim must remove nothing, because the new
// log may have a segment of the same name.
func TestResetTakesWhatARemovalLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, err := Open(testConfig(t.TempDir()))
		if err != nil {
			t.Fatal(err)
		}
		logtest.Fill(t, l, 1, 240, 1, 300)
		l.SetApplied(240)
		if left := leftAfterRemoval(t, l, 120); left == 0 {
			t.Error("all segments were removed at once beside a store")
		}
		l.Installed(96, 2) // the new segment gets the name of one that awaits removal
		if err := l.DeleteRange(1, 240); err != nil {
			t.Error(err)
		}
		logtest.Fill(t, l, 97, 120, 2, 300)
		time.Sleep(busyAfterStore)
		if err := l.Err(); err != nil || l.Bytes() != 24*logfile.DiskSize(300) {
			t.Errorf("%d bytes, %v", l.Bytes(), err)
		}
		logtest.WantEntries(t, l, 97, 120, 2, 300)
		logtest.MustClose(t, l)
	})
}

// evictions records the files that are evicted from the page cache.
type evictions struct {
	Files
	mu   sync.Mutex
	told []string
}

func (f *evictions) Evict(name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.told = append(f.told, name)
}

// TestWhatWasReadLeavesThePageCache: each finished segment is evicted once, except those that were
// read before the start.
func TestWhatWasReadLeavesThePageCache(t *testing.T) {
	cfg := testConfig(t.TempDir())
	files := &evictions{Files: logfile.OS{}}
	cfg.Files = files
	l := mustOpen(t, cfg)
	logtest.Fill(t, l, 1, 200, 1, 300)
	var want []string
	for _, s := range l.segs[:len(l.segs)-1] {
		if s.first >= 50 {
			want = append(want, l.p.Segment(s.first))
		}
	}
	logtest.MustClose(t, l)
	l.uncached = 0
	for _, read := range []uint64{l.segs[slices.IndexFunc(l.segs, func(s *segment) bool { return s.first >= 50 })].first, 120, 100, 201} {
		l.SetRead(read)
		l.uncache(0)
	}
	if !slices.Equal(files.told, want) || len(want) < 3 {
		t.Errorf("forgotten: %q, want %q", files.told, want)
	}
	l.uncached, files.told = 1, nil
	l.uncache(3 * smallSegments)
	if len(files.told) == 0 || len(files.told) > len(l.segs)-3 {
		t.Errorf("%d of %d segments are forgotten, and three are to stay", len(files.told), len(l.segs))
	}
}
