// Package typed defines the type system that all sinks with columns share. A mapping produces each
// value in the form in which it appears in the record. [Convert] then converts the value to the
// type of its column while preserving its meaning, or returns an error that explains why it cannot.
// The package performs no I/O and does not depend on the machine that it runs on, so every delivery
// attempt produces the same result.
package typed

import (
	"time"
	"unsafe"
)

// Class says what a [Value] holds. It also groups the types that take the same values.
type Class uint8

// Classes. The numbers up to Other are released.
const (
	// Null is the class of nil. No type has it.
	Null Class = iota
	// Bool has 0 or 1 in Value.Int.
	Bool
	Int
	Float
	// Decimal has a number as text in Value.Bytes, such as -1.5e3. Every JSON number that is no
	// Int arrives so, with the record's own digits.
	Decimal
	// Time is a moment. It has microseconds since 1970 in Value.Int. The least and the greatest
	// int64 are the infinities, also for Local and Date.
	Time
	Text
	Bytes
	// JSON has a document in Value.Bytes. Lists and objects arrive so.
	JSON
	// Other is the class of all other types. They take Text, which the database reads.
	Other
	// Local is a date and time without a zone. Value.Int counts as if it were in UTC.
	Local
	// Date has days since 1970 in Value.Int.
	Date
	// Clock is a time of day. It has microseconds since midnight in Value.Int.
	Clock
	// Interval has microseconds in Value.Int.
	Interval
	// Absent is a field that the record lacks. The column gets its default, or else nil.
	Absent
	// Unchanged is a field that a change event leaves out. The stored value stays. Where there is
	// none, the record is refused.
	Unchanged
)

// Value is one value of a row. Nobody writes to its bytes: they may be those of the record.
type Value struct {
	Class Class
	// Checked is true if Bytes are known to be valid for the class: UTF-8, a number or a document.
	Checked bool
	// Connect is true if Kafka Connect has written the value without its schema. The column's type
	// must then tell a decimal's scale and a time's unit.
	Connect bool
	// Base64 is true for JSON in which a decoder has written bytes as base64.
	Base64 bool
	Int    int64
	Float  float64
	Bytes  []byte
}

// Field is a named value of a record.
type Field struct {
	Name []byte
	Value
	// Kind is what a schema says about the field, or "".
	Kind string
	// Key is true if the field is a part of a change event's key.
	Key bool
	// Masked is true if mapping.mask has replaced the value, so that it cannot identify a row.
	Masked bool
	// Hashed is true if mapping.hash has replaced the value.
	Hashed bool
	// Schema describes the field at every depth. It is nil unless the record has a schema.
	Schema *Schema
}

// Time returns the moment of a value of class Time, in UTC.
func (v *Value) Time() time.Time { return time.UnixMicro(v.Int).UTC() }

// IsNil tells whether the record has no value here.
func (v *Value) IsNil() bool { return v.Class == Null || v.Class == Absent }

// OfBool returns a value of class Bool.
func OfBool(b bool) Value {
	if b {
		return Value{Class: Bool, Int: 1}
	}
	return Value{Class: Bool}
}

// OfText returns a value that shares the memory of s.
func OfText(s string) Value {
	return Value{Class: Text, Bytes: unsafe.Slice(unsafe.StringData(s), len(s))}
}

// Of takes one of the Go types of sinks.Row.Columns. ok is false for any other.
func Of(x any) (v Value, ok bool) {
	switch x := x.(type) {
	case nil:
		return Value{}, true
	case bool:
		return OfBool(x), true
	case int64:
		return Value{Class: Int, Int: x}, true
	case float64:
		return Value{Class: Float, Float: x}, true
	case string:
		return OfText(x), true
	case []byte:
		return Value{Class: Bytes, Bytes: x}, true
	}
	return Value{}, false
}

// Plain undoes [Of]. A Decimal becomes a float if that is the same number. What has no Go type
// there becomes text.
func (v *Value) Plain() any {
	switch v.Class {
	case Null, Absent:
		return nil
	case Bool:
		return v.Int == 1
	case Int:
		return v.Int
	case Float:
		return v.Float
	case Bytes:
		return v.Bytes
	case Text, JSON:
		return string(v.Bytes)
	case Decimal:
		if f, same := SameFloat(v.Bytes); same {
			return f
		}
	}
	return string(v.AppendText(nil))
}

// FloorTime adds some microseconds to a Time or Local, and rounds it down to a multiple of unit.
func (v *Value) FloorTime(add, unit int64) {
	if (v.Class == Time || v.Class == Local) && !v.IsInfinite() {
		v.Int += add
		v.Int -= (v.Int%unit + unit) % unit
	}
}
