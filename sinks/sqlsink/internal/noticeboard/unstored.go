package noticeboard

import (
	"time"

	"forebay/internal/notice"
	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

func unstoredAdvice(l *sqlmodel.Layout) string {
	const rewind = "You can then run `forebay sinks rewind` to fill in older rows, as far back as the log reaches"
	if l.Target.AddColumns {
		return `Set rest = "_rest" in the mapping to store fields for which no column can be added. ` + rewind
	}
	return "Set addColumns = true, or add the columns manually. " + rewind + ". To omit such fields intentionally, set addColumns = false"
}

// WarnOfUnstored raises a notice for each field of a batch whose values were not stored.
func (b *Board) WarnOfUnstored(f *planning.Filler) {
	t := f.Table()
	hasNew := false
	for field := range f.Unstored() {
		if !b.layout.WantsField(field) || !b.set.Wants(notice.UnstoredField, notice.Subject{Table: t.Name, Field: field}) {
			continue
		}
		facts := basis{Rivals: sqlmodel.ColumnsLike(t.Stored, field), Unaddable: b.layout.Target.AddColumns && len(t.Columns) < b.layout.MaxColumns()}
		isNew := b.set.Raise(lasting(b.layout, notice.Unstored(t.Name, field, unstoredAdvice(b.layout)), facts, time.Time{}))
		hasNew = hasNew || isNew
	}
	if hasNew {
		b.layout.Logger.Warn("some fields are not being stored; run `forebay status` to list them",
			"table", t.Name, "fields", b.set.Count(notice.UnstoredField), "help", unstoredAdvice(b.layout))
	}
}

// updateUnstoredAdvice updates the advice in the notices about unstored fields, because addColumns
// may have changed without ending them.
func (b *Board) updateUnstoredAdvice() {
	for _, n := range b.set.Lasting(notice.UnstoredField) {
		n.Next = unstoredAdvice(b.layout)
		b.set.Raise(n)
	}
}

// WarnOfSpellings raises a notice for each pair of columns that store two spellings of one field.
func (b *Board) WarnOfSpellings(f *planning.Filler) {
	for _, split := range f.JudgeSpellings(&b.set) {
		b.raise(split.Warning(f.Table().Name), basis{}, time.Time{})
	}
}
