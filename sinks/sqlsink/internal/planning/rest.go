package planning

import (
	"fmt"
	"slices"

	"forebay/internal/typed"
	"forebay/internal/typed/infer"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/rest"
	"forebay/sinks/sqlsink/internal/model"
)

// checkRestColumn fails if the stored column of that name has another use.
func checkRestColumn(l *model.Layout, t *model.Table) error {
	i := model.RestColumn(t)
	if i < 0 || model.StoredOf(&t.Columns[i]) == nil {
		return nil
	}
	switch c := model.StoredOf(&t.Columns[i]); {
	case noteOf(l, c).Field != "":
		return fmt.Errorf("column %s already stores a field: choose another name for mapping.rest", c.Name)
	case c.Computed || (c.Class != typed.JSON && c.Class != typed.Text && (c.Class != typed.Other || l.Traits.Server)):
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
func newRestFiller(l *model.Layout, t *model.Table) *restFiller {
	if l.Rest == nil {
		return nil
	}
	r := &restFiller{column: model.RestColumn(t), takes: make([]bool, len(t.Columns))}
	for i := range t.Columns {
		r.takes[i] = UsesRest(l, t, &t.Columns[i])
	}
	return r
}

// leaveOutUnpinned takes the fields that the version in mapping.schema lacks. They never get a
// column. An error refuses the record.
func (f *Filler) leaveOutUnpinned(fields []typed.Field) error {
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

// RestValue closes the object for a rest column. An empty one is NULL, if the column takes that.
func RestValue(c *model.Column, objects *rest.Builder) typed.Value {
	v := objects.Take()
	if v.IsNil() && model.StoredOf(c) != nil && !model.StoredOf(c).Nullable {
		return typed.Value{Class: typed.JSON, Checked: true, Bytes: []byte("{}")}
	}
	return v
}

// UsesRest tells whether a value that does not fit a column goes into the rest column.
func UsesRest(l *model.Layout, t *model.Table, c *model.Column) bool {
	if l.Rest == nil || !l.Rest.TakesMisfits || model.IsRest(c) || c.NotNull() || c.Version || byname.IsOrigin(c.Name) {
		return false
	}
	inPrimaryKey := func(x model.Index) bool { return x.Primary && slices.Contains(x.Columns, c.Name) }
	return model.StoredOf(c) == nil || (model.StoredOf(c).Nullable && !slices.ContainsFunc(t.Stored.Unique, inPrimaryKey))
}

// fitOrMove converts a value. Unless the column then holds all of it, the rest column gets it as it
// came. The column keeps what it can without changing the meaning, or else gets NULL.
func (f *Filler) fitOrMove(column int, v *typed.Value) error {
	c, given := &f.table.Columns[column], *v
	otherType := hasOtherType(c, v)
	switch {
	case otherType && !retype(v, model.BindingOf(c).Note.Kind), f.fit(column, v) != nil, c.Base == "uuid" && !model.IsUUID(v.Bytes):
		*v = typed.Value{}
	case !otherType && !dropsDigits(f.layout, c, &given):
		return nil
	}
	f.watch.Misfit(column)
	if field := f.fields[column]; field != nil {
		return f.rest.Add(field.Name, &given)
	}
	return f.rest.Add([]byte(f.layout.Columns[model.BindingOf(c).Cell-1].Name), &given)
}

// hasOtherType tells whether a value is of another type of JSON than those which made the column.
// Nobody has asked for a conversion there, and the row would not show it.
func hasOtherType(c *model.Column, v *typed.Value) bool {
	if !model.TakesAnyType(c) {
		return false
	}
	switch model.BindingOf(c).Note.Kind {
	case "int", sinks.KindDecimal:
		return !v.IsNumber()
	case "string":
		return v.Class != typed.Text
	case "bool", "json", sinks.KindMicros:
		return infer.KindOf(v) != model.BindingOf(c).Note.Kind
	}
	return false
}

// retype readies a value of another type for a kind of column, if it reads the same there. The
// result does not depend on a later widening, so an audit computes the same row.
func retype(v *typed.Value, kind string) bool {
	if kind == "string" {
		return true
	}
	if v.Class != typed.Text {
		return false
	}
	read, err := new(jsonscan.Scanner).Value(v.Bytes)
	if err != nil || !read.IsNumber() || (kind != sinks.KindDecimal && kind != infer.KindOf(&read)) {
		return false
	}
	*v = read
	return true
}

// ConvertMember converts a member of a stored rest column as a delivery converts a field. whole is
// true if the column stores all of the member. The value is NULL if the column rejects the member.
func (f *Filler) ConvertMember(column int, member *typed.Field) (v typed.Value, whole bool) {
	f.start()
	v = member.Value
	f.rest.Reset()
	f.fields[column] = member
	if f.convert(column, &v) != nil {
		return typed.Value{}, false
	}
	misfits := f.rest.Take()
	return v, misfits.IsNil()
}

// takeRestPatch returns the rest of the current row, with a null for each field of the record.
func (f *Filler) takeRestPatch(row *sinks.Row) ([]byte, error) {
	var err error
	for i := 0; i < len(row.Fields) && err == nil; i++ {
		err = f.rest.Add(row.Fields[i].Name, &typed.Value{})
	}
	for i := 0; i < len(row.Cells) && err == nil; i++ {
		c := &f.layout.Columns[i]
		if field := fieldOfCell(f.layout, row, i); field != nil {
			err = f.rest.Add(field.Name, &typed.Value{})
		} else if row.Cells[i].Class != typed.Absent {
			err = f.rest.Add([]byte(c.Name), &typed.Value{})
		}
	}
	return f.rest.Take().Bytes, err
}
