package datadir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// Lost is a locked data directory that has a log, and whose node.json is missing or damaged.
type Lost struct {
	// Damaged says that node.json exists.
	Damaged bool
	// Lanes lists the lanes whose directories are not empty, ascending.
	Lanes []uint32

	path string
	lock *os.File
}

// OpenLost locks a data directory whose node.json must be rebuilt. It returns nil, nil if the file
// is whole, or if the directory has no lanes.
func OpenLost(ctx context.Context, path string) (*Lost, error) {
	_, err := wholeIdentity(path, identityName)
	damaged := errors.As(err, new(*IdentityError))
	if !damaged && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	lanes, err := LanesIn(path)
	if err != nil || len(lanes) == 0 {
		return nil, err // without lanes there is nothing to restore
	}
	lock, err := lockFile(ctx, filepath.Join(path, "lock"), Wait{Limit: time.Second})
	if err != nil {
		return nil, fmt.Errorf("locking the data directory %s: %w", path, err)
	}
	return &Lost{Damaged: damaged, Lanes: lanes, path: path, lock: lock}, nil
}

// Close unlocks the directory.
func (l *Lost) Close() { l.lock.Close() }

// Copy reads the copy of node.json. found is false if the copy is missing or damaged, too.
func (l *Lost) Copy() (id Identity, found bool, err error) {
	id, err = wholeIdentity(l.path, identityCopy)
	if errors.As(err, new(*IdentityError)) || errors.Is(err, fs.ErrNotExist) {
		return Identity{}, false, nil
	}
	return id, err == nil, err
}

// Restore durably writes a new node.json and its copy. It first renames a damaged file to
// node.json.<stamp>, and returns that name.
func (l *Lost) Restore(id Identity, stamp string) (kept string, err error) {
	if l.Damaged {
		kept = fmt.Sprintf("%s.%s", identityName, stamp)
		if err := os.Rename(filepath.Join(l.path, identityName), filepath.Join(l.path, kept)); err != nil {
			return "", fmt.Errorf("saving the damaged node.json: %w", err)
		}
	}
	if err := id.write(l.path); err != nil {
		return "", fmt.Errorf("recreating node.json: %w", err)
	}
	return kept, nil
}
