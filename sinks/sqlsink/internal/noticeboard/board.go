package noticeboard

import (
	"slices"
	"time"

	"forebay/internal/notice"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Board holds the lasting notices of one lane. It is safe for concurrent use.
type Board struct {
	layout *sqlmodel.Layout
	set    notice.Set
}

// New returns a board without notices.
func New(l *sqlmodel.Layout) *Board { return &Board{layout: l} }

// Set returns the notices. Only the board may raise lasting notices, because it records the basis
// of each.
func (b *Board) Set() *notice.Set { return &b.set }

// Warn raises the notices for findings about a table. stored is nil if the table is missing.
func (b *Board) Warn(table string, stored *sqlmodel.Stored, findings ...planning.Finding) {
	evidence := planning.EvidenceOf(b.layout, table, stored)
	for _, f := range findings {
		n := f.About(table)
		_, hasOtherType := b.set.Find(notice.ColumnType, n.Subject)
		if hasOtherType && f.Code == notice.ColumnPrecision {
			continue
		}
		b.raise(n, basis{Digest: evidence.Digest(f.Code, f.Column)}, time.Time{})
		if f.Code == notice.ColumnType {
			b.endPrecisionNotice(n.Subject)
		}
	}
}

// endPrecisionNotice ends the notice about a column's precision. It is redundant once the column
// has a notice about its type, because both recommend a new type.
func (b *Board) endPrecisionNotice(column notice.Subject) {
	b.set.End(func(n notice.Lasting) bool { return n.Code == notice.ColumnPrecision && n.Subject == column })
}

// raise adds a notice, and logs it if it is new. until is zero unless the notice expires.
func (b *Board) raise(n notice.Notice, facts basis, until time.Time) {
	if b.set.Raise(lasting(b.layout, n, facts, until)) {
		b.layout.Logger.Warn("a destination table needs attention", "table", n.Subject.Table, "reason", n.Shown().Text())
	}
}

// Tables returns the sorted names of the tables that have notices. It omits a table that is only being
// rewritten, because reading it would block, and one that has only [Board.Hazards].
func (b *Board) Tables() (tables []string) {
	for _, n := range b.set.Lasting() {
		if !isHazard(n) {
			tables = append(tables, n.Subject.Table)
		}
	}
	slices.Sort(tables)
	return slices.Compact(tables)
}

// EndFixed ends the notices that a table's definition or the settings have fixed. stored may be nil.
func (b *Board) EndFixed(table string, stored *sqlmodel.Stored) {
	evidence := planning.EvidenceOf(b.layout, table, stored)
	b.set.End(func(n notice.Lasting) bool { return n.Subject.Table == table && !isHazard(n) && HasFixed(evidence, n) })
}

// EndOutdated ends the notices that a change of the settings has fixed while the sink was closed,
// and the notices that a redelivery would raise again. next is the first batch that the destination
// lacks.
func (b *Board) EndOutdated(next uint64) {
	b.set.End(func(n notice.Lasting) bool {
		facts := basisOf(n)
		isRedelivered := n.Code == notice.ValuesDiverted && next <= facts.FirstBatch
		return isRedelivered || facts.Target != b.layout.Target.Table
	})
	b.updateUnstoredAdvice()
}
