package noticeboard

import (
	"cmp"
	"time"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// divertedFor is how long a notice about diverted values remains after the table lock that caused
// the diversion. It matches the default of wal.retention, after which a rewind can no longer reach
// the records.
const divertedFor = 24 * time.Hour

// WarnOfDiverted raises a notice about values that were stored in the rest column instead of their
// own column. first is the position of the first affected record. The notice keeps the start of an
// earlier diversion, so that one rewind covers both. describe returns the finding for that start
// time.
func (b *Board) WarnOfDiverted(t *sqlmodel.Table, column string, first record.Slot, describe func(since time.Time) planning.Finding) {
	facts := basis{
		Digest:     planning.EvidenceOf(b.layout, t.Name, t.Stored).Digest(notice.ValuesDiverted, column),
		FirstBatch: first.Seq, Since: cmp.Or(first.CutAt, time.Now().UnixMilli()),
	}
	if n, found := b.set.Find(notice.ValuesDiverted, notice.Subject{Table: t.Name, Column: column}); found {
		earlier := basisOf(n)
		facts.FirstBatch = min(facts.FirstBatch, earlier.FirstBatch)
		facts.Since = min(facts.Since, earlier.Since)
	}
	b.raise(describe(time.UnixMilli(facts.Since)).About(t.Name), facts, time.Now().Add(divertedFor))
}
