package planning

import (
	"slices"

	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// StaleColumn returns the column that keeps its last value once the events lack a field. It returns
// "" if the field has no column, or if the table computes the column itself.
func StaleColumn(t *sqlmodel.Table, field string) string {
	i := sqlmodel.LookUp(t, field)
	if i < 0 || sqlmodel.StoredOf(&t.Columns[i]) == nil || !mayGoStale(&t.Columns[i]) {
		return ""
	}
	return t.Columns[i].Name
}

// mayGoStale excludes a preserved column, because that column is meant to keep its first value.
func mayGoStale(c *sqlmodel.Column) bool {
	return c.KeepsAbsent && !c.Preserved && !sqlmodel.IsRest(c)
}

// MayGoStale reports whether the table has this column, and keeps its value if its field is absent.
func (e *Evidence) MayGoStale(column string) bool { return e.hasColumnWith(column, mayGoStale) }

func (e *Evidence) hasColumnWith(name string, test func(*sqlmodel.Column) bool) bool {
	return e.Stored != nil && slices.ContainsFunc(e.Planned().Columns, func(c sqlmodel.Column) bool {
		return c.Name == name && sqlmodel.StoredOf(&c) != nil && test(&c)
	})
}
