package lanefile

import (
	"errors"
	"fmt"

	"forebay/internal/base/dirs"
)

// ErrForeign says that a directory belongs to another node, gateway or lane, or to a newer version
// of the program. Nothing was changed.
var ErrForeign = errors.New("the directory is not this lane's")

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
	return e.Summary() + "; nothing was changed: " +
		"`forebay wal verify` tells what else is damaged, and `forebay wal repair` makes them anew if this node alone votes, " +
		"or says how the others bring it up"
}

// Summary is Error without the advice.
func (e *StableError) Summary() string {
	return fmt.Sprintf("%s, which holds Raft's term and vote, cannot be used: %s", e.Path, e.What)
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
	return &SnapshotError{Path: path, What: fmt.Sprintf("it cannot be read: %v", err), Err: err}
}

// ErrLogLost says that the directory once had a log, and has none now.
var ErrLogLost = errors.New("the log of this directory is lost")

// RestoreAdvice is for an operator whose data directory has lost data. replicate/DESIGN.md, "Not
// protected against", explains why an old copy endangers a cluster.
const RestoreAdvice = "where other nodes keep this log, move the data directory away and start: they bring this node up, " +
	"and an old copy in its place could vote away what was acknowledged since; where none does, restore the whole directory from a copy " +
	"that is up to date, or else `forebay operator adopt -c FILE` makes a new log that goes on where the destinations end"

// LogLostError says that the log in Dir is empty although the lane has seen Term.
// It wraps ErrLogLost.
type LogLostError struct {
	Dir  string
	Term uint64
}

// Describe is Error without the advice.
func (e *LogLostError) Describe() string {
	return fmt.Sprintf("the log is empty, but %s in %s has seen term %d: %v",
		StableName, e.Dir, e.Term, ErrLogLost)
}

// Error names the loss and what to do about it.
func (e *LogLostError) Error() string { return e.Describe() + ": " + RestoreAdvice }

// Unwrap returns ErrLogLost.
func (e *LogLostError) Unwrap() error { return ErrLogLost }
