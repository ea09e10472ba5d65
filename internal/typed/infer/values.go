package infer

import (
	"bytes"
	"cmp"
	"strconv"
	"time"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/internal/typed/widening"
)

// Values summarizes the values of one column. The zero value is ready to use.
type Values struct {
	// Kind is the name of a [colkind.Kind]. It is "" if all values were nil and no schema gave one.
	Kind string
	// First is like Kind, but covers only the values that have the same JSON type as the first
	// value.
	First string
	// Whole and Places are the largest numbers of digits before and after the point of any Decimal.
	Whole, Places int
	// Connect is true if a value had [typed.Value.Connect]. Kind must then not be used, because a
	// number may be a time, and a text may be a decimal.
	Connect bool
	// Exact is true if a float would change a number, or if a schema says that it is a decimal.
	Exact bool
}

// Add examines one value. kind is the kind that the value's schema declares, or "".
func (s *Values) Add(v *typed.Value, kind string) {
	one := Values{Kind: kind, Connect: v.Connect && kind == "" && !v.IsNil()}
	if kind == "" {
		one.Kind = KindOf(v)
	}
	one.First = one.Kind
	switch v.Class {
	case typed.Decimal:
		one.Whole, one.Places = digits(v.Bytes)
		_, same := typed.SameFloat(v.Bytes)
		one.Exact = !same || isDecimal(kind)
	case typed.Int:
		one.Exact = v.Int > 1<<53 || v.Int < -1<<53
	}
	s.merge(one)
}

func (s *Values) merge(o Values) {
	if s.First != o.First && (s.First == "" || jsonType(s.First) == jsonType(o.First)) {
		s.First = common(s.First, o.First)
	}
	s.Kind = common(s.Kind, o.Kind)
	s.Whole, s.Places = max(s.Whole, o.Whole), max(s.Places, o.Places)
	s.Connect = s.Connect || o.Connect
	s.Exact = s.Exact || o.Exact
}

// jsonType returns one kind for all the kinds that have the same type in JSON.
func jsonType(kind string) colkind.Kind {
	switch colkind.Of(kind) {
	case colkind.Int32, colkind.Int, colkind.Uint, colkind.Float, colkind.Decimal, colkind.SizedDecimal:
		return colkind.Decimal
	case colkind.Bool:
		return colkind.Bool
	case colkind.JSON, colkind.Array:
		return colkind.JSON
	case colkind.Unknown, colkind.Any, colkind.String, colkind.UUID, colkind.Bytes, colkind.Date, colkind.Clock,
		colkind.Interval, colkind.Local, colkind.Millis, colkind.Micros, colkind.RecordTime:
		return colkind.String
	}
	return colkind.Unknown
}

// KindOf returns the name of the kind that stores one value, or "" if the value is nil or unchanged.
func KindOf(v *typed.Value) string {
	if v.Class == typed.Text && isMoment(v.Bytes) {
		return colkind.Micros.Name()
	}
	return [...]colkind.Kind{
		typed.Bool: colkind.Bool, typed.Int: colkind.Int, typed.Float: colkind.Float, typed.Decimal: colkind.Decimal,
		typed.Text: colkind.String, typed.Bytes: colkind.Bytes, typed.JSON: colkind.JSON, typed.Time: colkind.Micros,
		typed.Local: colkind.Local, typed.Date: colkind.Date, typed.Clock: colkind.Clock, typed.Interval: colkind.Interval,
		typed.Unchanged: colkind.Unknown,
	}[v.Class].Name()
}

// isMoment reports whether a text is a time in RFC 3339 format. It does not accept a time without a
// zone, because the zone would have to be guessed.
func isMoment(text []byte) bool {
	if len(text) < len("2006-01-02T15:04:05Z") || text[10] != 'T' {
		return false
	}
	var t time.Time
	return t.UnmarshalText(text) == nil && t.UTC().Year() >= 1 && t.UTC().Year() <= 9999
}

// common returns the kind that stores the values of two kinds. Either kind may be "".
func common(a, b string) string {
	if a == b || a == "" || b == "" {
		return cmp.Or(a, b)
	}
	return widening.Common(widening.Values, widening.Of(colkind.Of(a)), widening.Of(colkind.Of(b)))
}

func isDecimal(kind string) bool {
	return colkind.SetOf(colkind.Decimal, colkind.SizedDecimal).Has(colkind.Of(kind))
}

// digits counts the digits of a number, as it is written without an exponent.
func digits(number []byte) (whole, places int) {
	var shift int64
	if e := bytes.IndexAny(number, "eE"); e >= 0 {
		shift, _ = strconv.ParseInt(string(number[e+1:]), 10, 24) // a larger exponent is clamped
		number = number[:e]
	}
	before, after, _ := bytes.Cut(bytes.TrimLeft(number, "+-0"), []byte("."))
	return max(0, len(before)+int(shift)), max(0, len(bytes.TrimRight(after, "0"))-int(shift))
}
