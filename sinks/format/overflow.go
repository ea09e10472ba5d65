package format

import (
	"context"
	"fmt"
	"time"

	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/sinks/partition"
)

// Overflow says what becomes of a record whose folder would exceed [Layout.MaxPartitions].
type Overflow string

// The record goes to the default partition, or is refused.
const (
	OverflowDefault Overflow = "default"
	OverflowRefuse  Overflow = "refuse"
)

func (f *Format) overflowAdvice() string {
	if f.cfg.Layout.MaxPartitions < mostPartitions {
		return "increase maxPartitions, or use a coarser path"
	}
	return "use a coarser path"
}

// smallerBatches helps only with batches that are not cut yet.
const smallerBatches = ", or reduce gather.bytes or batch.maxBytes"

// excludes returns the reason why the batch has no files for some rows of c, or nil. Parts are only
// added, and never beyond the limits. So every reading gives the same answer for one record.
func (s *files) excludes(c *chunk) (refused error) {
	switch {
	case s.exceedsSchemas(c):
		return errSchemas
	case s.exceedsFolders(c):
		return s.errOverflow()
	}
	return nil
}

func (s *files) exceedsFolders(c *chunk) bool {
	room := s.cfg.Layout.MaxPartitions - len(s.parts)
	if s.cfg.Layout.Overflow != OverflowRefuse || len(c.ends) <= room {
		return false
	}
	missing, start := map[string]bool{}, 0
	for _, end := range c.ends {
		folder := c.folders[start:end.folder]
		start = end.folder
		if s.byFolder[string(folder)] == nil {
			missing[string(folder)] = true
		}
	}
	return len(missing) > room
}

func (f *Format) errOverflow() error {
	return fmt.Errorf("the batch would have more than %d folders: %s, or park the record and redrive it",
		f.cfg.Layout.MaxPartitions, f.overflowAdvice())
}

// overflowBasis has the settings that determine whether rows go to the default partition.
func (f *Format) overflowBasis() string {
	l := &f.cfg.Layout
	return fmt.Sprintf("%q %q %d %v", l.Path, l.TimeColumn, l.MaxPartitions, l.Overflow == OverflowRefuse)
}

// noteOverflow logs every batch with rows in the default partition. The notice names only the first.
func (f *Format) noteOverflow(ctx context.Context, batch record.BatchID, rows int) {
	f.cfg.Logger.WarnContext(ctx, "the batch has too many partitions; writing some records to the default partition",
		"advice", f.overflowAdvice()+smallerBatches,
		"batch", batch.String(), "max_partitions", f.cfg.Layout.MaxPartitions, "records", rows)
	n, isKnown := f.notices.Find(notice.PartitionOverflow, notice.Subject{})
	if !isKnown {
		n.Notice = notice.Notice{
			Code: notice.PartitionOverflow,
			Message: fmt.Sprintf("rows were written to %s, where queries that filter by folder will miss them (starting with batch %v, which had more than %d folders)",
				partition.Default, record.ShortBatch(batch), f.cfg.Layout.MaxPartitions),
			Next: "To prevent this, " + f.overflowAdvice() + smallerBatches + `. Set overflow = "refuse" to refuse such records instead`,
		}
	}
	n.Basis, n.Until = f.overflowBasis(), time.Now().Add(wrongFilesAge)
	f.notices.Raise(n)
}
