package planning

import (
	"cmp"
	"slices"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// splitsOf finds each column that stores a further spelling of another column's field. stored may be nil.
func splitsOf(l *sqlmodel.Layout, stored *sqlmodel.Stored) []byname.Split {
	if !l.HasFields || stored == nil {
		return nil
	}
	var columns []byname.Spelled
	for i := range stored.Columns {
		if c := &stored.Columns[i]; !c.Computed && !sqlmodel.SameName(c.Name, l.Target.SoftDelete) {
			columns = append(columns, byname.Spelled{Column: c.Name, Field: noteOf(l, c).Field})
		}
	}
	return byname.Splits(columns, l.Target.SeparateSpellings)
}

// HasSplit reports whether a column still stores a further spelling of another column's field.
func (e *Evidence) HasSplit(column string) bool {
	return slices.ContainsFunc(splitsOf(e.layout, e.Stored), func(s byname.Split) bool { return s.Second.Column == column })
}

// spellingCheck passes the rows of one table to a [byname.SplitWatch].
type spellingCheck struct {
	watch *byname.SplitWatch
	// listed has the field name for each column of the mapping, because Row.Fields omits those
	// fields.
	listed []typed.Field
	fields []typed.Field
}

// newSpellingCheck returns nil for a table without splits.
func newSpellingCheck(l *sqlmodel.Layout, t *sqlmodel.Table) *spellingCheck {
	splits := splitsOf(l, t.Stored)
	if len(splits) == 0 {
		return nil
	}
	check := &spellingCheck{watch: byname.WatchSplits(splits), listed: make([]typed.Field, len(l.Columns))}
	for _, c := range t.Columns {
		if sqlmodel.BindingOf(&c).Cell > 0 && sqlmodel.StoredOf(&c) != nil {
			check.listed[sqlmodel.BindingOf(&c).Cell-1].Name = []byte(cmp.Or(noteOf(l, sqlmodel.StoredOf(&c)).Field, c.Name))
		}
	}
	return check
}

func (c *spellingCheck) note(row *sinks.Row) {
	c.fields = append(c.fields[:0], row.Fields...)
	for cell, field := range c.listed {
		if row.Cells[cell].Class != typed.Absent {
			c.fields = append(c.fields, field)
		}
	}
	c.watch.Note(c.fields)
}
