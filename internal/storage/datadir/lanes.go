package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"forebay/internal/base/dirs"
	"forebay/internal/storage/lanefile"
)

// lanesName is the folder of a data directory that has one folder for each lane.
const lanesName = "lanes"

// LanesPath is the folder that holds the lanes of the data directory dir.
func LanesPath(dir string) string { return filepath.Join(dir, lanesName) }

// LanePath is where the data directory dir has the log, snapshots and vote of lane k.
func LanePath(dir string, k uint32) string { return filepath.Join(LanesPath(dir), fmt.Sprint(k)) }

// LanePath is where a lane's log, snapshots and vote are.
func (d *Dir) LanePath(k uint32) string { return LanePath(d.path, k) }

// MakeLane makes or finds the directory of a lane.
func (d *Dir) MakeLane(k uint32) (string, error) {
	path := d.LanePath(k)
	held, err := os.ReadDir(path)
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return "", fmt.Errorf("listing the lane's directory: %w", err)
	case len(held) == 0 && slices.Contains(d.identity.Lanes, k):
		return "", d.errGone(k)
	}
	if err := os.MkdirAll(path, 0o750); err != nil {
		return "", fmt.Errorf("creating the lane's directory: %w", err)
	}
	return path, nil
}

// errGone says that a recorded lane has lost its directory.
func (d *Dir) errGone(k uint32) error {
	return fmt.Errorf("%w: %s is missing or empty, so the log of lane %d is lost: %s%w", ErrForeignData, d.LanePath(k), k, lanefile.RestoreAdvice, silent{ErrLaneGone})
}

// RecordLane records that a lane has its log in this directory.
func (d *Dir) RecordLane(k uint32) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if slices.Contains(d.identity.Lanes, k) {
		return nil
	}
	// The lane's directory must be durable before node.json lists it.
	for _, dir := range []string{LanesPath(d.path), d.path} {
		if err := dirs.Sync(dir); err != nil {
			return fmt.Errorf("recording the new lane: %w", err)
		}
	}
	d.identity.Lanes = append(d.identity.Lanes, k)
	if err := d.write(); err != nil {
		return fmt.Errorf("recording the new lane: %w", err)
	}
	return nil
}

// silent is an error that errors.Is finds, and that adds no text.
type silent struct{ error }

func (silent) Error() string   { return "" }
func (s silent) Unwrap() error { return s.error }

// EmptyLanes tells for each lane whether it has neither log nor snapshot. A lost or quarantined
// lane does not count as empty. No new cluster may be formed over such a node (HARD-CASES 11).
func (d *Dir) EmptyLanes() (empty []bool, err error) {
	for k := uint32(0); ; k++ {
		path := d.LanePath(k)
		held, err := os.ReadDir(path)
		recorded := slices.Contains(d.identity.Lanes, k)
		if errors.Is(err, fs.ErrNotExist) && !recorded && k >= d.identity.Cluster {
			return empty, nil
		}
		// The pattern is well formed.
		aside, _ := fs.Glob(os.DirFS(d.path), fmt.Sprintf("quarantine/%d-*", k))
		something := (len(held) == 0 && recorded) || len(aside) > 0
		for _, part := range []string{"log", "snapshots"} {
			files, err := os.ReadDir(filepath.Join(path, part))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				return nil, fmt.Errorf("listing the lane's directory: %w", err)
			}
			for _, f := range files {
				info, err := f.Info()
				something = something || (err == nil && info.Size() > 0)
			}
		}
		empty = append(empty, !something)
	}
}

// LanesIn lists the lanes whose directories are not empty, in order.
func LanesIn(dir string) ([]uint32, error) {
	entries, err := os.ReadDir(LanesPath(dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("looking for a log in the data directory: %w", err)
	}
	var lanes []uint32
	for _, e := range entries {
		k, err := strconv.ParseUint(e.Name(), 10, 32)
		if err != nil {
			continue
		}
		held, err := os.ReadDir(filepath.Join(LanesPath(dir), e.Name()))
		if err != nil {
			return nil, fmt.Errorf("listing the lane's directory: %w", err)
		}
		if len(held) > 0 {
			lanes = append(lanes, uint32(k))
		}
	}
	slices.Sort(lanes)
	return lanes, nil
}
