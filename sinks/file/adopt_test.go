package file

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/sinktest"
)

// textAt returns positions of two pages.
func (w *world) textAt(next uint64) string {
	if !w.positions {
		return ""
	}
	return strings.Repeat(fmt.Sprint(next%10), slotPageBytes)
}

// adopt fences the lane, and opens it far ahead. It returns the mark that it found.
func (w *world) adopt() (sinks.Mark, error) {
	s, err := New(Config{Dir: "/out", HideState: w.hide})
	must(w.t, err)
	s.dir.fs = w.disk
	m, err := s.Fence(w.t.Context(), sinktest.Identity(1000, 0))
	if err != nil {
		return m, err
	}
	if m.Next > 0 && m.Positions != w.textAt(m.Next) {
		w.t.Fatalf("the mark before batch %d has the positions %.10q", m.Next, m.Positions)
	}
	id := newestCut(sinktest.Identity(1000, 1000), 999)
	id.Positions = w.textAt(1000)
	defer closeSink(w.t, s)
	return m, s.Open(w.t.Context(), id)
}

// tookBelow expects the consumer to get the records of exactly the batches below next.
func (w *world) tookBelow(next uint64) {
	w.t.Helper()
	w.consume()
	missing := 0
	for seq := uint64(1); seq < next; seq++ {
		missing += len(recordsOf(seq))
	}
	for _, content := range w.taken {
		missing -= strings.Count(string(content), "\n")
	}
	if missing != 0 {
		w.t.Fatalf("the next batch is %d, and the consumer took %v", next, slices.Sorted(maps.Keys(w.taken)))
	}
}

// The power fails at each step of a delivery, and of the adoption that follows it.
func TestAdoptionAfterEveryStep(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // see TestEveryStep
	for _, split := range []bool{false, true} {
		for _, c := range []cut{keepAll, dropAll, keepNames, keepContents} {
			t.Run(fmt.Sprintf("split and nested %v, %v", split, c), func(t *testing.T) {
				for k := 0; adoptAfterStep(t, k, c, split); {
					k++
				}
			})
		}
	}
}

// adoptAfterStep returns false if there is no step k.
func adoptAfterStep(t *testing.T, k int, c cut, split bool) bool {
	w := &world{t: t, disk: newMemDisk(), done: 1, until: 1, taken: map[string][]byte{}, positions: true}
	w.hide, w.split = split, func(uint64) bool { return split }
	must(t, w.run())
	w.until, w.disk.left, w.disk.crash = empty, k, true
	if w.run() == nil {
		_, _ = w.adopt() // it may meet the crash
	}
	crashed := w.disk.dead
	w.disk.restart(c)
	m, err := w.adopt()
	if err != nil || m.Next < w.done {
		t.Fatalf("step %d: the next batch is %d (%v), and those below %d were delivered", k, m.Next, err, w.done)
	}
	w.tookBelow(min(m.Next, empty+1))
	return crashed
}

func deliverText(t *testing.T, s *Sink, seq uint64, text string) error {
	b := sinktest.NewBatch(1, seq, sinktest.Records(int64(seq), 1))
	b.Positions = func() string { return text }
	return s.Deliver(t.Context(), b, sinktest.Accept)
}

func hasMark(t *testing.T, dir string, want sinks.Mark) {
	t.Helper()
	if got, err := newSink(t, Config{Dir: dir}).Marks(t.Context()); err != nil || !slices.Equal(got, []sinks.Mark{want}) {
		t.Fatalf("the marks are %+v (%v), want %+v", got, err, want)
	}
}

func TestPositionsOfAChangedDirectory(t *testing.T) {
	dir := t.TempDir()
	s := opened(t, Config{Dir: dir}, deliveredBelow(1, 1))
	advanced(t, s, 1, 1)
	if info, err := os.Stat(filepath.Join(dir, ".lane-0")); err != nil || info.Size() != termBytes+markBytes {
		t.Fatalf("without positions the lock file is %+v (%v)", info, err)
	}
	must(t, deliverText(t, s, 2, "two"))
	remove(t, dir, "batch-*", "cursor-0")
	hasMark(t, dir, sinks.Mark{Term: 1, Next: 3, Positions: "two"})
	remove(t, dir, ".*")
	must(t, s.Watch(t.Context()))
	hasMark(t, dir, sinks.Mark{Term: 1, Next: 3, Positions: "two"})
	must(t, deliverText(t, s, 3, "three"))
	closeSink(t, s)

	// An older cursor comes back, so batches 1 and 2 are a hole.
	must(t, os.WriteFile(filepath.Join(dir, "cursor-0"), []byte("0-00000000000000000001\n"), 0o600))
	hasMark(t, dir, sinks.Mark{Term: 1, Next: 4})
	remove(t, dir, ".lane-0")
	hasMark(t, dir, sinks.Mark{Next: 4})
	if _, err := os.Stat(filepath.Join(dir, ".lane-0")); err == nil {
		t.Error("Marks made a lock file")
	}
}

// The mark of a batch with a file is not synced, so a power cut can leave the one before.
func TestPositionsOfARunWithoutItsMark(t *testing.T) {
	dir := t.TempDir()
	s := opened(t, Config{Dir: dir}, deliveredBelow(1, 1))
	must(t, deliverText(t, s, 1, "one"))
	before := s.mark
	must(t, deliverText(t, s, 7, "seven"))
	must(t, s.writeMark(t.Context(), before, true))
	hasMark(t, dir, sinks.Mark{Term: 1, Next: 8, Positions: "seven"})
}

// The term does not shut out an earlier opening of the same term.
func TestLatePositionsOfTheSameTerm(t *testing.T) {
	dir := t.TempDir()
	earlier := opened(t, Config{Dir: dir}, deliveredBelow(1, 1))
	must(t, deliverText(t, opened(t, Config{Dir: dir}, deliveredBelow(1, 1)), 1, "right"))
	if deliverText(t, earlier, 1, "late") == nil {
		t.Error("the earlier opening has delivered")
	}
	hasMark(t, dir, sinks.Mark{Term: 1, Next: 2, Positions: "right"})
}

func FuzzReadSlot(f *testing.F) {
	f.Add(string(slot{1, 2, "text"}.encode()))
	f.Add(fmt.Sprintf(slotHead, 1, 2, 1<<30))
	f.Fuzz(func(t *testing.T, page string) {
		page = page[:min(len(page), slotPageBytes)]
		s, err := readSlot(strings.NewReader(strings.Repeat("\n", slotPageBytes)+page), 0)
		if err != nil || (s != (slot{}) && !strings.HasPrefix(page, string(s.encode()))) {
			t.Fatalf("read %+v (%v)", s, err)
		}
	})
}
