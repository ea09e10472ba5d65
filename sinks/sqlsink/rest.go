package sqlsink

import (
	"bytes"
	"fmt"
	"slices"

	"forebay/internal/typed"
	"forebay/internal/typed/infer"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/rest"
)

// findRest marks the column of mapping.rest.
func (l *layout) findRest() {
	l.rest = rest.Of(l.mapper)
	if l.rest == nil {
		return
	}
	c := &l.columns[l.rest.Index]
	c.isRest = true
	c.fromValue = false
	if l.traits.FloatJSON {
		c.Kind = "string" // it keeps all digits
	}
}

func (l *layout) checkRestSettings() error {
	if l.rest == nil {
		return nil
	}
	if c := &l.columns[l.rest.Index]; c.NotNull() || c.Version {
		return fmt.Errorf("column %q is the mapping.rest column, so it cannot be used in key, version or update", c.Name)
	}
	return nil
}

// restColumn returns the index of the rest column, or -1.
func (t *Table) restColumn() int {
	return slices.IndexFunc(t.Columns, func(c Column) bool { return c.isRest })
}

// checkRestColumn fails if the stored column of that name has another use.
func (l *layout) checkRestColumn(t *Table) error {
	i := t.restColumn()
	if i < 0 || t.Columns[i].stored == nil {
		return nil
	}
	switch c := t.Columns[i].stored; {
	case l.noteOf(c).field != "":
		return fmt.Errorf("column %s already stores a field: choose another name for mapping.rest", c.Name)
	case c.Computed || (c.Class != JSON && c.Class != Text && (c.Class != Other || l.traits.Server)):
		return fmt.Errorf("column %s has type %s, but mapping.rest requires a writable JSON or text column", c.Name, c.SQL)
	}
	return nil
}

// restFiller builds the rest column of one table, row by row.
type restFiller struct {
	rest.Builder
	column int
	// takes marks the columns whose misfits go into it.
	takes []bool
}

// newRestFiller returns nil without mapping.rest.
func (l *layout) newRestFiller(t *Table) *restFiller {
	if l.rest == nil {
		return nil
	}
	r := &restFiller{column: t.restColumn(), takes: make([]bool, len(t.Columns))}
	for i := range t.Columns {
		r.takes[i] = l.usesRest(t, &t.Columns[i])
	}
	return r
}

// leaveOutUnpinned takes the fields that the version in mapping.schema lacks. They never get a
// column. An error refuses the record.
func (f *filler) leaveOutUnpinned(fields []typed.Field) error {
	for i := range fields {
		f.watch.Unused(fields[i].Name)
	}
	if f.rest == nil {
		return nil
	}
	f.rest.Reset()
	for i := range fields {
		if err := f.rest.Add(fields[i].Name, &fields[i].Value); err != nil {
			return err
		}
	}
	return nil
}

// restValue closes the object for a rest column. An empty one is NULL, if the column takes that.
func (c *Column) restValue(objects *rest.Builder) Value {
	v := objects.Take()
	if v.IsNil() && c.stored != nil && !c.stored.Nullable {
		return Value{Class: JSON, Checked: true, Bytes: []byte("{}")}
	}
	return v
}

// usesRest tells whether a value that does not fit a column goes into the rest column.
func (l *layout) usesRest(t *Table, c *Column) bool {
	if l.rest == nil || !l.rest.TakesMisfits || c.isRest || c.NotNull() || c.Version || byname.IsOrigin(c.Name) {
		return false
	}
	inPrimaryKey := func(x Index) bool { return x.Primary && slices.Contains(x.Columns, c.Name) }
	return c.stored == nil || (c.stored.Nullable && !slices.ContainsFunc(t.Stored.Unique, inPrimaryKey))
}

// fitOrMove converts a value. Unless the column then holds all of it, the rest column gets it as it
// came. The column keeps what it can without changing the meaning, or else gets NULL.
func (f *filler) fitOrMove(column int, v *Value) error {
	c, given := &f.table.Columns[column], *v
	otherType := c.hasOtherType(v)
	switch {
	case otherType && !retype(v, c.note.kind), f.fit(column, v) != nil, c.Base == "uuid" && !isUUID(v.Bytes):
		*v = Value{}
	case !otherType && !f.layout.dropsDigits(c, &given):
		return nil
	}
	f.watch.Misfit(column)
	if field := f.fields[column]; field != nil {
		return f.rest.Add(field.Name, &given)
	}
	return f.rest.Add([]byte(f.layout.columns[c.cell-1].Name), &given)
}

// hasOtherType tells whether a value is of another type of JSON than those which made the column.
// Nobody has asked for a conversion there, and the row would not show it.
func (c *Column) hasOtherType(v *Value) bool {
	if !c.takesAnyType() {
		return false
	}
	switch c.note.kind {
	case "int", sinks.KindDecimal:
		return !v.IsNumber()
	case "string":
		return v.Class != Text
	case "bool", "json", sinks.KindMicros:
		return infer.KindOf(v) != c.note.kind
	}
	return false
}

// retype readies a value of another type for a kind of column, if it reads the same there. The
// result does not depend on a later widening, so an audit computes the same row.
func retype(v *Value, kind string) bool {
	if kind == "string" {
		return true
	}
	if v.Class != Text {
		return false
	}
	read, err := new(jsonscan.Scanner).Value(v.Bytes)
	if err != nil || !read.IsNumber() || (kind != sinks.KindDecimal && kind != infer.KindOf(&read)) {
		return false
	}
	*v = read
	return true
}

func isUUID(text []byte) bool {
	_, ok := typed.ParseUUID(bytes.Trim(text, "{}"))
	return ok
}

// ConvertMember converts a member of a stored rest column as a delivery converts a field. whole is
// true if the column stores all of the member. The value is NULL if the column rejects the member.
func (f *filler) ConvertMember(column int, member *typed.Field) (v Value, whole bool) {
	f.start()
	v = member.Value
	f.rest.Reset()
	f.fields[column] = member
	if f.convert(column, &v) != nil {
		return Value{}, false
	}
	misfits := f.rest.Take()
	return v, misfits.IsNil()
}
