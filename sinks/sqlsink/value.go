package sqlsink

import (
	"fmt"

	"forebay/internal/typed"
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
	return fmt.Errorf("column %q is %s and %w", c.Name, c.SQL, reason)
}
