package iceberg

import (
	"fmt"

	"forebay/internal/notice"
	"forebay/sinks/internal/kind/iceberg/upsert"
)

// noteScan reports what the look-up of an upsert has shown. It takes a nil outcome after an error.
func (s *Sink) noteScan(run *upsert.Run, outcome *upsert.Outcome) {
	switch limit := s.runInterval / 2; {
	case run.Scanning == 0:
	case run.Scanning >= limit || run.Interrupted:
		s.slowScan.Store(s.table.notice(notice.SlowLookups,
			fmt.Sprintf("looking up the stored rows of table %s for a delivery took more than %v or timed out, so the sink may fall behind", s.table.name, limit),
			"Increase gather.time and timeout, or append the changes and apply them with MERGE in Spark"))
	default:
		s.slowScan.Store(nil)
	}
	if outcome != nil && outcome.Repeats > 0 {
		s.rows.NoteRepeats()
	}
}
