package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
)

// filler puts the values of a mapping's rows into the columns of one table. It serves one reading
// of a batch, on the goroutine that reads.
type filler struct {
	layout *layout
	table  *Table
	watch  *typed.Watch

	// The rest is used only under fields.
	matcher *typed.Matcher
	origins []originColumn
	// content lists the mapping's columns that come from the record's value.
	content []int
	// given marks the columns whose field some record has had. missed marks those for whose NULL a
	// row was refused.
	given, missed []bool
	// marksDeletes is true if the table has a column for the operation.
	marksDeletes bool
	// outgrown is true once a row has needed a change that addColumns allows.
	outgrown bool
}

type originColumn struct {
	index int
	name  string
}

// fillerOf returns the table's filler, and makes it at the first row.
func (l *layout) fillerOf(t *Table) *filler {
	if t.filler != nil {
		return t.filler
	}
	n := len(t.Columns)
	f := &filler{layout: l, table: t, matcher: l.newMatcher(t), given: make([]bool, n), missed: make([]bool, n)}
	watched := make([]typed.Watched, n)
	for i, c := range t.Columns {
		watched[i] = typed.Watched{Name: c.Name, Class: c.Class, Rules: c.Rules, ClockDigits: c.ReadsClockDigits()}
		if i < len(l.reads) {
			watched[i].Reads = l.reads[i]
		}
		f.marksDeletes = f.marksDeletes || SameName(c.Name, sinks.OpColumn)
		if byname.IsOrigin(c.Name) && c.expression == "" {
			f.origins = append(f.origins, originColumn{i, LowerASCII(c.Name)})
		} else if c.fromValue {
			f.content = append(f.content, i)
		}
	}
	f.watch, t.filler = typed.NewWatch(watched), f
	return f
}

// appendRow appends one value for each column, as the record has it. An error refuses the record.
func (f *filler) appendRow(dst []Value, from *sinks.Row, deletes bool) ([]Value, error) {
	cells, err := from.Typed()
	if want := len(f.layout.columns); err == nil && len(cells) != want {
		err = fmt.Errorf("the mapping gave %d columns, want %d", len(cells), want)
	}
	if err != nil {
		return dst, err
	}
	at := len(dst)
	dst = append(dst, cells...)
	for range len(f.table.Columns) - len(cells) {
		dst = append(dst, Value{Class: typed.Absent})
	}
	if f.layout.fields {
		err = f.place(dst[at:], from, deletes)
	} else {
		for i := range from.Fields { // those of a newer schema
			f.watch.Unused(from.Fields[i].Name)
		}
	}
	if err == nil && !deletes {
		f.watch.Row(dst[at:])
	}
	return dst, err
}

// report passes on the findings. A column that has got its default was not nil.
func (f *filler) report(ctx context.Context) {
	f.watch.Report(ctx)
	var defaults record.Findings
	if f.layout.names == nil {
		defaults.Table = f.table.Stored.names()
	}
	for _, c := range f.table.Columns[len(f.layout.columns):] {
		if c.stored.HasDefault {
			defaults.NoteColumn(c.Name, record.ColumnUse{Filled: true})
		}
	}
	record.NoteFindings(ctx, &defaults)
}

func (f *filler) place(values []Value, from *sinks.Row, deletes bool) error {
	to, err := f.matcher.Match(from.Fields)
	if err != nil {
		return err
	}
	matched := slices.ContainsFunc(f.content, func(i int) bool {
		return !values[i].IsNil() || values[i].Class == Null && f.table.Columns[i].expression == ""
	})
	for i, column := range to {
		switch {
		case column >= len(values):
		case column >= 0:
			values[column], matched, f.given[column] = from.Fields[i].Value, true, true
		case !deletes:
			f.leaveOut(&from.Fields[i])
		}
	}
	for _, o := range f.origins {
		values[o.index] = from.Origin(o.name)
	}
	switch {
	case deletes:
	case !matched:
		return byname.NoMatch(from.Fields)
	case from.Op == sinks.OpDelete && !f.marksDeletes:
		return errors.New(`the event is a delete, and its row would look like any other: set mode = "upsert", or give the table a column _op`)
	}
	return nil
}

// leaveOut notes a field that has no column.
func (f *filler) leaveOut(field *typed.Field) {
	if l := f.layout; l.target.AddColumns && len(f.table.Columns) < l.maxColumns() {
		if field.IsNil() && field.Kind == "" {
			return // its first value brings the column
		}
		f.outgrown = f.outgrown || l.checkColumnName(string(field.Name)) == nil
	}
	f.watch.Unused(field.Name)
}
