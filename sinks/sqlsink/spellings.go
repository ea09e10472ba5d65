package sqlsink

import (
	"cmp"
	"slices"
	"time"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
)

// splitsOf finds each column that stores a further spelling of another column's field. stored may be nil.
func (l *layout) splitsOf(stored *Stored) []byname.Split {
	if !l.fields || stored == nil {
		return nil
	}
	var columns []byname.Spelled
	for i := range stored.Columns {
		if c := &stored.Columns[i]; !c.Computed && !SameName(c.Name, l.target.SoftDelete) {
			columns = append(columns, byname.Spelled{Column: c.Name, Field: l.noteOf(c).field})
		}
	}
	return byname.Splits(columns, l.target.SeparateSpellings)
}

func (e *evidence) hasSplit(column string) bool {
	return slices.ContainsFunc(e.splitsOf(e.stored), func(s byname.Split) bool { return s.Second.Column == column })
}

// spellingCheck shows the rows of one table to a [byname.SplitWatch].
type spellingCheck struct {
	watch *byname.SplitWatch
	// listed has the spelling of each of the mapping's columns, whose fields a row no longer lists.
	listed []typed.Field
	fields []typed.Field
}

// newSpellingCheck returns nil for a table without splits.
func (l *layout) newSpellingCheck(t *Table) *spellingCheck {
	splits := l.splitsOf(t.Stored)
	if len(splits) == 0 {
		return nil
	}
	check := &spellingCheck{watch: byname.WatchSplits(splits), listed: make([]typed.Field, len(l.columns))}
	for _, c := range t.Columns {
		if c.cell > 0 && c.stored != nil {
			check.listed[c.cell-1].Name = []byte(cmp.Or(l.noteOf(c.stored).field, c.Name))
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

func (s *Sink) warnOfSpellings(f *filler) {
	for _, split := range f.JudgeSpellings(&s.notices) {
		s.raise(split.Warning(f.Table().Name), basis{}, time.Time{})
	}
}
