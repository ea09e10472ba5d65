// Package colkind enumerates the kinds of value that a column can store.
//
// Released interfaces and stored column comments identify a kind by its name, such as "int",
// "decimal(12,2)" or "string[]", so a kind is passed around as a string. Code that chooses between
// kinds converts the name with [Of], and switches on the result. The linter rejects such a switch
// unless it lists every [Kind], even if it has a default. After you add a kind here, `make lint`
// therefore shows each place that must handle it.
package colkind

import (
	"fmt"
	"strings"
)

// Kind is a kind of value, without the precision of a decimal or the element of an array.
type Kind uint8

// The kinds. Their numbers are not stored, but their names are.
const (
	// Unknown stands for the empty name, and for any name that this package does not define.
	Unknown Kind = iota
	// Any is the kind of a column whose type depends on the record.
	Any
	Bool
	Int32
	Int
	Uint
	Float
	// Decimal is an exact number of any size, and SizedDecimal has a precision and a scale.
	Decimal
	SizedDecimal
	String
	UUID
	Bytes
	JSON
	Date
	// Clock is a time of day.
	Clock
	Interval
	// Local is a date and time without a time zone.
	Local
	// Millis and Micros are instants with millisecond and microsecond precision.
	Millis
	Micros
	// RecordTime is the timestamp of a record that a sink stores without a mapping.
	RecordTime
	// Array is a list whose elements have a single kind.
	Array

	count = int(Array) + 1
)

const arraySuffix = "[]"

// AnyName is the name of [Any]. It is a constant because the SQL sinks compare it for every value.
const AnyName = "any"

// names has no name for the kinds that have parameters.
var names = [count]string{
	Any: AnyName, Bool: "bool", Int32: "int32", Int: "int", Uint: "uint64", Float: "float", Decimal: "decimal",
	String: "string", UUID: "uuid", Bytes: "bytes", JSON: "json", Date: "date", Clock: "clock", Interval: "interval",
	Local: "local", Millis: "millis", Micros: "micros", RecordTime: "time",
}

// Of returns the kind that a name stands for. Some callers run for every value, so it uses a switch
// instead of searching names.
func Of(name string) Kind {
	switch name {
	case AnyName:
		return Any
	case "bool":
		return Bool
	case "int32":
		return Int32
	case "int":
		return Int
	case "uint64":
		return Uint
	case "float":
		return Float
	case "decimal":
		return Decimal
	case "string":
		return String
	case "uuid":
		return UUID
	case "bytes":
		return Bytes
	case "json":
		return JSON
	case "date":
		return Date
	case "clock":
		return Clock
	case "interval":
		return Interval
	case "local":
		return Local
	case "millis":
		return Millis
	case "micros":
		return Micros
	case "time":
		return RecordTime
	}
	if strings.HasSuffix(name, arraySuffix) {
		return Array
	}
	if strings.HasPrefix(name, "decimal(") {
		return SizedDecimal
	}
	return Unknown
}

// Name returns the name of a kind. It returns "" for [Unknown], and for [SizedDecimal] and [Array],
// whose names come from [DecimalOf] and [ArrayOf].
func (k Kind) Name() string { return names[k] }

// IsTime reports whether a column of this kind stores a date, a time or an interval that comes from
// a mapping or a schema. That excludes [RecordTime].
func (k Kind) IsTime() bool {
	switch k {
	case Date, Clock, Interval, Local, Millis, Micros:
		return true
	case Unknown, Any, Bool, Int32, Int, Uint, Float, Decimal, SizedDecimal, String, UUID, Bytes,
		JSON, RecordTime, Array:
		return false
	}
	return false
}

// Widest returns the name of the kind that stores the same sort of value with the greatest range or
// precision. It returns the name unchanged if there is no wider kind.
func Widest(name string) string {
	switch Of(name) {
	case Int32:
		return Int.Name()
	case SizedDecimal:
		return Decimal.Name()
	case Millis:
		return Micros.Name()
	case Unknown, Any, Bool, Int, Uint, Float, Decimal, String, UUID, Bytes, JSON, Date, Clock,
		Interval, Local, Micros, RecordTime, Array:
		return name
	}
	return name
}

// DecimalOf returns the name of an exact number with the given precision and scale.
func DecimalOf(digits, places int) string { return fmt.Sprintf("decimal(%d,%d)", digits, places) }

// DigitsOf is the inverse of [DecimalOf]. ok is false for the name of any other kind.
func DigitsOf(name string) (digits, places int, ok bool) {
	_, err := fmt.Sscanf(name, "decimal(%d,%d)", &digits, &places)
	return digits, places, err == nil && !strings.HasSuffix(name, arraySuffix)
}

// HasDecimals reports whether a name is that of a decimal, with or without a precision, or of an
// array of decimals.
func HasDecimals(name string) bool { return strings.HasPrefix(name, "decimal") }

// ArrayOf returns the name of an array with the given kind of element.
func ArrayOf(element string) string { return element + arraySuffix }

// ElementOf is the inverse of [ArrayOf]. It returns any other name unchanged.
func ElementOf(name string) (element string, isArray bool) {
	return strings.CutSuffix(name, arraySuffix)
}

// InnermostOf removes every level of array from a name.
func InnermostOf(name string) string { return strings.TrimRight(name, arraySuffix) }

// Set is a set of kinds. The zero value is empty, and the operator | forms a union.
type Set uint32

// All contains every kind.
const All Set = 1<<count - 1

// SetOf returns the set of the given kinds.
func SetOf(kinds ...Kind) (s Set) {
	for _, k := range kinds {
		s |= 1 << k
	}
	return s
}

// Has reports whether the set contains a kind.
func (s Set) Has(k Kind) bool { return s&(1<<k) != 0 }

// IsWithin reports whether every kind in s is also in other.
func (s Set) IsWithin(other Set) bool { return s&^other == 0 }
