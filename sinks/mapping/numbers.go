package mapping

import (
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/builtin"
	"github.com/expr-lang/expr/vm/runtime"

	"forebay/internal/typed"
	"forebay/sinks/mapping/internal/budget"
	"forebay/sinks/mapping/internal/guard"
	"forebay/sinks/mapping/internal/notation"
	"forebay/sinks/mapping/internal/reason"
)

// numberLibrary implements the functions that parse numbers or compute with them.
type numberLibrary struct{ run *evaluation }

// functions lists the functions for numbers. Most replace a builtin of expr that overflows
// silently or has the wrong result type.
func (lib numberLibrary) functions() []function {
	return []function{
		{name: "max", call: lib.aggregate("max"), result: guard.ExtremeType("max")},
		{name: "min", call: lib.aggregate("min"), result: guard.ExtremeType("min")},
		{name: "mean", call: lib.aggregate("mean"), result: guard.AverageType("mean")},
		{name: "median", call: lib.aggregate("median"), result: guard.AverageType("median")},
		{name: "abs", call: abs, result: guard.Builtin("abs").Validate},
		{name: "bitshl", call: shiftLeft, types: signatures(new(func(int, int) int))},
		{name: "scaled", call: lib.scaled, types: signatures(new(func(any, int) int))},
		{name: guard.NegateName, call: lib.negate, types: signatures(new(func(any) any))},
		{name: guard.SumName, call: lib.sum, types: signatures(new(func(any) any))},
		{name: guard.SameName, call: func(a ...any) (any, error) { return a[0], nil }, types: signatures(new(func(any) any))},
		{name: guard.RangeName, call: lib.span, types: signatures(new(func(any, any) []int))},
		{name: guard.BetweenName, call: lib.between, types: signatures(new(func(any, any, any) bool))},
	}
}

// aggregate meters the builtin with this name. The result is a number, or nil for no input.
func (lib numberLibrary) aggregate(name string) func(...any) (any, error) {
	f := guard.Builtin(name).Func
	return func(a ...any) (any, error) {
		for i, arg := range a {
			_, err := lib.run.read(arg)
			if err == nil {
				a[i], err = lib.run.floats(arg, 0)
			}
			if err != nil {
				return nil, err
			}
		}
		v, err := f(a...)
		if err != nil || (v != nil && !isNumber(v)) {
			return nil, fmt.Errorf("%s(…) expects numbers or lists of numbers; convert text with int(…) or float(…)", name)
		}
		return widened(v), nil
	}
}

// widened converts a byte of a text to an int, and an exact to its float.
func widened(v any) any {
	switch v := v.(type) {
	case uint8:
		return int(v)
	case exact:
		return v.float
	}
	return v
}

func (lib numberLibrary) negate(a ...any) (any, error) {
	if e, ok := a[0].(exact); ok {
		return exact{strings.TrimPrefix("-"+e.digits, "--"), -e.float}, lib.run.account.PayBytes(len(e.digits))
	}
	switch v := widened(a[0]).(type) {
	case int:
		if v == math.MinInt {
			return nil, fmt.Errorf("-(%s) does not fit in 64 bits", reason.Number(v))
		}
		return -v, nil
	case float64:
		return -v, nil
	}
	return nil, fmt.Errorf("cannot negate %s", typeName(a[0]))
}

func abs(a ...any) (any, error) {
	if e, ok := a[0].(exact); ok {
		return exact{strings.TrimPrefix(e.digits, "-"), math.Abs(e.float)}, nil
	}
	if !isNumber(a[0]) {
		return nil, fmt.Errorf("abs(…) expects a number, but received %s", typeName(a[0]))
	}
	if a[0] == math.MinInt {
		return nil, fmt.Errorf("abs(%s) does not fit in 64 bits", reason.Number(a[0]))
	}
	return builtin.Abs(a[0]), nil
}

func shiftLeft(a ...any) (any, error) {
	x, xInt := widened(a[0]).(int)
	by, byInt := widened(a[1]).(int)
	switch {
	case !xInt || !byInt:
		return nil, fmt.Errorf("bitshl(…) expects integers, but received %s and %s", typeName(a[0]), typeName(a[1]))
	case by < 0:
		return nil, fmt.Errorf("bitshl(…, %s): the count is negative", reason.Number(by))
	case x<<by>>by != x:
		return nil, fmt.Errorf("bitshl(%s, %s) does not fit in 64 bits", reason.Number(x), reason.Number(by))
	}
	return x << by, nil
}

// sum implements sum(list).
func (lib numberLibrary) sum(a ...any) (any, error) {
	list := reflect.ValueOf(a[0])
	if list.Kind() != reflect.Slice && list.Kind() != reflect.String {
		return nil, fmt.Errorf("sum(…) expects a list, but received %s", typeName(a[0]))
	}
	if err := lib.run.account.PayWork(list.Len()); err != nil {
		return nil, err
	}
	var total any = 0
	for i := range list.Len() {
		var err error
		if total, err = lib.run.arithmetic('+', total, list.Index(i).Interface()); err != nil {
			return nil, err
		}
	}
	return total, nil
}

// ends converts the two ends of a range to integers.
func (lib numberLibrary) ends(a, b any) (from, to int, err error) {
	if !isNumber(a) || !isNumber(b) {
		return 0, 0, fmt.Errorf("cannot create a range from %s to %s", typeName(a), typeName(b))
	}
	x, err := lib.run.toInt(a)
	if err != nil {
		return 0, 0, err
	}
	y, err := lib.run.toInt(b)
	if err != nil {
		return 0, 0, err
	}
	return x.(int), y.(int), nil
}

// span implements from..to. In expr, the length of a very wide range wraps around to zero.
func (lib numberLibrary) span(a ...any) (any, error) {
	from, to, err := lib.ends(a[0], a[1])
	switch {
	case err != nil:
		return nil, err
	case from > to:
		return []int{}, nil
	case guard.TooWide(from, to):
		return nil, budget.ErrElements
	}
	if err := lib.run.account.PayBytes(8 * (to - from + 1)); err != nil {
		return nil, err
	}
	return runtime.MakeRange(from, to), nil
}

// between implements x in from..to without building the list.
func (lib numberLibrary) between(a ...any) (any, error) {
	from, to, err := lib.ends(a[1], a[2])
	if err != nil {
		return nil, err
	}
	x := widened(a[0])
	if f, ok := x.(float64); ok && f == math.Trunc(f) && fitsInt(f) {
		x = int(f)
	}
	n, ok := x.(int)
	return ok && from <= n && n <= to, nil
}

// scaled implements scaled(x, places), which is x × 10^places as an integer. It works on the
// decimal digits, so no float rounds them.
func (lib numberLibrary) scaled(a ...any) (any, error) {
	r := lib.run
	places, ok := a[1].(int)
	if !ok || places < 0 || places > notation.MaxPlaces {
		return nil, notation.ErrPlaces
	}
	var digits string
	switch v := a[0].(type) {
	case nil:
		return r.gotNil("scaled", "a number or text")
	case exact:
		digits = v.digits
	case uint8:
		digits = strconv.Itoa(int(v))
	case string:
		r.noteNumberText(v)
		digits = v
	case bigInt:
		digits = string(v)
	case int:
		digits = strconv.Itoa(v)
	case float64:
		digits = strconv.FormatFloat(v, 'e', -1, 64)
	default:
		return nil, fmt.Errorf("scaled(…) expects a number or text, but received %s", typeName(v))
	}
	if err := r.account.PayWork(len(digits) / budget.ReadUnit); err != nil {
		return nil, err
	}
	d, ok := notation.ParseDecimal(digits)
	if !ok {
		return nil, fmt.Errorf("scaled(%s, …): not a decimal number", reason.Quote(digits))
	}
	n, ok := d.Scaled(places, true)
	if !ok {
		return nil, fmt.Errorf("scaled(%s, …): the result does not fit in 64 bits; use fewer decimal places", reason.Quote(digits))
	}
	return n, nil
}

// connectDecimal implements connectDecimal(text, scale).
func (lib numberLibrary) connectDecimal(a ...any) (any, error) {
	r := lib.run
	if a[0] == nil {
		return nil, nil
	}
	text, err := r.asText("connectDecimal", a[0])
	if err != nil {
		return nil, err
	}
	scale, ok := a[1].(int)
	if !ok {
		return nil, fmt.Errorf("connectDecimal(…) expects an integer scale, but received %s", typeName(a[1]))
	}
	digits, err := typed.AppendConnectDecimal(nil, []byte(text), scale)
	if err != nil {
		return nil, fmt.Errorf("connectDecimal(…): %w", err)
	}
	return r.number(string(digits)), r.account.PayBytes(len(text) + len(digits))
}
