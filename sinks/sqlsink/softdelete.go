package sqlsink

import (
	"slices"

	"forebay/internal/base/setting"
	"forebay/internal/typed"
	"forebay/sinks/internal/bykey"
)

// validateSoftDelete takes the names of the columns that the mapping fills.
func (t *Target) validateSoftDelete(columns []string, report setting.Report) {
	switch {
	case t.SoftDelete == "":
	case t.Mode != Upsert:
		report("softDelete", `requires mode = "upsert"`)
	case t.IgnoreDuplicates:
		report("softDelete", "cannot be combined with ignoreDuplicates, which would prevent a later record from clearing the flag: remove one of the two settings")
	default:
		bykey.ValidateFlag(t.SoftDelete, slices.Concat(columns, t.NamedColumns()), report)
	}
}

// declareFlag applies Target.SoftDelete, after the other settings.
func (l *layout) declareFlag() (errs []error) {
	name := l.target.SoftDelete
	if name == "" {
		return nil
	}
	wrong := func(key, format string, args ...any) { errs = append(errs, Bad(key, format, args...)) }
	l.target.validateSoftDelete(namesOf(l.columns), wrong)
	if !l.traits.SoftDeletes {
		wrong("softDelete", "is not supported by the dialect for %s, so rows would be deleted instead of marked: "+
			"remove the setting, or implement soft deletes in the dialect and set sqlsink.Traits.SoftDeletes", l.traits.Where)
	}
	if err := l.dialect.CheckName(name); err != nil {
		wrong("softDelete", "%q: %w", name, err)
	}
	flag := Column{Name: name, Kind: "bool", MarksDeleted: true, Comment: bykey.FlagComment}
	flag.Type, _ = l.dialect.Type(&flag, "") // only a declared type can be wrong
	l.flag = []Column{flag}
	l.deleteVersion = bykey.DeleteVersionOf(l.described, slices.IndexFunc(l.columns, func(c Column) bool { return c.Version }))
	return errs
}

// FlagColumn returns the index of the column with [Column.MarksDeleted], or -1 if deletes remove
// their rows.
func (t *Table) FlagColumn() int {
	return slices.IndexFunc(t.Columns, func(c Column) bool { return c.MarksDeleted })
}

// checkFlag compares a stored table with Target.SoftDelete. Its error is a [Misfit].
func (l *layout) checkFlag(stored *Stored) error {
	if l.target.Mode != Upsert {
		return nil
	}
	name := l.target.SoftDelete
	var flag *StoredColumn
	if name != "" {
		flag = stored.column(name)
	}
	for i := range stored.Columns {
		if c := &stored.Columns[i]; c != flag && bykey.IsFlagComment(c.Comment) {
			return Misfit.Mark(bykey.OrphanedFlag(c.Name))
		}
	}
	inPrimaryKey := func(x Index) bool { return x.Primary && slices.Contains(x.Columns, flag.Name) }
	switch {
	case name == "", flag == nil && l.target.AddColumns:
		return nil
	case flag == nil:
		return Misfit.Mark(bykey.MissingFlag(name))
	case l.noteOf(flag).field != "":
		return Misfit.Mark(bykey.UnfitFlag(name, "already stores a record field"))
	case flag.Computed || slices.ContainsFunc(stored.Unique, inPrimaryKey):
		return Misfit.Mark(bykey.UnfitFlag(name, "is a generated column or part of the primary key"))
	case flag.Class != Bool && flag.Class != Int && (flag.Class != Other || l.traits.Server):
		return Misfit.Mark(bykey.UnfitFlag(name, "has type "+flag.SQL))
	}
	return nil
}

// fitFlag gives the flag its value for a write or a delete.
func (l *layout) fitFlag(c *Column, v *Value, deletes bool) error {
	*v = typed.OfBool(deletes)
	if c.Class == Int {
		v.Class = Int
	}
	return l.fit(c, v)
}
