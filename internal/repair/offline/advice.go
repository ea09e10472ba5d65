package offline

import (
	"fmt"
	"slices"

	"forebay/internal/hint"
	"forebay/internal/repair/mend"
)

// inLane adds --lane to the `forebay wal` commands that an error names. A command that reads all
// lanes needs that, because the log does not know its lane.
func inLane(err error, lane uint32) error {
	return reworded{err, hint.Complete(err.Error(), func(words []string) string {
		if words[0] != "wal" || slices.Contains(words, "--lane") {
			return ""
		}
		return fmt.Sprintf("--lane %d", lane)
	})}
}

// withoutAdvice leaves the log's advice out of damage, for a caller that gives its own.
func withoutAdvice(err error) error { return reworded{err, mend.Summary(err)} }

// reworded is an error with another text.
type reworded struct {
	error
	text string
}

func (e reworded) Error() string { return e.text }
func (e reworded) Unwrap() error { return e.error }
