package datadir

import (
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"forebay/replicate/peer"
)

// A data directory stores its identity twice. A start reads node.json. A repair rebuilds node.json
// from the copy.
const (
	identityName = "node.json"
	identityCopy = "owner"
)

// Identity is the content of node.json: the owner of the directory.
type Identity struct {
	Version int    `json:"version"`
	Node    string `json:"node"`
	Gateway string `json:"gateway"`
	// Incarnation is a random id of the directory. It tells an emptied directory from the lost one
	// with the same node id.
	Incarnation string `json:"incarnation"`
	// Lanes lists the lanes that were opened here, each before its first record. If a listed lane
	// has no directory, its log is lost.
	Lanes []uint32 `json:"lanes,omitempty"`
	// Cluster is the number of lanes of the node's cluster. It is 0 for a single node.
	Cluster uint32 `json:"cluster,omitempty"`
	// Plan is the plan by which this node formed the lanes. It is nil if the node joined them.
	Plan *peer.Plan `json:"plan,omitempty"`
	// Alone is set while this node is the only member of its cluster. See package membership.
	Alone bool `json:"alone,omitempty"`
	// Recovering is set while `forebay operator recover` changes the lanes.
	Recovering bool `json:"recovering,omitempty"`
}

// Member tells whether the node belongs to a cluster that has, or may have, other nodes. Such a
// node does not run without [cluster].
func (i *Identity) Member() bool { return i.Cluster > 0 && !i.Alone }

// LaneCount is the number of lanes of the node's log. It is 0 if there is no log yet.
func (i *Identity) LaneCount() uint32 {
	if i.Cluster == 0 && len(i.Lanes) > 0 {
		return 1 // a single node
	}
	return i.Cluster
}

// CheckLanes compares cluster.lanes with the log. configured is 0 if the key is left out.
func (i *Identity) CheckLanes(configured uint32) error {
	if lanes := i.LaneCount(); lanes > 0 && configured > 0 && configured != lanes {
		return fmt.Errorf("%w: its log has a fixed number of lanes, %d, but cluster.lanes is %d. Remove that key, or set it to %d. "+
			"To change the number of lanes, create a new log with `forebay operator adopt -c FILE`; "+
			"if that has already been done on another node, move this data directory away", ErrForeignData, lanes, configured, lanes)
	}
	return nil
}

// IdentityError says that a data directory has a log, and that its node.json is lost or damaged.
// `forebay wal repair` rebuilds the file. The error matches ErrForeignData.
type IdentityError struct {
	Dir string
	// What says what is wrong with node.json.
	What string
}

func (e *IdentityError) Error() string {
	return fmt.Sprintf("%v: %s %s", ErrForeignData, e.Dir, e.What)
}
func (e *IdentityError) Unwrap() error { return ErrForeignData }

// WithRepair adds the repair command to an IdentityError. It leaves other errors unchanged.
// configFlag leads that command to the node's configuration.
func WithRepair(err error, configFlag string) error {
	if _, ok := errors.AsType[*IdentityError](err); !ok {
		return err
	}
	return fmt.Errorf("%w: run `forebay wal repair %s` to recreate the file, after which the node resumes from its log", err, configFlag)
}

// readIdentity reads node.json or its copy. A missing file gives fs.ErrNotExist, and a damaged one
// an *IdentityError.
func readIdentity(dir, name string) (found Identity, err error) {
	text, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		return found, fmt.Errorf("reading the data directory's identity: %w", err)
	}
	// Read the version first, because the rest of a newer file may not parse.
	var version struct {
		Version int `json:"version"`
	}
	if err := json.Unmarshal(text, &version); err != nil {
		return found, damagedIdentity(dir, name, err)
	}
	switch {
	case version.Version == 0:
		return found, damagedIdentity(dir, name, errors.New("the version field is missing"))
	case version.Version != Version:
		return found, fmt.Errorf("%w: %s has format version %d, but this version of Forebay reads format version %d: "+
			"run the version of Forebay that wrote it; nothing was changed", ErrForeignData, dir, version.Version, Version)
	}
	type identity Identity // the decoder's errors show this name to the operator
	if err := json.Unmarshal(text, (*identity)(&found)); err != nil {
		return found, damagedIdentity(dir, name, err)
	}
	return found, nil
}

func damagedIdentity(dir, name string, err error) error {
	return &IdentityError{dir, fmt.Sprintf("contains a log, but its %s is damaged (%v)", name, err)}
}

// wholeIdentity is readIdentity that also checks the incarnation.
func wholeIdentity(dir, name string) (Identity, error) {
	found, err := readIdentity(dir, name)
	if err == nil {
		if _, bad := found.incarnation(); bad != nil {
			err = damagedIdentity(dir, name, bad)
		}
	}
	return found, err
}

// incarnation decodes Incarnation.
func (i *Identity) incarnation() (in [16]byte, err error) {
	bytes, err := hex.DecodeString(i.Incarnation)
	if err != nil || len(bytes) != len(in) {
		return in, fmt.Errorf("invalid incarnation %q", i.Incarnation)
	}
	return [16]byte(bytes), nil
}

// Belongs checks that the directory belongs to the configured node and gateway.
func (i *Identity) Belongs(dir, node, gateway string) error {
	switch {
	case i.Node != node:
		return fmt.Errorf("%w: %s belongs to node %q, but this is node %q: correct node.id or node.dataDir", ErrForeignData, dir, i.Node, node)
	case i.Gateway != gateway:
		return fmt.Errorf("%w: %s belongs to gateway %q, but this is gateway %q: correct node.gateway or node.dataDir", ErrForeignData, dir, i.Gateway, gateway)
	}
	return nil
}

// write makes the identity durable. It writes the copy first, so the copy is never older than
// node.json. A restore therefore never brings back an abandoned incarnation.
func (i *Identity) write(dir string) error {
	text, err := i.text()
	if err != nil {
		return err
	}
	if err := writeSynced(filepath.Join(dir, identityCopy), text); err != nil {
		return err
	}
	return writeSynced(filepath.Join(dir, identityName), text)
}

func (i *Identity) text() ([]byte, error) {
	text, err := json.MarshalIndent(i, "", "  ")
	return append(text, '\n'), err
}

// syncCopy makes the copy equal to node.json. They differ after a crash between the two writes, or
// after an earlier release has run. If the copy cannot be written it is removed, because an old
// copy is worse than none.
func (i *Identity) syncCopy(dir string) {
	text, err := i.text()
	path := filepath.Join(dir, identityCopy)
	if err != nil {
		return
	}
	if found, err := os.ReadFile(path); err == nil && string(found) == string(text) {
		return
	}
	if err := writeSynced(path, text); err != nil {
		_ = os.Remove(path)
	}
}

// NewIncarnation draws a random incarnation.
func NewIncarnation() (in [16]byte) {
	_, _ = rand.Read(in[:]) // never fails
	return in
}
