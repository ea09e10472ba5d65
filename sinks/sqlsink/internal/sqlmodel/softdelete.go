package sqlmodel

import (
	"slices"

	"forebay/internal/base/setting"
	"forebay/internal/typed/colkind"
	"forebay/sinks/internal/bykey"
)

// validateSoftDelete checks the softDelete setting. columns names the columns that the mapping
// fills.
func (t *Target) validateSoftDelete(columns []string, report setting.Report) {
	if t.SoftDelete == "" {
		return
	}
	switch {
	case t.Mode != Upsert:
		report("softDelete", `requires mode = "upsert"`)
	case t.IgnoreDuplicates:
		report("softDelete", "cannot be combined with ignoreDuplicates, which would prevent a later record from clearing the flag: remove one of the two settings")
	default:
		bykey.ValidateFlag(t.SoftDelete, slices.Concat(columns, t.NamedColumns()), report)
	}
}

// declareFlag adds the flag column of Target.SoftDelete. It must run after declare.
func (l *Layout) declareFlag() (errs []error) {
	name := l.Target.SoftDelete
	if name == "" {
		return nil
	}
	report := func(key, format string, args ...any) { errs = append(errs, Bad(key, format, args...)) }
	l.Target.validateSoftDelete(NamesOf(l.Columns), report)
	if !l.Traits.SoftDeletes {
		report("softDelete", "is not supported by the dialect for %s, so rows would be deleted instead of marked: "+
			"remove the setting, or implement soft deletes in the dialect and set sqlsink.Traits.SoftDeletes", l.Traits.Where)
	}
	if err := l.Dialect.CheckName(name); err != nil {
		report("softDelete", "%q: %w", name, err)
	}
	flag := Column{Name: name, Kind: colkind.Bool.Name(), MarksDeleted: true, Comment: bykey.FlagComment}
	flag.Type, _ = l.Dialect.Type(&flag, "") // only a declared type can be wrong
	l.Flag = []Column{flag}
	l.DeleteVersion = bykey.DeleteVersionOf(l.Mapping, slices.IndexFunc(l.Columns, func(c Column) bool { return c.Version }))
	return errs
}

// FlagColumn returns the index of the column with [Column.MarksDeleted], or -1 if deletes remove
// their rows.
func (t *Table) FlagColumn() int {
	return slices.IndexFunc(t.Columns, func(c Column) bool { return c.MarksDeleted })
}
