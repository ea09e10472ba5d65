package mapping

import (
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"

	"github.com/expr-lang/expr/builtin"
	"github.com/expr-lang/expr/vm/runtime"
)

// numberFunctions replaces the builtins of expr that wrap around or have a wrong result type.
func (r *evaluation) numberFunctions() []function {
	return []function{
		{name: "max", call: r.aggregate("max"), result: extremeType("max")},
		{name: "min", call: r.aggregate("min"), result: extremeType("min")},
		{name: "mean", call: r.aggregate("mean"), result: averageType("mean")},
		{name: "median", call: r.aggregate("median"), result: averageType("median")},
		{name: "abs", call: abs, result: exprBuiltin("abs").Validate},
		{name: "bitshl", call: shiftLeft, types: sig(new(func(int, int) int))},
		{name: "scaled", call: r.scaled, types: sig(new(func(any, int) int))},
		{name: negateName, call: r.negate, types: sig(new(func(any) any))},
		{name: sumName, call: r.sum, types: sig(new(func(any) any))},
		{name: sameName, call: func(a ...any) (any, error) { return a[0], nil }, types: sig(new(func(any) any))},
		{name: rangeName, call: r.span, types: sig(new(func(any, any) []int))},
		{name: betweenName, call: r.between, types: sig(new(func(any, any, any) bool))},
	}
}

func exprBuiltin(name string) *builtin.Function { return builtin.Builtins[builtin.Index[name]] }

// extremeType computes the result type of max and min. expr takes the type of the first argument,
// which makes max(0, 1.5) an integer.
func extremeType(name string) func([]reflect.Type) (reflect.Type, error) {
	return func(args []reflect.Type) (reflect.Type, error) {
		if _, err := exprBuiltin(name).Validate(args); err != nil {
			return nil, err
		}
		result := reflect.TypeFor[int]()
		for _, arg := range args {
			switch {
			case arg == nil || arg.Kind() == reflect.Interface || arg.Kind() == reflect.Slice:
				return reflect.TypeFor[any](), nil
			case arg.Kind() == reflect.Float64:
				result = arg
			}
		}
		return result, nil
	}
}

// averageType computes the result type of mean and median. It is always float.
func averageType(name string) func([]reflect.Type) (reflect.Type, error) {
	return func(args []reflect.Type) (reflect.Type, error) {
		_, err := exprBuiltin(name).Validate(args)
		return reflect.TypeFor[float64](), err
	}
}

// aggregate meters the builtin with this name. The result is a number, or nil for no input.
func (r *evaluation) aggregate(name string) func(...any) (any, error) {
	f := exprBuiltin(name).Func
	return func(a ...any) (any, error) {
		for i, arg := range a {
			_, err := r.read(arg)
			if err == nil {
				a[i], err = r.floats(arg, 0)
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

func (r *evaluation) negate(a ...any) (any, error) {
	if e, ok := a[0].(exact); ok {
		return exact{strings.TrimPrefix("-"+e.digits, "--"), -e.float}, r.payBytes(len(e.digits))
	}
	switch v := widened(a[0]).(type) {
	case int:
		if v == math.MinInt {
			return nil, fmt.Errorf("-(%s) does not fit in 64 bits", private(v))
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
		return nil, fmt.Errorf("abs(%s) does not fit in 64 bits", private(a[0]))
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
		return nil, fmt.Errorf("bitshl(…, %s): the count is negative", private(by))
	case x<<by>>by != x:
		return nil, fmt.Errorf("bitshl(%s, %s) does not fit in 64 bits", private(x), private(by))
	}
	return x << by, nil
}

// sum implements sum(list).
func (r *evaluation) sum(a ...any) (any, error) {
	list := reflect.ValueOf(a[0])
	if list.Kind() != reflect.Slice && list.Kind() != reflect.String {
		return nil, fmt.Errorf("sum(…) expects a list, but received %s", typeName(a[0]))
	}
	if err := r.payWork(list.Len()); err != nil {
		return nil, err
	}
	var total any = 0
	for i := range list.Len() {
		var err error
		if total, err = r.arithmetic('+', total, list.Index(i).Interface()); err != nil {
			return nil, err
		}
	}
	return total, nil
}

// ends converts the two ends of a range to integers.
func (r *evaluation) ends(a, b any) (from, to int, err error) {
	if !isNumber(a) || !isNumber(b) {
		return 0, 0, fmt.Errorf("cannot create a range from %s to %s", typeName(a), typeName(b))
	}
	x, err := r.toInt(a)
	if err != nil {
		return 0, 0, err
	}
	y, err := r.toInt(b)
	if err != nil {
		return 0, 0, err
	}
	return x.(int), y.(int), nil
}

// tooWide tells whether from..to has more elements than an expression may make.
func tooWide(from, to int) bool { return from <= to && uint(to)-uint(from) >= MaxElements }

// span implements from..to. In expr, the length of a very wide range wraps around to zero.
func (r *evaluation) span(a ...any) (any, error) {
	from, to, err := r.ends(a[0], a[1])
	switch {
	case err != nil:
		return nil, err
	case from > to:
		return []int{}, nil
	case tooWide(from, to):
		return nil, errElements
	}
	if err := r.payBytes(8 * (to - from + 1)); err != nil {
		return nil, err
	}
	return runtime.MakeRange(from, to), nil
}

// between implements x in from..to without building the list.
func (r *evaluation) between(a ...any) (any, error) {
	from, to, err := r.ends(a[1], a[2])
	if err != nil {
		return nil, err
	}
	x := widened(a[0])
	if f, ok := x.(float64); ok && f == math.Trunc(f) && f >= -(1<<63) && f < 1<<63 {
		x = int(f)
	}
	n, ok := x.(int)
	return ok && from <= n && n <= to, nil
}

// maxPlaces is the largest n for which 10^n fits 64 bits.
const maxPlaces = 18

// scaled implements scaled(x, places), which is x × 10^places as an integer. It works on the
// decimal digits, so no float rounds them.
func (r *evaluation) scaled(a ...any) (any, error) {
	places, ok := a[1].(int)
	if !ok || places < 0 || places > maxPlaces {
		return nil, errPlaces()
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
	if err := r.payWork(len(digits) / readUnit); err != nil {
		return nil, err
	}
	d, ok := parseDecimal(digits)
	if !ok {
		return nil, fmt.Errorf("scaled(%s, …): not a decimal number", quoteBrief(digits))
	}
	n, ok := d.scaled(places, true)
	if !ok {
		return nil, fmt.Errorf("scaled(%s, …): the result does not fit in 64 bits; use fewer decimal places", quoteBrief(digits))
	}
	return n, nil
}

func errPlaces() error {
	return fmt.Errorf("scaled(x, places) expects places to be between 0 and %d", maxPlaces)
}

// decimal is the number digits × 10^exponent. Its digits are those of head and then of tail. They
// have no leading zero. For the number 0 they are empty.
type decimal struct {
	negative   bool
	head, tail string
	exponent   int
}

// parseDecimal reads numbers such as 12, -1.5, .5 and 9.5E-4.
func parseDecimal(s string) (d decimal, ok bool) {
	if s != "" && (s[0] == '-' || s[0] == '+') {
		d.negative, s = s[0] == '-', s[1:]
	}
	if at := strings.IndexAny(s, "eE"); at >= 0 {
		exponent, err := strconv.ParseInt(s[at+1:], 10, 32)
		if err != nil {
			return d, false
		}
		d.exponent, s = int(exponent), s[:at]
	}
	whole, fraction, _ := strings.Cut(s, ".")
	if len(whole)+len(fraction) == 0 || !allDigits(whole) || !allDigits(fraction) {
		return d, false
	}
	d.head, d.tail, d.exponent = strings.TrimLeft(whole, "0"), fraction, d.exponent-len(fraction)
	if d.head == "" {
		d.head, d.tail = strings.TrimLeft(fraction, "0"), ""
	}
	return d, true
}

func allDigits(s string) bool {
	return !strings.ContainsFunc(s, func(c rune) bool { return c < '0' || c > '9' })
}

// digit returns digit i, or 0 beyond the last.
func (d *decimal) digit(i int) uint64 {
	switch {
	case i < len(d.head):
		return uint64(d.head[i] - '0')
	case i < len(d.head)+len(d.tail):
		return uint64(d.tail[i-len(d.head)] - '0')
	}
	return 0
}

// scaled makes d × 10^places a whole number. It cuts towards zero, or rounds halves away from it.
func (d *decimal) scaled(places int, round bool) (n int, fits bool) {
	whole := len(d.head) + len(d.tail) + d.exponent + places // digits before the point
	if d.head == "" || whole < 0 {
		return 0, true
	}
	if whole > 19 { // 19 digits and a carry fit a uint64
		return 0, false
	}
	var size uint64
	for i := range whole {
		size = 10*size + d.digit(i)
	}
	if round && d.digit(whole) >= 5 {
		size++
	}
	if d.negative {
		return int(-size), size <= 1<<63
	}
	return int(size), size < 1<<63
}
