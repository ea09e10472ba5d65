package mapping

import (
	"math"
	"strconv"

	"forebay/sinks/mapping/internal/notation"
)

// bigInt holds the digits of a JSON integer that does not fit in 64 bits, or of a number that is
// too large for a float. Arithmetic on it is refused, because the result would be inexact. The
// type must stay in this package, because expr's messages and its function type show the qualified
// name to users.
type bigInt string

// exact is a JSON number whose digits a float would change. Columns and conversions use the
// digits, while comparisons and arithmetic use the float.
type exact struct {
	digits string
	float  float64
}

// String returns the digits, which the columns of a JSON Schema store.
func (e exact) String() string { return e.digits }

// number converts a JSON number that is not an int.
func (r *evaluation) number(digits string) any {
	f, err := strconv.ParseFloat(digits, 64)
	switch {
	case err != nil || notation.IsBig(digits):
		return bigInt(digits)
	case !r.keepsSpelling && math.Abs(f) <= 1<<53 && notation.FloatHolds(digits, f):
		return f
	}
	r.hasExact = true
	return exact{digits, f}
}

// floats replaces each exact in v with its float, for an operation of expr.
func (r *evaluation) floats(v any, depth int) (_ any, err error) {
	if !r.hasExact || depth > maxDepth {
		return v, nil
	}
	switch v := v.(type) {
	case exact:
		return v.float, nil
	case []any:
		list := append(v[:0:0], v...)
		for i := range list {
			if list[i], err = r.floats(v[i], depth+1); err != nil {
				return nil, err
			}
		}
		return list, r.account.PayWork(len(v))
	case map[string]any:
		object := make(map[string]any, len(v))
		for name := range v {
			if object[name], err = r.floats(v[name], depth+1); err != nil {
				return nil, err
			}
		}
		return object, r.account.PayWork(len(v))
	}
	return v, nil
}
