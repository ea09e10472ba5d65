package repair_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
	"forebay/internal/storage/repair"
	"forebay/wal"
)

// forked is a log that is equal to the usual one up to entry at-1, and goes on in term 2 up to
// last.
func forked(t *testing.T, whole wal.Config, at, last uint64) wal.Config {
	t.Helper()
	cfg := quickCopy(t, whole)
	l := mustOpen(t, cfg)
	l.SetApplied(at - 1)
	if err := l.DeleteRange(at, 125); err != nil {
		t.Fatal(err)
	}
	logtest.Fill(t, l, at, last, 2, 300)
	logtest.MustClose(t, l)
	return cfg
}

// TestMendAnEndThatWasNeverCommitted: a leader was killed with entries that nobody else has, and
// one of them is damaged. The other nodes have another term there, or nothing.
func TestMendAnEndThatWasNeverCommitted(t *testing.T) {
	t.Parallel()
	frame := int(logfile.DiskSize(300))
	whole := usualLog(t, 1)
	short := forked(t, whole, 118, 118) // the noop of a new leader
	long := forked(t, whole, 118, 140)
	cases := map[string]struct {
		hurt   damager
		other  wal.Config
		leader uint64
		cut    uint64 // the log then ends before it
	}{
		"a bit, replaced":           {flipAt(10, 2*frame+200), long, 140, 123},
		"a bit, behind the end":     {flipAt(10, 2*frame+200), short, 118, 123},
		"a header, replaced":        {flipAt(10, 2*frame+10), long, 140, 123},
		"a header, behind the end":  {flipAt(10, 2*frame+10), short, 118, 123},
		"the last, replaced":        {flipAt(10, 4*frame+200), long, 140, 125},
		"the segment, behind":       {withoutSegments(10), short, 118, 121},
		"in a finished segment":     {flipAt(9, 10*frame+200), long, 140, 119},
		"in a segment that is gone": {withoutSegments(9, 10), short, 118, 0},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := quickCopy(t, whole)
			tc.hurt(t, cfg.Dir, logtest.SegmentFiles(t, cfg.Dir))
			damage := wantDamage(t, cfg)
			h := quickHold(t, cfg.Dir)
			m := mendFrom(tc.leader, source{dir: tc.other.Dir})
			m.SnapshotIndex, m.SnapshotTerm, m.Damage = 100, 1, []*logfile.CorruptError{damage}
			done, err := h.Mend(t.Context(), m)
			if err != nil || len(done.Lacking) > 0 {
				t.Fatalf("%+v, %v", done, err)
			}
			_ = h.Close()
			if done.Cut != tc.cut && tc.cut > 0 {
				t.Errorf("cut at %d, want %d", done.Cut, tc.cut)
			}
			wantFollows(t, cfg, tc.other)
		})
	}
}

// wantFollows lets a repaired log follow a leader by Raft's rules. Then it compares the two logs.
func wantFollows(t *testing.T, cfg, leader wal.Config) {
	t.Helper()
	cfg.SnapshotIndex, cfg.SnapshotTerm = 100, 1
	l, from := mustOpen(t, cfg), mustOpen(t, quickCopy(t, leader))
	get := func(l *wal.Log, i uint64) *raft.Log {
		e := new(raft.Log)
		if err := l.GetLog(i, e); err != nil {
			t.Fatal(err)
		}
		return e
	}
	end, _ := from.LastIndex()
	last, _ := l.LastIndex()
	// The leader searches backwards for a matching entry. All earlier entries must then match too.
	match := min(last, end)
	for get(l, match).Term != get(from, match).Term {
		match--
	}
	if match < 117 {
		t.Errorf("the logs part after entry %d, and they had 117 in common", match)
	}
	if match < last {
		if err := l.DeleteRange(match+1, last); err != nil {
			t.Fatal(err)
		}
	}
	for i := match + 1; i <= end; i++ {
		logtest.MustStore(t, l, get(from, i))
	}
	for i := uint64(1); i <= end; i++ {
		if err := logtest.SameEntry(get(l, i), get(from, i)); err != nil {
			t.Fatal(err)
		}
	}
	logtest.MustClose(t, l)
	logtest.MustClose(t, from)
}

// TestMendWithoutALeader: nothing is known to be committed, so a later entry vouches for the lost
// one.
func TestMendWithoutALeader(t *testing.T) {
	t.Parallel()
	frame := int(logfile.DiskSize(300))
	whole := usualLog(t, 1)
	for name, hurt := range map[string]damager{
		"before the end": flipAt(10, 2*frame+10), "the end": flipAt(10, 4*frame+10), "a segment": withoutSegments(10), "one in between": withoutSegments(4),
	} {
		t.Run(name, func(t *testing.T) {
			cfg := quickCopy(t, whole)
			hurt(t, cfg.Dir, logtest.SegmentFiles(t, cfg.Dir))
			h := quickHold(t, cfg.Dir)
			if done, err := h.Mend(t.Context(), mendFrom(0, source{dir: whole.Dir, committed: 10})); err != nil || len(done.Lacking) > 0 {
				t.Fatalf("%+v, %v", done, err)
			}
			_ = h.Close()
			wantWhole(t, cfg, 1, 125)
		})
	}
	t.Run("the mark and the end", func(t *testing.T) {
		cfg := quickCopy(t, whole)
		all(without(logfile.MarkName), flipAt(10, 4*frame+200))(t, cfg.Dir, logtest.SegmentFiles(t, cfg.Dir))
		if done, err := quickHold(t, cfg.Dir).Mend(t.Context(), mendFrom(0, source{dir: whole.Dir})); !errors.Is(err, repair.ErrNoEnd) {
			t.Errorf("%+v, %v", done, err)
		}
	})
}

// TestMendABeginningThatOthersHaveReleased: no node has the damaged first entries any more, and no
// node needs them.
func TestMendABeginningThatOthersHaveReleased(t *testing.T) {
	t.Parallel()
	frame := int(logfile.DiskSize(300))
	whole := usualLog(t, 1)
	for name, tc := range map[string]struct {
		hurt  damager
		first uint64
	}{
		"an entry": {flipAt(1, 2*frame+200), 16}, "the last of a segment": {flipAt(1, 11*frame+200), 25}, "two segments": {withoutSegments(0, 1), 25},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := quickCopy(t, whole)
			tc.hurt(t, cfg.Dir, logtest.SegmentFiles(t, cfg.Dir))
			h := quickHold(t, cfg.Dir)
			m := mendFrom(0, source{err: errors.New("released")})
			m.Leader = func(context.Context) (repair.Extent, bool) { return repair.Extent{49, 125, 125}, true }
			m.SnapshotIndex, m.SnapshotTerm = 60, 1
			done, err := h.Mend(t.Context(), m)
			if err != nil || done.Begins != tc.first || len(done.Lacking) > 0 {
				t.Fatalf("%+v, %v", done, err)
			}
			_ = h.Close()
			cfg.SnapshotIndex, cfg.SnapshotTerm = 60, 1
			l := mustOpen(t, cfg)
			logtest.WantEntries(t, l, tc.first, 125, 1, 300)
			logtest.Fill(t, l, 126, 150, 1, 300)
			logtest.MustClose(t, l)
		})
	}
}

// TestMendUpToASnapshotTakenHere: an old copy of the directory was restored, with a newer snapshot
// beside it.
func TestMendUpToASnapshotTakenHere(t *testing.T) {
	t.Parallel()
	whole := usualLog(t, 1)
	cfg := quickConfig(t)
	l := mustOpen(t, cfg)
	logtest.Fill(t, l, 1, 30, 1, 300)
	logtest.MustClose(t, l)
	cfg.SnapshotIndex, cfg.SnapshotTerm, cfg.SnapshotTaken = 60, 1, true
	damage := wantDamage(t, cfg)
	h := quickHold(t, cfg.Dir)
	m := mendFrom(125, source{dir: whole.Dir})
	m.SnapshotIndex, m.SnapshotTerm, m.SnapshotTaken, m.Damage = 60, 1, true, []*logfile.CorruptError{damage}
	if done, err := h.Mend(t.Context(), m); err != nil || done.Entries != 30 {
		t.Fatalf("%+v, %v", done, err)
	}
	_ = h.Close()
	logtest.WantEntries(t, mustOpen(t, cfg), 1, 60, 1, 300)
}

// TestMendWithALiar: a source gives other entries with valid checksums. The log must notice
// wherever it still knows the original.
func TestMendWithALiar(t *testing.T) {
	t.Parallel()
	frame := int(logfile.DiskSize(300))
	whole, lies := usualLog(t, 1), usualLog(t, 2)
	for name, hurt := range map[string]damager{
		"a bit": flipAt(3, 2*frame+200), "a header": flipAt(3, 2*frame+10), "a segment": withoutSegments(3), "the last segment": withoutSegments(10),
	} {
		t.Run(name, func(t *testing.T) {
			cfg := quickCopy(t, whole)
			hurt(t, cfg.Dir, logtest.SegmentFiles(t, cfg.Dir))
			h := quickHold(t, cfg.Dir)
			m := mendFrom(125, source{dir: lies.Dir}, source{dir: whole.Dir})
			m.SnapshotIndex, m.SnapshotTerm = 60, 1
			if done, err := h.Mend(t.Context(), m); err != nil || done.Given[0] != 0 || done.Cut != 0 {
				t.Fatalf("%+v, %v", done, err)
			}
			_ = h.Close()
			wantWhole(t, cfg, 1, 125)
		})
	}
	t.Run("alone", func(t *testing.T) {
		cfg := quickCopy(t, whole)
		flipBit(t, logtest.SegmentFiles(t, cfg.Dir)[3], 2*frame+200)
		m := mendFrom(125, source{dir: lies.Dir})
		m.SnapshotIndex, m.SnapshotTerm = 60, 1
		var differs *repair.DifferentError
		if done, err := quickHold(t, cfg.Dir).Mend(t.Context(), m); !errors.As(err, &differs) || differs.Index != 39 {
			t.Errorf("%+v, %v", done, err)
		}
	})
}

// TestMendDistrusts: an entry is whole, but differs from all other copies.
func TestMendDistrusts(t *testing.T) {
	t.Parallel()
	whole := usualLog(t, 1)
	cfg := quickCopy(t, whole)
	other := quickConfig(t)
	l := mustOpen(t, other)
	logs := logtest.Entries(1, 125, 1, 300)
	logs[38].Data[5] ^= 1
	logtest.MustStore(t, l, logs...)
	logtest.MustClose(t, l)
	h := quickHold(t, other.Dir)
	m := mendFrom(0, source{dir: cfg.Dir})
	m.Distrust, m.SnapshotIndex, m.SnapshotTerm = []repair.Run{{39, 39}}, 100, 1
	m.Damage = []*logfile.CorruptError{{Index: 39}}
	if done, err := h.Mend(t.Context(), m); err != nil || done.Entries != 1 {
		t.Fatalf("%+v, %v", done, err)
	}
	_ = h.Close()
	wantWhole(t, other, 1, 125)
}

// TestMendWhateverIsDamaged damages logs at random. Mend must restore every log that Open refuses.
func TestMendWhateverIsDamaged(t *testing.T) {
	t.Parallel()
	whole := usualLog(t, 1)
	rounds := 60
	if testing.Short() {
		rounds = 20
	}
	mended := 0
	for seed := range uint64(rounds) {
		cfg := quickCopy(t, whole)
		cfg.Files = logtest.QuickFiles{}
		rnd := rand.New(rand.NewPCG(seed, 1))
		var told string
		for range 1 + rnd.IntN(3) {
			told += damageSomewhere(t, cfg.Dir, rnd) + "; "
		}
		l, err := wal.Open(cfg)
		if err == nil {
			logtest.MustClose(t, l) // the damage is a torn tail, or hit the mark's older slot
			continue
		}
		if _, ok := errors.AsType[*logfile.CorruptError](err); !ok {
			t.Fatalf("seed %d: %s%v", seed, told, err)
		}
		h, err := repair.HoldWith(logtest.QuickFiles{}, cfg.Dir, noWait)
		if err != nil {
			t.Fatal(err)
		}
		done, err := h.Mend(t.Context(), mendFrom(125, source{dir: whole.Dir}))
		_ = h.Close()
		if err != nil || len(done.Lacking) > 0 {
			t.Fatalf("seed %d: %s%+v, %v", seed, told, done, err)
		}
		mended++
		if l, err = wal.Open(cfg); err != nil {
			t.Fatalf("seed %d: %s%+v, %v", seed, told, done, err)
		}
		if last, _ := l.LastIndex(); last != 125 {
			t.Fatalf("seed %d: %s the log ends with %d", seed, told, last)
		}
		logtest.WantEntries(t, l, 1, 125, 1, 300)
		logtest.MustClose(t, l)
	}
	t.Logf("%d of %d were mended", mended, rounds)
	if mended < rounds/2 {
		t.Errorf("only %d of %d damages were any", mended, rounds)
	}
}

// damageSomewhere damages a file of a log, and says how.
func damageSomewhere(t *testing.T, dir string, rnd *rand.Rand) string {
	t.Helper()
	files := append(logtest.SegmentFiles(t, dir), dir+"/"+logfile.MarkName, dir+"/"+logfile.ManifestName)
	path := files[rnd.IntN(len(files))]
	b, err := os.ReadFile(path)
	if err != nil || len(b) == 0 {
		return "nothing"
	}
	at := rnd.IntN(len(b))
	to := min(at+1+rnd.IntN(600), len(b))
	how := []string{"flip", "zero", "cut", "extend", "remove"}[rnd.IntN(5)]
	switch how {
	case "flip":
		b[at] ^= 1 << rnd.IntN(8)
	case "zero":
		clear(b[at:to])
	case "cut":
		b = b[:at]
	case "extend":
		b = append(b, b[at:to]...)
	case "remove":
		mustRemove(t, path)
		return fmt.Sprintf("%s removed", path)
	}
	logtest.PutFile(t, path, b)
	return fmt.Sprintf("%s: %s %d to %d", path, how, at, to)
}
