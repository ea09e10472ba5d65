package repair_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
	"forebay/internal/storage/repair"
	"forebay/wal"
)

// exportOf exports entries first to last of a log.
func exportOf(t *testing.T, dir string, first, last uint64) *repair.Export {
	t.Helper()
	path := filepath.Join(t.TempDir(), "export")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	w, err := repair.NewExport(f, [16]byte{7})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := mustInspect(t, dir).VerifyEntries(func(e *repair.Entry) {
		if e.Index >= first && e.Index <= last {
			if err := w.Add(e); err != nil {
				t.Fatal(err)
			}
		}
	}, nil); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(w.Close(), f.Close()); err != nil {
		t.Fatal(err)
	}
	x, err := repair.OpenExport(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = x.Close() })
	return x
}

// copyOf copies a log's directory.
func copyOf(t *testing.T, cfg wal.Config) wal.Config {
	t.Helper()
	to := testConfig(t.TempDir())
	if err := os.CopyFS(to.Dir, os.DirFS(cfg.Dir)); err != nil {
		t.Fatal(err)
	}
	return to
}

func TestPatch(t *testing.T) {
	t.Parallel()
	frame := int(logfile.DiskSize(300))
	flip := func(seg, at int) func(*testing.T, string, []string) {
		return func(t *testing.T, _ string, s []string) {
			b := logtest.ReadFile(t, s[seg])
			b[at] ^= 0x10
			logtest.PutFile(t, s[seg], b)
		}
	}
	at := func(seg int, change func([]byte) []byte) func(*testing.T, string, []string) {
		return func(t *testing.T, _ string, s []string) {
			logtest.PutFile(t, s[seg], change(logtest.ReadFile(t, s[seg])))
		}
	}
	cases := map[string]struct {
		hurt    func(t *testing.T, dir string, segs []string)
		entries uint64
	}{
		"a flipped bit":             {flip(3, 2*frame+200), 1},
		"a flipped header":          {flip(3, 2*frame+10), 1},
		"a flipped length":          {flip(3, 2*frame), 1},
		"the first entry":           {flip(0, 70), 1},
		"the last finished segment": {flip(9, 11*frame+99), 1},
		"the tail":                  {flip(10, 100), 1},
		"the end of the tail":       {at(10, func(b []byte) []byte { return b[:len(b)-5] }), 1},
		"an empty tail":             {at(10, func([]byte) []byte { return nil }), 5},
		"a zeroed segment":          {at(3, func(b []byte) []byte { clear(b); return b }), 12},
		"a short segment":           {at(3, func(b []byte) []byte { return b[:5*frame+9] }), 7},
		"a long segment":            {at(3, func(b []byte) []byte { return append(b, 1, 2, 3) }), 0},
		"other entries":             {func(t *testing.T, _ string, s []string) { otherEntries(t, s[3]) }, 12},
		"a missing segment":         {func(_ *testing.T, _ string, s []string) { os.Remove(s[4]) }, 12},
		"the missing first segment": {func(_ *testing.T, _ string, s []string) { os.Remove(s[0]) }, 12},
		"the missing tail":          {func(_ *testing.T, _ string, s []string) { os.Remove(s[10]) }, 5},
		"several missing":           {func(_ *testing.T, _ string, s []string) { os.Remove(s[4]); os.Remove(s[5]); os.Remove(s[10]) }, 29},
		"no segment at all": {func(_ *testing.T, _ string, s []string) {
			for _, p := range s {
				os.Remove(p)
			}
		}, 125},
		"a foreign file": {func(t *testing.T, d string, _ []string) {
			logtest.PutFile(t, filepath.Join(d, logfile.SegmentsDir, "x"), []byte("x"))
		}, 0},
	}
	whole := testConfig(t.TempDir())
	l := mustOpen(t, whole)
	logtest.Fill(t, l, 1, 125, 1, 300)
	logtest.MustClose(t, l)
	x := exportOf(t, whole.Dir, 1, 125)
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			cfg := copyOf(t, whole)
			tc.hurt(t, cfg.Dir, logtest.SegmentFiles(t, cfg.Dir))
			before := contents(t, cfg.Dir)
			h := mustHold(t, cfg.Dir)
			done, err := h.Patch(x, time.Now())
			if err != nil || done.Entries != tc.entries || len(done.Lacking) > 0 {
				t.Fatalf("%+v, %v; want %d entries put in", done, err, tc.entries)
			}
			wantNothingLost(t, cfg.Dir, done.Quarantine, before)
			if again, err := h.Patch(x, time.Now()); err != nil || again.Quarantine != "" {
				t.Errorf("again: %+v, %v", again, err)
			}
			_ = h.Close()
			wantWhole(t, cfg, 1, 125)
		})
	}
}

func TestPatchLeavesWhatItCannotMakeWhole(t *testing.T) {
	t.Parallel()
	cfg := sampleLog(t)
	x := exportOf(t, cfg.Dir, 13, 30)
	segs := logtest.SegmentFiles(t, cfg.Dir)
	for _, i := range []int{1, 2} { // entries 13 to 24, 25 to 36
		logtest.PutFile(t, segs[i], nil)
	}
	h := mustHold(t, cfg.Dir)
	done, err := h.Patch(x, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if done.Entries != 12 || len(done.Lacking) != 1 || done.Lacking[0] != (repair.Run{31, 36}) {
		t.Errorf("%+v, want 12 entries put in and 31 to 36 lacking", done)
	}
}

// TestPatchRefusesOtherEntries: an entry must agree with everything that the log still knows of
// it.
func TestPatchRefusesOtherEntries(t *testing.T) {
	t.Parallel()
	cases := map[string]func(t *testing.T, dir string, segs []string){
		"the header tells": func(t *testing.T, _ string, s []string) { flipBit(t, s[3], 2*int(logfile.DiskSize(300))+200) },
		"the seal tells":   func(t *testing.T, _ string, s []string) { logtest.PutFile(t, s[3], nil) },
		"the mark tells":   func(t *testing.T, _ string, s []string) { logtest.PutFile(t, s[10], nil) },
		"the neighbours tell": func(t *testing.T, d string, s []string) {
			b := logtest.ReadFile(t, filepath.Join(d, logfile.ManifestName)) // no seals
			logtest.PutFile(t, filepath.Join(d, logfile.ManifestName), b[:1024])
			b = logtest.ReadFile(t, s[3])
			clear(b[5*logfile.DiskSize(300) : 6*logfile.DiskSize(300)])
			logtest.PutFile(t, s[3], b)
		},
	}
	whole := testConfig(t.TempDir())
	l := mustOpen(t, whole)
	logtest.Fill(t, l, 1, 125, 2, 300)
	logtest.MustClose(t, l)
	other := testConfig(t.TempDir())
	l = mustOpen(t, other)
	logtest.Fill(t, l, 1, 125, 1, 300)
	logtest.MustClose(t, l)
	x := exportOf(t, other.Dir, 1, 125)
	for name, hurt := range cases {
		t.Run(name, func(t *testing.T) {
			cfg := copyOf(t, whole)
			hurt(t, cfg.Dir, logtest.SegmentFiles(t, cfg.Dir))
			before := contents(t, cfg.Dir)
			var different *repair.DifferentError
			if done, err := mustHold(t, cfg.Dir).Patch(x, time.Now()); !errors.As(err, &different) {
				t.Errorf("%+v, %v", done, err)
			}
			for rel, want := range before {
				if contents(t, cfg.Dir)[rel] != want {
					t.Errorf("%s was changed", rel)
				}
			}
		})
	}
}

func flipBit(t *testing.T, path string, at int) {
	t.Helper()
	b := logtest.ReadFile(t, path)
	b[at] ^= 0x10
	logtest.PutFile(t, path, b)
}

func TestPatchAtEachCrashPoint(t *testing.T) {
	t.Parallel()
	x := exportOf(t, sampleLog(t).Dir, 1, 120)
	n := crashPoints(t, func(t *testing.T, dir string) {
		segs := logtest.SegmentFiles(t, dir)
		flipBit(t, segs[2], 99)
		if err := os.Remove(segs[4]); err != nil {
			t.Fatal(err)
		}
	}, func(h *repair.Held) error {
		_, err := h.Patch(x, time.Now())
		return err
	}, func(t *testing.T, cfg wal.Config) { wantWhole(t, cfg, 1, 120) })
	t.Logf("%d crash points", n)
}

// TestExportIsCheckedWhole: no byte of an export can be changed or cut off unseen.
func TestExportIsCheckedWhole(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t.TempDir())
	l := mustOpen(t, cfg)
	logtest.Fill(t, l, 1, 5, 1, 30)
	logtest.MustClose(t, l)
	x := exportOf(t, cfg.Dir, 2, 4)
	if x.Entries != 3 || x.LogID != [16]byte{7} || !sameRuns(x.Runs, []repair.Run{{2, 4}}) {
		t.Fatalf("%+v", x)
	}
	b, err := x.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "x")
	for i := range b {
		logtest.PutFile(t, path, b[:i])
		wantBadExport(t, path)
		c := append([]byte(nil), b...)
		c[i] ^= 0x40
		logtest.PutFile(t, path, c)
		wantBadExport(t, path)
	}
	logtest.PutFile(t, path, append(b, 0))
	wantBadExport(t, path)
}

func wantBadExport(t *testing.T, path string) {
	t.Helper()
	x, err := repair.OpenExport(path)
	var newer *logfile.VersionError
	if !errors.Is(err, repair.ErrExport) && !errors.As(err, &newer) {
		t.Fatalf("%+v, %v", x, err)
	}
}

// FuzzExport: whatever the bytes, an export is whole or refused.
func FuzzExport(f *testing.F) {
	var b bytes.Buffer
	w, err := repair.NewExport(&b, [16]byte{1})
	if err != nil {
		f.Fatal(err)
	}
	e := logtest.Entry(5, 2, 40)
	_, crc := logfile.AppendFrame(nil, e, logfile.SyncMark{})
	if err := errors.Join(w.Add(&repair.Entry{Index: 5, Term: 2, Type: e.Type, Data: e.Data, CRC: crc}), w.Close()); err != nil {
		f.Fatal(err)
	}
	f.Add(b.Bytes())
	f.Add([]byte(repair.ExportMagic))
	f.Fuzz(func(t *testing.T, data []byte) {
		path := filepath.Join(t.TempDir(), "x")
		logtest.PutFile(t, path, data)
		x, err := repair.OpenExport(path)
		if err != nil {
			return
		}
		for _, r := range x.Runs {
			for i := r.First; i <= r.Last; i++ {
				if frame, err := x.Frame(i); err != nil || len(frame) < logfile.HeaderSize {
					t.Errorf("entry %d: %v", i, err)
				}
			}
		}
		if err := x.Close(); err != nil {
			t.Error(err)
		}
	})
}

// TestAFailedRepairLeavesNoQuarantine: only the newest directories in quarantine are kept. One of
// a failed repair would push out the files that a finished repair has replaced.
func TestAFailedRepairLeavesNoQuarantine(t *testing.T) {
	t.Parallel()
	// This export agrees with the log up to entry 60.
	other := testConfig(t.TempDir())
	l := mustOpen(t, other)
	logtest.Fill(t, l, 1, 60, 1, 300)
	logtest.Fill(t, l, 61, 125, 2, 300)
	logtest.MustClose(t, l)
	x := exportOf(t, other.Dir, 1, 125)

	for name, run := range map[string]func(*repair.Held) error{
		"an import that is refused at its second segment": func(h *repair.Held) error {
			_, err := h.Patch(x, time.Now())
			return err
		},
		"a repair that meets damage outside its plan": func(h *repair.Held) error {
			_, err := h.Amend(repair.Amendment{First: 1, Last: 125, At: time.Now()})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := testConfig(t.TempDir())
			l := mustOpen(t, cfg)
			logtest.Fill(t, l, 1, 125, 1, 300)
			logtest.MustClose(t, l)
			segments := logtest.SegmentFiles(t, cfg.Dir)
			flipBit(t, segments[1], 200)
			flipBit(t, segments[8], 200)
			if err := run(mustHold(t, cfg.Dir)); err == nil {
				t.Fatal("it succeeded")
			}
			left, err := os.ReadDir(filepath.Join(cfg.Dir, repair.QuarantineDir))
			if err != nil || len(left) > 0 {
				t.Errorf("left in quarantine: %v, %v", left, err)
			}
		})
	}
}
