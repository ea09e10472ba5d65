package sinks

import (
	"fmt"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
)

// ParseType returns the kind that corresponds to a column's "type" key. It also accepts the common
// SQL and Parquet type names, and ignores case.
func ParseType(text string) (kind string, err error) {
	name := strings.ToLower(strings.Join(strings.Fields(text), ""))
	if element, isList := colkind.ElementOf(name); isList {
		kind, err = ParseType(element)
		return colkind.ArrayOf(kind), err
	}
	name = strings.Replace(name, "numeric", KindDecimal, 1)
	if isValidDecimal(name) {
		return name, nil
	}
	var usual []string
	for _, k := range declarableKinds() {
		names := typeNames(k)
		if slices.Contains(names, name) {
			return k.Name(), nil
		}
		usual = append(usual, names[0])
	}
	return "", fmt.Errorf("unknown type %q: expected %s or decimal(digits,places). To use a type that is specific to the destination, set it in the sink's types key",
		text, strings.Join(usual, ", "))
}

// isValidDecimal reports whether name is exactly the name of a decimal whose precision and scale are
// possible.
func isValidDecimal(name string) bool {
	digits, places, ok := colkind.DigitsOf(name)
	isPossible := digits > 0 && places >= 0 && places <= digits
	return ok && isPossible && name == colkind.DecimalOf(digits, places)
}

// TypeName is the inverse of [ParseType].
func TypeName(kind string) string {
	if element, isList := colkind.ElementOf(kind); isList {
		return colkind.ArrayOf(TypeName(element))
	}
	if names := typeNames(colkind.Of(kind)); len(names) > 0 {
		return names[0]
	}
	return kind
}

// TypeOf returns the type that represents a kind in a destination that has no type system of its
// own. Such a destination never rounds values, so the type is exact. Lists are represented as JSON.
// The kind "any" has no type, so its result has the class Null.
func TypeOf(kind string) typed.Type {
	t := typed.Type{SQL: TypeName(kind), Base: kind, Exact: true}
	is := func(class Class, places int) {
		t.Class = class
		t.Places = places
		t.NonFinite = true
	}
	switch colkind.Of(kind) {
	case colkind.Unknown, colkind.Any:
		t.Class = typed.Null
	case colkind.Bool:
		t.Class = typed.Bool
	case colkind.Int32:
		t.Class = typed.Int
		t.Bits = 32
	case colkind.Int:
		t.Class = typed.Int
	case colkind.Uint:
		t.Class = typed.Int
		t.Unsigned = true
	case colkind.Float:
		is(typed.Float, 0)
	case colkind.Decimal:
		is(typed.Decimal, 0)
	case colkind.SizedDecimal:
		if digits, places, ok := colkind.DigitsOf(kind); ok {
			t.Class = typed.Decimal
			t.Digits, t.Places = digits, places
		}
	case colkind.String, colkind.UUID:
		t.Class = typed.Text
	case colkind.Bytes:
		t.Class = typed.Bytes
	case colkind.JSON, colkind.Array:
		t.Class = typed.JSON
	case colkind.Date:
		is(typed.Date, 0)
	case colkind.Clock:
		t.Class = typed.Clock
		t.Places = 6
	case colkind.Interval:
		t.Class = typed.Interval
		t.Places = 6
	case colkind.Local:
		is(typed.Local, 6)
	case colkind.Millis, colkind.RecordTime:
		is(typed.Time, 3)
	case colkind.Micros:
		is(typed.Time, 6)
	}
	return t
}

// typeNames returns the values of a column's "type" key that select a kind, with the usual one first.
// A kind that has such names must also be in [declarableKinds].
func typeNames(kind colkind.Kind) []string {
	switch kind {
	case colkind.Bool:
		return []string{"bool", "boolean"}
	case colkind.Int32:
		return []string{"int32"}
	case colkind.Int:
		return []string{"int", "int64", "bigint", "long", "integer"}
	case colkind.Uint:
		return []string{"uint64"}
	case colkind.Float:
		return []string{"float", "double", "float64", "doubleprecision"}
	case colkind.Decimal:
		return []string{"decimal"}
	case colkind.String:
		return []string{"string", "text", "varchar"}
	case colkind.UUID:
		return []string{"uuid"}
	case colkind.Bytes:
		return []string{"bytes", "bytea", "blob", "binary"}
	case colkind.JSON:
		return []string{"json", "jsonb"}
	case colkind.Date:
		return []string{"date"}
	case colkind.Clock:
		return []string{"time"}
	case colkind.Interval:
		return []string{"interval"}
	case colkind.Local:
		return []string{"datetime"}
	case colkind.Millis:
		return []string{"timestamp_millis"}
	case colkind.Micros:
		return []string{"timestamp", "timestamptz", "timestamp_micros"}
	case colkind.Unknown, colkind.Any, colkind.SizedDecimal, colkind.RecordTime, colkind.Array:
		return nil
	}
	return nil
}

// declarableKinds returns the kinds that have [typeNames], in the order in which an error lists them.
func declarableKinds() []colkind.Kind {
	return []colkind.Kind{
		colkind.Bool, colkind.Int, colkind.Int32, colkind.Uint, colkind.Float, colkind.String,
		colkind.Bytes, colkind.JSON, colkind.UUID, colkind.Micros, colkind.Millis, colkind.Local,
		colkind.Date, colkind.Clock, colkind.Interval, colkind.Decimal,
	}
}
