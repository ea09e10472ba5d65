package shortcut

import (
	"math"
	"slices"
	"strconv"
	"unsafe"

	"github.com/expr-lang/expr/ast"

	"forebay/internal/typed"
	"forebay/sinks/mapping/internal/notation"
	"forebay/sinks/mapping/internal/syntax"
)

// conversion returns a shortcut that applies the named function to the value that is already in v.
// It returns nil if the call has no shortcut.
func (e *Evaluator) conversion(name string, args []ast.Node) Func {
	var second typed.Value
	if len(args) == 2 {
		var fixed bool
		if second, fixed = syntax.Literal(args[1]); !fixed {
			return nil
		}
	}
	switch {
	case name == "int":
		return toInt
	case name == "float":
		return toFloat
	case name == "string":
		return e.toString
	case name == "scaled" && second.Class == typed.Int:
		return func(v *typed.Value) bool { return toScaled(v, int(second.Int), true) }
	case name == "parseTime" && len(args) == 1:
		return toTime(e.Host.TimeParser(nil))
	case name == "parseTime" && notation.HasYear(string(second.Bytes)):
		l := notation.NewLayout(string(second.Bytes))
		return toTime(e.Host.TimeParser(&l))
	}
	return nil
}

func toTime(parse func(text string) (ms int, err error)) Func {
	return func(v *typed.Value) bool {
		if v.Class != typed.Text {
			return false
		}
		ms, err := parse(view(v.Bytes))
		*v = ofInt(ms)
		return err == nil
	}
}

func toInt(v *typed.Value) bool {
	if v.Class != typed.Text {
		return v.Class == typed.Int || toScaled(v, 0, false)
	}
	n, err := strconv.ParseInt(view(v.Bytes), 10, 64)
	*v = ofInt(n)
	return err == nil
}

func toFloat(v *typed.Value) bool {
	f, ok := float64(v.Int), v.Class == typed.Int
	if v.Class == typed.Text || v.Class == typed.Decimal {
		var err error
		f, err = strconv.ParseFloat(view(v.Bytes), 64)
		ok = err == nil && notation.IsFinite(f)
	}
	*v = typed.Value{Class: typed.Float, Float: f}
	return ok
}

func (e *Evaluator) toString(v *typed.Value) bool {
	start := len(e.digits)
	switch v.Class {
	case typed.Int, typed.Bool:
		e.digits = v.AppendText(e.digits)
	case typed.Decimal:
		e.digits = notation.AppendNumber(e.digits, view(v.Bytes), e.Host.KeepSpelling)
	default:
		return v.Class == typed.Text
	}
	*v = typed.Value{Class: typed.Text, Bytes: slices.Clip(e.digits[start:])}
	return true
}

func toScaled(v *typed.Value, places int, round bool) bool {
	if v.Class == typed.Int {
		for ; places > 0 && v.Int <= math.MaxInt64/10 && v.Int >= math.MinInt64/10; places-- {
			v.Int *= 10
		}
		return places == 0
	}
	d, ok := notation.ParseDecimal(view(v.Bytes))
	n, fits := d.Scaled(places, round)
	*v = ofInt(n)
	return ok && fits
}

func ofInt[T int | int64](n T) typed.Value { return typed.Value{Class: typed.Int, Int: int64(n)} }

// view returns a string that shares the memory of b. It must not outlive the current record.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
