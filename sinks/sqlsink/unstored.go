package sqlsink

import (
	"slices"
	"time"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks/internal/leftover"
	"forebay/sinks/internal/mapped"
)

// UnstoredFields implements [sinks.UnstoredCounter].
func (s *Sink) UnstoredFields() int { return s.notices.Count(notice.UnstoredField) }

// warnOfUnstored raises a notice for each field whose values the rows of a batch have lost.
func (s *Sink) warnOfUnstored(f *filler) {
	t, hasNew := f.Table(), false
	for field := range f.Unstored() {
		if !s.wantsField(field) || !s.notices.Wants(notice.UnstoredField, notice.Subject{Table: t.Name, Field: field}) {
			continue
		}
		b := basis{Rivals: t.Stored.columnsLike(field), Unaddable: s.target.AddColumns && len(t.Columns) < s.maxColumns()}
		isNew := s.notices.Raise(s.lasting(notice.Unstored(t.Name, field, s.unstoredAdvice()), b, time.Time{}))
		hasNew = hasNew || isNew
	}
	if hasNew {
		s.logger.Warn("some fields are not being stored; run `forebay status` to list them",
			"table", t.Name, "fields", s.UnstoredFields(), "help", s.unstoredAdvice())
	}
}

// wantsField reports whether it is a problem if a field has no column.
func (l *layout) wantsField(field string) bool {
	isOmittedOnPurpose := l.target.AddColumnsStated && !l.target.AddColumns
	isMetadata := l.changes && leftover.IsMetadata(field)
	return l.fields && l.rest == nil && !isOmittedOnPurpose && !isMetadata
}

// columnsLike counts the columns whose names differ from a field's only in case and underscores.
func (s *Stored) columnsLike(field string) (n int) {
	folded := typed.Fold(field)
	for i := range s.Columns {
		if typed.Fold(s.Columns[i].Name) == folded {
			n++
		}
	}
	return n
}

// stillLoses reports whether the next value of an unstored field would be lost too. rivals is
// the result of [Stored.columnsLike] when the field was lost, and isUnaddable is true if addColumns did
// not give the field a column.
func (e *evidence) stillLoses(field string, rivals int, isUnaddable bool) bool {
	if e.stored == nil || !e.wantsField(field) {
		return false
	}
	hasColumn := e.stored.columnsLike(field) > rivals
	isRead := slices.ContainsFunc(e.described.Columns, func(c mapped.Column) bool { return slices.Contains(c.Reads, field) })
	getsColumn := e.target.AddColumns && !isUnaddable && e.mayAdd(e.planned(), []byte(field))
	return !hasColumn && !isRead && !getsColumn
}

// updateUnstoredAdvice follows a change of addColumns that has not ended the notices.
func (s *Sink) updateUnstoredAdvice() {
	for _, n := range s.notices.Lasting(notice.UnstoredField) {
		n.Next = s.unstoredAdvice()
		s.notices.Raise(n)
	}
}

func (l *layout) unstoredAdvice() string {
	const rewind = "You can then run `forebay sinks rewind` to fill in older rows, as far back as the log reaches"
	if l.target.AddColumns {
		return `Set rest = "_rest" in the mapping to store fields for which no column can be added. ` + rewind
	}
	return "Set addColumns = true, or add the columns manually. " + rewind + ". To omit such fields intentionally, set addColumns = false"
}
