package datadir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// Owner describes the node that a data directory belongs to.
type Owner struct {
	Node, Gateway string
	// Member says that the node belongs to a cluster that has, or may have, other nodes.
	Member bool
	// Alone says that the node is the only member of its cluster.
	Alone bool
	// Recovering says that a recovery has begun and has not ended: see ErrRecovering.
	Recovering bool
}

// ErrRecovering says that `operator recover` was interrupted. The node does not start until the
// recovery is complete.
var ErrRecovering = errors.New("a recovery of this data directory was interrupted")

// ErrRecoverAgain is ErrRecovering with advice on what to do.
var ErrRecoverAgain = fmt.Errorf("%w: run `forebay operator recover -c FILE` again, with the same --sink-has flags as before, if any", ErrRecovering)

// OwnerOf reads the owner of a data directory, without locking it.
func OwnerOf(dir string) (Owner, error) {
	found, err := readIdentity(dir, identityName)
	return Owner{found.Node, found.Gateway, found.Member(), found.Alone, found.Recovering}, err
}

// OpenStopped locks the data directory of a stopped node, which cannot start meanwhile. It returns
// ErrInUse if the node is running, and ErrForeignData if the directory belongs to another node.
func OpenStopped(ctx context.Context, path, node, gateway string) (*Dir, error) {
	lanes, _ := LanesIn(path)
	if _, err := os.Stat(filepath.Join(path, identityName)); errors.Is(err, fs.ErrNotExist) && len(lanes) == 0 {
		return nil, fmt.Errorf("no node has run in %s: use -c FILE to specify the configuration of a node that has run before", path)
	}
	if Adopting(path) {
		return nil, ErrAdoptAgain
	}
	dir, err := Open(ctx, path, node, gateway, Wait{Limit: time.Second})
	if errors.Is(err, ErrInUse) {
		return nil, fmt.Errorf("the node is still running and must be stopped first: %w", err)
	}
	return dir, err
}

// Lanes lists the lanes that have a log here, ascending.
func (d *Dir) Lanes() []uint32 { return slices.Sorted(slices.Values(d.Identity().Lanes)) }

// Lacks lists the lanes of the cluster that have no log here. Such a lane is in quarantine, or
// never arrived.
func (d *Dir) Lacks() []uint32 {
	var lacks []uint32
	id := d.Identity()
	for k := range id.Cluster {
		if !slices.Contains(id.Lanes, k) {
			lacks = append(lacks, k)
		}
	}
	return lacks
}

// SetRecovering durably records whether a recovery is under way. Call it with true before the
// first change of a lane, and with false after the last.
func (d *Dir) SetRecovering(does bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.identity.Recovering = does
	if err := d.write(); err != nil {
		return fmt.Errorf("recording the recovery's progress in node.json: %w", err)
	}
	return nil
}
