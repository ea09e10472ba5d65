package repair_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
	"forebay/internal/storage/repair"
	"forebay/wal"
)

func mustHold(t *testing.T, dir string) *repair.Held {
	t.Helper()
	h, err := repair.Hold(dir, noWait)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.Close() })
	return h
}

// wantWhole requires that a repaired log holds entries first to last and the appended ones. It
// must open, take more entries, and pass Verify.
func wantWhole(t *testing.T, cfg wal.Config, first, last uint64, appended ...*raft.Log) {
	t.Helper()
	if first > 1 {
		cfg.SnapshotIndex, cfg.SnapshotTerm = first-1, 1
	}
	l := mustOpen(t, cfg)
	if end := last + uint64(len(appended)); end >= first {
		logtest.WantEntries(t, l, first, end, 1, 300)
	}
	next := last + uint64(len(appended)) + 1
	logtest.Fill(t, l, next, next+30, 1, 300)
	logtest.MustClose(t, l)
	rep, err := mustInspect(t, cfg.Dir).Verify(nil)
	if err != nil || len(rep.Damage) > 0 || rep.Torn != nil {
		t.Fatalf("verify: %+v, %v", rep, err)
	}
	if len(rep.Runs) != 1 || rep.Runs[0] != (repair.Run{first, next + 30}) {
		t.Fatalf("runs %v, want %d to %d", rep.Runs, first, next+30)
	}
}

func TestAmend(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	flip := func(t *testing.T, path string, at int) {
		b := logtest.ReadFile(t, path)
		b[at] ^= 0x10
		logtest.PutFile(t, path, b)
	}
	frame := int(logfile.DiskSize(300))
	cases := map[string]struct {
		hurt        func(t *testing.T, dir string, segs []string)
		first, last uint64
		append      int
		runs        []repair.Run // the runs that Verify finds before the repair
	}{
		"cut within a segment":   {func(t *testing.T, _ string, s []string) { flip(t, s[3], 2*frame+200) }, 1, 38, 0, []repair.Run{{1, 38}, {40, 120}}},
		"cut and append":         {func(t *testing.T, _ string, s []string) { flip(t, s[3], 2*frame+200) }, 1, 38, 3, nil},
		"cut at a segment's end": {func(t *testing.T, _ string, s []string) { flip(t, s[3], 200) }, 1, 36, 2, []repair.Run{{1, 36}, {38, 120}}},
		"begin within a segment": {func(t *testing.T, _ string, s []string) { flip(t, s[3], 2*frame+200) }, 40, 120, 1, nil},
		"begin at a segment":     {func(t *testing.T, _ string, s []string) { flip(t, s[3], 11*frame+200) }, 49, 120, 0, nil},
		"both ends":              {func(t *testing.T, _ string, s []string) { flip(t, s[1], 100); flip(t, s[5], 100) }, 14, 60, 5, []repair.Run{{1, 12}, {14, 60}, {62, 120}}},
		"nothing stays":          {func(t *testing.T, _ string, s []string) { flip(t, s[0], 100) }, 1, 0, 2, []repair.Run{{2, 120}}},
		"nothing at all":         {func(t *testing.T, _ string, s []string) { flip(t, s[0], 100) }, 1, 0, 0, nil},
		"a missing segment":      {func(t *testing.T, _ string, s []string) { os.Remove(s[4]) }, 1, 48, 0, []repair.Run{{1, 48}, {61, 120}}},
		"a missing end":          {func(t *testing.T, _ string, s []string) { os.Remove(s[10]); os.Remove(s[9]) }, 1, 108, 1, []repair.Run{{1, 108}}},
		"the mark":               {func(t *testing.T, d string, _ []string) { os.Remove(filepath.Join(d, logfile.MarkName)) }, 1, 120, 0, []repair.Run{{1, 120}}},
		"the manifest":           {func(t *testing.T, d string, _ []string) { os.Remove(filepath.Join(d, logfile.ManifestName)) }, 1, 120, 0, []repair.Run{{1, 120}}},
		"a foreign directory": {func(t *testing.T, d string, _ []string) {
			if err := os.Mkdir(filepath.Join(d, logfile.SegmentsDir, "lost+found"), 0o750); err != nil {
				t.Fatal(err)
			}
			logtest.PutFile(t, filepath.Join(d, logfile.SegmentsDir, "lost+found", "x"), []byte("x"))
		}, 1, 120, 0, []repair.Run{{1, 120}}},
		"a foreign file": {func(t *testing.T, d string, _ []string) {
			logtest.PutFile(t, filepath.Join(d, logfile.SegmentsDir, "x"), []byte("x"))
		}, 1, 120, 0, []repair.Run{{1, 120}}},
		"one segment twice":         {func(t *testing.T, _ string, s []string) { logtest.PutFile(t, s[4], logtest.ReadFile(t, s[3])) }, 1, 48, 1, []repair.Run{{1, 48}, {61, 120}}},
		"entries of a sealed chain": {func(t *testing.T, _ string, s []string) { otherEntries(t, s[3]) }, 1, 36, 1, []repair.Run{{1, 36}, {49, 120}}},
		"bytes behind the last": {func(t *testing.T, _ string, s []string) {
			logtest.PutFile(t, s[3], append(logtest.ReadFile(t, s[3]), 1, 2, 3))
		}, 1, 48, 0, []repair.Run{{1, 120}}},
		"zeros over a whole segment": {func(t *testing.T, _ string, s []string) { logtest.PutFile(t, s[3], make([]byte, 12*frame)) }, 1, 36, 1, []repair.Run{{1, 36}, {49, 120}}},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			cfg := sampleLog(t)
			tc.hurt(t, cfg.Dir, logtest.SegmentFiles(t, cfg.Dir))
			before := contents(t, cfg.Dir)
			rep, err := mustInspect(t, cfg.Dir).Verify(nil)
			if err != nil || len(rep.Damage) == 0 {
				t.Fatalf("verify: %v, %v", rep, err)
			}
			if tc.runs != nil && !sameRuns(rep.Runs, tc.runs) {
				t.Errorf("runs %v, want %v", rep.Runs, tc.runs)
			}
			h := mustHold(t, cfg.Dir)
			var more []*raft.Log
			if tc.append > 0 {
				more = logtest.Entries(tc.last+1, tc.last+uint64(tc.append), 1, 300)
			}
			place, err := h.Amend(repair.Amendment{First: tc.first, Last: tc.last, Append: more, At: at})
			if err != nil {
				t.Fatal(err)
			}
			if place != "quarantine/20260102T030405.000Z" {
				t.Errorf("place %q", place)
			}
			wantNothingLost(t, cfg.Dir, place, before)
			_ = h.Close()
			wantWhole(t, cfg, tc.first, tc.last, more...)
		})
	}
}

func sameRuns(a, b []repair.Run) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if a[i] != b[i] {
			return false
		}
	}
	return true
}

// otherEntries overwrites a segment with valid entries that differ from the sealed ones.
func otherEntries(t *testing.T, path string) {
	t.Helper()
	var b []byte
	first, _ := logfile.ParseSegment(filepath.Base(path))
	for i := range uint64(12) {
		e := logtest.Entry(first+i, 1, 300)
		e.Data[7] ^= 1
		frame, _ := logfile.AppendFrame(nil, e, logfile.SyncMark{})
		b = append(append(b, byte(len(frame)&0x7f|0x80), byte(len(frame)>>7)), frame...)
	}
	logtest.PutFile(t, path, b)
}

// contents returns the bytes of the log's segments, manifest and mark, by relative path.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	for _, path := range append(logtest.SegmentFiles(t, dir), filepath.Join(dir, logfile.ManifestName), filepath.Join(dir, logfile.MarkName)) {
		if b, err := os.ReadFile(path); err == nil {
			rel, _ := filepath.Rel(dir, path)
			files[rel] = string(b)
		}
	}
	return files
}

// wantNothingLost requires that each old file is unchanged, in its place or in quarantine.
func wantNothingLost(t *testing.T, dir, place string, before map[string]string) {
	t.Helper()
	for rel, want := range before {
		kept, _ := os.ReadFile(filepath.Join(dir, place, rel))
		now, _ := os.ReadFile(filepath.Join(dir, rel))
		if string(kept) != want && string(now) != want {
			t.Errorf("%s is neither in its place nor in %s as it was", rel, place)
		}
	}
}

func TestAmendRefusesWhatIsNotWhole(t *testing.T) {
	t.Parallel()
	cfg := sampleLog(t)
	segs := logtest.SegmentFiles(t, cfg.Dir)
	b := logtest.ReadFile(t, segs[3])
	b[300] ^= 1
	logtest.PutFile(t, segs[3], b)
	h := mustHold(t, cfg.Dir)
	for _, a := range []repair.Amendment{
		{First: 1, Last: 60},
		{First: 30, Last: 37},
		{First: 37, Last: 120},
		{First: 100, Last: 130},
		{First: 1, Last: 20, Append: logtest.Entries(22, 22, 1, 10)},
		{First: 1, Last: 20, Append: logtest.Entries(21, 21, 0, 10)},
	} {
		before := contents(t, cfg.Dir)
		if _, err := h.Amend(a); err == nil {
			t.Errorf("%+v was carried out", a)
		}
		for rel, want := range before {
			if now := contents(t, cfg.Dir)[rel]; now != want {
				t.Errorf("%+v changed %s", a, rel)
			}
		}
	}
}

func TestHoldIsAlone(t *testing.T) {
	cfg := testConfig(t.TempDir())
	mustOpen(t, cfg)
	if _, err := repair.Hold(cfg.Dir, noWait); !errors.Is(err, logfile.ErrInUse) {
		t.Errorf("Hold beside an open log: %v", err)
	}
	if _, err := repair.Hold(filepath.Join(cfg.Dir, "nowhere"), noWait); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Hold where nothing is: %v", err)
	}
}

// TestAmendAtEachCrashPoint stops a repair before each of its operations. The log is then
// unchanged, or does not open until Finish has completed the swap.
func TestAmendAtEachCrashPoint(t *testing.T) {
	t.Parallel()
	amend := func(h *repair.Held) error {
		_, err := h.Amend(repair.Amendment{First: 14, Last: 60, Append: logtest.Entries(61, 62, 1, 300)})
		return err
	}
	hurt := func(t *testing.T, dir string) {
		segs := logtest.SegmentFiles(t, dir)
		for _, i := range []int{1, 5} {
			b := logtest.ReadFile(t, segs[i])
			b[100] ^= 1
			logtest.PutFile(t, segs[i], b)
		}
	}
	n := crashPoints(t, hurt, amend, func(t *testing.T, cfg wal.Config) {
		wantWhole(t, cfg, 14, 60, logtest.Entries(61, 62, 1, 300)...)
	})
	t.Logf("%d crash points", n)
}

// TestLeftoversOfATrimAreNotKept: the log failed on a full disk before it removed the leftovers. A
// repair removes them and keeps no copy, wherever it is interrupted.
func TestLeftoversOfATrimAreNotKept(t *testing.T) {
	t.Parallel()
	whole, from, leftovers := withLeftovers(t)
	flipBit(t, filepath.Join(from.Dir, logfile.RelSegment(61)), 100)
	for first, change := range map[uint64]func(h *repair.Held) error{
		61: func(h *repair.Held) error {
			m := mendFrom(120, source{dir: whole.Dir})
			m.SnapshotIndex, m.SnapshotTerm = 60, 1
			_, err := h.Mend(t.Context(), m)
			return err
		},
		62: func(h *repair.Held) error { _, err := h.Amend(repair.Amendment{First: 62, Last: 120}); return err },
	} {
		for stop, ended := 1, false; !ended; stop++ {
			cfg := quickCopy(t, from)
			ended = crashing(t, cfg.Dir, stop, change)
			h := quickHold(t, cfg.Dir)
			place, err := h.Finish()
			if err == nil && place == "" && !ended {
				err = change(h)
			}
			if err != nil {
				t.Fatalf("stop %d: %v", stop, err)
			}
			_ = h.Close()
			for _, rel := range leftovers {
				kept, _ := filepath.Glob(filepath.Join(cfg.Dir, repair.QuarantineDir, "*", rel))
				if _, err := os.Stat(filepath.Join(cfg.Dir, rel)); err == nil || len(kept) > 0 {
					t.Fatalf("stop %d: %s is still there: %v, %q", stop, rel, err, kept)
				}
			}
			wantWhole(t, cfg, first, 120)
		}
	}
}

// withLeftovers returns a log of 120 entries, and a copy that begins with 61 and still has two
// trimmed segments.
func withLeftovers(t *testing.T) (whole, from wal.Config, leftovers []string) {
	t.Helper()
	whole = sampleLog(t)
	from = quickCopy(t, whole)
	l := mustOpen(t, from)
	l.SetApplied(120)
	l.SetFloor(61)
	if err := l.DeleteRange(1, 60); err != nil {
		t.Fatal(err)
	}
	awaitRemoval(t, filepath.Join(from.Dir, logfile.RelSegment(49)))
	logtest.MustClose(t, l)
	leftovers = []string{logfile.RelSegment(25), logfile.RelSegment(49)}
	for _, rel := range leftovers {
		logtest.PutFile(t, filepath.Join(from.Dir, rel), logtest.ReadFile(t, filepath.Join(whole.Dir, rel)))
	}
	return whole, from, leftovers
}

var errCrash = errors.New("crash")

// crashPoints runs change on a damaged log, and stops it before operation 1, 2, 3 and so on. After
// each stop it runs Finish, which it also stops at each operation, and then checks the result.
func crashPoints(t *testing.T, hurt func(*testing.T, string), change func(*repair.Held) error, result func(*testing.T, wal.Config)) int {
	t.Helper()
	points := 0
	from := sampleLog(t)
	hurt(t, from.Dir)
	for stop := 1; ; stop++ {
		cfg := testConfig(t.TempDir())
		cfg.Files = logtest.QuickFiles{}
		if err := os.CopyFS(cfg.Dir, os.DirFS(from.Dir)); err != nil {
			t.Fatal(err)
		}
		before := contents(t, cfg.Dir)
		ended := crashing(t, cfg.Dir, stop, change)
		begun := false
		for again := 1; ; again++ { // Finish, too, may be interrupted
			l, err := wal.Open(cfg)
			if err == nil {
				logtest.MustClose(t, l)
			}
			if _, look := repair.Inspect(cfg.Dir); errors.Is(err, logfile.ErrUnfinished) != errors.Is(look, logfile.ErrUnfinished) {
				t.Fatalf("stop %d: Open says %v, Inspect %v", stop, err, look)
			}
			if !errors.Is(err, logfile.ErrUnfinished) {
				break
			}
			begun = true
			points++
			if crashing(t, cfg.Dir, again, func(h *repair.Held) error { _, err := h.Finish(); return err }) {
				break
			}
		}
		// If no swap is pending, the log is unchanged or the repair lacks only its last sync. An
		// unchanged log must still be repairable.
		if !begun && !ended && cmp.Equal(before, contents(t, cfg.Dir)) {
			if h := quickHold(t, cfg.Dir); change(h) != nil {
				t.Fatalf("stop %d: not possible any more", stop)
			} else {
				_ = h.Close()
			}
		}
		places, _ := filepath.Glob(filepath.Join(cfg.Dir, repair.QuarantineDir, "*"))
		for rel, want := range before {
			found := false
			for _, path := range append(places, cfg.Dir) {
				b, _ := os.ReadFile(filepath.Join(path, rel))
				found = found || string(b) == want
			}
			if !found && rel != logfile.MarkName { // Open rewrites the mark
				t.Fatalf("stop %d: what %s was is nowhere", stop, rel)
			}
		}
		result(t, cfg)
		points++
		if ended {
			return points
		}
	}
}

// crashing stops change before operation number stop. It reports whether change completed.
func crashing(t *testing.T, dir string, stop int, change func(*repair.Held) error) bool {
	t.Helper()
	ops := 0
	h, err := repair.HoldWith(&logtest.HookedFiles{Files: logtest.QuickFiles{}, Before: func(string, string) error {
		ops++
		if ops >= stop {
			return errCrash
		}
		return nil
	}}, dir, noWait)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = h.Close() }()
	err = change(h)
	if err != nil && !errors.Is(err, errCrash) && !strings.Contains(err.Error(), errCrash.Error()) {
		t.Fatalf("stop %d: %v", stop, err)
	}
	return err == nil
}
