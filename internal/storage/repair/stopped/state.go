package stopped

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"forebay/internal/storage/lanefile"
	"forebay/replicate/state"
)

// SnapshotFile describes a snapshot on disk.
type SnapshotFile struct {
	// Name is its path, relative to the lane's directory.
	Name        string
	Index, Term uint64
	Bytes       int64
	TakenHere   bool
	// Err says how it is damaged. Only Name is set then.
	Err error

	configuration raft.Configuration
	configuredAt  uint64 // the index of the configuration's entry
}

// SnapshotFiles reads and checks the snapshots of a lane's directory. It lists the newest first,
// and damaged ones last.
func SnapshotFiles(dir string) ([]SnapshotFile, error) {
	entries, err := os.ReadDir(filepath.Join(dir, lanefile.SnapshotDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("listing snapshots: %w", err)
	}
	var list []SnapshotFile
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), lanefile.SnapshotSuffix) {
			continue
		}
		f := SnapshotFile{Name: filepath.Join(lanefile.SnapshotDir, e.Name())}
		info, err := lanefile.ReadSnapshot(filepath.Join(dir, f.Name))
		var bad *lanefile.SnapshotError
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue // a running node removed it
		case errors.As(err, &bad):
			f.Err = bad
		case err != nil:
			return nil, fmt.Errorf("reading a snapshot (the file may still be intact): %w", err)
		default:
			f.Index, f.Term, f.Bytes, f.TakenHere = info.Meta.Index, info.Meta.Term, info.Meta.Size, info.TakenHere
			f.configuration, f.configuredAt = info.Meta.Configuration, info.Meta.ConfigurationIndex
		}
		list = append(list, f)
	}
	slices.SortStableFunc(list, func(a, b SnapshotFile) int { return cmp.Compare(b.Index, a.Index) })
	return list, nil
}

// Entries yields the log's entries from an index on, in order. It ends after its first error.
type Entries func(from uint64) iter.Seq2[*raft.Log, error]

// ErrNoBase says that the state cannot be rebuilt. There is no whole snapshot to start from, and
// the log does not begin with entry 1.
var ErrNoBase = errors.New("there is no intact snapshot, and the log does not start at entry 1")

// Rebuild returns a lane's state after entry last. It starts from the newest whole snapshot up to
// that entry, and applies the entries after it. first is the log's first entry. If an entry cannot
// be read, Rebuild returns the error together with the state before that entry.
func Rebuild(dir string, first, last uint64, entries Entries) (*state.State, error) {
	files, err := SnapshotFiles(dir)
	if err != nil {
		return nil, err
	}
	st, base := state.New(), uint64(0)
	for _, f := range files {
		if f.Err != nil || f.Index > last || f.Index+1 < first {
			continue
		}
		if st, err = readState(filepath.Join(dir, f.Name)); err != nil {
			return nil, err
		}
		base = f.Index
		break
	}
	if base == 0 && first > 1 {
		return nil, ErrNoBase
	}
	if base >= last {
		return st, nil
	}
	for e, err := range entries(base + 1) {
		if err != nil {
			return st, err
		}
		if e.Index > last {
			break
		}
		if e.Type == raft.LogCommand {
			out := st.Apply(e.Index, e.Data)
			if _, ok := errors.AsType[*state.FatalError](out.Err); ok {
				return st, out.Err
			}
		}
		if e.Index == last { // the next entry may be damaged
			break
		}
	}
	return st, nil
}

// readState reads the state out of a snapshot file.
func readState(path string) (*state.State, error) {
	_, data, err := lanefile.OpenSnapshot(path)
	if err != nil {
		return nil, err
	}
	defer data.Close()
	st, _, _, err := lanefile.DecodePayload(data)
	return st, err
}
