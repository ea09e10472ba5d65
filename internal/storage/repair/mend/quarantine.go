package mend

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"forebay/internal/base/dirs"
	"forebay/internal/storage/repair"
)

// quarantineDir keeps the lanes that could not be repaired. It lies in the data directory.
const quarantineDir = "quarantine"

// Quarantine moves a lane's directory from <data>/lanes/<lane> to <data>/quarantine/<lane>-<time>,
// and returns the new path. When it returns nil the move is durable. After an error or a crash the
// directory is at one of the two paths.
//
// The node thereby forgets what it acknowledged and how it voted. So it must first take a new
// incarnation, durably. Otherwise its vote could discard acknowledged entries (HARD-CASES 12).
func Quarantine(dir string, at time.Time) (string, error) {
	dir = filepath.Clean(dir)
	lanes := filepath.Dir(dir)
	data := filepath.Dir(lanes)
	place := filepath.Join(data, quarantineDir)
	to := filepath.Join(place, filepath.Base(dir)+"-"+repair.Stamp(at))
	if _, err := os.Lstat(to); !errors.Is(err, fs.ErrNotExist) {
		return "", errors.Join(fmt.Errorf("quarantine directory %s already exists", to), err)
	}
	if err := os.MkdirAll(place, 0o750); err != nil {
		return "", fmt.Errorf("creating the quarantine directory: %w", err)
	}
	if err := dirs.Sync(data); err != nil {
		return "", fmt.Errorf("creating the quarantine directory: %w", err)
	}
	if err := os.Rename(dir, to); err != nil {
		return "", fmt.Errorf("moving the lane into quarantine: %w", err)
	}
	// Sync the new name first. That matters where a rename is not atomic (../DESIGN.md).
	if err := errors.Join(dirs.Sync(place), dirs.Sync(lanes)); err != nil {
		return to, fmt.Errorf("moving the lane into quarantine: %w", err)
	}
	return to, nil
}

// keepNewest prunes dir, the quarantine directory of a log, to its newest keep repairs. It returns
// the paths that it removed. It leaves unknown names alone. It also leaves each repair that has a
// loss report, because the entries that an operator gave up may exist nowhere else.
func keepNewest(dir string, keep int) (removed []string, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("listing the quarantine directory: %w", err)
	}
	var names []string
	for _, e := range entries {
		_, unknown := time.Parse(repair.StampLayout, e.Name())
		_, account := os.Lstat(filepath.Join(filepath.Dir(dir), repair.LossReportName(e.Name())))
		if e.IsDir() && unknown == nil && errors.Is(account, fs.ErrNotExist) {
			names = append(names, e.Name())
		}
	}
	for _, name := range names[:max(0, len(names)-keep)] { // oldest first, as ReadDir sorts
		path := filepath.Join(dir, name)
		if err := os.RemoveAll(path); err != nil {
			return removed, fmt.Errorf("removing an old quarantine directory: %w", err)
		}
		removed = append(removed, path)
	}
	return removed, nil
}
