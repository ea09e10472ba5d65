package sqlsink

import (
	"forebay/internal/typed"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

type (
	// Class groups the SQL types that accept the same values. It also says what a [Value] holds.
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

// Convert converts a value in place to the class of its column. It rejects a value whose meaning
// would change, such as a float with a fraction for an Int column, because servers would silently
// round or truncate some of those values.
func Convert(c *Column, v *Value) error { return sqlmodel.Convert(c, v) }
