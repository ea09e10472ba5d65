package repair_test

import (
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"path/filepath"
	"strings"
	"testing"

	"forebay/internal/base/system"
	"forebay/internal/storage/logfile"
	"forebay/internal/storage/logfile/logtest"
	"forebay/internal/storage/repair"
)

// badInode is a disk on which one file cannot be removed. If shut is set, even stat fails for it.
type badInode struct {
	logtest.QuickFiles
	name string
	shut bool
}

func (b *badInode) err() error {
	return &fs.PathError{Op: "look", Path: b.name, Err: system.ErrBadStructure}
}

func (b *badInode) Remove(name string) error {
	if name == b.name {
		return b.err()
	}
	return b.QuickFiles.Remove(name)
}

func (b *badInode) List(dir string) ([]fs.DirEntry, error) {
	entries, err := b.QuickFiles.List(dir)
	for i, e := range entries {
		if b.shut && filepath.Join(dir, e.Name()) == b.name {
			entries[i] = badEntry{DirEntry: e, of: b}
		}
	}
	return entries, err
}

type badEntry struct {
	fs.DirEntry
	of *badInode
}

func (e badEntry) Info() (fs.FileInfo, error) { return nil, e.of.err() }

// TestALeftoverWithABadInode: a leftover file stays if it cannot be removed. If stat fails for it
// too, the library cannot list the directory. That is damage, and is found before anything is
// changed.
func TestALeftoverWithABadInode(t *testing.T) {
	t.Parallel()
	whole, from, leftovers := withLeftovers(t)
	mend := func(h *repair.Held) error {
		m := mendFrom(120, source{dir: whole.Dir})
		m.SnapshotIndex, m.SnapshotTerm = 60, 1
		_, err := h.Mend(t.Context(), m)
		return err
	}
	for name, change := range map[string]func(h *repair.Held) error{
		"open": nil, "mend": mend, "amend": func(h *repair.Held) error { _, err := h.Amend(repair.Amendment{First: 61, Last: 120}); return err },
	} {
		for _, shut := range []bool{false, true} {
			cfg := quickCopy(t, from)
			cfg.SnapshotIndex, cfg.SnapshotTerm = 60, 1
			if change != nil {
				mustRemove(t, filepath.Join(cfg.Dir, logfile.MarkName))
			}
			files := &badInode{name: filepath.Join(cfg.Dir, leftovers[1]), shut: shut}
			cfg.Files = files
			before := logtest.Contents(t, cfg.Dir)
			var err error
			if change != nil {
				h, holding := repair.HoldWith(files, cfg.Dir, noWait)
				if holding != nil {
					t.Fatal(holding)
				}
				err = change(h)
				_ = h.Close()
			}
			if !shut {
				if err != nil {
					t.Errorf("%s: %v", name, err)
				}
				var told strings.Builder
				cfg.Logger = slog.New(slog.NewTextHandler(&told, nil))
				l := mustOpen(t, cfg)
				logtest.WantEntries(t, l, 61, 120, 1, 300)
				logtest.MustClose(t, l)
				if !strings.Contains(told.String(), filepath.Base(files.name)) {
					t.Errorf("%s: nothing is said: %s", name, told.String())
				}
				continue
			}
			if change == nil {
				err = wantDamage(t, cfg)
			}
			var damage *logfile.CorruptError
			if !errors.As(err, &damage) || damage.Segment != leftovers[1] || !maps.Equal(before, logtest.Contents(t, cfg.Dir)) {
				t.Errorf("%s: %v, want damage, and that nothing is changed", name, err)
			}
		}
	}
}
