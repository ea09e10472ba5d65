package replicate

import (
	"forebay/internal/storage/lanefile"
	"forebay/internal/storage/repair/stopped"
	"forebay/replicate/state"
)

// This file forwards the names that this package exports for internal/storage/lanefile and
// internal/storage/repair/stopped. The originals have the full documentation.

// The files beside the log, and their errors.
type (
	// Newest describes the newest snapshot of a lane.
	Newest = lanefile.Newest
	// SnapshotError says that a snapshot file cannot be used.
	SnapshotError = lanefile.SnapshotError
	// StableError says that stable.db is damaged, missing or older than the log.
	StableError = lanefile.StableError
)

// A lane that is not running.
type (
	// SnapshotFile describes a snapshot on disk.
	SnapshotFile = stopped.SnapshotFile
	// Entries yields the log's entries from an index on, in order.
	Entries = stopped.Entries
	// StableFile examines and renews stable.db.
	StableFile = stopped.StableFile
	// RecoverConfig names the lane of a stopped node that will go on alone.
	RecoverConfig = stopped.RecoverConfig
	// Recovered says where a lane goes on.
	Recovered = stopped.Recovered
)

// WayBack is the advice for an operator whose data directory has lost data.
//
// Deprecated: the program's messages also advise `forebay operator adopt`.
const WayBack = "if other nodes have a copy of this log, move the data directory aside and start the node, " +
	"and they will bring it up to date (do not restore an old backup in its place, " +
	"because its vote could discard records that were acknowledged since the backup); " +
	"if no other node has a copy, restore the entire directory from a backup"

var (
	// ErrForeign says that a directory belongs to another node, gateway, lane or version.
	ErrForeign = lanefile.ErrForeign
	// ErrInUse says that another process has the directory open.
	ErrInUse = lanefile.ErrInUse
	// ErrLogLost says that the directory once had a log, and has none now.
	ErrLogLost = lanefile.ErrLogLost
	// ErrNoBase says that Rebuild has neither a whole snapshot nor entry 1 to start from.
	ErrNoBase = stopped.ErrNoBase
	// ErrNotAlone refuses to renew term and vote unless this node is the only voter.
	ErrNotAlone = stopped.ErrNotAlone
	// ErrNothingThere says that a directory never had the lane.
	ErrNothingThere = stopped.ErrNothingThere
)

// NewestSnapshot finds the newest whole snapshot in a lane's directory. Opening the log needs it.
func NewestSnapshot(dir string) (Newest, error) { return lanefile.NewestSnapshot(dir) }

// SnapshotFiles reads and checks the snapshots of a lane's directory, newest first.
func SnapshotFiles(dir string) ([]SnapshotFile, error) { return stopped.SnapshotFiles(dir) }

// Rebuild returns a lane's state after entry last. first is the log's first entry.
func Rebuild(dir string, first, last uint64, entries Entries) (*state.State, error) {
	return stopped.Rebuild(dir, first, last, entries)
}

// Recover makes this node the only voter of the lane. Entries that only other nodes had are lost.
// After an error or a crash the lane must not be opened until Recover has succeeded.
func Recover(c RecoverConfig) (Recovered, error) { return stopped.Recover(c) }
