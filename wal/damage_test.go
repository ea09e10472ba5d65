package wal

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
)

// The sizes in manifest and mark, as DESIGN.md draws them.
const (
	slotSize     = 512
	slotArea     = 2 * slotSize
	manifestSize = 72
	markSize     = 64
	sealSize     = 32
)

// putSlot writes the checksum of a slot into its last four bytes.
func putSlot(b []byte) {
	binary.LittleEndian.PutUint32(b[len(b)-4:], logfile.Checksum(b[:len(b)-4]))
}

func slotIsWhole(b []byte) bool {
	return binary.LittleEndian.Uint32(b[len(b)-4:]) == logfile.Checksum(b[:len(b)-4])
}

// sampleLog makes a closed log of 120 entries in ten finished segments and an empty one.
func sampleLog(t *testing.T) Config {
	t.Helper()
	cfg := testConfig(t.TempDir())
	cfg.Files = logtest.QuickFiles{}
	l := mustOpen(t, cfg)
	logtest.Fill(t, l, 1, 120, 1, 300)
	logtest.MustClose(t, l)
	return testConfig(cfg.Dir)
}

func TestDamageIsSaid(t *testing.T) {
	flip := func(at int) func(*testing.T, string, []string) {
		return func(t *testing.T, _ string, segs []string) {
			b := logtest.ReadFile(t, segs[3])
			b[at] ^= 0x10
			logtest.PutFile(t, segs[3], b)
		}
	}
	remove := func(i int) func(*testing.T, string, []string) {
		return func(t *testing.T, _ string, segs []string) {
			if err := os.Remove(segs[(i+len(segs))%len(segs)]); err != nil {
				t.Fatal(err)
			}
		}
	}
	frame := int(logfile.DiskSize(300))
	cases := map[string]struct {
		hurt    func(t *testing.T, dir string, segs []string)
		segment int    // which segment the error must name; -1: none of them
		index   uint64 // the entry it must name
		say     string
	}{
		"flipped payload":          {flip(2*frame + 200), 3, 39, "checksum"},
		"flipped length":           {flip(2 * frame), 3, 39, "length"},
		"flipped header":           {flip(2*frame + 10), 3, 39, "checksum"},
		"flipped mark in a header": {flip(2*frame + 2 + 40), 3, 39, "checksum"},
		"missing first segment":    {remove(0), 0, 1, "no such file"},
		"missing middle segment":   {remove(4), 4, 49, "no such file"},
		"missing last segment":     {remove(-1), -2, 0, "no such file"},
		"no segment at all": {func(t *testing.T, _ string, segs []string) {
			for _, s := range segs {
				if err := os.Remove(s); err != nil {
					t.Fatal(err)
				}
			}
		}, 0, 1, "no segments"},
		"swapped segments": {func(t *testing.T, _ string, segs []string) {
			a, b := logtest.ReadFile(t, segs[2]), logtest.ReadFile(t, segs[5])
			logtest.PutFile(t, segs[2], b)
			logtest.PutFile(t, segs[5], a)
		}, 2, 25, "entry 61"},
		"segment of another time": {func(t *testing.T, dir string, segs []string) {
			other := testConfig(t.TempDir())
			l := mustOpen(t, other)
			logtest.Fill(t, l, 1, 120, 2, 300)
			logtest.MustClose(t, l)
			logtest.PutFile(t, segs[2], logtest.ReadFile(t, logtest.SegmentFiles(t, other.Dir)[2]))
		}, 2, 0, "chain"},
		"shortened segment": {func(t *testing.T, _ string, segs []string) {
			if err := os.Truncate(segs[3], int64(5*frame)); err != nil {
				t.Fatal(err)
			}
		}, 3, 0, "bytes"},
		"extended segment": {func(t *testing.T, _ string, segs []string) {
			logtest.PutFile(t, segs[3], append(logtest.ReadFile(t, segs[3]), make([]byte, 10)...))
		}, 3, 0, "bytes"},
		"zeroed segment": {func(t *testing.T, _ string, segs []string) {
			logtest.PutFile(t, segs[3], make([]byte, len(logtest.ReadFile(t, segs[3]))))
		}, 3, 37, "length 0"},
		"foreign file": {func(t *testing.T, dir string, _ []string) {
			logtest.PutFile(t, filepath.Join(dir, logfile.SegmentsDir, "00000000000000000002.bak"), nil)
		}, -1, 0, "an unrelated file"},
		"leftover of the library's truncation": {func(t *testing.T, dir string, _ []string) {
			logtest.PutFile(t, filepath.Join(dir, logfile.SegmentsDir, "00000000000000000025.START"), nil)
		}, -1, 0, "an unrelated file"},
		"directory among the segments": {func(t *testing.T, dir string, _ []string) {
			if err := os.Mkdir(filepath.Join(dir, logfile.SegmentsDir, "00000000000000000002"), 0o750); err != nil {
				t.Fatal(err)
			}
		}, -1, 0, "an unrelated file"},
		"no mark": {func(t *testing.T, dir string, _ []string) {
			if err := os.Remove(logfile.PathsOf(dir).Mark); err != nil {
				t.Fatal(err)
			}
		}, -1, 0, "the mark"},
		"wiped mark": {func(t *testing.T, dir string, _ []string) {
			logtest.PutFile(t, logfile.PathsOf(dir).Mark, make([]byte, slotArea))
		}, -1, 0, "neither"},
		"no manifest": {func(t *testing.T, dir string, _ []string) {
			if err := os.Remove(logfile.PathsOf(dir).Manifest); err != nil {
				t.Fatal(err)
			}
		}, -1, 0, "manifest"},
		"wiped manifest": {func(t *testing.T, dir string, _ []string) {
			logtest.PutFile(t, logfile.PathsOf(dir).Manifest, nil)
		}, -1, 0, "neither"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			cfg := sampleLog(t)
			segs := logtest.SegmentFiles(t, cfg.Dir)
			c.hurt(t, cfg.Dir, segs)
			d := wantDamage(t, cfg)
			if c.segment >= 0 && filepath.Base(d.Segment) != filepath.Base(segs[c.segment]) {
				t.Errorf("names segment %s, want %s", d.Segment, segs[c.segment])
			}
			if d.Index != c.index && c.segment != -2 {
				t.Errorf("names entry %d, want %d", d.Index, c.index)
			}
			if !strings.Contains(d.Error(), c.say) {
				t.Errorf("does not say %q: %v", c.say, d)
			}
			// The offline reader reports the damage too, and still reads the rest.
			r, err := Inspect(cfg.Dir)
			if err != nil {
				t.Fatal(err)
			}
			rep, err := r.Verify(nil)
			if err != nil {
				t.Fatal(err)
			}
			if len(rep.Damage) == 0 || rep.Torn != nil {
				t.Errorf("Verify found %v, torn %v", rep.Damage, rep.Torn)
			}
		})
	}
}

// TestDamageBelowTheSnapshotIsFoundByReading: Open does not scan the entries that the newest
// snapshot covers. A later read finds the damage, returns no data, and fails the log.
func TestDamageBelowTheSnapshotIsFoundByReading(t *testing.T) {
	cfg := sampleLog(t)
	cfg.SnapshotIndex, cfg.SnapshotTerm = 100, 1
	segs := logtest.SegmentFiles(t, cfg.Dir)
	b := logtest.ReadFile(t, segs[3])
	b[2*logfile.DiskSize(300)+200] ^= 1
	logtest.PutFile(t, segs[3], b)
	var reported error
	cfg.OnFailure = func(err error) { reported = err }
	l := mustOpen(t, cfg)
	e := logtest.Entry(7, 7, 7)
	err := l.GetLog(39, e)
	var d *CorruptError
	if !errors.As(err, &d) || d.Index != 39 || e.Index != 7 {
		t.Fatalf("reading damage: %v, filled out %d", err, e.Index)
	}
	if !errors.Is(reported, err) {
		t.Fatalf("reported %v", reported)
	}
	if err := l.StoreLog(logtest.Entry(121, 1, 10)); !errors.As(err, &d) {
		t.Fatalf("storing after damage was found: %v", err)
	}
}

func TestLostSealsAreMadeAgain(t *testing.T) {
	cfg := sampleLog(t)
	path := logfile.PathsOf(cfg.Dir).Manifest
	whole := logtest.ReadFile(t, path)
	for name, b := range map[string][]byte{
		"half a seal":     whole[:len(whole)-sealSize/2],
		"five seals lost": whole[:len(whole)-5*sealSize],
		"none left":       whole[:slotArea],
		"a zeroed seal":   append(append(append([]byte(nil), whole[:slotArea]...), make([]byte, sealSize)...), whole[slotArea+sealSize:]...),
	} {
		t.Run(name, func(t *testing.T) {
			logtest.PutFile(t, path, b)
			l := mustOpen(t, cfg)
			logtest.WantEntries(t, l, 1, 120, 1, 300)
			logtest.MustClose(t, l)
			if got := len(logtest.ReadFile(t, path)); got != len(whole) {
				t.Fatalf("the manifest has %d bytes, want %d", got, len(whole))
			}
			s, err := logfile.TakeSurvey(logfile.OS{}, logfile.PathsOf(cfg.Dir))
			if err != nil || s.LostSeals != 0 || len(s.Seals) != len(s.Segments)-1 {
				t.Fatalf("%+v, %v", s, err)
			}
		})
	}
}

func TestNewerVersionIsNotTouched(t *testing.T) {
	for file, size := range map[string]int{logfile.ManifestName: manifestSize, logfile.MarkName: markSize} {
		cfg := sampleLog(t)
		path := filepath.Join(cfg.Dir, file)
		b := logtest.ReadFile(t, path)
		for _, at := range []int{0, slotSize} {
			binary.LittleEndian.PutUint32(b[at+8:], 7)
		}
		logtest.PutFile(t, path, b)
		wantRefused(t, cfg) // the checksums do not match yet, so this counts as damage
		for _, at := range []int{0, slotSize} {
			putSlot(b[at : at+size])
		}
		logtest.PutFile(t, path, b)
		before := logtest.Contents(t, cfg.Dir)
		_, err := Open(cfg)
		var newer *VersionError
		if !errors.As(err, &newer) || newer.Version != 7 || newer.File != path {
			t.Fatalf("%s of a newer version: %v", file, err)
		}
		if _, err := Inspect(cfg.Dir); !errors.As(err, &newer) {
			t.Fatalf("inspecting a newer version: %v", err)
		}
		for name, was := range before {
			if string(logtest.ReadFile(t, filepath.Join(cfg.Dir, name))) != was {
				t.Errorf("%s was touched", name)
			}
		}
	}
}

func TestOneTornSlotIsNoDamage(t *testing.T) {
	for _, file := range []string{logfile.ManifestName, logfile.MarkName} {
		cfg := sampleLog(t)
		l := mustOpen(t, cfg)
		l.SetFloor(60)
		if err := l.DeleteRange(1, 100); err != nil {
			t.Fatal(err)
		}
		waitTrim(t, l)
		logtest.MustClose(t, l)
		path := filepath.Join(cfg.Dir, file)
		b := logtest.ReadFile(t, path)
		size := map[string]int{logfile.ManifestName: manifestSize, logfile.MarkName: markSize}[file]
		if !slotIsWhole(b[:size]) || !slotIsWhole(b[slotSize:][:size]) {
			t.Fatalf("%s: want both slots in use", file)
		}
		older := 0
		if seq := binary.LittleEndian.Uint64; seq(b[12:]) > seq(b[slotSize+12:]) {
			older = slotSize
		}
		clear(b[older+20 : older+40])
		logtest.PutFile(t, path, b)
		cfg.SnapshotIndex, cfg.SnapshotTerm = 100, 1
		logtest.MustClose(t, mustOpen(t, cfg))
	}
}

func TestDirectoryThatCannotBeUsed(t *testing.T) {
	t.Run("not a directory", func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "file")
		logtest.PutFile(t, path, nil)
		if _, err := Open(testConfig(path)); !errors.Is(err, syscall.ENOTDIR) || !strings.Contains(err.Error(), path) {
			t.Fatalf("got %v", err)
		}
	})
	for _, errno := range []error{syscall.EROFS, syscall.ENOSPC} {
		t.Run(errno.Error(), func(t *testing.T) {
			cfg := testConfig(t.TempDir())
			files := newFailingFiles("create", "", errno)
			files.armed.Store(true)
			cfg.Files = files
			if _, err := Open(cfg); !errors.Is(err, errno) || !strings.Contains(err.Error(), cfg.Dir) {
				t.Fatalf("got %v", err)
			}
			files.armed.Store(false)
			logtest.MustClose(t, mustOpen(t, cfg))
		})
	}
	t.Run("no log to inspect", func(t *testing.T) {
		if _, err := Inspect(t.TempDir()); !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("got %v", err)
		}
	})
}
