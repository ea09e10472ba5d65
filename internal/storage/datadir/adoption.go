package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"forebay/internal/base/dirs"
)

// adoptionName is the file with the plan of an adoption. No node starts while it exists.
const adoptionName = "adoption.json"

// ErrAdoptAgain says that `operator adopt` was interrupted.
var ErrAdoptAgain = errors.New("an adoption of this data directory was interrupted: run `forebay operator adopt -c FILE` again to complete it")

// Adopting tells whether an adoption has begun in the data directory and has not ended.
func Adopting(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, adoptionName))
	return err == nil
}

// AdoptionPlan returns what BeginAdoption has stored, or nil.
func AdoptionPlan(dir string) ([]byte, error) {
	plan, err := os.ReadFile(filepath.Join(dir, adoptionName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return plan, err
}

// BeginAdoption durably stores the plan of an adoption.
func (d *Dir) BeginAdoption(plan []byte) error {
	return writeSynced(filepath.Join(d.path, adoptionName), plan)
}

// SetAside moves the log into a folder of this name, which is then a data directory of its own.
// It does nothing if that folder has a log already.
func (d *Dir) SetAside(name string) error {
	aside := filepath.Join(d.path, name)
	if _, err := os.Stat(LanesPath(aside)); errors.Is(err, fs.ErrNotExist) {
		if err := dirs.Make(aside, 0o750); err != nil {
			return err
		}
		if err := d.identity.write(aside); err != nil {
			return err
		}
		if err := os.Rename(LanesPath(d.path), LanesPath(aside)); err != nil {
			return err
		}
	} else if err != nil {
		return err
	}
	return errors.Join(dirs.Sync(aside), dirs.Sync(d.path))
}

// Renew deletes all lanes, and makes this a new data directory on which no node starts until
// EndAdoption. cluster is the number of lanes, or 0 for a node without a cluster.
func (d *Dir) Renew(cluster uint32) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	// Recovering also stops the releases that do not know the plan's file.
	d.identity = Identity{Version: Version, Node: d.identity.Node, Gateway: d.identity.Gateway, Cluster: cluster, Recovering: true}
	d.reincarnate()
	if err := d.write(); err != nil {
		return err
	}
	return os.RemoveAll(LanesPath(d.path))
}

// EndAdoption lets a node start.
func (d *Dir) EndAdoption() error {
	if err := d.SetRecovering(false); err != nil {
		return err
	}
	if err := os.Remove(filepath.Join(d.path, adoptionName)); err != nil {
		return err
	}
	return dirs.Sync(d.path)
}
