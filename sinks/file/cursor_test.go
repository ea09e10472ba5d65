package file

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/sinktest"
)

const nestedCursor = ".forebay.json/cursor-0"

// With hideState, the directory's top level holds no files other than batches. The test checks
// this after each step of a run, because DuckDB's dir/* reads every file.
func TestHiddenStateLeavesOnlyBatchesInSight(t *testing.T) {
	for k := 0; ; k++ {
		w := &world{t: t, disk: newMemDisk(), done: 1, taken: map[string][]byte{}, hide: true}
		w.disk.left, w.disk.crash = k, true
		err := w.run()
		for name, n := range w.disk.names {
			if _, batch := format.BatchOf(name); !batch && !n.folder && inDir(name, "/out") {
				t.Fatalf("step %d: %s is in sight", k, name)
			}
		}
		if err == nil {
			w.check()
			return
		}
	}
}

// A change of hideState is stopped at each step, in each way. The next leader may have either
// setting. Consumers use whichever cursor they find.
func TestTheCursorChangesItsName(t *testing.T) {
	for _, was := range []bool{false, true} {
		for _, after := range []bool{false, true} {
			for _, c := range []cut{keepAll, dropAll, keepNames, keepContents} {
				t.Run(fmt.Sprintf("hidden %v, %v, %v; %v", was, !was, after, c), func(t *testing.T) {
					k := 0
					for changeStoppedAt(t, k, was, after, c) {
						k++
					}
					if k < 30 {
						t.Errorf("only %d steps were tried", k)
					}
				})
			}
		}
	}
}

func changeStoppedAt(t *testing.T, step int, was, after bool, c cut) (stopped bool) {
	t.Helper()
	w := &world{t: t, disk: newMemDisk(), done: 1, taken: map[string][]byte{}, hide: was, until: 1}
	must(t, w.run())
	w.hide, w.until, w.disk.left, w.disk.crash = !was, 2, step, true
	stopped = w.run() != nil
	w.disk.restart(c)
	names := map[bool]string{false: "cursor-0", true: ".cursor-0"}
	if was { // the directory keeps the layout that it was claimed with
		names[true] = nestedCursor
	}
	if w.disk.names[names[false]] == nil && w.disk.names[names[true]] == nil {
		t.Fatalf("step %d: there is no cursor", step)
	}
	w.consume()
	w.hide, w.until = after, 0
	must(t, w.run())
	w.check()
	if w.disk.names[names[!after]] != nil {
		t.Fatalf("step %d: %s stayed", step, names[!after])
	}
	return stopped
}

// A deposed leader does not restore the old cursor, and does not warn of an emptied directory.
func TestADeposedLeaderLeavesTheCursorsName(t *testing.T) {
	for _, hide := range []bool{false, true} {
		var log bytes.Buffer
		dir := t.TempDir()
		old := opened(t, Config{Dir: dir, HideState: !hide, Logger: slog.New(slog.NewTextHandler(&log, nil))}, sinktest.Identity(1, 1))
		opened(t, Config{Dir: dir, HideState: hide}, sinktest.Identity(2, 1))
		for _, err := range []error{old.Watch(t.Context()), old.Advanced(t.Context(), record.BatchID{Seq: 2}, record.BatchID{})} {
			if !errors.Is(err, sinks.ErrFenced) {
				t.Errorf("got %v, want it fenced", err)
			}
		}
		found, err := filepath.Glob(filepath.Join(dir, "*cursor*"))
		nested, _ := filepath.Glob(filepath.Join(dir, "*", "*cursor*"))
		found = append(found, nested...)
		if err != nil || len(found) != 1 || filepath.Base(found[0]) != cursorFile(0, hide) || log.Len() > 0 {
			t.Errorf("hidden %v: there are %v, %v\n%s", hide, found, err, &log)
		}
	}
}

// If both cursor files exist, the higher cursor counts. Both may exist because version 0.2 writes
// cursor-0 and does not remove .cursor-0.
func TestEitherCursorCounts(t *testing.T) {
	for _, hide := range []bool{false, true} {
		for _, higher := range []string{"cursor-0", ".cursor-0"} {
			cfg := Config{Dir: t.TempDir()}
			closeSink(t, opened(t, cfg, sinktest.Identity(1, 1)))
			cfg.HideState = hide
			for name, seq := range map[string]uint64{"cursor-0": 3, ".cursor-0": 3} {
				if name == higher {
					seq = 9
				}
				must(t, os.WriteFile(filepath.Join(cfg.Dir, name), []byte(record.BatchID{Seq: seq}.String()+"\n"), 0o600))
			}
			err := newSink(t, cfg).Open(t.Context(), sinktest.Identity(2, 5))
			if !errors.Is(err, sinks.ErrAhead) || !strings.Contains(err.Error(), "expects batch 0-9 next") {
				t.Errorf("hidden %v, %s beyond the log: %v", hide, higher, err)
			}
			id := sinktest.Identity(3, 9)
			id.Claimed, id.Held = true, 9
			opened(t, cfg, id)
			got, err := os.ReadFile(filepath.Join(cfg.Dir, cursorFile(0, hide)))
			if err != nil || string(got) != "0-00000000000000000009\n" {
				t.Errorf("hidden %v: the cursor is %q, %v", hide, got, err)
			}
		}
	}
}

func TestAHiddenCursorOfAnotherIsNotTakenOver(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, ".cursor-0"), []byte("0-00000000000000000001\n"), 0o600))
	if err := newSink(t, Config{Dir: dir}).Open(t.Context(), sinktest.Identity(1, 1)); !errors.Is(err, sinks.ErrForeign) {
		t.Errorf("got %v, want it refused as another's", err)
	}
}

// The first lane decides the layout, and the others follow.
func TestLanesThatDifferClaimOneLayout(t *testing.T) {
	for range 30 {
		dir := t.TempDir()
		var all []*Sink
		var opening sync.WaitGroup
		for lane := range uint32(4) {
			s, id := newSink(t, Config{Dir: dir, HideState: lane%2 == 0}), sinktest.Identity(1, 1)
			id.Lane, id.Next.Lane, id.Newest.Lane = lane, lane, lane
			all = append(all, s)
			opening.Go(func() {
				err := s.Open(t.Context(), id)
				if err != nil && !sinks.IsPermanent(err) { // the folder was there, and still empty
					err = s.Open(t.Context(), id)
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		opening.Wait()
		for _, s := range all {
			if s.dir.nested != all[0].dir.nested {
				t.Error("two lanes go by different layouts")
			}
			closeSink(t, s)
		}
	}
}

func TestANestedDirectoryThatIsEmptiedIsMadeAgain(t *testing.T) {
	dir := t.TempDir()
	s := opened(t, Config{Dir: dir, HideState: true}, sinktest.Identity(1, 1))
	must(t, os.RemoveAll(filepath.Join(dir, identityName)))
	must(t, s.Watch(t.Context()))
	for _, name := range []string{"identity", "lane-0", "cursor-0"} {
		if _, err := os.Stat(filepath.Join(dir, identityName, name)); err != nil {
			t.Error(err)
		}
	}
}
