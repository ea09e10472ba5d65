package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"forebay/internal/config"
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
var ErrRecovering = errors.New("a recovery of this disk was begun and has not ended")

// errRecoverAgain is ErrRecovering with the way out.
var errRecoverAgain = fmt.Errorf("%w: type `forebay operator recover -c FILE` again, with the same --sink-has if there was one", ErrRecovering)

// OwnerOf reads the owner of a data directory, without locking it.
func OwnerOf(dir string) (Owner, error) {
	found, err := readIdentity(dir, identityName)
	return Owner{found.Node, found.Gateway, found.member(), found.Alone, found.Recovering}, err
}

// Offline is the locked data directory of a stopped node. The node cannot start meanwhile.
type Offline struct{ dir *dataDir }

// HoldOffline locks the data directory that a configuration names. It returns ErrInUse if the node
// is running, and ErrForeignData if the directory belongs to another node.
func HoldOffline(ctx context.Context, c *config.Config) (*Offline, error) {
	lanes, _ := lanesIn(c.Node.DataDir)
	if _, err := os.Stat(filepath.Join(c.Node.DataDir, identityName)); errors.Is(err, fs.ErrNotExist) && len(lanes) == 0 {
		return nil, fmt.Errorf("no node has run in %s: name the configuration of one that has, with -c FILE", c.Node.DataDir)
	}
	dir, err := openDataDir(ctx, c.Node.DataDir, c.Node.ID, c.Node.Gateway, startWait{limit: time.Second})
	if errors.Is(err, ErrInUse) {
		return nil, fmt.Errorf("the node still runs, and is to be stopped first: %w", err)
	}
	if err != nil {
		return nil, err
	}
	return &Offline{dir}, nil
}

// Close unlocks the directory.
func (o *Offline) Close() { o.dir.close() }

// Incarnation distinguishes this data directory from earlier ones of the node.
func (o *Offline) Incarnation() [16]byte { return o.dir.incarnation }

// Lanes lists the lanes that have a log here, ascending.
func (o *Offline) Lanes() []uint32 { return slices.Sorted(slices.Values(o.dir.identity.Lanes)) }

// Lacks lists the lanes of the cluster that have no log here. Such a lane is in quarantine, or
// never arrived.
func (o *Offline) Lacks() []uint32 {
	var lacks []uint32
	for k := range o.dir.identity.Cluster {
		if !slices.Contains(o.dir.identity.Lanes, k) {
			lacks = append(lacks, k)
		}
	}
	return lacks
}

// Lane returns a lane's directory.
func (o *Offline) Lane(k uint32) string { return filepath.Join(o.dir.path, "lanes", fmt.Sprint(k)) }

// Recovering durably records whether a recovery is under way. Call it with true before the first
// change of a lane, and with false after the last.
func (o *Offline) Recovering(does bool) error {
	o.dir.identity.Recovering = does
	if err := o.dir.write(); err != nil {
		return fmt.Errorf("noting in node.json how far the recovery is: %w", err)
	}
	return nil
}
