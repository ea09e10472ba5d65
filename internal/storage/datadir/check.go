package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
)

// Configured is what a node's configuration says about its data directory.
type Configured struct {
	Node, Gateway string
	// Cluster says that the configuration has the table [cluster].
	Cluster bool
	// Lanes is cluster.lanes. It is 0 if the key is left out.
	Lanes uint32
}

// Check returns the error with which a start would refuse the data directory. unused is true if
// the directory certainly has never had a log.
func Check(path string, c Configured) (unused bool, refused error) {
	if Adopting(path) {
		return false, ErrAdoptAgain
	}
	d := Dir{path: path}
	// A first start writes node.json before any lane, so the lanes are listed first here.
	lanes, err := LanesIn(d.path)
	if err != nil {
		return false, nil
	}
	id, err := wholeIdentity(d.path, identityName)
	switch {
	case errors.Is(err, fs.ErrNotExist) && len(lanes) > 0:
		return false, d.errNoIdentity()
	case errors.Is(err, fs.ErrNotExist):
		return true, nil
	case errors.Is(err, ErrForeignData):
		return false, err
	case err != nil:
		return false, nil
	}
	if err := cmp.Or(id.Belongs(d.path, c.Node, c.Gateway), checkMembership(c, &id)); err != nil {
		return false, err
	}
	for _, k := range id.Lanes {
		// A node of a cluster gets a lost lane from the others.
		if held, err := os.ReadDir(d.LanePath(k)); !c.Cluster && len(held) == 0 && (err == nil || errors.Is(err, fs.ErrNotExist)) {
			return false, d.errGone(k)
		}
	}
	return len(lanes) == 0 && len(id.Lanes) == 0, nil
}

// checkMembership compares the table [cluster] with node.json. Its messages are shorter than those
// of a start.
func checkMembership(c Configured, id *Identity) error {
	switch {
	case id.Recovering:
		return ErrRecoverAgain
	case !c.Cluster && id.Member():
		return fmt.Errorf("%w: it belongs to a cluster node, but the configuration has no [cluster] table: add the same table that the other nodes use", ErrForeignData)
	case c.Cluster:
		return id.CheckLanes(c.Lanes)
	}
	return nil
}
