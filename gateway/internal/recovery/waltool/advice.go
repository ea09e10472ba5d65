package waltool

import (
	"forebay/internal/base/advice"
	"forebay/internal/base/hint"
)

// inLane adds --lane to the `forebay wal` commands that an error names. A command that reads all
// lanes needs that, because the log does not know its lane.
func inLane(err error, lane uint32) error {
	return hint.Reword(err, hint.WithLane(err.Error(), lane))
}

// withoutAdvice leaves the log's advice out of damage, for a caller that gives its own.
func withoutAdvice(err error) error { return hint.Reword(err, advice.Summary(err)) }
