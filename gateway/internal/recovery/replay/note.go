package replay

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"forebay/internal/base/dirs"
)

// noteFormat is the version of a note.
const noteFormat = 1

// note is a file that keeps the start of an unfinished replay, if the destination cannot. Without
// it, a second run with "2h" or "oldest" would begin later, and skip records in silence. A nil
// note does nothing.
type note struct {
	Format int       `json:"format"`
	Began  time.Time `json:"began"`
	// First is each lane's first batch. It is nil until the note is written.
	First map[uint32]uint64 `json:"first"`

	path string
}

// readNote returns the stored note, or a new one.
func readNote(name string, now time.Time) (*note, error) {
	dir, err := os.UserCacheDir()
	if err != nil {
		return nil, fmt.Errorf("finding a cache directory for the replay's start position: %w. To avoid the cache, set --from to an absolute time or to batch IDs", err)
	}
	n := &note{path: filepath.Join(dir, "forebay", "replay-"+name+".json")}
	text, err := os.ReadFile(n.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		n.Format, n.Began = noteFormat, now
	case err != nil:
		return nil, fmt.Errorf("checking the cache directory for an unfinished replay: %w. To avoid the cache, set --from to an absolute time or to batch IDs", err)
	case json.Unmarshal(text, n) != nil || n.Format != noteFormat:
		return nil, fmt.Errorf("%s is not a replay state file that this version can read: delete it to start the replay over", n.path)
	}
	return n, nil
}

func (n *note) write(dataDir string, spans []Span) error {
	if n == nil || n.First != nil {
		return nil
	}
	n.First = map[uint32]uint64{}
	var names []string
	for _, s := range spans {
		n.First[s.Lane] = s.first
		names = append(names, fmt.Sprintf("%d-%d", s.Lane, s.first))
	}
	err := fmt.Errorf("%s is inside the data directory", n.path)
	if !dirs.Contains(dataDir, n.path) {
		err = n.store()
	}
	if err != nil {
		return fmt.Errorf("saving the replay's start position: %w. Use --from %s instead, which does not need to be saved", err, strings.Join(names, ","))
	}
	return nil
}

func (n *note) store() error {
	dir := filepath.Dir(n.path)
	if err := dirs.Make(dir, 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, ".tmp-")
	if err != nil {
		return err
	}
	if err := errors.Join(json.NewEncoder(f).Encode(n), f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return errors.Join(os.Rename(f.Name(), n.path), dirs.Sync(dir))
}

func (n *note) remove() error {
	if n == nil {
		return nil
	}
	if err := os.Remove(n.path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
