package repair_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
	"forebay/internal/storage/repair"
)

// badSector is a disk on which one page of one file is unreadable, until the file is replaced.
type badSector struct {
	logtest.QuickFiles
	name string
	at   int64
	met  int
}

func (b *badSector) Open(name string, flag int) (logfile.File, error) {
	f, err := b.QuickFiles.Open(name, flag)
	if err != nil || name != b.name {
		return f, err
	}
	return &sectorFile{File: f, on: b}, nil
}

func (b *badSector) Rename(from, to string) error {
	if to == b.name {
		b.name = ""
	}
	return b.QuickFiles.Rename(from, to)
}

type sectorFile struct {
	logfile.File
	on *badSector
}

func (f *sectorFile) ReadAt(p []byte, off int64) (int, error) {
	at := f.on.at
	if off+int64(len(p)) <= at || off >= at+logfile.PageSize {
		return f.File.ReadAt(p, off)
	}
	f.on.met++
	n, err := f.File.ReadAt(p[:max(at-off, 0)], off)
	if err == nil {
		err = &fs.PathError{Op: "read", Path: f.on.name, Err: syscall.EIO}
	}
	return n, err
}

// TestOnlyABadSectorIsLost: the entries before and after it are read, and the sector is tried only
// a few times.
func TestOnlyABadSectorIsLost(t *testing.T) {
	t.Parallel()
	cfg := quickConfig(t)
	cfg.SegmentSize = 1 << 20
	logs := logtest.Entries(1, 125, 1, 300)
	// Entry 2 is empty, and ends one byte in front of a page.
	logs[0] = logtest.Entry(1, 1, logfile.PageSize-1-int(logfile.DiskSize(0))-logfile.HeaderSize-2)
	logs[1] = &raft.Log{Index: 2, Term: 1, Type: raft.LogNoop}
	l := mustOpen(t, cfg)
	logtest.MustStore(t, l, logs...)
	size := l.Bytes()
	logtest.MustClose(t, l)
	for at := int64(0); at < size; at += logfile.PageSize {
		var want []repair.Run
		var end int64
		for _, e := range logs {
			begin := end
			end += logfile.DiskSize(len(e.Data))
			switch n := len(want); {
			case begin < at+logfile.PageSize && end > at:
			case n > 0 && want[n-1].Last+1 == e.Index:
				want[n-1].Last = e.Index
			default:
				want = append(want, repair.Run{e.Index, e.Index})
			}
		}
		s, err := logfile.TakeSurvey(logtest.QuickFiles{}, logfile.PathsOf(cfg.Dir))
		if err != nil {
			t.Fatal(err)
		}
		files := &badSector{name: s.Paths.Segment(1), at: at}
		s.Files = files
		rep, err := repair.NewReader(s).Verify(nil)
		if err != nil || len(rep.Damage) != 1 || rep.Torn != nil {
			t.Fatalf("byte %d: %+v, %v", at, rep, err)
		}
		if diff := cmp.Diff(want, rep.Runs); diff != "" {
			t.Errorf("byte %d: %s", at, diff)
		}
		if files.met > 5 {
			t.Errorf("byte %d: it was read %d times", at, files.met)
		}
	}
}

// TestMendAnEndThatCannotBeRead: the power failed during an append. The last page is lost, with
// acknowledged entries on it, and so is the newest mark. Mend must restore the entries that the
// leader has committed. It drops the rest, so that the next open does not meet the sector again.
func TestMendAnEndThatCannotBeRead(t *testing.T) {
	t.Parallel()
	whole := quickConfig(t)
	whole.SegmentSize = 1 << 20
	l := mustOpen(t, whole)
	logtest.MustStore(t, l, logtest.Entries(1, 100, 1, 300)...)
	old := logtest.ReadFile(t, logfile.PathsOf(whole.Dir).Mark)
	logtest.MustStore(t, l, logtest.Entries(101, 124, 1, 300)...)
	before := logtest.ReadFile(t, logfile.PathsOf(whole.Dir).Mark)
	logtest.MustStore(t, l, logtest.Entries(125, 125, 1, 300)...)
	end, exact := l.Bytes(), logtest.ReadFile(t, logfile.PathsOf(whole.Dir).Mark)
	logtest.MustStore(t, l, logtest.Entries(126, 150, 1, 300)...)
	logtest.MustClose(t, l)
	for name, tc := range map[string]struct {
		mark []byte
		// The leader's commit index (0: no leader), the entries put in, and the log's new end.
		committed, entries, last uint64
		snapshot                 uint64 // index of a snapshot that this node took
	}{
		"committed":             {old, 125, 2, 125, 0},
		"in part":               {old, 124, 1, 124, 0},
		"not committed":         {old, 123, 0, 123, 0},
		"of long ago":           {old, 150, 2, 125, 0},
		"behind a mark":         {before, 125, 2, 125, 0},
		"no leader":             {old, 0, 0, 0, 0},
		"no leader, but a mark": {exact, 0, 2, 125, 0},
		"an older snapshot":     {old, 150, 2, 125, 124},
		"a newer snapshot":      {old, 150, 5, 128, 128},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := quickCopy(t, whole)
			path := logfile.PathsOf(cfg.Dir).Segment(1)
			logtest.PutFile(t, path, logtest.ReadFile(t, path)[:end])
			logtest.PutFile(t, logfile.PathsOf(cfg.Dir).Mark, tc.mark)
			files := &badSector{name: path, at: end / logfile.PageSize * logfile.PageSize}
			cfg.Files = files
			damage := wantDamage(t, cfg)
			if damage.Index != 124 {
				t.Fatalf("%v, want damage at entry 124", damage)
			}
			before := logtest.Contents(t, cfg.Dir)
			h, err := repair.HoldWith(files, cfg.Dir, noWait)
			if err != nil {
				t.Fatal(err)
			}
			// The first source has only a part.
			m := mendFrom(tc.committed, source{dir: whole.Dir, committed: 124}, source{dir: whole.Dir})
			m.Damage = []*logfile.CorruptError{damage}
			m.SnapshotIndex, m.SnapshotTerm, m.SnapshotTaken = tc.snapshot, min(tc.snapshot, 1), tc.snapshot > 0
			fetch, given := m.Fetch, int64(0)
			m.Fetch = func(ctx context.Context, n int, lost []repair.Lost, to io.Writer) error {
				var b bytes.Buffer
				err := fetch(ctx, n, lost, io.MultiWriter(to, &b))
				given += max(int64(b.Len())-repair.ExportOverhead, 0)
				return err
			}
			done, err := h.Mend(t.Context(), m)
			_ = h.Close()
			// Each source also sends the entry before the lost ones.
			if most := int64(tc.entries+2) * logfile.DiskSize(300); given > most {
				t.Errorf("%d bytes were fetched, and %d are enough", given, most)
			}
			if tc.last == 0 {
				if same := maps.Equal(before, logtest.Contents(t, cfg.Dir)); !errors.Is(err, repair.ErrNoEnd) || !same {
					t.Errorf("%+v, %v, want ErrNoEnd; nothing was changed: %t", done, err, same)
				}
				return
			}
			if err != nil || done.Entries != tc.entries || done.Quarantine == "" || files.name != "" {
				t.Fatalf("%+v, %v; the bad file: %q", done, err, files.name)
			}
			wantWhole(t, cfg, 1, tc.last)
		})
	}
}

// TestPatchAnEndThatCannotBeRead: the export must cover all lost bytes, because nothing else shows
// what was acknowledged.
func TestPatchAnEndThatCannotBeRead(t *testing.T) {
	t.Parallel()
	whole := quickConfig(t)
	whole.SegmentSize = 1 << 20
	l := mustOpen(t, whole)
	logtest.MustStore(t, l, logtest.Entries(1, 100, 1, 300)...)
	mark := logtest.ReadFile(t, logfile.PathsOf(whole.Dir).Mark)
	logtest.MustStore(t, l, logtest.Entries(101, 125, 1, 300)...)
	end := l.Bytes()
	logtest.MustClose(t, l)
	for last, lacking := range map[uint64][]repair.Run{123: {{124, 124}}, 124: {{125, 125}}, 125: nil} {
		cfg := quickCopy(t, whole)
		p := logfile.PathsOf(cfg.Dir)
		logtest.PutFile(t, p.Mark, mark)
		files := &badSector{name: p.Segment(1), at: end / logfile.PageSize * logfile.PageSize}
		cfg.Files = files
		_ = wantDamage(t, cfg)
		h, err := repair.HoldWith(files, cfg.Dir, noWait)
		if err != nil {
			t.Fatal(err)
		}
		done, err := h.Patch(exportOf(t, whole.Dir, 1, last), time.Now())
		_ = h.Close()
		if err != nil || !sameRuns(done.Lacking, lacking) || (done.Quarantine == "") != (lacking != nil) {
			t.Fatalf("an export up to %d: %+v, %v", last, done, err)
		}
		if lacking == nil {
			wantWhole(t, cfg, 1, 125)
		}
	}
}

// linkless is a bad sector on a file system without hard links.
type linkless struct{ badSector }

func (*linkless) Link(string, string) error { return syscall.EPERM }

// TestMendABadSectorWithoutLinks: the old segment is kept as a copy, as far as it can be read.
func TestMendABadSectorWithoutLinks(t *testing.T) {
	t.Parallel()
	whole := usualLog(t, 1)
	cfg := quickCopy(t, whole)
	path := logfile.PathsOf(cfg.Dir).Segment(37)
	want := logtest.ReadFile(t, path)
	clear(want[:logfile.PageSize])
	h, err := repair.HoldWith(&linkless{badSector: badSector{name: path}}, cfg.Dir, noWait)
	if err != nil {
		t.Fatal(err)
	}
	done, err := h.Mend(t.Context(), mendFrom(125, source{dir: whole.Dir}))
	_ = h.Close()
	if err != nil || done.Entries == 0 {
		t.Fatalf("%+v, %v", done, err)
	}
	if kept := logtest.ReadFile(t, filepath.Join(cfg.Dir, done.Quarantine, logfile.RelSegment(37))); !bytes.Equal(kept, want) {
		t.Errorf("%d bytes were kept, and not what can be read of %d", len(kept), len(want))
	}
	wantWhole(t, cfg, 1, 125)
}

// TestATornTailBehindABadSector: the torn bytes are readable and were never acknowledged, so no
// source is asked for them.
func TestATornTailBehindABadSector(t *testing.T) {
	t.Parallel()
	whole := quickConfig(t)
	whole.SegmentSize = 1 << 20
	l := mustOpen(t, whole)
	logtest.MustStore(t, l, logtest.Entries(1, 125, 1, 300)...)
	end := l.Bytes()
	logtest.MustClose(t, l)
	x := exportOf(t, whole.Dir, 1, 125)
	next, _ := logfile.AppendFrame(binary.AppendUvarint(nil, logfile.HeaderSize+300), logtest.Entry(126, 1, 300), logfile.SyncMark{})
	repairs := map[string]func(*repair.Held) ([]repair.Run, error){
		"patch": func(h *repair.Held) ([]repair.Run, error) {
			done, err := h.Patch(x, time.Now())
			return done.Lacking, err
		},
		"mend without a leader": func(h *repair.Held) ([]repair.Run, error) {
			done, err := h.Mend(t.Context(), mendFrom(0, source{dir: whole.Dir}))
			if err != nil {
				return nil, err
			}
			return done.Lacking, nil
		},
	}
	for name, run := range repairs {
		// The bad sector is a page in the middle, or the last full page.
		for _, at := range []int64{logfile.PageSize, end/logfile.PageSize*logfile.PageSize - logfile.PageSize} {
			for _, torn := range []int{20, 200} { // without a header, and with one
				cfg := quickCopy(t, whole)
				path := logfile.PathsOf(cfg.Dir).Segment(1)
				logtest.PutFile(t, path, append(logtest.ReadFile(t, path), next[:torn]...))
				files := &badSector{name: path, at: at}
				cfg.Files = files
				_ = wantDamage(t, cfg)
				h, err := repair.HoldWith(files, cfg.Dir, noWait)
				if err != nil {
					t.Fatal(err)
				}
				lacking, err := run(h)
				_ = h.Close()
				if err != nil || len(lacking) > 0 {
					t.Errorf("%s, byte %d, %d torn bytes: lacking %v, %v", name, at, torn, lacking, err)
					continue
				}
				wantWhole(t, cfg, 1, 125)
			}
		}
	}
}

// TestPatchABadSectorAboveTheMark: the entries after the sector are whole, and may have been
// acknowledged. They stay.
func TestPatchABadSectorAboveTheMark(t *testing.T) {
	t.Parallel()
	cfg := quickConfig(t)
	cfg.SegmentSize = 1 << 20
	l := mustOpen(t, cfg)
	logtest.MustStore(t, l, logtest.Entries(1, 100, 1, 300)...)
	old, at := logtest.ReadFile(t, logfile.PathsOf(cfg.Dir).Mark), (l.Bytes()/logfile.PageSize+1)*logfile.PageSize
	logtest.MustStore(t, l, logtest.Entries(101, 150, 1, 300)...)
	logtest.MustClose(t, l)
	first, last := uint64(at/logfile.DiskSize(300))+1, uint64((at+logfile.PageSize-1)/logfile.DiskSize(300))+1
	x := exportOf(t, cfg.Dir, first, last)
	logtest.PutFile(t, logfile.PathsOf(cfg.Dir).Mark, old)
	files := &badSector{name: logfile.PathsOf(cfg.Dir).Segment(1), at: at}
	cfg.Files = files
	_ = wantDamage(t, cfg)
	h, err := repair.HoldWith(files, cfg.Dir, noWait)
	if err != nil {
		t.Fatal(err)
	}
	done, err := h.Patch(x, time.Now())
	_ = h.Close()
	if err != nil || len(done.Lacking) > 0 || done.Entries != last+1-first {
		t.Fatalf("%+v, %v, want entries %d to %d put in", done, err, first, last)
	}
	wantWhole(t, cfg, 1, 150)
}

// TestPatchBehindAnOldMark: the mark in a later entry says that the damaged one was synced.
func TestPatchBehindAnOldMark(t *testing.T) {
	t.Parallel()
	cfg := quickConfig(t)
	cfg.SegmentSize = 1 << 20
	l := mustOpen(t, cfg)
	logtest.MustStore(t, l, logtest.Entries(1, 100, 1, 300)...)
	old := logtest.ReadFile(t, logfile.PathsOf(cfg.Dir).Mark)
	logtest.MustStore(t, l, logtest.Entries(101, 120, 1, 300)...)
	logtest.MustStore(t, l, logtest.Entries(121, 125, 1, 300)...)
	logtest.MustClose(t, l)
	x := exportOf(t, cfg.Dir, 1, 125)
	logtest.PutFile(t, logfile.PathsOf(cfg.Dir).Mark, old)
	flipBit(t, logfile.PathsOf(cfg.Dir).Segment(1), 110*int(logfile.DiskSize(300))+200)
	_ = wantDamage(t, cfg)
	h, err := repair.HoldWith(logtest.QuickFiles{}, cfg.Dir, noWait)
	if err != nil {
		t.Fatal(err)
	}
	done, err := h.Patch(x, time.Now())
	_ = h.Close()
	if err != nil || len(done.Lacking) > 0 || done.Entries != 1 {
		t.Fatalf("%+v, %v", done, err)
	}
	wantWhole(t, cfg, 1, 125)
}

// TestPatchTrustsTheMarkInAWholeHeader: an entry is damaged, and so is the body of a later one.
// Only the later entry's header shows that the first was synced. That makes Open report damage, so
// the import must restore the first entry.
func TestPatchTrustsTheMarkInAWholeHeader(t *testing.T) {
	t.Parallel()
	cfg := quickConfig(t)
	cfg.SegmentSize = 1 << 20
	l := mustOpen(t, cfg)
	logtest.MustStore(t, l, logtest.Entries(1, 100, 1, 300)...)
	old := logtest.ReadFile(t, logfile.PathsOf(cfg.Dir).Mark)
	logtest.MustStore(t, l, logtest.Entries(101, 120, 1, 300)...)
	logtest.MustStore(t, l, logtest.Entry(121, 1, 300))
	logtest.MustClose(t, l)
	x := exportOf(t, cfg.Dir, 1, 121)
	logtest.PutFile(t, logfile.PathsOf(cfg.Dir).Mark, old)
	for _, index := range []int{111, 121} {
		flipBit(t, logfile.PathsOf(cfg.Dir).Segment(1), (index-1)*int(logfile.DiskSize(300))+200)
	}
	wantRefused(t, cfg)
	h := quickHold(t, cfg.Dir)
	done, err := h.Patch(x, time.Now())
	_ = h.Close()
	if err != nil || len(done.Lacking) > 0 || done.Entries != 1 {
		t.Fatalf("%+v, %v", done, err)
	}
	wantWhole(t, cfg, 1, 120)
}
