package noticeboard

import (
	"slices"
	"time"

	"forebay/internal/notice"
)

// isHazard reports whether a notice depends on facts that a table's definition does not include. Only
// [Board.ReplaceHazards] can tell that its cause is gone.
func isHazard(n notice.Lasting) bool {
	return slices.Contains([]notice.Code{
		notice.ConstraintsActive, notice.UniqueIndex, notice.RowSecurity, notice.KeyCollation, notice.UnloggedCascades, notice.PartitionsOverlap,
	}, n.Code)
}

// Hazards returns the notices of the last ReplaceHazards, which an earlier leader may have called.
func (b *Board) Hazards() []notice.Lasting {
	return slices.DeleteFunc(b.set.Lasting(), func(n notice.Lasting) bool { return !isHazard(n) })
}

// ReplaceHazards raises the given notices about constraints, indexes, policies and collations, and ends
// all others of those kinds.
func (b *Board) ReplaceHazards(current []notice.Notice) {
	isCurrent := map[notice.Notice]bool{}
	for _, n := range current {
		isCurrent[notice.Notice{Code: n.Code, Subject: n.Subject}] = true
	}
	b.set.End(func(n notice.Lasting) bool {
		return isHazard(n) && !isCurrent[notice.Notice{Code: n.Code, Subject: n.Subject}]
	})
	for _, n := range current {
		b.raise(n, basis{}, time.Time{})
	}
}
