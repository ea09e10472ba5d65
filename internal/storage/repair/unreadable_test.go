package repair_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/base/system"
	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
	"forebay/internal/storage/repair"
)

// TestEachLookOfAReader makes each read of Entries, Verify and Scrub fail in turn.
func TestEachLookOfAReader(t *testing.T) {
	t.Parallel()
	cfg := sampleLog(t)
	over := func(run func(r *repair.Reader) error) func(*testing.T, *logtest.FailingReads) error {
		return func(t *testing.T, files *logtest.FailingReads) error {
			t.Helper()
			s, err := logfile.TakeSurvey(logfile.OS{}, logfile.PathsOf(cfg.Dir))
			if err != nil {
				t.Fatal(err)
			}
			s.Files = files
			return run(repair.NewReader(s))
		}
	}
	t.Run("entries", func(t *testing.T) {
		logtest.EachFailedRead(t, cfg.Dir, over(func(r *repair.Reader) error {
			for _, err := range r.Entries(1) {
				if err != nil {
					return err
				}
			}
			return nil
		}))
	})
	t.Run("verify", func(t *testing.T) {
		logtest.EachFailedRead(t, cfg.Dir, over(func(r *repair.Reader) error {
			rep, err := r.Verify(nil)
			if err == nil && len(rep.Damage) > 0 {
				err = rep.Damage[0]
			}
			return err
		}))
	})
	t.Run("scrub", func(t *testing.T) {
		logtest.EachFailedRead(t, cfg.Dir, over(func(r *repair.Reader) error {
			for _, info := range r.Segments()[:4] {
				if _, err := r.Scrub(info.First, func(int) error { return nil }); err != nil {
					return err
				}
			}
			return nil
		}))
	})
}

// TestVisitSaysWhatItCouldNotLookAt: Visit skips damage, but returns system errors. Otherwise a
// peer would treat entries as lost when they are only briefly unavailable.
func TestVisitSaysWhatItCouldNotLookAt(t *testing.T) {
	t.Parallel()
	cfg := sampleLog(t)
	for _, errno := range []error{syscall.EIO, syscall.EMFILE} {
		s, err := logfile.TakeSurvey(logfile.OS{}, logfile.PathsOf(cfg.Dir))
		if err != nil {
			t.Fatal(err)
		}
		s.Files = &logtest.FailingReads{Err: errno, Paths: map[string]bool{s.Paths.Segment(s.Segments[3].First): true}}
		seen := 0
		err = repair.NewReader(s).Visit(repair.Run{1, 120}, func(*repair.Entry) error { seen++; return nil })
		if (errors.Is(errno, syscall.EIO) && (err != nil || seen != 108)) || (errors.Is(errno, syscall.EMFILE) && !errors.Is(err, errno)) {
			t.Errorf("%v: %d entries, %v", errno, seen, err)
		}
	}
}

// TestMendWhatCannotBeRead makes each file of a log unreadable in turn. Open finds that, and Mend
// restores the file from another copy.
func TestMendWhatCannotBeRead(t *testing.T) {
	t.Parallel()
	whole := usualLog(t, 1)
	for _, file := range []string{logfile.ManifestName, logfile.MarkName, logfile.RelSegment(37), logfile.RelSegment(121)} {
		t.Run(filepath.Base(file), func(t *testing.T) {
			cfg := quickCopy(t, whole)
			bad := map[string]bool{filepath.Join(cfg.Dir, file): true}
			cfg.Files = &logtest.FailingReads{Err: syscall.EIO, Paths: bad}
			damage := wantDamage(t, cfg)
			if damage.Segment != file || damage.Offset != 0 || damage.Expected != "readable bytes" {
				t.Errorf("found %+v", damage)
			}
			h, err := repair.HoldWith(cfg.Files, cfg.Dir, noWait)
			if err != nil {
				t.Fatal(err)
			}
			m := mendFrom(125, source{dir: whole.Dir})
			m.Damage = []*logfile.CorruptError{damage}
			done, err := h.Mend(t.Context(), m)
			if err != nil || done.Quarantine == "" || len(bad) > 0 {
				t.Fatalf("%+v, %v; still bad: %v", done, err, bad)
			}
			_ = h.Close()
			wantWhole(t, cfg, 1, 125)
		})
	}
}

// TestMendWhatCannotBeOpened: a file with a bad inode cannot be replaced. Mend must report damage,
// and not a problem of the node, because a new directory would help.
func TestMendWhatCannotBeOpened(t *testing.T) {
	t.Parallel()
	whole := usualLog(t, 1)
	for _, file := range []string{logfile.ManifestName, logfile.MarkName, logfile.RelSegment(37), logfile.RelSegment(121)} {
		cfg := quickCopy(t, whole)
		before := logtest.Contents(t, cfg.Dir)
		h, err := repair.HoldWith(&logtest.FailingReads{Err: system.ErrBadStructure, Paths: map[string]bool{filepath.Join(cfg.Dir, file): true}, NoOpen: true}, cfg.Dir, noWait)
		if err != nil {
			t.Fatal(err)
		}
		done, err := h.Mend(t.Context(), mendFrom(125, source{dir: whole.Dir}))
		_ = h.Close()
		var damage *logfile.CorruptError
		if !errors.As(err, &damage) || damage.Segment != file || !errors.Is(err, system.ErrBadStructure) {
			t.Fatalf("%s: %+v, %v", file, done, err)
		}
		logtest.WantContext(t, err)
		if diff := cmp.Diff(before, logtest.Contents(t, cfg.Dir)); diff != "" {
			t.Errorf("%s: something was changed: %s", file, diff)
		}
		// A failed Mend must leave no files behind, because it is retried every second while
		// nobody leads.
		if left, _ := filepath.Glob(filepath.Join(cfg.Dir, repair.QuarantineDir, "*")); len(left) > 0 {
			t.Errorf("%s: left behind: %v", file, left)
		}
	}
}

// TestEachLookOfAMending makes each read of Mend fail in turn, with "too many open files". Mend
// must not treat such an error as lost data, and must change nothing.
func TestEachLookOfAMending(t *testing.T) {
	t.Parallel()
	whole := usualLog(t, 1)
	cfg := quickCopy(t, whole)
	flipBit(t, logtest.SegmentFiles(t, cfg.Dir)[3], 2*int(logfile.DiskSize(300))+200)
	before := logtest.Contents(t, cfg.Dir)
	for n := 1; ; n++ {
		files := &logtest.FailingReads{Err: syscall.EMFILE, Nth: n}
		h, err := repair.HoldWith(files, cfg.Dir, noWait)
		if err != nil {
			t.Fatal(err)
		}
		done, err := h.Mend(t.Context(), mendFrom(125, source{dir: whole.Dir}))
		_ = h.Close()
		if _, begun := os.Stat(filepath.Join(cfg.Dir, logfile.SwapName)); begun == nil {
			break // the next Mend finishes the swap; see TestMendAtEachCrashPoint
		}
		if files.Failed == "" || !errors.Is(err, syscall.EMFILE) {
			t.Fatalf("look %d, at %q: %+v, %v", n, files.Failed, done, err)
		}
		if diff := cmp.Diff(before, logtest.Contents(t, cfg.Dir)); diff != "" {
			t.Fatalf("look %d, at %s: something was changed: %s", n, files.Failed, diff)
		}
	}
}

// TestARepairWhoseFileIsBad: the swap cannot be completed. That is damage like any other.
func TestARepairWhoseFileIsBad(t *testing.T) {
	t.Parallel()
	cfg := sampleLog(t)
	logtest.PutFile(t, filepath.Join(cfg.Dir, logfile.SwapName), make([]byte, 100))
	if damage := wantDamage(t, cfg); damage.Segment != logfile.SwapName {
		t.Errorf("zeros: %+v", damage)
	}
	cfg.Files = &logtest.FailingReads{Err: syscall.EIO, Paths: map[string]bool{filepath.Join(cfg.Dir, logfile.SwapName): true}}
	if damage := wantDamage(t, cfg); damage.Segment != logfile.SwapName || !errors.Is(damage, syscall.EIO) {
		t.Errorf("a bad sector: %+v", damage)
	}
}

// TestBackToBeforeARepair undoes an interrupted repair by hand, as ops/RUNBOOK.md says for a lost
// swap file. The old log is back, and can be repaired again.
func TestBackToBeforeARepair(t *testing.T) {
	t.Parallel()
	from := sampleLog(t)
	flipBit(t, logtest.SegmentFiles(t, from.Dir)[3], 2*int(logfile.DiskSize(300))+200) // entry 39
	old := contents(t, from.Dir)
	for name, a := range map[string]repair.Amendment{
		"the end goes":       {First: 1, Last: 38, Append: logtest.Entries(39, 48, 1, 300)},
		"the beginning goes": {First: 40, Last: 120},
	} {
		t.Run(name, func(t *testing.T) {
			amend := func(h *repair.Held) error { _, err := h.Amend(a); return err }
			points := 0
			for stop := 1; ; stop++ {
				cfg := quickCopy(t, from)
				ended := crashing(t, cfg.Dir, stop, amend)
				if _, err := os.Stat(filepath.Join(cfg.Dir, logfile.SwapName)); err == nil {
					points++
					takeBack(t, cfg.Dir)
					for file, want := range old {
						if string(logtest.ReadFile(t, filepath.Join(cfg.Dir, file))) != want {
							t.Fatalf("stop %d: %s is not what it was", stop, file)
						}
					}
					wantRefused(t, cfg)
					if points%16 == 0 { // some are repaired again, too
						h := quickHold(t, cfg.Dir)
						if err := amend(h); err != nil {
							t.Fatalf("stop %d: again: %v", stop, err)
						}
						_ = h.Close()
						wantWhole(t, cfg, a.First, a.Last, a.Append...)
					}
				}
				if ended {
					break
				}
			}
			if points < 20 {
				t.Errorf("only %d points", points)
			}
		})
	}
}

// takeBack copies the quarantined files back over the current ones, and removes the swap file.
func takeBack(t *testing.T, dir string) {
	t.Helper()
	places, err := filepath.Glob(filepath.Join(dir, repair.QuarantineDir, "*"))
	if err != nil || len(places) != 1 {
		t.Fatalf("%q, %v", places, err)
	}
	for file, b := range contents(t, places[0]) {
		if strings.HasSuffix(file, logfile.TempSuffix) {
			continue
		}
		// The same file may be there under two names.
		if err := os.Remove(filepath.Join(dir, file)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Fatal(err)
		}
		logtest.PutFile(t, filepath.Join(dir, file), []byte(b))
	}
	mustRemove(t, filepath.Join(dir, logfile.SwapName))
}
