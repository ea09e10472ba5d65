package mend

import (
	"errors"

	"forebay/internal/storage/datadir"
	"forebay/internal/storage/lanefile"
	"forebay/internal/storage/logfile"
	"forebay/replicate"
)

// Classify reports which repair an error of a lane needs. log is damage that Mend can repair.
// beyond is damage that needs a new copy of the lane. Both are false if the error is not damage.
func Classify(err error) (log, beyond bool) {
	var corrupt *logfile.CorruptError
	var different *DifferentError
	var stable *lanefile.StableError
	var snapshot *lanefile.SnapshotError
	log = errors.As(err, &corrupt) || errors.As(err, &different) || errors.Is(err, logfile.ErrUnfinished)
	beyond = errors.As(err, &stable) || (errors.As(err, &snapshot) && !snapshot.Newer) ||
		errors.Is(err, lanefile.ErrLogLost) || errors.Is(err, replicate.ErrDiverged) ||
		errors.Is(err, datadir.ErrLaneGone)
	return log, beyond
}
