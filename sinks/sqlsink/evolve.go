package sqlsink

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks"
)

// followsSchema tells whether a column's type must hold what a field's schema says. A type that the
// settings state is a choice, and rounds.
func (c *Column) followsSchema(field *typed.Field) bool {
	return field != nil && field.Kind != "" && c.takesAnyType()
}

var errWouldChange = errors.New("storing the value would change it")

// fitSource is fit for a value whose source has a schema. rounds is true if the column would drop
// digits, and the caller decides whether it may.
func (l *layout) fitSource(c *Column, v *Value) (rounds bool, err error) {
	if l.traits.Server && v.Class == c.Class && (v.Class == Text || v.Class == Int || v.Class == Bool) {
		return false, l.fit(c, v) // it is stored as it is, or refused
	}
	given := *v
	if err := l.fit(c, v); err != nil {
		return false, err
	}
	if losesSpelling(c, &given) {
		return false, c.Refuse(errWouldChange)
	}
	// No type would do better for a document, or for nanoseconds.
	finest := c.Class == JSON || (c.Class != Decimal && c.Class != typed.Date && c.Places >= 6)
	return !finest && l.rounds(c, &given), nil
}

// accepts tells whether a column stores a source's value unchanged, or may round it.
func (l *layout) accepts(c *Column, v Value) bool {
	rounds, err := l.fitSource(c, &v)
	return err == nil && (!rounds || l.mayRound(c))
}

// losesSpelling tells whether a text such as "007" or "1e3" would read differently as a number.
func losesSpelling(c *Column, v *Value) bool {
	switch {
	case v.Class != Text || !c.holdsNumbers() || c.isFlag():
		return false
	case c.Class == Int:
		return !plainWhole.Match(v.Bytes)
	}
	return typed.IsNumeral(v.Bytes) && !plainNumber.Match(v.Bytes)
}

var (
	plainWhole  = regexp.MustCompile(`^(0|-?[1-9]\d*)$`)
	plainNumber = regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]\d+)?$`)
)

// isFlag tells whether a column of whole numbers holds no quantity.
func (c *Column) isFlag() bool {
	return c.note.kind == "bool" || c.Base == "bit" || c.Base == "year" || SameName(c.SQL, "tinyint(1)")
}

// fitSchema converts the value of a field with a schema. It notes a column that addColumns would
// widen.
func (f *filler) fitSchema(column int, field *typed.Field, v *Value) error {
	l, c := f.layout, &f.table.Columns[column]
	f.compareKind(column, field.Kind)
	given := *v
	rounds, err := l.fitSource(c, v)
	switch {
	case err != nil:
		return f.refuseSource(c, field, notice.ColumnType, err)
	case rounds && !l.mayRound(c):
		return f.refuseSource(c, field, notice.ColumnPrecision, c.Refuse(errWouldChange))
	case rounds:
		f.noteRounding(column, &given, v)
	case l.target.PrecisionLoss == precisionRound || (!l.roundsWithoutWidening(c, &given) && !l.roundsNested(c, &given)):
	case l.target.PrecisionLoss == precisionRefuse:
		return f.refuseSource(c, field, notice.ColumnPrecision, c.Refuse(errWouldChange))
	default:
		f.note(finding{code: notice.ValuesRounded, column: c.Name})
	}
	return nil
}

// compareKind notes a column that addColumns has created for a narrower kind.
func (f *filler) compareKind(column int, kind string) {
	if f.kinds[column] == kind {
		return
	}
	l, c := f.layout, &f.table.Columns[column]
	f.kinds[column] = kind
	if wide, ok := l.widerColumn(c, kind); ok && l.hasNewSchema(c, kind) {
		text := fmt.Sprintf("has a narrower type than its source in column %q", c.Name)
		f.note(finding{code: notice.ColumnTooNarrow, column: c.Name, text: text, next: "To widen the column, " + l.alterAdvice(f.table, c.stored, wide.SQL)})
		f.narrow = true
		f.want(want{subject: c.Name, optional: true})
	}
}

// fitSchemaOrMove is fitOrMove for the value of a field with a schema. A column that addColumns can
// widen is widened first, so the rest column gets only what no type of the column would hold.
func (f *filler) fitSchemaOrMove(column int, field *typed.Field, v *Value) error {
	l, c, given := f.layout, &f.table.Columns[column], *v
	f.compareKind(column, field.Kind)
	if _, err := l.fitSource(c, v); err != nil || (c.Base == "uuid" && !isUUID(v.Bytes)) {
		*v = Value{}
	} else if !l.dropsDigits(c, &given) && !l.roundsNested(c, &given) {
		return nil
	}
	if wide, ok := l.widerColumn(c, field.Kind); ok && c.stored != nil && !l.accepts(c, given) && l.accepts(&wide, given) {
		f.wantWider(c)
	}
	f.watch.Misfit(column)
	return f.rest.Add(field.Name, &given)
}

// refuseSource returns the reason to refuse a field's value. If the column's type is at fault, it
// says how to change that type. Otherwise it returns reason as it is.
func (f *filler) refuseSource(c *Column, field *typed.Field, code notice.Code, reason error) error {
	l := f.layout
	wide, ok := l.widerColumn(c, field.Kind)
	switch {
	case ok:
	case code == notice.ColumnPrecision && c.Class == JSON: // text keeps the digits of its numbers
		wide = l.columnOfKind(c, "string")
	default:
		wide = l.columnOfKind(c, field.Kind)
	}
	if c.stored == nil || !l.accepts(&wide, field.Value) {
		return reason
	}
	if ok {
		f.wantWider(c)
	}
	problem, advice := errCannotHold, l.alterAdvice(f.table, c.stored, wide.SQL)
	switch {
	case code == notice.ColumnPrecision:
		problem = l.coarseReason(c)
	case c.holdsNumbers() && field.Class.IsTemporal(): // no ALTER knows the unit of the stored numbers
		problem = errTimeAsNumber
		advice = `to store it as a number, set a unit in mapping.columns, such as unit = "ms"; otherwise, replace the column with a date or time column`
	}
	reason = c.Refuse(problem)
	f.note(refusal(code, c.Name, reason.Error(), advice))
	return fmt.Errorf("%w: %s", reason, advice)
}

var (
	errCannotHold   = errors.New("cannot store the source value")
	errTimeAsNumber = errors.New("cannot store the source value, which is a time")
)

// hasNewSchema tells whether addColumns has made a column for another kind. Such a column follows
// the schema at once. Any other waits for a value that it cannot hold.
func (l *layout) hasNewSchema(c *Column, kind string) bool {
	return l.target.AddColumns && c.note.kind != "" && c.note.kind != kind
}

// alterAdvice tells an operator how to give a stored column another type.
func (l *layout) alterAdvice(t *Table, c *StoredColumn, typ string) string {
	if d, ok := l.dialect.(Alterer); ok {
		return "run " + d.AlterTypeSQL(t, c, typ)
	}
	return "recreate the table with type " + typ + " for this column"
}

// columnOfKind returns a column as it would be stored with the type for a schema's kind.
func (l *layout) columnOfKind(c *Column, kind string) Column {
	made := *c
	made.stored = nil
	l.setKind(&made, kind)
	made.Kind = c.Kind
	return made
}

// widerColumn returns the column with a type that holds both its values and those of a kind. ok is
// false if it has such a type, or if there is none.
func (l *layout) widerColumn(c *Column, kind string) (wide Column, ok bool) {
	both := widerKind(&c.Type, kind)
	if both == "" || c.isFlag() || (c.Update != "" && both == "string") || (c.Version && both == "string") {
		return wide, false // as text, versions would compare differently
	}
	wide = l.columnOfKind(c, both)
	switch {
	case c.Class == Time && wide.Class != Time, SameName(wide.SQL, c.SQL):
		return wide, false
	case c.Class == Decimal && l.traits.Server: // the database's largest may be too small
		return wide, wide.Class == Decimal && (wide.Digits == 0 || (wide.Digits-wide.Places >= c.Digits-c.Places && wide.Places >= c.Places))
	}
	return wide, true
}

// widerKind returns a kind that holds the values of a type and of a kind without a loss. It returns
// "" if the type does so, or no kind.
func widerKind(held *Type, kind string) string {
	want := sinks.TypeOf(kind)
	isExact := func(t *Type) bool { return t.Class == Int || (t.Class == Decimal && t.Digits > 0) }
	switch element, isList := strings.CutSuffix(kind, "[]"); {
	case held.Element != nil:
		if wider := widerKind(held.Element, element); isList && wider != "" {
			return wider + "[]"
		}
	case kind == "string" && (held.Class == Int || (held.Class == Text && held.Limit > 0)):
		return kind
	case held.Class == Int && want.Class == Int:
		if cmp.Or(held.Bits, 64) < cmp.Or(want.Bits, 64) {
			return kind
		}
	case isExact(held) && isExact(&want):
		whole, places := max(wholeDigits(held), wholeDigits(&want)), max(held.Places, want.Places)
		if held.Class == Int || whole+places > held.Digits {
			return sinks.DecimalKind(whole+places, places)
		}
	case isExact(held) && (want.Class == Decimal || want.Class == Float):
		return sinks.KindDecimal
	case held.Class == Float && held.Bits == 32 && want.Class == Float,
		held.Class == typed.Date && want.Class == typed.Local,
		held.Base == "time" && want.Class == typed.Clock && held.Places < want.Places:
		return kind
	case (want.Class != Time && want.Class != typed.Local) || held.Places >= want.Places:
	case held.Class == typed.Local:
		return sinks.KindLocal
	case held.Class == Time:
		return sinks.KindMicros
	}
	return ""
}

// wholeDigits counts the digits of an Int or a Decimal before the point.
func wholeDigits(t *Type) int {
	switch {
	case t.Class == Decimal:
		return t.Digits - t.Places
	case t.Bits != 0:
		return 10
	}
	return 20
}
