package iceberg

import (
	"fmt"
	"sync/atomic"
	"time"

	"forebay/sinks/internal/kind/iceberg/upsert"
)

// scans keeps what the look-ups of upserts have shown. Any goroutine may ask for the notices.
type scans struct {
	// interval is the time between two runs of a lane.
	interval time.Duration
	// slow is about the last look-up, and repeats about all since the sink was made.
	slow, repeats atomic.Bool
}

// note takes a nil outcome after an error.
func (s *scans) note(run *upsert.Run, outcome *upsert.Outcome) {
	if run.Scanning > 0 {
		s.slow.Store(run.Scanning >= s.interval/2 || run.Interrupted)
	}
	if outcome != nil && outcome.Repeats > 0 {
		s.repeats.Store(true)
	}
}

func (s *scans) notices() (notices []string) {
	if s.slow.Load() {
		notices = append(notices, fmt.Sprintf("looking up the stored rows for a delivery took more than %v or timed out, so the sink may fall behind. "+
			"Increase gather.time and timeout, or append the changes and apply them with MERGE in Spark", s.interval/2))
	}
	if s.repeats.Load() {
		notices = append(notices, "the table contained several rows with the same key. A change replaces all rows of its key, but other keys may still have duplicates. "+
			"Remove the duplicate rows, and make sure that other programs write with MERGE")
	}
	return notices
}
