package lanefile

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Names in a lane's directory.
const (
	// SnapshotDir is the folder of the snapshots.
	SnapshotDir = "snapshots"
	// SnapshotSuffix ends the name of a snapshot's file.
	SnapshotSuffix = ".snap"
	// TempSuffix ends the name of a file that is still being written.
	TempSuffix = ".tmp"
)

// SnapshotID returns the name of a snapshot's file, without the suffix.
func SnapshotID(term, index uint64) string { return fmt.Sprintf("%020d-%020d", term, index) }

// ReadSnapshotDir lists a folder of snapshots. The error is a *SnapshotError if the disk cannot
// return the list.
func ReadSnapshotDir(dir string) ([]fs.DirEntry, error) {
	entries, err := os.ReadDir(dir)
	return entries, readError(dir, err)
}

// Newest describes the newest snapshot of a lane. The log may begin after it.
type Newest struct {
	// Index and Term are 0 when there is no snapshot.
	Index, Term uint64
	// TakenHere says that the snapshot was taken from this node's log. Otherwise a leader
	// installed it, and the log may end below it.
	TakenHere bool
}

// NewestSnapshot finds the newest whole snapshot in a lane's directory. Opening the log needs it.
// It changes nothing, and skips damaged snapshots.
func NewestSnapshot(dir string) (Newest, error) {
	dir = filepath.Join(dir, SnapshotDir)
	entries, err := ReadSnapshotDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Newest{}, err
	}
	for _, name := range NewestFirst(entries) {
		info, err := ReadSnapshot(filepath.Join(dir, name))
		var bad *SnapshotError
		switch {
		case errors.As(err, &bad) && !bad.Newer:
			continue
		case err != nil:
			return Newest{}, err
		}
		return Newest{Index: info.Meta.Index, Term: info.Meta.Term, TakenHere: info.TakenHere}, nil
	}
	return Newest{}, nil
}

// NewestFirst returns the names of the snapshot files, sorted by the index and term in them. Names
// that cannot be parsed come last.
func NewestFirst(entries []fs.DirEntry) []string {
	type named struct {
		index, term uint64
		name        string
	}
	var all []named
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), SnapshotSuffix) {
			continue
		}
		n := named{name: e.Name()}
		n.term, n.index, _ = ParseSnapshotName(n.name)
		all = append(all, n)
	}
	slices.SortStableFunc(all, func(a, b named) int {
		return cmp.Or(cmp.Compare(b.index, a.index), cmp.Compare(b.term, a.term))
	})
	names := make([]string, len(all))
	for i := range all {
		names[i] = all[i].name
	}
	return names
}

// ParseSnapshotName returns the term and index in a file's name, or zeros if it has none.
func ParseSnapshotName(name string) (term, index uint64, ok bool) {
	id, ok := strings.CutSuffix(name, SnapshotSuffix)
	if n, _ := fmt.Sscanf(id, "%d-%d", &term, &index); !ok || n != 2 {
		return 0, 0, false
	}
	return term, index, true
}
