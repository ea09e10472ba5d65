package sqlsink

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// maxTableNotices bounds a tableNotices. Records may choose their tables.
	maxTableNotices = 1024
	// maxShownNotices bounds those that the status shows, and whose tables are read for it.
	maxShownNotices = 64
)

const overflowNotice = "too many table warnings: additional warnings are neither shown nor logged until you fix the existing ones"

// tableNotice groups the findings that have the same table and cause.
type tableNotice struct {
	table string
	cause noticeCause
	// findings is sorted by column. It is replaced and never modified, so copies may share it.
	findings []finding
}

// texts returns the warnings, each of which follows the name of the table.
func (n *tableNotice) texts() []string {
	var columns, texts []string
	for _, f := range n.findings {
		columns = append(columns, f.column)
		texts = append(texts, f.text)
	}
	if summary := n.cause.summary(columns); summary != "" {
		return []string{summary}
	}
	return texts
}

// tableNotices holds a lane's current warnings about its tables. It is safe for concurrent use.
type tableNotices struct {
	mu      sync.Mutex
	notices []tableNotice
	// overflowed is true from the first notice that has found no room, until all others have ended.
	overflowed bool
	// saved has the notes that the ledger is known to contain, by their seq.
	saved map[uint64]string
	// revision counts the changes of the notices. savedRevision is the one that saved reflects.
	revision, savedRevision int
}

// oldest returns up to limit notices.
func (n *tableNotices) oldest(limit int) []tableNotice {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.notices[:min(len(n.notices), limit)])
}

// omissions describes the notices that the status does not show.
func (n *tableNotices) omissions() (texts []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if more := len(n.notices) - maxShownNotices; more > 0 {
		texts = append(texts, fmt.Sprintf("additional table warnings that appear only in the node's log output: %d", more))
	}
	if n.overflowed {
		texts = append(texts, overflowNotice)
	}
	return texts
}

// put adds findings that have the same table and cause, in place of earlier ones about the same
// columns. It returns the warnings that are new.
func (n *tableNotices) put(findings []finding) (fresh []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	notice := n.noticeFor(&findings[0])
	if notice == nil {
		if !n.overflowed {
			fresh = []string{overflowNotice}
		}
		n.overflowed = true
		return fresh
	}
	before := *notice
	merged := slices.Concat(findings, before.findings)
	slices.SortStableFunc(merged, byColumn)
	notice.findings = slices.CompactFunc(merged, func(a, b finding) bool { return a.column == b.column })
	if slices.Equal(notice.findings, before.findings) {
		return nil
	}
	n.revision++
	known := before.texts()
	return slices.DeleteFunc(notice.texts(), func(text string) bool { return slices.Contains(known, text) })
}

// noticeFor finds or adds the notice to which a finding belongs. It returns nil if there is no room.
func (n *tableNotices) noticeFor(f *finding) *tableNotice {
	for i := range n.notices {
		if notice := &n.notices[i]; notice.table == f.table && notice.cause == f.cause {
			return notice
		}
	}
	if len(n.notices) == maxTableNotices {
		return nil
	}
	n.notices = append(n.notices, tableNotice{table: f.table, cause: f.cause})
	return &n.notices[len(n.notices)-1]
}

// failedToWiden tells whether a batch has left a table too narrow since the sink was opened. A
// restored finding does not count, because the obstacle may have been removed in the meantime.
func (n *tableNotices) failedToWiden(table string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.ContainsFunc(n.notices, func(notice tableNotice) bool {
		return notice.table == table && notice.cause == causeNarrow &&
			slices.ContainsFunc(notice.findings, func(f finding) bool { return !f.restored })
	})
}

// list returns the findings of one table and cause. The caller must not modify them.
func (n *tableNotices) list(table string, cause noticeCause) []finding {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, notice := range n.notices {
		if notice.table == table && notice.cause == cause {
			return notice.findings
		}
	}
	return nil
}

func (n *tableNotices) find(table string, cause noticeCause, column string) (_ finding, found bool) {
	for _, f := range n.list(table, cause) {
		if f.column == column {
			return f, true
		}
	}
	return finding{}, false
}

// remove ends those findings about a table for which fixed returns true.
func (n *tableNotices) remove(table string, fixed func(finding) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for i := range n.notices {
		notice := &n.notices[i]
		if notice.table == table && slices.ContainsFunc(notice.findings, fixed) {
			notice.findings = slices.DeleteFunc(slices.Clone(notice.findings), fixed)
			n.revision++
		}
	}
	n.notices = slices.DeleteFunc(n.notices, func(notice tableNotice) bool { return len(notice.findings) == 0 })
	n.overflowed = n.overflowed && len(n.notices) > 0
}

// warn records findings about a table, and logs each warning once. stored is nil if the table is
// missing.
func (s *Sink) warn(table string, stored *Stored, findings ...finding) {
	evidence := s.evidenceOf(table, stored)
	byCause := map[noticeCause][]finding{}
	for _, f := range findings {
		f.table, f.basis = table, evidence.basis(f.cause, f.column)
		byCause[f.cause] = append(byCause[f.cause], f)
	}
	for _, cause := range slices.Sorted(maps.Keys(byCause)) {
		s.logWarnings(table, s.notices.put(byCause[cause]))
	}
}

func (s *Sink) logWarnings(table string, texts []string) {
	for _, text := range texts {
		s.logger.Warn("a destination table needs attention", "table", table, "reason", text)
	}
}

// Notices implements [sinks.Notifier].
func (s *Sink) Notices() []string {
	texts := append(s.unstoredNotices(), s.rewriter.notices()...)
	for _, notice := range s.notices.oldest(maxShownNotices) {
		for _, text := range notice.texts() {
			texts = append(texts, fmt.Sprintf("table %q %s", notice.table, text))
		}
	}
	slices.Sort(texts)
	return append(slices.Compact(texts), s.notices.omissions()...) // two causes may have one remedy
}

// RefreshNotices ends the notices that a change of their table has fixed. It only reads.
func (s *Sink) RefreshNotices(ctx context.Context, tx Definer) error {
	if server, ok := tx.(Tx); ok && len(s.rewriter.notices()) > 0 && !s.rewriter.latest().isRunning() {
		if _, err := s.findRewrites(ctx, server); err != nil {
			return err
		}
	}
	return s.refreshOldest(ctx, tx, maxShownNotices)
}

// refreshOldest reads the tables of the unstored fields, and those of up to limit notices.
func (s *Sink) refreshOldest(ctx context.Context, tx Definer, limit int) error {
	tables := s.unstored.tables()
	for _, notice := range s.notices.oldest(limit) {
		tables = append(tables, notice.table)
	}
	slices.Sort(tables)
	for _, name := range slices.Compact(tables) {
		stored, err := tx.Describe(ctx, name)
		if transient(ctx, err) {
			return err
		}
		if err != nil {
			continue
		}
		s.endMended(name, stored)
		if server, isLive := tx.(LiveAlterer); isLive && stored != nil && stored.Unfit == "" {
			if err := s.endUnblocked(ctx, server, name, stored); err != nil {
				return err
			}
		}
	}
	return nil
}

// endMended ends the notices that a table's definition or the settings have fixed. stored may be
// nil.
func (s *Sink) endMended(table string, stored *Stored) {
	s.unstored.remove(func(f unstoredField) bool { return f.table == table && s.hasPlace(stored, f) })
	evidence := s.evidenceOf(table, stored)
	s.notices.remove(table, func(f finding) bool {
		hasExpired := f.cause == causeDiverted && time.Now().UnixMilli() > f.until
		return hasExpired || f.basis != evidence.basis(f.cause, f.column)
	})
}
