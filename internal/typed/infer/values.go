package infer

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"forebay/internal/typed"
)

// Values sums up the values of one column. The zero value is ready to use.
type Values struct {
	// Kind is a kind of package sinks. It is "" if all values were nil and no schema gave one.
	Kind string
	// First is Kind for only those values that have the first one's type of JSON.
	First string
	// Whole and Places are the most digits of a Decimal before and after its point.
	Whole, Places int
	// Connect is true if a value had [typed.Value.Connect]. Kind must then not be used, because a
	// number may be a time, and a text may be a decimal.
	Connect bool
	// Exact is true if a float would change a number, or if a schema says that it is a decimal.
	Exact bool
}

// Add takes one value. kind is what a schema says about it, or "".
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
		one.Exact = !same || family(kind) == "decimal"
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
	s.Connect, s.Exact = s.Connect || o.Connect, s.Exact || o.Exact
}

// jsonType groups the kinds that JSON writes alike.
func jsonType(kind string) string {
	switch kind = family(kind); kind {
	case "int", "int32", "uint64", "float", "decimal":
		return "number"
	case "bool", "json":
		return kind
	}
	return "string"
}

// KindOf returns the kind of column for one value, or "" for nil.
func KindOf(v *typed.Value) string {
	if v.Class == typed.Text && isMoment(v.Bytes) {
		return "micros"
	}
	return [...]string{
		typed.Bool: "bool", typed.Int: "int", typed.Float: "float", typed.Decimal: "decimal",
		typed.Text: "string", typed.Bytes: "bytes", typed.JSON: "json", typed.Time: "micros",
		typed.Local: "local", typed.Date: "date", typed.Clock: "clock", typed.Interval: "interval",
		typed.Unchanged: "",
	}[v.Class]
}

// isMoment takes only RFC 3339. A time without a zone would need a guess.
func isMoment(text []byte) bool {
	var t time.Time
	return len(text) >= len("2006-01-02T15:04:05Z") && text[10] == 'T' && t.UnmarshalText(text) == nil &&
		t.UTC().Year() >= 1 && t.UTC().Year() <= 9999
}

// common returns a kind that holds the values of two kinds.
func common(a, b string) string {
	if a == b || a == "" || b == "" {
		return cmp.Or(a, b)
	}
	both := func(kinds ...string) bool {
		return slices.Contains(kinds, family(a)) && slices.Contains(kinds, family(b))
	}
	switch {
	case both("int", "int32"):
		return "int"
	case both("int", "int32", "uint64", "float", "decimal"):
		return "decimal"
	case both("millis", "micros"):
		return "micros"
	case both("date", "local"):
		return "local"
	case both("bytes", "string"):
		return "bytes"
	case both("json"):
		return "json"
	}
	return "string"
}

func family(kind string) string {
	if strings.HasSuffix(kind, "[]") {
		return "json"
	}
	name, _, _ := strings.Cut(kind, "(")
	return name
}

// digits counts the digits of a number, as it is written without an exponent.
func digits(number []byte) (whole, places int) {
	var shift int64
	if e := bytes.IndexAny(number, "eE"); e >= 0 {
		shift, _ = strconv.ParseInt(string(number[e+1:]), 10, 24) // a larger one gives the bound
		number = number[:e]
	}
	before, after, _ := bytes.Cut(bytes.TrimLeft(number, "+-0"), []byte("."))
	return max(0, len(before)+int(shift)), max(0, len(bytes.TrimRight(after, "0"))-int(shift))
}
