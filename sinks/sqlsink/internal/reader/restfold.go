package reader

import (
	"bytes"
	"encoding/base64"
	"math"
	"slices"
	"strconv"
	"time"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks/internal/byname"
	"forebay/sinks/internal/rest"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// restFolder lets an audit compare rows that were written before a column was added or widened. To
// fold a row is to move each member of its rest column into the column in which a delivery would
// store it with the table's current definition. The audit folds both the expected and the stored
// rows, so rows that were equal before remain equal. A nil restFolder does nothing.
type restFolder struct {
	layout *sqlmodel.Layout
	table  *readTable
	// column is the index of the rest column.
	column  int
	matcher *typed.Matcher

	scanner jsonscan.Scanner
	members []typed.Field
	kept    rest.Builder
	// lacksForm is set when a member has needed a normal form that is not known yet.
	lacksForm bool
}

func newRestFolder(l *sqlmodel.Layout, t *readTable) *restFolder {
	if !l.HasFields || l.Rest == nil || !l.Target.AddColumns {
		return nil
	}
	names := make([]string, len(t.Columns))
	for i := range t.Columns {
		c := &t.Columns[i]
		isInternal := sqlmodel.IsRest(c) || c.MarksDeleted || byname.IsOrigin(c.Name)
		if !isInternal && !c.NotNull() && !c.Version {
			names[i] = sqlmodel.FieldName(c)
		}
	}
	f := &restFolder{layout: l, table: t, column: sqlmodel.RestColumn(t.Table), matcher: typed.NewMatcher(names)}
	f.matcher.SkipAmbiguous = true
	for i := range t.Columns {
		if sqlmodel.BindingOf(&t.Columns[i]).Note.Field != "" {
			f.matcher.RequireExact(i)
		}
	}
	return f
}

// foldRow folds a row that contains the complete value of its rest column. The values are valid
// until the next call.
func (f *restFolder) foldRow(values []typed.Value) {
	if f == nil {
		return
	}
	v := &values[f.column]
	if object, ok := f.fold(values, v.Bytes, false); ok && object == nil {
		*v = typed.Value{}
	} else if ok {
		v.Bytes = object
	}
}

// foldWrite is like foldRow, but for a row of an upsert, which may contain only a patch for the
// rest column.
func (f *restFolder) foldWrite(row *sqlmodel.Row) {
	if f == nil || row.Delete {
		return
	}
	if sqlmodel.MergedColumn(f.table.Table) < 0 {
		f.foldRow(row.Values)
		return
	}
	info := sqlmodel.InfoOf(row)
	if patch, ok := f.fold(row.Values, info.RestPatch, true); ok {
		info.RestPatch = patch
	}
}

// fold moves the members of object into values, and returns the members that remain. They are
// sorted by name, because their original order depends on which columns existed. The null members
// of a patch always remain. ok is false if object is not a JSON object.
func (f *restFolder) fold(values []typed.Value, object []byte, isPatch bool) (remaining []byte, ok bool) {
	if len(object) == 0 {
		return nil, false
	}
	f.scanner.Reset()
	f.kept.Reset()
	var err error
	if f.members, err = f.scanner.Object(f.members[:0], object); err != nil {
		return nil, false
	}
	slices.SortStableFunc(f.members, func(a, b typed.Field) int { return bytes.Compare(a.Name, b.Name) })
	for i := range f.members {
		m := &f.members[i]
		removesMember := isPatch && m.IsNil()
		if column := f.columnOf(i); column >= 0 && !removesMember && f.move(column, *m, &values[column]) {
			continue
		}
		if f.kept.Add(m.Name, &m.Value) != nil {
			return nil, false
		}
	}
	return f.kept.Take().Bytes, true
}

// columnOf returns the stored column for a member, or -1. It matches one member at a time, because
// a patch may name a field twice.
func (f *restFolder) columnOf(member int) int {
	to, err := f.matcher.Match(f.members[member : member+1])
	if err != nil || to[0] < 0 || sqlmodel.StoredOf(&f.table.Columns[to[0]]) == nil {
		return -1
	}
	return to[0]
}

// move stores as much of a member in a column as the column can represent, and reports whether
// nothing was lost. If the column already has a value, move keeps that value, unless it is a
// rounded copy of the member.
func (f *restFolder) move(column int, member typed.Field, held *typed.Value) (whole bool) {
	if member.IsNil() {
		return true
	}
	v, whole := f.convert(column, &member)
	if normal := f.table.normal.column(column); normal != nil && !v.IsNil() {
		var known bool
		v, known = normal.form(&v)
		f.lacksForm = f.lacksForm || !known
		whole = whole && !v.IsNil()
	}
	how := &f.table.comparisons[column]
	isExactCopy := whole && sqlmodel.BindingOf(&f.table.Columns[column]).Expression == ""
	serverMayRewrite := how.opaque || how.ServerParses
	isRounded := isExactCopy && (serverMayRewrite || isRounding(held, &v))
	if !held.IsNil() && !isRounded {
		return false
	}
	if !v.IsNil() {
		*held = v
	}
	return whole
}

// convert converts a member in the same way as a delivery converts a field. It returns NULL if the
// column rejects the member.
func (f *restFolder) convert(column int, member *typed.Field) (v typed.Value, whole bool) {
	c := &f.table.Columns[column]
	if f.layout.Unwraps { // the JSON lacks the field's schema, and encodes bytes in base64
		member.Kind = "string"
		if decoded, err := base64.StdEncoding.AppendDecode(nil, member.Bytes); c.Class == typed.Bytes && member.Class == typed.Text && err == nil {
			member.Value = typed.Value{Class: typed.Bytes, Bytes: decoded}
		}
	}
	return f.table.filler.ConvertMember(column, member)
}

// isRounding reports whether held could be the result of storing exact in a column of a narrower
// type.
func isRounding(held, exact *typed.Value) bool {
	switch {
	case held.Class != exact.Class:
		return false
	case held.Class == typed.Float:
		return float32(held.Float) == float32(exact.Float)
	case held.Class == typed.Decimal:
		_, fraction, _ := bytes.Cut(held.Bytes, []byte("."))
		a, errHeld := strconv.ParseFloat(string(held.Bytes), 64)
		b, errExact := strconv.ParseFloat(string(exact.Bytes), 64)
		return errHeld == nil && errExact == nil && math.Abs(a-b) < math.Pow10(-len(bytes.TrimRight(fraction, "0")))
	case held.Class.IsTemporal():
		const second, day = int64(time.Second / time.Microsecond), int64(24 * time.Hour / time.Microsecond)
		distance := max(held.Int-exact.Int, exact.Int-held.Int)
		return distance < second || (held.Int%day == 0 && distance < day)
	}
	return false
}
