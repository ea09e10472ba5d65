package noticeboard

import (
	"cmp"
	"time"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks/sqlsink/internal/model"
	"forebay/sinks/sqlsink/internal/planning"
)

// divertedFor is how long a notice about diverted values outlasts the lock. It matches the default of
// wal.retention, after which a rewind no longer reaches the records.
const divertedFor = 24 * time.Hour

// WarnOfDiverted raises a notice about values that went into the rest column instead of their own. first
// is the position of the first affected record. The notice keeps the beginning of an earlier diversion,
// so that one rewind covers both. describe words the finding for that beginning.
func (b *Board) WarnOfDiverted(t *model.Table, column string, first record.Slot, describe func(since time.Time) planning.Finding) {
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
