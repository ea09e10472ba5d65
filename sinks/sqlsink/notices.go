package sqlsink

import (
	"context"
	"slices"
	"time"

	"forebay/internal/notice"
	"forebay/sinks/sqlsink/internal/planning"
)

// maxRefreshedTables bounds the tables that one call of [Sink.RefreshNotices] reads.
const maxRefreshedTables = 64

// NoticeSet gives the gateway the sink's warnings, which it saves in its log.
func (s *Sink) NoticeSet() *notice.Set { return &s.notices }

// Notices implements [sinks.Notifier].
func (s *Sink) Notices() []string { return notice.Texts(s.notices.List()) }

// warn raises the notices for findings about a table. stored is nil if the table is missing.
func (s *Sink) warn(table string, stored *Stored, findings ...planning.Finding) {
	evidence := planning.EvidenceOf(s.layout, table, stored)
	for _, f := range findings {
		n := f.About(table)
		_, hasOtherType := s.notices.Find(notice.ColumnType, n.Subject)
		if hasOtherType && f.Code == notice.ColumnPrecision {
			continue
		}
		s.raise(n, basis{Digest: evidence.Digest(f.Code, f.Column)}, time.Time{})
		if f.Code == notice.ColumnType {
			s.endPrecisionNotice(n.Subject)
		}
	}
}

// endPrecisionNotice is for a column that has a notice about its type, because both advise a new type.
func (s *Sink) endPrecisionNotice(column notice.Subject) {
	s.notices.End(func(n notice.Lasting) bool { return n.Code == notice.ColumnPrecision && n.Subject == column })
}

// raise also logs the notice if it is new. until is zero unless the notice expires.
func (s *Sink) raise(n notice.Notice, b basis, until time.Time) {
	if s.notices.Raise(lasting(s.layout, n, b, until)) {
		s.layout.Logger.Warn("a destination table needs attention", "table", n.Subject.Table, "reason", n.Shown().Text())
	}
}

// reviewNotices ends the notices whose causes were fixed while the sink was closed. next is the first
// batch that the destination lacks.
func (s *Sink) reviewNotices(ctx context.Context, tx Definer, next uint64) error {
	s.notices.End(func(n notice.Lasting) bool {
		b := basisOf(n)
		isRedelivered := n.Code == notice.ValuesDiverted && next <= b.FirstBatch
		return isRedelivered || b.Target != s.layout.Target.Table
	})
	s.updateUnstoredAdvice()
	return s.refreshTables(ctx, tx, s.tablesWithNotices())
}

// RefreshNotices ends the notices that a change of their table has fixed. It only reads. If many
// tables have notices, each call continues with the next ones.
func (s *Sink) RefreshNotices(ctx context.Context, tx Definer) error {
	if server, ok := tx.(Tx); ok && len(s.rewriter.notices()) > 0 && !s.rewriter.latest().isRunning() {
		if _, err := s.findRewrites(ctx, server); err != nil {
			return err
		}
	}
	groups := slices.Collect(slices.Chunk(s.tablesWithNotices(), maxRefreshedTables))
	if len(groups) == 0 {
		return nil
	}
	return s.refreshTables(ctx, tx, groups[s.refreshes.Add(1)%uint64(len(groups))])
}

// tablesWithNotices omits a table that is only being rewritten, because reading it would block.
func (s *Sink) tablesWithNotices() (tables []string) {
	for _, n := range s.notices.Lasting() {
		tables = append(tables, n.Subject.Table)
	}
	slices.Sort(tables)
	return slices.Compact(tables)
}

func (s *Sink) refreshTables(ctx context.Context, tx Definer, tables []string) error {
	blocked := s.notices.Lasting(notice.AlterBlocked)
	for _, name := range tables {
		stored, err := tx.Describe(ctx, name)
		if transient(ctx, err) {
			return err
		}
		if err != nil {
			continue
		}
		s.endFixed(name, stored)
		if server, isLive := tx.(LiveAlterer); isLive && stored != nil && stored.Unfit == "" {
			if err := s.endUnblocked(ctx, server, planning.EvidenceOf(s.layout, name, stored), blocked); err != nil {
				return err
			}
		}
	}
	return nil
}

// endFixed ends the notices that a table's definition or the settings have fixed. stored may be nil.
func (s *Sink) endFixed(table string, stored *Stored) {
	evidence := planning.EvidenceOf(s.layout, table, stored)
	s.notices.End(func(n notice.Lasting) bool { return n.Subject.Table == table && hasFixed(evidence, n) })
}
