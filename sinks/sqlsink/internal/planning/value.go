package planning

import (
	"errors"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// convert converts a value that is not nil for a column. An error refuses the record.
func (f *Filler) convert(column int, v *typed.Value) error {
	l, t := f.layout, f.table
	if !l.HasFields {
		return Fit(l, &t.Columns[column], v)
	}
	c, source := &t.Columns[column], f.binder.Sources[column]
	if isWrappedUnsigned(l, c, v) {
		return c.Refuse(errWrappedUnsigned)
	}
	usesRest := f.rest != nil && f.rest.takes[column]
	hasSchema := followsSchema(c, source)
	if hasSchema && c.StoredType().Class == typed.Text {
		formatDecoded(l, c, source, v)
	}
	switch {
	case usesRest && hasSchema:
		return f.fitSchemaOrMove(column, source, v)
	case usesRest:
		return f.fitOrMove(column, v)
	case hasSchema:
		return f.fitSchema(column, source, v)
	default:
		return f.fit(column, v)
	}
}

// fit converts a value without a schema, if the mapping sets fields or unwrap. It notes a column
// that addColumns would widen.
func (f *Filler) fit(column int, v *typed.Value) error {
	l, c, given := f.layout, &f.table.Columns[column], *v
	if losesZeros(l, c, v) {
		return c.Refuse(errLeadingZeros)
	}
	err := Fit(l, c, v)
	if err == nil {
		return nil
	}
	if wide := widerForValue(l, f.table, c, &given); wide != nil {
		f.wantWider(c)
		return c.Refuse(f.errNarrow(column, wide))
	}
	return advise(l, c, &given, err)
}

// errNarrow builds the advice only once for each column, because every record may need it.
func (f *Filler) errNarrow(column int, wide *sqlmodel.Column) error {
	if f.narrowErrors == nil {
		f.narrowErrors = map[int]error{}
	}
	if f.narrowErrors[column] == nil {
		f.narrowErrors[column] = errNarrow(f.layout, f.table, wide)
	}
	return f.narrowErrors[column]
}

// wouldRound reports whether the database would drop digits of a value that fits its column.
func wouldRound(l *sqlmodel.Layout, c *sqlmodel.Column, v *typed.Value) bool {
	switch t := c.StoredType(); {
	case t.Class == typed.JSON:
		return hasFloatJSON(l, c) && hasLongNumber(v, longNumberFinder{})
	case t.Base == "time":
		return v.Class != typed.Interval && typed.Rounds(&typed.Type{Class: typed.Clock, Places: t.Places}, &c.Rules, v)
	default:
		return typed.Rounds(t, &c.Rules, v)
	}
}

func hasFloatJSON(l *sqlmodel.Layout, c *sqlmodel.Column) bool {
	return l.Traits.FloatJSON && c.StoredType().Base == "json"
}

// roundsNested reports whether a column for JSON would change a number within a field that has a schema.
func roundsNested(l *sqlmodel.Layout, c *sqlmodel.Column, v *typed.Value) bool {
	return hasFloatJSON(l, c) && hasLongNumber(v, longNumberFinder{isExact: true})
}

// hasLongNumber reports whether a value has, at any depth, a number that a float would change.
func hasLongNumber(v *typed.Value, finder longNumberFinder) bool {
	if v.Class != typed.JSON && v.Class != typed.Decimal {
		return false
	}
	_, err := jsonscan.Walk(v.Bytes, finder)
	return errors.Is(err, errLongNumber)
}

type longNumberFinder struct {
	// isExact is true if every digit is significant. Otherwise a long number may be just a float
	// that was printed with many digits.
	isExact bool
}

var errLongNumber = errors.New("converting the number to a float would change it")

// Visit implements [jsonscan.Visitor].
func (f longNumberFinder) Visit(_ []byte, v typed.Value, _ int) error {
	if v.Class != typed.Decimal {
		return nil
	}
	if _, same := typed.SameFloat(v.Bytes); !same && (f.isExact || typed.Rounds(&typed.Type{Class: typed.Float}, &typed.Rules{}, &v)) {
		return errLongNumber
	}
	return nil
}

// Fit lets the dialect convert a value for a column. It first changes the value to a class that the
// dialect knows.
func Fit(l *sqlmodel.Layout, c *sqlmodel.Column, v *typed.Value) error {
	if !l.Traits.AllClasses && !c.Rules.Strict && isNewClass(v.Class) {
		*v, _ = typed.Of(v.Plain())
	}
	return l.Dialect.Fit(c, v)
}

// isNewClass reports whether a dialect without Traits.AllClasses may not know a class of values.
func isNewClass(class typed.Class) bool {
	return class == typed.Decimal || class == typed.JSON || class.IsTemporal()
}
