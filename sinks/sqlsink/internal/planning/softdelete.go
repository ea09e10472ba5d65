package planning

import (
	"slices"

	"forebay/internal/typed"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// checkFlag checks that a stored table agrees with the setting softDelete. Its error is a
// [sqlmodel.Misfit].
func checkFlag(l *sqlmodel.Layout, stored *sqlmodel.Stored) error {
	if l.Target.Mode != sqlmodel.Upsert {
		return nil
	}
	name := l.Target.SoftDelete
	var flag *sqlmodel.StoredColumn
	if name != "" {
		flag = sqlmodel.FindStored(stored, name)
	}
	for i := range stored.Columns {
		if c := &stored.Columns[i]; c != flag && bykey.IsFlagComment(c.Comment) {
			return sqlmodel.Misfit.Mark(bykey.OrphanedFlag(c.Name))
		}
	}
	inPrimaryKey := func(x sqlmodel.Index) bool { return x.Primary && slices.Contains(x.Columns, flag.Name) }
	switch {
	case name == "", flag == nil && l.Target.AddColumns:
		return nil
	case flag == nil:
		return sqlmodel.Misfit.Mark(bykey.MissingFlag(name))
	case noteOf(l, flag).Field != "":
		return sqlmodel.Misfit.Mark(bykey.UnfitFlag(name, "already stores a record field"))
	case flag.Computed || slices.ContainsFunc(stored.Unique, inPrimaryKey):
		return sqlmodel.Misfit.Mark(bykey.UnfitFlag(name, "is a generated column or part of the primary key"))
	case !storesBool(l, flag):
		return sqlmodel.Misfit.Mark(bykey.UnfitFlag(name, "has type "+flag.SQL))
	}
	return nil
}

// storesBool reports whether a column's type accepts a boolean. In SQLite, an unknown type does.
func storesBool(l *sqlmodel.Layout, c *sqlmodel.StoredColumn) bool {
	isUnknownInSQLite := c.Class == typed.Other && !l.Traits.Server
	return c.Class == typed.Bool || c.Class == typed.Int || isUnknownInSQLite
}

// fitFlag sets the value of the softDelete column, which is true for a delete and false for a
// write.
func fitFlag(l *sqlmodel.Layout, c *sqlmodel.Column, v *typed.Value, deletes bool) error {
	*v = typed.OfBool(deletes)
	if c.Class == typed.Int {
		v.Class = typed.Int
	}
	return Fit(l, c, v)
}
