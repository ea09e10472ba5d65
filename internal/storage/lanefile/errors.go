package lanefile

import (
	"errors"
	"fmt"

	"forebay/internal/base/dirs"
)

// ErrForeign says that a directory belongs to another node, gateway or lane, or to a newer version
// of the program. Nothing was changed.
var ErrForeign = errors.New("the directory does not belong to this lane")

// ErrInUse says that another process has the directory open.
var ErrInUse = errors.New("the directory is in use by another process")

// StableError says that stable.db is damaged, missing or older than the log. The file holds Raft's
// term and vote. Without them this node could vote twice in one term.
type StableError struct {
	Path string
	What string
	Err  error // the error of the system or of bbolt, if any
}

// Error implements error.
func (e *StableError) Error() string {
	return e.Summary() + "; nothing was changed. " +
		"Run `forebay wal verify` to check for other damage. Then run `forebay wal repair`, which recreates the term and vote if this node is the only voter, " +
		"and otherwise explains how to restore the lane from the other nodes"
}

// Summary is Error without the advice.
func (e *StableError) Summary() string {
	return fmt.Sprintf("cannot use %s, which stores the Raft term and vote: %s", e.Path, e.What)
}

// Unwrap returns the error of the system or of bbolt.
func (e *StableError) Unwrap() error { return e.Err }

// SnapshotError says that a snapshot file cannot be used.
type SnapshotError struct {
	Path string
	What string
	// Newer is set when a newer version of the program wrote the file.
	Newer bool
	// Err is the system's error, if the file could not be read.
	Err error
}

// Error implements error.
func (e *SnapshotError) Error() string { return fmt.Sprintf("snapshot %s: %s", e.Path, e.What) }

// Unwrap gives the system's error, if there is one.
func (e *SnapshotError) Unwrap() error { return e.Err }

// readError classifies an error from reading a snapshot or the snapshot directory. If the disk
// cannot return the data, the result is a *SnapshotError. Any other error says nothing about the
// snapshot, and is returned unchanged.
func readError(path string, err error) error {
	if !dirs.Unreadable(err) {
		return err
	}
	return &SnapshotError{Path: path, What: fmt.Sprintf("the file cannot be read: %v", err), Err: err}
}

// ErrLogLost says that the directory once had a log, and has none now.
var ErrLogLost = errors.New("the log in this directory has been lost")

// RestoreAdvice is for an operator whose data directory has lost data. replicate/DESIGN.md, "Not
// protected against", explains why an old copy endangers a cluster.
const RestoreAdvice = "if other nodes have a copy of this log, move the data directory away and start the node, " +
	"which then copies the log from them (in that case, do not restore an old copy of the directory, " +
	"because its vote could discard entries that were acknowledged later); " +
	"if no other node has the log, restore the entire data directory from an up-to-date copy, " +
	"or run `forebay operator adopt -c FILE` to create a new log that resumes where the destinations end"

// LogLostError says that the log in Dir is empty although the lane has seen Term.
// It wraps ErrLogLost.
type LogLostError struct {
	Dir  string
	Term uint64
}

// Describe is Error without the advice.
func (e *LogLostError) Describe() string {
	return fmt.Sprintf("the log is empty, but %s in %s records term %d: %v",
		StableName, e.Dir, e.Term, ErrLogLost)
}

// Error names the loss and what to do about it.
func (e *LogLostError) Error() string { return e.Describe() + ": " + RestoreAdvice }

// Unwrap returns ErrLogLost.
func (e *LogLostError) Unwrap() error { return ErrLogLost }
