package iceberg

import (
	"fmt"

	"forebay/internal/notice"
	"forebay/sinks/internal/kind/iceberg/upsert"
)

// noteScan updates the notices about slow lookups and duplicate keys after an upsert. outcome is
// nil if the upsert failed.
func (s *Sink) noteScan(run *upsert.Run, outcome *upsert.Outcome) {
	if run.Scanning != 0 {
		s.slowScan.Store(s.slowScanNotice(run))
	}
	if outcome != nil && outcome.Repeats > 0 {
		s.rows.NoteRepeats()
	}
}

// slowScanNotice returns nil if the run's lookup was fast enough.
func (s *Sink) slowScanNotice(run *upsert.Run) *notice.Notice {
	limit := s.runInterval / 2
	if run.Scanning < limit && !run.Interrupted {
		return nil
	}
	return s.table.notice(notice.SlowLookups,
		fmt.Sprintf("looking up the stored rows of table %s for a delivery took more than %v or timed out, "+
			"so the sink may fall behind", s.table.name, limit),
		"Increase gather.time and timeout, or append the changes and apply them with MERGE in Spark")
}
