package sqlsink

import (
	"time"

	"forebay/internal/notice"
	"forebay/sinks/sqlsink/internal/model"
	"forebay/sinks/sqlsink/internal/planning"
)

// UnstoredFields implements [sinks.UnstoredCounter].
func (s *Sink) UnstoredFields() int { return s.notices.Count(notice.UnstoredField) }

// warnOfUnstored raises a notice for each field whose values the rows of a batch have lost.
func (s *Sink) warnOfUnstored(f *planning.Filler) {
	t, hasNew := f.Table(), false
	for field := range f.Unstored() {
		if !s.layout.WantsField(field) || !s.notices.Wants(notice.UnstoredField, notice.Subject{Table: t.Name, Field: field}) {
			continue
		}
		b := basis{Rivals: model.ColumnsLike(t.Stored, field), Unaddable: s.layout.Target.AddColumns && len(t.Columns) < s.layout.MaxColumns()}
		isNew := s.notices.Raise(lasting(s.layout, notice.Unstored(t.Name, field, unstoredAdvice(s.layout)), b, time.Time{}))
		hasNew = hasNew || isNew
	}
	if hasNew {
		s.layout.Logger.Warn("some fields are not being stored; run `forebay status` to list them",
			"table", t.Name, "fields", s.UnstoredFields(), "help", unstoredAdvice(s.layout))
	}
}

// updateUnstoredAdvice follows a change of addColumns that has not ended the notices.
func (s *Sink) updateUnstoredAdvice() {
	for _, n := range s.notices.Lasting(notice.UnstoredField) {
		n.Next = unstoredAdvice(s.layout)
		s.notices.Raise(n)
	}
}

func unstoredAdvice(l *model.Layout) string {
	const rewind = "You can then run `forebay sinks rewind` to fill in older rows, as far back as the log reaches"
	if l.Target.AddColumns {
		return `Set rest = "_rest" in the mapping to store fields for which no column can be added. ` + rewind
	}
	return "Set addColumns = true, or add the columns manually. " + rewind + ". To omit such fields intentionally, set addColumns = false"
}

func (s *Sink) warnOfSpellings(f *planning.Filler) {
	for _, split := range f.JudgeSpellings(&s.notices) {
		s.raise(split.Warning(f.Table().Name), basis{}, time.Time{})
	}
}
