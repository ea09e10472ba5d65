package sinks

import (
	"fmt"
	"strings"

	"forebay/internal/typed"
)

// ParseType returns the kind that corresponds to a column's "type" key. It also accepts the common
// SQL and Parquet type names, and ignores case.
func ParseType(text string) (kind string, err error) {
	name := strings.ToLower(strings.Join(strings.Fields(text), ""))
	if element, isList := strings.CutSuffix(name, "[]"); isList {
		kind, err = ParseType(element)
		return kind + "[]", err
	}
	name = strings.Replace(name, "numeric", KindDecimal, 1)
	if digits, places, ok := ParseDecimalKind(name); ok && digits > 0 && places >= 0 && places <= digits && name == DecimalKind(digits, places) {
		return name, nil
	}
	var usual []string
	for _, t := range typeNames() {
		for _, known := range t.names {
			if name == known {
				return t.kind, nil
			}
		}
		usual = append(usual, t.names[0])
	}
	return "", fmt.Errorf("unknown type %q: expected %s or decimal(digits,places). To use a type that is specific to the destination, set it in the sink's types key",
		text, strings.Join(usual, ", "))
}

// TypeName is the inverse of [ParseType].
func TypeName(kind string) string {
	if element, isList := strings.CutSuffix(kind, "[]"); isList {
		return TypeName(element) + "[]"
	}
	for _, t := range typeNames() {
		if t.kind == kind {
			return t.names[0]
		}
	}
	return kind
}

// TypeOf returns the type that represents a kind in a destination that has no type system of its
// own. Such a destination never rounds values, so the type is exact. Lists are represented as JSON.
// The kind "any" has no type, so its result has the class Null.
func TypeOf(kind string) typed.Type {
	t := typed.Type{SQL: TypeName(kind), Base: kind, Exact: true}
	is := func(class Class, places int) { t.Class, t.Places, t.NonFinite = class, places, true }
	switch kind {
	case "bool":
		t.Class = typed.Bool
	case "int", KindUint:
		t.Class, t.Unsigned = typed.Int, kind == KindUint
	case "int32":
		t.Class, t.Bits = typed.Int, 32
	case "string", KindUUID:
		t.Class = typed.Text
	case "bytes":
		t.Class = typed.Bytes
	case "float":
		is(typed.Float, 0)
	case KindDecimal:
		is(typed.Decimal, 0)
	case KindMillis, "time":
		is(typed.Time, 3)
	case KindMicros:
		is(typed.Time, 6)
	case KindLocal:
		is(typed.Local, 6)
	case KindDate:
		is(typed.Date, 0)
	case KindClock:
		t.Class, t.Places = typed.Clock, 6
	case KindInterval:
		t.Class, t.Places = typed.Interval, 6
	default:
		if kind == "json" || strings.HasSuffix(kind, "[]") {
			t.Class = typed.JSON
		} else if digits, places, ok := ParseDecimalKind(kind); ok {
			t.Class, t.Digits, t.Places = typed.Decimal, digits, places
		}
	}
	return t
}

type typeName struct {
	kind  string
	names []string
}

func typeNames() []typeName {
	is := func(kind string, names ...string) typeName { return typeName{kind, names} }
	return []typeName{
		is("bool", "bool", "boolean"), is("int", "int", "int64", "bigint", "long", "integer"), is("int32", "int32"),
		is(KindUint, "uint64"), is("float", "float", "double", "float64", "doubleprecision"),
		is("string", "string", "text", "varchar"), is("bytes", "bytes", "bytea", "blob", "binary"),
		is("json", "json", "jsonb"), is(KindUUID, "uuid"),
		is(KindMicros, "timestamp", "timestamptz", "timestamp_micros"), is(KindMillis, "timestamp_millis"),
		is(KindLocal, "datetime"), is(KindDate, "date"), is(KindClock, "time"), is(KindInterval, "interval"),
		is(KindDecimal, "decimal"),
	}
}
