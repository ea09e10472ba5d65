package planning

import (
	"fmt"
	"slices"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/internal/typed/infer"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/rest"
	"forebay/sinks/internal/tabular"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// checkRestColumn fails if the stored column that mapping.rest names cannot serve as the rest
// column.
func checkRestColumn(l *sqlmodel.Layout, t *sqlmodel.Table) error {
	i := sqlmodel.RestColumn(t)
	if i < 0 || sqlmodel.StoredOf(&t.Columns[i]) == nil {
		return nil
	}
	switch c := sqlmodel.StoredOf(&t.Columns[i]); {
	case noteOf(l, c).Field != "":
		return fmt.Errorf("column %s already stores a field: choose another name for mapping.rest", c.Name)
	case c.Computed || !storesJSON(l, c):
		return fmt.Errorf("column %s has type %s, but mapping.rest requires a writable JSON or text column", c.Name, c.SQL)
	}
	return nil
}

// storesJSON reports whether a column's type accepts a JSON object. In SQLite, an unknown type does.
func storesJSON(l *sqlmodel.Layout, c *sqlmodel.StoredColumn) bool {
	isUnknownInSQLite := c.Class == typed.Other && !l.Traits.Server
	return c.Class == typed.JSON || c.Class == typed.Text || isUnknownInSQLite
}

// restColumn describes the rest column of one table.
type restColumn struct {
	column int
	// takes marks the columns whose unfit values go into the rest column.
	takes []bool
}

// newRestColumn returns nil without mapping.rest.
func newRestColumn(l *sqlmodel.Layout, t *sqlmodel.Table) *restColumn {
	if l.Rest == nil {
		return nil
	}
	r := &restColumn{column: sqlmodel.RestColumn(t), takes: make([]bool, len(t.Columns))}
	for i := range t.Columns {
		r.takes[i] = UsesRest(l, t, &t.Columns[i])
	}
	return r
}

// leaveOutUnpinned handles the fields that the version in mapping.schema lacks. They never get a
// column, so they go into the rest column if there is one. An error refuses the record.
func (f *Filler) leaveOutUnpinned(fields []typed.Field) error {
	for i := range fields {
		f.watch.Unused(fields[i].Name)
	}
	if f.rest == nil {
		return nil
	}
	f.binder.Rest.Reset()
	return f.binder.Rest.AddFields(fields)
}

// RestValue returns the finished object for a rest column. An empty object becomes NULL if the
// column is nullable.
func RestValue(c *sqlmodel.Column, objects *rest.Builder) typed.Value {
	return restOrEmpty(c, objects.Take())
}

// restOrEmpty replaces a null with an empty object if the rest column is NOT NULL.
func restOrEmpty(c *sqlmodel.Column, object typed.Value) typed.Value {
	if stored := sqlmodel.StoredOf(c); object.IsNil() && stored != nil && !stored.Nullable {
		return typed.Value{Class: typed.JSON, Checked: true, Bytes: []byte("{}")}
	}
	return object
}

// UsesRest reports whether a value that does not fit a column goes into the rest column.
func UsesRest(l *sqlmodel.Layout, t *sqlmodel.Table, c *sqlmodel.Column) bool {
	role := tabular.Role{IsRequired: c.NotNull(), Identifies: c.Version, IsOrigin: byname.IsOrigin(c.Name)}
	if stored := sqlmodel.StoredOf(c); stored != nil && l.Rest != nil {
		isPrimaryKey := func(x sqlmodel.Index) bool { return x.Primary && slices.Contains(x.Columns, c.Name) }
		role.IsRequired = role.IsRequired || !stored.Nullable
		role.Identifies = role.Identifies || slices.ContainsFunc(t.Stored.Unique, isPrimaryKey)
	}
	return !sqlmodel.IsRest(c) && role.UsesRest(l.Rest)
}

// fitOrMove converts a value. If the column cannot store all of the value, the rest column receives
// the original. The column then stores what it can without changing the meaning, or else NULL.
func (f *Filler) fitOrMove(column int, v *typed.Value) error {
	c, given := &f.table.Columns[column], *v
	otherType := hasOtherType(c, v)
	switch {
	case otherType && !retype(v, sqlmodel.BindingOf(c).Note.Kind), f.fit(column, v) != nil, c.Base == "uuid" && !sqlmodel.IsUUID(v.Bytes):
		*v = typed.Value{}
	case !otherType && !dropsDigits(f.layout, c, &given):
		return nil
	}
	f.watch.Misfit(column)
	return f.binder.KeepMisfit(column, &given)
}

// hasOtherType reports whether a value has a different JSON type than the values for which the
// column was created. No setting has asked for such a conversion, and the stored row would not
// reveal it.
func hasOtherType(c *sqlmodel.Column, v *typed.Value) bool {
	if !sqlmodel.TakesAnyType(c) {
		return false
	}
	created := sqlmodel.BindingOf(c).Note.Kind
	switch colkind.Of(created) {
	case colkind.Int, colkind.Decimal:
		return !v.IsNumber()
	case colkind.String:
		return v.Class != typed.Text
	case colkind.Bool, colkind.JSON, colkind.Micros:
		return infer.KindOf(v) != created
	case colkind.Unknown, colkind.Any, colkind.Int32, colkind.Uint, colkind.Float, colkind.SizedDecimal, colkind.UUID, colkind.Bytes,
		colkind.Date, colkind.Clock, colkind.Interval, colkind.Local, colkind.Millis, colkind.RecordTime, colkind.Array:
		return false // plain JSON does not create such a column
	}
	return false
}

// retype prepares a value of another type for a kind of column, and reports whether the value reads
// the same there. The result does not depend on a later widening, so an audit computes the same
// row.
func retype(v *typed.Value, kind string) bool {
	if kind == colkind.String.Name() {
		return true
	}
	if v.Class != typed.Text {
		return false
	}
	read, err := new(jsonscan.Scanner).Value(v.Bytes)
	if err != nil || !read.IsNumber() {
		return false
	}
	if kind != sinks.KindDecimal && kind != infer.KindOf(&read) {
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
	f.binder.Rest.Reset()
	f.binder.Sources[column] = member
	if f.convert(column, &v) != nil {
		return typed.Value{}, false
	}
	misfits := f.binder.TakeRest()
	return v, misfits.IsNil()
}

// takeRestPatch returns the rest of the current row, with a null for each field of the record.
func (f *Filler) takeRestPatch(row *sinks.Row) ([]byte, error) {
	var err error
	for i := 0; i < len(row.Fields) && err == nil; i++ {
		err = f.binder.Keep(row.Fields[i].Name, &typed.Value{})
	}
	for i := 0; i < len(row.Cells) && err == nil; i++ {
		c := &f.layout.Columns[i]
		if field := f.binder.SourceOfCell(row, i); field != nil {
			err = f.binder.Keep(field.Name, &typed.Value{})
		} else if row.Cells[i].Class != typed.Absent {
			err = f.binder.Keep([]byte(c.Name), &typed.Value{})
		}
	}
	return f.binder.TakeRest().Bytes, err
}
