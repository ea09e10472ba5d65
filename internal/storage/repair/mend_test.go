package repair_test

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
	"forebay/internal/storage/repair"
	"forebay/wal"
)

// source is another node's copy. It answers as package mend does.
type source struct {
	dir       string
	committed uint64 // 0: all
	err       error
}

// mendFrom returns a Mending with these sources. leads is the leader's last entry, or 0 without a
// leader.
func mendFrom(leads uint64, sources ...source) repair.Mending {
	return repair.Mending{
		Sources: len(sources), At: time.Now(),
		Fetch: func(_ context.Context, n int, lost []repair.Lost, to io.Writer) error {
			return sources[n].give(lost, to)
		},
		Leader: func(context.Context) (repair.Extent, bool) { return repair.Extent{1, leads, leads}, leads > 0 },
	}
}

func (s source) give(lost []repair.Lost, to io.Writer) error {
	if s.err != nil {
		return s.err
	}
	r, err := repair.Inspect(s.dir)
	if err != nil {
		return err
	}
	x, err := repair.NewExport(to, [16]byte{})
	if err != nil {
		return err
	}
	for _, l := range lost {
		if s.committed > 0 && l.Last > s.committed {
			same := false
			if err := r.Visit(repair.Run{l.Known, l.Known}, func(e *repair.Entry) error { same = e.CRC == l.KnownCRC; return nil }); err != nil {
				return err
			}
			if !same {
				l.Last = s.committed
			}
		}
		if err := r.VisitLost(l, x.Add); err != nil {
			return err
		}
	}
	return x.Close()
}

// usualLog is the log that tests damage: 125 entries, the last five in a segment of their own.
func usualLog(t *testing.T, term uint64) wal.Config {
	t.Helper()
	cfg := quickConfig(t)
	l := mustOpen(t, cfg)
	logtest.Fill(t, l, 1, 125, term, 300)
	logtest.MustClose(t, l)
	return cfg
}

// quickConfig, quickCopy and quickHold sync nothing.
func quickConfig(t *testing.T) wal.Config {
	cfg := testConfig(t.TempDir())
	cfg.Files = logtest.QuickFiles{}
	return cfg
}

func quickCopy(t *testing.T, of wal.Config) wal.Config {
	t.Helper()
	cfg := copyOf(t, of)
	cfg.Files = logtest.QuickFiles{}
	return cfg
}

func quickHold(t *testing.T, dir string) *repair.Held {
	t.Helper()
	h, err := repair.HoldWith(logtest.QuickFiles{}, dir, noWait)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.Close() })
	return h
}

type damager func(t *testing.T, dir string, segs []string)

func flipAt(seg, at int) damager {
	return func(t *testing.T, _ string, s []string) { flipBit(t, s[seg], at) }
}

func all(hurts ...damager) damager {
	return func(t *testing.T, dir string, s []string) {
		for _, h := range hurts {
			h(t, dir, s)
		}
	}
}

func without(name string) damager {
	return func(t *testing.T, dir string, _ []string) { mustRemove(t, filepath.Join(dir, name)) }
}

func withoutSegments(segs ...int) damager {
	return func(t *testing.T, _ string, s []string) {
		for _, i := range segs {
			mustRemove(t, s[i])
		}
	}
}

func mustRemove(t *testing.T, path string) {
	t.Helper()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
}

func cutTo(seg, size int) damager {
	return func(t *testing.T, _ string, s []string) {
		logtest.PutFile(t, s[seg], logtest.ReadFile(t, s[seg])[:size])
	}
}

func zeroed(name string) damager {
	return func(t *testing.T, dir string, _ []string) {
		logtest.PutFile(t, filepath.Join(dir, name), make([]byte, len(logtest.ReadFile(t, filepath.Join(dir, name)))))
	}
}

func TestMend(t *testing.T) {
	t.Parallel()
	frame := int(logfile.DiskSize(300))
	everything := withoutSegments(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10)
	cases := map[string]struct {
		hurt    damager
		entries uint64
	}{
		"a flipped bit":              {flipAt(3, 2*frame+200), 1},
		"a flipped header":           {flipAt(3, 2*frame+10), 1},
		"a flipped length":           {flipAt(3, 2*frame), 1},
		"the first entry":            {flipAt(0, 70), 1},
		"the last of a segment":      {flipAt(9, 11*frame+99), 1},
		"the tail":                   {flipAt(10, 100), 1},
		"the last entry":             {flipAt(10, 4*frame+100), 1},
		"the last header":            {flipAt(10, 4*frame+10), 1},
		"a short tail":               {cutTo(10, 5*frame-5), 1},
		"a tail cut between entries": {cutTo(10, 3*frame), 2},
		"an empty tail":              {cutTo(10, 0), 5},
		"a short segment":            {cutTo(3, 5*frame+9), 7},
		"other entries":              {func(t *testing.T, _ string, s []string) { otherEntries(t, s[3]) }, 12},
		"the first segment":          {withoutSegments(0), 12},
		"one in the middle":          {withoutSegments(5), 12},
		"the last segment":           {withoutSegments(10), 5},
		"several segments":           {withoutSegments(4, 5, 9, 10), 41},
		"all segments":               {everything, 125},
		"a foreign file": {func(t *testing.T, d string, _ []string) {
			logtest.PutFile(t, filepath.Join(d, logfile.SegmentsDir, "x"), []byte("x"))
		}, 0},
		"the manifest":                      {without(logfile.ManifestName), 0},
		"a zeroed manifest":                 {zeroed(logfile.ManifestName), 0},
		"the mark":                          {without(logfile.MarkName), 0},
		"a zeroed mark":                     {zeroed(logfile.MarkName), 0},
		"manifest and mark":                 {all(without(logfile.MarkName), without(logfile.ManifestName)), 0},
		"the manifest and the first":        {all(without(logfile.ManifestName), withoutSegments(0)), 12},
		"the manifest and one in between":   {all(without(logfile.ManifestName), withoutSegments(5)), 12},
		"the manifest and the last segment": {all(without(logfile.ManifestName), withoutSegments(10)), 5},
		"the mark and an entry of the tail": {all(without(logfile.MarkName), flipAt(10, frame+100)), 1},
		"the mark and the last entry":       {all(without(logfile.MarkName), flipAt(10, 4*frame+100)), 1},
		"the mark and the end of the tail":  {all(without(logfile.MarkName), cutTo(10, 4*frame+70)), 1},
		"everything but the mark":           {all(without(logfile.ManifestName), everything), 125},
	}
	whole := usualLog(t, 1)
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := quickCopy(t, whole)
			tc.hurt(t, cfg.Dir, logtest.SegmentFiles(t, cfg.Dir))
			before := contents(t, cfg.Dir)
			damage := wantDamage(t, cfg)
			for _, known := range [][]*logfile.CorruptError{{damage}, nil} {
				at := quickCopy(t, cfg)
				h := quickHold(t, at.Dir)
				m := mendFrom(125, source{err: errors.New("away")}, source{dir: whole.Dir})
				m.Damage = known
				done, err := h.Mend(t.Context(), m)
				if err != nil || done.Entries != tc.entries || done.Given[1] != tc.entries || len(done.Lacking) > 0 || done.Quarantine == "" {
					t.Fatalf("%+v, %v; want %d entries put in", done, err, tc.entries)
				}
				wantNothingLost(t, at.Dir, done.Quarantine, before)
				if again, err := h.Mend(t.Context(), mendFrom(0)); err != nil || again.Quarantine != "" {
					t.Errorf("again: %+v, %v", again, err)
				}
				if left, _ := filepath.Glob(filepath.Join(at.Dir, repair.QuarantineDir, "*", "fetched*")); len(left) > 0 {
					t.Errorf("left behind: %v", left)
				}
				_ = h.Close()
				wantWhole(t, at, 1, 125)
			}
		})
	}
}

// TestMendFromSeveral: each source has only some of the lost entries.
func TestMendFromSeveral(t *testing.T) {
	t.Parallel()
	frame := int(logfile.DiskSize(300))
	whole := usualLog(t, 1)
	cfg, a, b := quickCopy(t, whole), quickCopy(t, whole), quickCopy(t, whole)
	flipBit(t, logtest.SegmentFiles(t, a.Dir)[3], 2*frame+200) // entry 39
	flipBit(t, logtest.SegmentFiles(t, b.Dir)[3], 4*frame+200) // entry 41
	mustRemove(t, logtest.SegmentFiles(t, b.Dir)[7])
	for _, i := range []int{3, 7} {
		logtest.PutFile(t, logtest.SegmentFiles(t, cfg.Dir)[i], nil)
	}
	h := quickHold(t, cfg.Dir)
	done, err := h.Mend(t.Context(), mendFrom(0, source{dir: b.Dir}, source{dir: a.Dir}))
	if err != nil || done.Entries != 24 || done.Given[0] != 11 || done.Given[1] != 13 {
		t.Fatalf("%+v, %v", done, err)
	}
	_ = h.Close()
	wantWhole(t, cfg, 1, 125)
}

// TestMendChangesNothingInPart: if no source has an entry, Mend reports it and changes nothing.
func TestMendChangesNothingInPart(t *testing.T) {
	t.Parallel()
	frame := int(logfile.DiskSize(300))
	whole := usualLog(t, 1)
	cfg, bad := quickCopy(t, whole), quickCopy(t, whole)
	for _, c := range []wal.Config{cfg, bad} {
		flipBit(t, logtest.SegmentFiles(t, c.Dir)[3], 2*frame+200)
	}
	flipBit(t, logtest.SegmentFiles(t, cfg.Dir)[1], 2*frame+200)
	before := logtest.Contents(t, cfg.Dir)
	h := quickHold(t, cfg.Dir)
	done, err := h.Mend(t.Context(), mendFrom(125, source{dir: bad.Dir}, source{dir: bad.Dir}))
	if err != nil || !sameRuns(done.Lacking, []repair.Run{{39, 39}}) {
		t.Errorf("%+v, %v", done, err)
	}
	if diff := cmp.Diff(before, logtest.Contents(t, cfg.Dir)); diff != "" {
		t.Errorf("something was changed: %s", diff)
	}
}

func TestMendAtEachCrashPoint(t *testing.T) {
	t.Parallel()
	whole := sampleLog(t)
	mend := func(h *repair.Held) error {
		done, err := h.Mend(t.Context(), mendFrom(120, source{dir: whole.Dir}))
		if err == nil && len(done.Lacking) > 0 {
			t.Errorf("lacking %v", done.Lacking)
		}
		return err
	}
	n := crashPoints(t, func(t *testing.T, dir string) {
		mustRemove(t, logtest.SegmentFiles(t, dir)[4])
		mustRemove(t, filepath.Join(dir, logfile.MarkName))
	}, mend, func(t *testing.T, cfg wal.Config) { wantWhole(t, cfg, 1, 120) })
	t.Logf("%d crash points", n)
	if n < 50 {
		t.Errorf("only %d crash points", n)
	}
}
