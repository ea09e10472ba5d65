package sqlsink

import "forebay/internal/typed"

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
