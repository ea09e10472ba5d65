package noticeboard

import (
	"time"

	"forebay/internal/notice"
	"forebay/internal/record"
)

// WarnOfTruncate raises the notice about a truncate event that the sink has refused. If an older
// event is refused again, the notice about the newer one remains.
func (b *Board) WarnOfTruncate(n notice.Notice, event record.RecordID) {
	if known, found := b.set.Find(n.Code, n.Subject); found {
		if facts := basisOf(known); facts.isInPartitionOf(event) && facts.Offset > event.Offset {
			return
		}
	}
	b.raise(n, basis{Topic: event.Topic, Partition: event.Partition, Offset: event.Offset}, time.Time{})
}

// EndTruncated ends a table's notice about a refused truncate, because the sink has applied that
// event or a later one. An earlier event, which a rewind may repeat, does not repair the table.
func (b *Board) EndTruncated(table string, event record.RecordID) {
	b.set.End(func(n notice.Lasting) bool {
		if n.Code != notice.TruncateRefused || n.Subject.Table != table {
			return false
		}
		facts := basisOf(n)
		return !facts.isInPartitionOf(event) || facts.Offset <= event.Offset
	})
}

func (b basis) isInPartitionOf(id record.RecordID) bool {
	return b.Topic == id.Topic && b.Partition == id.Partition
}
