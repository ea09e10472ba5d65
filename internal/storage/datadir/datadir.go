package datadir

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"

	"forebay/internal/base/dirs"
	"forebay/replicate/peer"
)

// Version is the version of a data directory's layout, in node.json. A
// directory of another version is refused and left alone.
const Version = 1

// The names of the reserves, which package node manages.
const (
	// ReserveName is the file that reserves disk space.
	ReserveName = "reserve"
	// SpareInodesName is the folder of the spare files.
	SpareInodesName = "reserve-inodes"
)

var (
	// ErrInUse says that another process has the data directory or an address. A later try may
	// succeed.
	ErrInUse = errors.New("in use by another process")
	// ErrLaneGone says that node.json lists a lane whose directory is missing or empty.
	ErrLaneGone = errors.New("the lane's directory is missing")
	// ErrForeignData says that the data directory belongs to another node or gateway, has a newer
	// version, or has lost something.
	ErrForeignData = errors.New("cannot use the data directory")
)

// Dir is a data directory that this process holds.
type Dir struct {
	path        string
	lock        *os.File
	incarnation [16]byte

	mu       sync.Mutex // lanes are opened concurrently
	identity Identity
}

// Open makes or opens the directory, locks it, and checks that it belongs to this node and
// gateway.
func Open(ctx context.Context, path, node, gateway string, wait Wait) (*Dir, error) {
	if err := os.MkdirAll(path, 0o750); err != nil {
		return nil, fmt.Errorf("creating the data directory: %w", err)
	}
	lock, err := lockFile(ctx, filepath.Join(path, "lock"), wait)
	switch {
	case errors.Is(err, fs.ErrPermission):
		return nil, fmt.Errorf("locking the data directory: %w: make %s writable for the user that runs Forebay", err, path)
	case errors.Is(err, syscall.EROFS):
		return nil, fmt.Errorf("locking the data directory: %w: set node.dataDir to a directory on a writable file system", err)
	case err != nil:
		return nil, fmt.Errorf("locking the data directory %s: %w", path, err)
	}
	d := &Dir{path: path, lock: lock}
	if err := d.identify(node, gateway); err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
}

// Close unlocks the directory.
func (d *Dir) Close() { d.lock.Close() }

// Path is the path that the directory was opened with.
func (d *Dir) Path() string { return d.path }

// Incarnation distinguishes this data directory from earlier ones of the node.
func (d *Dir) Incarnation() [16]byte { return d.incarnation }

// Identity returns a copy of what node.json says.
func (d *Dir) Identity() Identity {
	d.mu.Lock()
	defer d.mu.Unlock()
	id := d.identity
	id.Lanes = slices.Clone(id.Lanes)
	return id
}

// identify reads node.json, or writes it if there is none. A directory with a log and no node.json
// is refused.
func (d *Dir) identify(node, gateway string) error {
	found, err := readIdentity(d.path, identityName)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return d.claim(node, gateway)
	case err != nil:
		return err
	}
	if err := found.Belongs(d.path, node, gateway); err != nil {
		return err
	}
	if d.incarnation, err = found.incarnation(); err != nil {
		return damagedIdentity(d.path, identityName, err)
	}
	d.identity = found
	found.syncCopy(d.path)
	return nil
}

// claim makes an empty directory this node's.
func (d *Dir) claim(node, gateway string) error {
	lanes, err := LanesIn(d.path)
	if err != nil {
		return err
	}
	if len(lanes) > 0 {
		return d.errNoIdentity()
	}
	d.identity = Identity{Version: Version, Node: node, Gateway: gateway}
	d.reincarnate()
	// The directory's own name must be durable first, or a power cut could lose all its contents.
	// node.json is written second, because no later start repeats this step once that file exists.
	err = dirs.Make(d.path, 0o750)
	if err == nil {
		err = d.write()
	}
	if err != nil {
		return fmt.Errorf("claiming the data directory: %w", err)
	}
	return nil
}

func (d *Dir) errNoIdentity() error {
	return &IdentityError{d.path, "contains a log but no node.json"}
}

func (d *Dir) write() error { return d.identity.write(d.path) }

// RecordCluster records the cluster's lanes and plan, before any lane is made from them.
func (d *Dir) RecordCluster(lanes uint32, plan *peer.Plan) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.identity.Cluster == lanes && d.identity.Plan == plan {
		return nil
	}
	d.identity.Cluster, d.identity.Plan = lanes, plan
	if err := d.write(); err != nil {
		return fmt.Errorf("recording the cluster in node.json: %w", err)
	}
	return nil
}

// DropLane takes a new incarnation, and records that the lane has no log here. To other nodes this
// is then a new data directory.
func (d *Dir) DropLane(k uint32) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.identity.Plan, d.identity.Alone = nil, false
	d.identity.Lanes = slices.DeleteFunc(slices.Clone(d.identity.Lanes), func(lane uint32) bool { return lane == k })
	d.reincarnate()
	if err := d.write(); err != nil {
		return fmt.Errorf("recording a new incarnation in node.json: %w", err)
	}
	return nil
}

// SetAlone changes the mark "alone" in node.json. The change is durable when it returns nil.
//
// If the file must be written, SetAlone calls around, which must call write and return its error.
// No other change of node.json runs meanwhile, and around must not call the methods of d.
func (d *Dir) SetAlone(is bool, around func(write func() error) error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !is && !d.identity.Alone {
		return nil
	}
	return around(func() error {
		d.identity.Alone = is
		if err := d.write(); err != nil {
			// The file may have the mark, so the next call must write it again.
			d.identity.Alone = true
			return fmt.Errorf("recording in node.json whether this node is the only member: %w", err)
		}
		return nil
	})
}

// reincarnate draws a new incarnation.
func (d *Dir) reincarnate() {
	d.incarnation = NewIncarnation()
	d.identity.Incarnation = hex.EncodeToString(d.incarnation[:])
}

// writeSynced replaces a file atomically and durably.
func writeSynced(path string, data []byte) error {
	return dirs.WriteFile(path, data, 0o640)
}
