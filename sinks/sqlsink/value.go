package sqlsink

import (
	"errors"
	"fmt"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks"
)

type (
	// Class groups the SQL types that take the same values. It also says what a [Value] holds.
	Class = typed.Class
	// Type is the SQL type of a column.
	Type = typed.Type
	// Value is one value of a row.
	Value = typed.Value
)

// Classes. See [Class].
const (
	Null    = typed.Null
	Bool    = typed.Bool
	Int     = typed.Int
	Float   = typed.Float
	Decimal = typed.Decimal
	Time    = typed.Time
	Text    = typed.Text
	Bytes   = typed.Bytes
	JSON    = typed.JSON
	Other   = typed.Other
)

// Convert gives a value the class of its column. It refuses a value that would change its meaning,
// such as a float with decimals for an Int. Servers would round or cut some of these silently.
func Convert(c *Column, v *Value) error {
	if err := typed.Convert(&c.Type, &c.Rules, v); err != nil {
		return c.Refuse(err)
	}
	return nil
}

// convert readies a value that is not nil for a column. An error refuses the record.
func (f *filler) convert(column int, v *Value) error {
	l, t := f.layout, f.table
	if !l.fields {
		return l.fit(&t.Columns[column], v)
	}
	l.spellDecoded(&t.Columns[column], f.fields[column], v)
	switch {
	case f.rest != nil && f.rest.takes[column] && t.Columns[column].followsSchema(f.fields[column]):
		return f.fitSchemaOrMove(column, f.fields[column], v)
	case f.rest != nil && f.rest.takes[column]:
		return f.fitOrMove(column, v)
	case t.Columns[column].followsSchema(f.fields[column]):
		return f.fitSchema(column, f.fields[column], v)
	default:
		return f.fit(column, v)
	}
}

// fit converts a value under fields. It notes a column that addColumns would widen.
func (f *filler) fit(column int, v *Value) error {
	l, c, given := f.layout, &f.table.Columns[column], *v
	if l.losesZeros(c, v) {
		return c.Refuse(errLeadingZeros)
	}
	switch err := l.fit(c, v); {
	case err == nil:
		return nil
	case l.widens(f.table, c, &given):
		f.wantWider(c)
		return c.Refuse(f.errNarrow(column))
	default:
		return l.advise(c, &given, err)
	}
}

// errNarrow builds the advice only once for each column, because every record may need it.
func (f *filler) errNarrow(column int) error {
	if f.narrowErrors == nil {
		f.narrowErrors = map[int]error{}
	}
	if f.narrowErrors[column] == nil {
		f.narrowErrors[column] = f.layout.errNarrow(f.table, &f.table.Columns[column])
	}
	return f.narrowErrors[column]
}

// rounds tells whether the database would drop digits of a value that fits its column.
func (l *layout) rounds(c *Column, v *Value) bool {
	switch t := c.StoredType(); {
	case t.Class == JSON:
		return l.hasFloatJSON(c) && hasLongNumber(v, longNumberFinder{})
	case t.Base == "time":
		return v.Class != typed.Interval && typed.Rounds(&Type{Class: typed.Clock, Places: t.Places}, &c.Rules, v)
	default:
		return typed.Rounds(t, &c.Rules, v)
	}
}

func (l *layout) hasFloatJSON(c *Column) bool {
	return l.traits.FloatJSON && c.StoredType().Base == "json"
}

// roundsNested tells whether a column for JSON would change a number within a field that has a schema.
func (l *layout) roundsNested(c *Column, v *Value) bool {
	return l.hasFloatJSON(c) && hasLongNumber(v, longNumberFinder{isExact: true})
}

// hasLongNumber tells whether a value has, at any depth, a number that a float would change.
func hasLongNumber(v *Value, finder longNumberFinder) bool {
	if v.Class != JSON && v.Class != Decimal {
		return false
	}
	_, err := jsonscan.Walk(v.Bytes, finder)
	return errors.Is(err, errLongNumber)
}

type longNumberFinder struct {
	// isExact is true if each digit counts. Otherwise a number may be a long print of a float.
	isExact bool
}

var errLongNumber = errors.New("converting the number to a float would change it")

// Visit implements [jsonscan.Visitor].
func (f longNumberFinder) Visit(_ []byte, v Value, _ int) error {
	if v.Class != Decimal {
		return nil
	}
	if _, same := typed.SameFloat(v.Bytes); !same && (f.isExact || typed.Rounds(&Type{Class: Float}, &typed.Rules{}, &v)) {
		return errLongNumber
	}
	return nil
}

// fit lets the dialect convert a value, in a class that the dialect knows.
func (l *layout) fit(c *Column, v *Value) error {
	if !l.traits.AllClasses && !c.Rules.Strict && (v.Class == Decimal || v.Class == JSON || v.Class.IsTemporal()) {
		*v, _ = typed.Of(v.Plain())
	}
	return l.dialect.Fit(c, v)
}

// StoredType returns the type that the column has in the database, or will have. In a file, that
// may differ from the type which the settings give it.
func (c *Column) StoredType() *Type {
	if c.stored == nil {
		return &c.Type
	}
	return &c.stored.Type
}

// ReadsClockDigits tells whether a number for this column of times of day goes to the server as it
// is, as in version 0.3. The server reads 120000 as noon.
func (c *Column) ReadsClockDigits() bool {
	return c.Class == Other && !c.Rules.Strict && c.Rules.Unit == "" && c.Kind != sinks.KindClock &&
		(c.Base == "time" || c.Base == "timetz" || c.Base == "time with time zone")
}

// Refuse returns the error for a value that does not fit the column.
func (c *Column) Refuse(reason error) error {
	return fmt.Errorf("column %q is %s: %w", c.Name, c.SQL, reason)
}
