package planning

import (
	"errors"
	"fmt"
	"regexp"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// followsSchema reports whether a column must store the type that a field's schema declares. That
// does not apply to a type that the settings state, which is deliberate and may round values.
func followsSchema(c *sqlmodel.Column, field *typed.Field) bool {
	return field != nil && field.Kind != "" && sqlmodel.TakesAnyType(c)
}

var errWouldChange = errors.New("storing the value would change it")

// fitSource is [Fit] for a value whose source has a schema. rounds is true if the column would drop
// digits, and the caller decides whether that is allowed.
func fitSource(l *sqlmodel.Layout, c *sqlmodel.Column, v *typed.Value) (rounds bool, err error) {
	if isStoredAsIs(l, c, v) {
		return false, Fit(l, c, v)
	}
	given := *v
	if err := Fit(l, c, v); err != nil {
		return false, err
	}
	if losesSpelling(c, &given) {
		return false, c.Refuse(errWouldChange)
	}
	// No other type would keep more digits of a JSON document, or of a time with nanoseconds.
	hasMicroseconds := c.Class != typed.Decimal && c.Class != typed.Date && c.Places >= 6
	finest := c.Class == typed.JSON || hasMicroseconds
	return !finest && wouldRound(l, c, &given), nil
}

// isStoredAsIs reports whether a column either stores a value unchanged or refuses it.
func isStoredAsIs(l *sqlmodel.Layout, c *sqlmodel.Column, v *typed.Value) bool {
	return v.Class == c.Class && l.Traits.Server && isNeverRounded(v.Class)
}

func isNeverRounded(class typed.Class) bool {
	return class == typed.Text || class == typed.Int || class == typed.Bool
}

// accepts reports whether a column stores a source's value unchanged, or may round it.
func accepts(l *sqlmodel.Layout, c *sqlmodel.Column, v typed.Value) bool {
	rounds, err := fitSource(l, c, &v)
	return err == nil && (!rounds || mayRound(l, c))
}

// losesSpelling reports whether a text such as "007" or "1e3" would read differently as a number.
func losesSpelling(c *sqlmodel.Column, v *typed.Value) bool {
	switch {
	case v.Class != typed.Text || !isNumeric(c) || isFlag(c):
		return false
	case c.Class == typed.Int:
		return !plainWhole.Match(v.Bytes)
	}
	return typed.IsNumeral(v.Bytes) && !plainNumber.Match(v.Bytes)
}

var (
	plainWhole  = regexp.MustCompile(`^(0|-?[1-9]\d*)$`)
	plainNumber = regexp.MustCompile(`^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]\d+)?$`)
)

// isFlag reports whether an integer column stores a boolean, bits or a year instead of a quantity.
func isFlag(c *sqlmodel.Column) bool {
	if sqlmodel.BindingOf(c).Note.Kind == colkind.Bool.Name() {
		return true
	}
	return c.Base == "bit" || c.Base == "year" || sqlmodel.SameName(c.SQL, "tinyint(1)")
}

// fitSchema converts the value of a field with a schema. It notes a column that addColumns would
// widen.
func (f *Filler) fitSchema(column int, field *typed.Field, v *typed.Value) error {
	l, c := f.layout, &f.table.Columns[column]
	f.compareKind(column, field.Kind)
	if isStoredAsIs(l, c, v) { // most values are, and they need none of the checks for rounding
		if err := Fit(l, c, v); err != nil {
			return f.refuseSource(c, field, notice.ColumnType, err)
		}
		return nil
	}
	given := *v
	rounds, err := fitSource(l, c, v)
	switch {
	case err != nil:
		return f.refuseSource(c, field, notice.ColumnType, err)
	case rounds && !mayRound(l, c):
		return f.refuseSource(c, field, notice.ColumnPrecision, c.Refuse(errWouldChange))
	case rounds:
		f.noteRounding(column, &given, v)
	case l.Target.PrecisionLoss == sqlmodel.PrecisionRound || (!roundsWithoutWidening(l, c, &given) && !roundsNested(l, c, &given)):
		return nil
	case l.Target.PrecisionLoss == sqlmodel.PrecisionRefuse:
		return f.refuseSource(c, field, notice.ColumnPrecision, c.Refuse(errWouldChange))
	default:
		f.note(Finding{Code: notice.ValuesRounded, Column: c.Name})
	}
	return nil
}

// compareKind notes a column that addColumns has created for a narrower kind.
func (f *Filler) compareKind(column int, kind string) {
	if f.kinds[column] == kind {
		return
	}
	l, c := f.layout, &f.table.Columns[column]
	f.kinds[column] = kind
	if wide, ok := widerColumn(l, c, kind); ok && hasNewSchema(l, c, kind) {
		text := fmt.Sprintf("has a narrower type than its source in column %q", c.Name)
		f.note(Finding{Code: notice.ColumnTooNarrow, Column: c.Name, Text: text, Next: "To widen the column, " + AlterAdvice(l, f.table, sqlmodel.StoredOf(c), wide.SQL)})
		f.narrow = true
		f.want(Want{Subject: c.Name, Optional: true})
	}
}

// fitSchemaOrMove is fitOrMove for the value of a field with a schema. If addColumns can widen the
// column, it does so first, so the rest column receives only values that no wider type would store.
func (f *Filler) fitSchemaOrMove(column int, field *typed.Field, v *typed.Value) error {
	l, c, given := f.layout, &f.table.Columns[column], *v
	f.compareKind(column, field.Kind)
	if _, err := fitSource(l, c, v); err != nil || (c.Base == "uuid" && !sqlmodel.IsUUID(v.Bytes)) {
		*v = typed.Value{}
	} else if !dropsDigits(l, c, &given) && !roundsNested(l, c, &given) {
		return nil
	}
	if wide, ok := widerColumn(l, c, field.Kind); ok && sqlmodel.StoredOf(c) != nil {
		if !accepts(l, c, given) && accepts(l, &wide, given) {
			f.wantWider(c)
		}
	}
	f.watch.Misfit(column)
	return f.binder.KeepMisfit(column, &given)
}

// refuseSource returns the reason to refuse a field's value. If the column's type is the cause, the
// error explains how to change the type. Otherwise refuseSource returns reason unchanged.
func (f *Filler) refuseSource(c *sqlmodel.Column, field *typed.Field, code notice.Code, reason error) error {
	l := f.layout
	wide, ok := widerColumn(l, c, field.Kind)
	if !ok {
		kind := field.Kind
		if code == notice.ColumnPrecision && c.Class == typed.JSON { // text keeps all digits of the numbers
			kind = colkind.String.Name()
		}
		wide = columnOfKind(l, c, kind)
	}
	if sqlmodel.StoredOf(c) == nil || !accepts(l, &wide, field.Value) {
		return reason
	}
	if ok {
		f.wantWider(c)
	}
	problem := errCannotHold
	advice := AlterAdvice(l, f.table, sqlmodel.StoredOf(c), wide.SQL)
	switch {
	case code == notice.ColumnPrecision:
		problem = coarseReason(l, c)
	case isNumeric(c) && field.Class.IsTemporal(): // no ALTER knows the unit of the stored numbers
		problem = errTimeAsNumber
		advice = "set a unit in mapping.columns that matches the stored numbers, set mapping.logicalTypes to keep the producer's numbers, or use a time column"
	}
	reason = c.Refuse(problem)
	f.note(Refusal(code, c.Name, reason.Error(), advice))
	return fmt.Errorf("%w: %s", reason, advice)
}

var (
	errCannotHold   = errors.New("cannot store the source value")
	errTimeAsNumber = errors.New("cannot store the source value, which is a time")
)

// hasNewSchema reports whether addColumns created a column for a different kind. Such a column is
// widened as soon as the schema changes. Any other column is widened only for a value that it
// cannot store.
func hasNewSchema(l *sqlmodel.Layout, c *sqlmodel.Column, kind string) bool {
	return l.Target.AddColumns && sqlmodel.BindingOf(c).Note.Kind != "" && sqlmodel.BindingOf(c).Note.Kind != kind
}

// AlterAdvice tells an operator how to give a stored column another type.
func AlterAdvice(l *sqlmodel.Layout, t *sqlmodel.Table, c *sqlmodel.StoredColumn, typ string) string {
	if d, ok := l.Dialect.(sqlmodel.Alterer); ok {
		return "run " + d.AlterTypeSQL(t, c, typ)
	}
	return "recreate the table with type " + typ + " for this column"
}
