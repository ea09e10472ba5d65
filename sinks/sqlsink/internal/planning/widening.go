package planning

import (
	"errors"
	"slices"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/internal/typed/infer"
	"forebay/internal/typed/widening"
	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// widerForValue returns the column with the type that addColumns gives it for a value without a schema.
// It returns nil if the value fits already, or if no wider type would store it.
func widerForValue(l *sqlmodel.Layout, t *sqlmodel.Table, c *sqlmodel.Column, v *typed.Value) *sqlmodel.Column {
	isOtherNumber := v.IsNumber() && v.Class != c.Class
	if !l.HasFields || !isOtherNumber {
		return nil
	}
	kind := widening.Common(widening.SQLValue, widenable(&c.Type), widening.Of(colkind.Of(infer.KindOf(v))))
	if kind == "" || keepsItsType(t, c) {
		return nil
	}
	wide := *c
	setKind(l, &wide, kind)
	altered := wide
	sqlmodel.BindingOf(&altered).Stored = nil
	fits := func(c sqlmodel.Column, v typed.Value) bool { return l.Dialect.Fit(&c, &v) == nil }
	if fits(*c, *v) || !fits(altered, *v) {
		return nil
	}
	return &wide
}

// keepsItsType reports whether a value without a schema must not widen a column. A type that the settings
// state stays, and so does the type of an id or a flag.
func keepsItsType(t *sqlmodel.Table, c *sqlmodel.Column) bool {
	if sqlmodel.StoredOf(c) == nil || !sqlmodel.TakesAnyType(c) {
		return true
	}
	isUnique := slices.ContainsFunc(t.Stored.Unique, func(x sqlmodel.Index) bool { return slices.Contains(x.Columns, c.Name) })
	identifies := c.Key || c.Version || isUnique
	return identifies || isFlag(c)
}

// errNarrow is the reason to refuse a value that only the result of widerForValue stores.
func errNarrow(l *sqlmodel.Layout, t *sqlmodel.Table, wide *sqlmodel.Column) error {
	const what = "the number has a fractional part or is too large: "
	if l.Target.AddColumns {
		return errors.New(what + "the sink did not widen the column, so " + AlterAdvice(l, t, sqlmodel.StoredOf(wide), wide.SQL))
	}
	if !l.Traits.Server {
		return errors.New(what + "set addColumns = true if the sink created the table; otherwise, change the column's type")
	}
	return errors.New(what + "set addColumns = true to let the sink widen the column, or change its type manually")
}

// setKind gives a column the type for a kind that values have shown. For "" that is a type which
// accepts every value. SQLite has no type for decimals, and as text they would not compare as numbers.
func setKind(l *sqlmodel.Layout, c *sqlmodel.Column, kind string) {
	isFile := !l.Traits.Server
	c.Kind = kind
	if kind == "" || (kind == sinks.KindDecimal && isFile) {
		c.Kind = colkind.Any.Name()
	} else if kind == sinks.KindMicros && isFile {
		c.Kind = colkind.String.Name() // SQLite stores a time as text, and a preview must agree
	}
	c.Type, _ = l.Dialect.Type(c, "") // only a declared type can be wrong
}

// columnOfKind returns a column as it would be stored with the type for a schema's kind.
func columnOfKind(l *sqlmodel.Layout, c *sqlmodel.Column, kind string) sqlmodel.Column {
	altered := *c
	sqlmodel.BindingOf(&altered).Stored = nil
	setKind(l, &altered, kind)
	altered.Kind = c.Kind
	return altered
}

// widerColumn returns the column with a type that stores both its present values and those of a schema's
// kind. ok is false if the column already has such a type, or if there is none.
func widerColumn(l *sqlmodel.Layout, c *sqlmodel.Column, kind string) (wide sqlmodel.Column, ok bool) {
	both := widerKind(&c.Type, kind)
	// As text, versions would compare differently, and totals could not be added.
	needsNumber := c.Update != "" || c.Version
	if both == "" || isFlag(c) {
		return wide, false
	}
	if needsNumber && both == colkind.String.Name() {
		return wide, false
	}
	wide = columnOfKind(l, c, both)
	losesZone := c.Class == typed.Time && wide.Class != typed.Time
	if losesZone || sqlmodel.SameName(wide.SQL, c.SQL) {
		return wide, false
	}
	if c.Class == typed.Decimal && l.Traits.Server { // the database's largest decimal may be too small
		return wide, storesDecimal(&wide.Type, &c.Type)
	}
	return wide, true
}

// storesDecimal reports whether a type stores every value of a decimal type.
func storesDecimal(t, decimal *typed.Type) bool {
	hasDigits := t.Digits-t.Places >= decimal.Digits-decimal.Places && t.Places >= decimal.Places
	return t.Class == typed.Decimal && (t.Digits == 0 || hasDigits)
}

// widerKind returns a kind that stores the values of a type and of another kind without loss. It returns
// "" if the type already does so, or if no kind does.
func widerKind(held *typed.Type, kind string) string {
	if held.Element == nil {
		return widening.Common(widening.SQLSchema, widenable(held), widenableKind(kind))
	}
	element, isArray := colkind.ElementOf(kind)
	if wider := widerKind(held.Element, element); isArray && wider != "" {
		return colkind.ArrayOf(wider)
	}
	return ""
}

// widenable describes the type of a column for the table of widenings.
func widenable(t *typed.Type) widening.Type {
	described := widening.Type{Bits: t.Bits, Whole: wholeDigits(t), Places: t.Places, HasLengthLimit: t.Limit > 0}
	described.Kinds = colkind.SetOf(kindOfType(t))
	return described
}

// kindOfType returns [colkind.Unknown] for a type that is never widened.
func kindOfType(t *typed.Type) colkind.Kind {
	if t.Base == "time" { // the servers read a time of day themselves, so it has the class Other
		return colkind.Clock
	}
	switch t.Class {
	case typed.Int:
		return colkind.Int
	case typed.Float:
		return colkind.Float
	case typed.Decimal:
		if t.Digits > 0 {
			return colkind.SizedDecimal
		}
		return colkind.Decimal
	case typed.Text:
		return colkind.String
	case typed.Date:
		return colkind.Date
	case typed.Local:
		return colkind.Local
	case typed.Time:
		return colkind.Micros
	default:
		return colkind.Unknown
	}
}

// widenableKind describes the kind of a field for the table of widenings.
func widenableKind(kind string) widening.Type {
	t := sinks.TypeOf(kind)
	described := widenable(&t)
	if t.Class != typed.Decimal && t.Class != typed.Null { // the kind is more precise than the class
		described.Kinds = colkind.SetOf(colkind.Of(kind))
	}
	return described
}

// wholeDigits counts the digits of an integer or a decimal type before the point.
func wholeDigits(t *typed.Type) int {
	switch {
	case t.Class == typed.Decimal:
		return t.Digits - t.Places
	case t.Bits != 0:
		return 10
	}
	return 20
}
