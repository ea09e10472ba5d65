package sqlsink

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"

	"forebay/internal/typed"
	"forebay/sinks"
)

// followsSchema tells whether a column's type must hold what a field's schema says. A type that the
// settings state is a choice, and rounds.
func (c *Column) followsSchema(field *typed.Field) bool {
	return field != nil && field.Kind != "" && c.takesAnyType()
}

var errWouldChange = errors.New("would change the value")

// fitUnchanged is fit for a value that the column must hold as it is.
func (l *layout) fitUnchanged(c *Column, v *Value) error {
	if l.traits.Server && v.Class == c.Class && (v.Class == Text || v.Class == Int || v.Class == Bool) {
		return l.fit(c, v) // it is stored as it is, or refused
	}
	given := *v
	if err := l.fit(c, v); err != nil {
		return err
	}
	// No type would do better for a document, or for nanoseconds.
	finest := c.Class == JSON || c.Class != Decimal && c.Class != typed.Date && c.Places >= 6
	if losesSpelling(c, &given) || !finest && l.rounds(c, &given) {
		return c.Refuse(errWouldChange)
	}
	return nil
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
	if f.kinds[column] != field.Kind {
		f.kinds[column] = field.Kind
		if wide, ok := l.widerColumn(c, field.Kind); ok && l.hasNewSchema(c, field.Kind) {
			text := fmt.Sprintf("is narrower than its source in column %q: %s", c.Name, l.alterAdvice(f.table, c, wide.SQL))
			f.note(finding{cause: causeNarrow, column: c.Name, text: text})
			f.narrow = true
		}
	}
	err := l.fitUnchanged(c, v)
	if err == nil {
		return nil
	}
	wide, ok := l.widerColumn(c, field.Kind)
	if !ok {
		wide = l.columnOfKind(c, field.Kind)
	}
	if c.stored == nil || l.fitUnchanged(&wide, new(field.Value)) != nil { // the type is not at fault
		return err
	}
	f.outgrown = f.outgrown || ok && l.target.AddColumns
	err = c.Refuse(fmt.Errorf("cannot hold the source's value: %s", l.alterAdvice(f.table, c, wide.SQL)))
	f.note(refusal(causeOtherType, c.Name, err))
	return err
}

// hasNewSchema tells whether addColumns has made a column for another kind. Such a column follows
// the schema at once. Any other waits for a value that it cannot hold.
func (l *layout) hasNewSchema(c *Column, kind string) bool {
	return l.target.AddColumns && c.note.kind != "" && c.note.kind != kind
}

func (l *layout) alterAdvice(t *Table, c *Column, typ string) string {
	if d, ok := l.dialect.(Alterer); ok {
		return "run " + d.AlterTypeSQL(t, c.stored, typ)
	}
	return "make the table anew, with " + typ + " for it"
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
	if both == "" || c.isFlag() || c.Update != "" && both == "string" || c.Version && both == "string" {
		return wide, false // as text, versions would compare differently
	}
	wide = l.columnOfKind(c, both)
	switch {
	case c.Class == Time && wide.Class != Time, SameName(wide.SQL, c.SQL):
		return wide, false
	case c.Class == Decimal && l.traits.Server: // the database's largest may be too small
		return wide, wide.Class == Decimal && (wide.Digits == 0 || wide.Digits-wide.Places >= c.Digits-c.Places && wide.Places >= c.Places)
	}
	return wide, true
}

// widerKind returns a kind that holds the values of a type and of a kind without a loss. It returns
// "" if the type does so, or no kind.
func widerKind(held *Type, kind string) string {
	want := sinks.TypeOf(kind)
	isExact := func(t *Type) bool { return t.Class == Int || t.Class == Decimal && t.Digits > 0 }
	switch {
	case kind == "string" && (held.Class == Int || held.Class == Text && held.Limit > 0):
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
	case want.Class != Time && want.Class != typed.Local || held.Places >= want.Places:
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
