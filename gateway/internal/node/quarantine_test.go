package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"forebay/internal/storage/datadir"
	"forebay/internal/storage/repair/mend"
	"forebay/replicate/peer"
)

// Only empty nodes may form a new cluster. A node that has lost some of its data does not count as
// empty (HARD-CASES 11).
func TestWhatANodeHolds(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		lanes uint32
		lose  func(d *datadir.Dir) error
		holds bool
	}{
		"one that joined, and has got nothing yet": {lanes: 2, lose: func(d *datadir.Dir) error {
			return errors.Join(os.Truncate(d.LanePath(0)+"/log/1", 0), os.Truncate(d.LanePath(1)+"/log/1", 0))
		}},
		"all lanes": {lanes: 3, lose: func(*datadir.Dir) error { return nil }, holds: true},
		"the first lane was put aside": {lanes: 3, lose: func(d *datadir.Dir) error {
			return mend.QuarantineLane(d, &mend.RebuildError{Lane: 0, Cause: errDamaged})
		}, holds: true},
		"its only lane was put aside": {lanes: 1, lose: func(d *datadir.Dir) error {
			return mend.QuarantineLane(d, &mend.RebuildError{Lane: 0, Cause: errDamaged})
		}, holds: true},
		"the directory of its lane is gone": {lanes: 1, lose: func(d *datadir.Dir) error { return os.RemoveAll(d.LanePath(0)) }, holds: true},
		"nothing is left in it":             {lanes: 1, lose: func(d *datadir.Dir) error { return os.RemoveAll(d.LanePath(0) + "/log") }, holds: true},
	} {
		t.Run(name, func(t *testing.T) {
			d, err := openNow(t, filepath.Join(t.TempDir(), "data"), "n1", "g")
			if err != nil {
				t.Fatal(err)
			}
			if empty, err := d.EmptyLanes(); err != nil || len(empty) > 0 {
				t.Fatalf("a new directory: %t, %v", empty, err)
			}
			errs := []error{d.RecordCluster(c.lanes, nil)}
			for k := range c.lanes {
				path, err := d.MakeLane(k)
				errs = append(errs, err, os.Mkdir(path+"/log", 0o750), os.WriteFile(path+"/log/1", []byte("entries"), 0o600), d.RecordLane(k))
			}
			if err := errors.Join(append(errs, c.lose(d))...); err != nil {
				t.Fatal(err)
			}
			empty, err := d.EmptyLanes()
			if says := (peer.Description{Empty: empty}); err != nil || says.Formed() != c.holds {
				t.Errorf("it says %t, %v", empty, err)
			}
		})
	}
}

// Quarantined lanes stay, however many there are. After a recovery on another disk, they may hold
// the only copy of some records.
func TestLanesThatWerePutAsideStay(t *testing.T) {
	t.Parallel()
	d, err := openNow(t, filepath.Join(t.TempDir(), "data"), "n1", "g")
	if err != nil {
		t.Fatal(err)
	}
	path, err := d.MakeLane(0)
	errs := []error{err, os.WriteFile(filepath.Join(path, "stable.db"), []byte("votes"), 0o600)}
	const before = 9
	for i := range before {
		errs = append(errs, os.MkdirAll(filepath.Join(d.Path(), "quarantine", fmt.Sprintf("0-2026010%dT000000.000Z", i+1)), 0o750))
	}
	if err := errors.Join(append(errs, mend.QuarantineLane(d, &mend.RebuildError{Lane: 0, Cause: errDamaged}))...); err != nil {
		t.Fatal(err)
	}
	if left, err := os.ReadDir(filepath.Join(d.Path(), "quarantine")); err != nil || len(left) != before+1 {
		t.Errorf("left: %v, %v", left, err)
	}
}

// openNow opens a data directory without waiting for anybody.
func openNow(t *testing.T, path, node, gateway string) (*datadir.Dir, error) {
	t.Helper()
	d, err := datadir.Open(t.Context(), path, node, gateway, datadir.Wait{})
	if err == nil {
		t.Cleanup(d.Close)
	}
	return d, err
}

// claimed returns a closed data directory that belongs to node n1 of gateway g.
func claimed(t *testing.T) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "data")
	d, err := openNow(t, path, "n1", "g")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := d.MakeLane(0); err != nil {
		t.Fatal(err)
	}
	d.Close()
	return path
}

// contents lists files with their text. The reserve holds only zeros, so its size and time stand
// for it.
func contents(t *testing.T, path string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(path, func(name string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() || d.Name() == "lock" {
			return err
		}
		if info, err := d.Info(); err == nil && d.Name() == "reserve" {
			all[name] = fmt.Sprint(info.Size(), info.ModTime())
			return nil
		}
		text, err := os.ReadFile(name)
		all[name] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}
