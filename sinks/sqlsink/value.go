package sqlsink

import (
	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/model"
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
func Convert(c *Column, v *Value) error { return model.Convert(c, v) }
