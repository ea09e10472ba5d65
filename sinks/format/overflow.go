package format

import (
	"context"
	"fmt"
	"sync"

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

// excludes tells whether some rows of c need folders that the batch must refuse. Parts are only
// added, and never beyond the limit. So every reading gives the same answer for one record.
func (s *files) excludes(c *chunk) bool {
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

// misfiled counts the rows that went to the default partition because of the limit.
type misfiled struct {
	mu   sync.Mutex
	rows map[record.BatchID]int
	// more is true if further batches were left out of rows.
	more bool
}

const maxMisfiled = 1000

// noteOverflow counts a batch once, however often it is tried.
func (f *Format) noteOverflow(ctx context.Context, batch record.BatchID, rows int) {
	f.cfg.Logger.WarnContext(ctx, "the batch has too many partitions; writing some records to the default partition",
		"advice", f.overflowAdvice()+smallerBatches,
		"batch", batch.String(), "max_partitions", f.cfg.Layout.MaxPartitions, "records", rows)
	m := &f.misfiled
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.rows == nil {
		m.rows = map[record.BatchID]int{}
	}
	if m.more = len(m.rows) == maxMisfiled; !m.more {
		m.rows[batch] = rows
	}
}

// Notices implements [sinks.Notifier].
func (f *Format) Notices() []string {
	if f.following != nil {
		return append(f.overflowNotices(), f.following.drift.notices()...)
	}
	return f.overflowNotices()
}

func (f *Format) overflowNotices() []string {
	m := &f.misfiled
	m.mu.Lock()
	defer m.mu.Unlock()
	var first record.BatchID
	sum := 0
	for batch, rows := range m.rows {
		if sum == 0 || batch.Seq < first.Seq {
			first = batch
		}
		sum += rows
	}
	if sum == 0 {
		return nil
	}
	count := fmt.Sprint(sum)
	if m.more {
		count = "at least " + count
	}
	return []string{fmt.Sprintf("rows were written to %s, where queries that filter by folder will miss them (%s so far, starting with batch %v, "+
		`which had more than %d folders): %s; set overflow = "refuse" to refuse such records instead`,
		partition.Default, count, first, f.cfg.Layout.MaxPartitions, f.overflowAdvice()+smallerBatches)}
}
