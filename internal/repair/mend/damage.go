package mend

import (
	"errors"
	"strings"

	"forebay/internal/lanefile"
	"forebay/internal/logfile"
	"forebay/replicate"
)

// Classify tells which repair an error of a lane needs. log is damage that Mend can repair. beyond
// is damage that needs a new copy of the lane. Both are false if the error is not damage.
func Classify(err error) (log, beyond bool) {
	var corrupt *logfile.CorruptError
	var different *DifferentError
	var stable *lanefile.StableError
	var snapshot *lanefile.SnapshotError
	log = errors.As(err, &corrupt) || errors.As(err, &different) || errors.Is(err, logfile.ErrUnfinished)
	beyond = errors.As(err, &stable) || errors.As(err, &snapshot) && !snapshot.Newer ||
		errors.Is(err, lanefile.ErrLogLost) || errors.Is(err, replicate.ErrDiverged)
	return log, beyond
}

// advised is an error whose text ends with advice for the operator of a node that has stopped.
type advised interface {
	error
	// Summary is the text without the advice.
	Summary() string
}

// Summary describes damage without its advice, for a caller that repairs it or has its own advice.
//
// It keeps the context that other errors have put in front. fmt.Errorf has no field for that, so
// the context is whatever precedes the whole text of the cause. No wording matters here.
func Summary(damaged error) string {
	cause, ok := errors.AsType[advised](damaged)
	if !ok {
		return damaged.Error()
	}
	prefix, _, _ := strings.Cut(damaged.Error(), cause.Error())
	return prefix + cause.Summary()
}
