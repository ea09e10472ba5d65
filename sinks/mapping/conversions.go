package mapping

import (
	"errors"
	"fmt"
	"strconv"

	"forebay/sinks/mapping/internal/budget"
	"forebay/sinks/mapping/internal/notation"
	"forebay/sinks/mapping/internal/reason"
)

// nilAdvice ends the error of a conversion function that has received nil.
const nilAdvice = `set mapping.nils = "pass" to keep nil values, or provide a default with x ?? …`

// gotNil returns the result of a conversion function for nil.
func (r *evaluation) gotNil(name, wants string) (any, error) {
	if r.passNils {
		return nil, nil
	}
	return nil, fmt.Errorf("%s(…) expects %s, but received nil: %s", name, wants, nilAdvice)
}

func (r *evaluation) toInt(v any) (any, error) {
	switch v := v.(type) {
	case nil:
		return r.gotNil("int", "a number or text")
	case exact:
		d, _ := notation.ParseDecimal(v.digits) // this fails only for a number very close to 0
		if n, fits := d.Scaled(0, false); fits {
			return n, r.account.PayWork(len(v.digits) / budget.ReadUnit)
		}
		return nil, fmt.Errorf("int(%s): the number does not fit in 64 bits", reason.Number(v.float))
	case int:
		return v, nil
	case uint8:
		return int(v), nil
	case float64:
		if fitsInt(v) {
			return int(v), nil
		}
		return nil, fmt.Errorf("int(%s): the number does not fit in 64 bits", reason.Number(v))
	case string:
		n, err := strconv.ParseInt(v, 10, 64)
		if paid := r.account.PayWork(len(v) / budget.ReadUnit); paid != nil {
			return nil, paid
		}
		switch {
		case errors.Is(err, strconv.ErrRange):
			return nil, fmt.Errorf("int(%s): the number does not fit in 64 bits", reason.Quote(v))
		case err != nil:
			if _, ok := notation.ParseDecimal(v); ok {
				return nil, fmt.Errorf("int(%s): not an integer: use scaled(x, 0) to round it, or float(x) to keep the fraction", reason.Quote(v))
			}
			return nil, fmt.Errorf("int(%s): not an integer", reason.Quote(v))
		}
		return int(n), nil
	case bigInt:
		return nil, fmt.Errorf("int(%s): the number does not fit in 64 bits", reason.Quote(string(v)))
	}
	return nil, fmt.Errorf("int(…) expects a number or text, but received %s", typeName(v))
}

// fitsInt reports whether f is in the range of an int. The limits are exact as floats, and NaN fails
// both comparisons.
func fitsInt(f float64) bool { return f >= -(1<<63) && f < 1<<63 }

func (r *evaluation) toFloat(v any) (any, error) {
	switch v := v.(type) {
	case nil:
		return r.gotNil("float", "a number or text")
	case exact:
		return v.float, nil
	case bigInt:
		return r.toFloat(string(v))
	case int:
		return float64(v), nil
	case uint8:
		return float64(v), nil
	case float64:
		return v, nil
	case string:
		r.noteNumberText(v)
		f, err := strconv.ParseFloat(v, 64)
		if paid := r.account.PayWork(len(v) / budget.ReadUnit); paid != nil {
			return nil, paid
		}
		if err != nil || (!notation.IsFinite(f) && !r.rules.Strict) {
			return nil, fmt.Errorf("float(%s): not a finite number", reason.Quote(v))
		}
		return f, nil
	}
	return nil, fmt.Errorf("float(…) expects a number or text, but received %s", typeName(v))
}

// str implements string(…). A number is formatted as its digits, and text and bytes are unchanged.
// Lists and maps require toJSON.
func (r *evaluation) str(v any) (any, error) {
	switch v := v.(type) {
	case string:
		return v, nil
	case []byte:
		return string(v), r.account.PayBytes(len(v))
	case nil:
		if r.passNils {
			return nil, nil
		}
		return "", errors.New("string(nil): " + nilAdvice)
	case exact:
		return string(notation.AppendNumber(nil, v.digits, r.keepsSpelling)), r.account.PayBytes(len(v.digits))
	case bool:
		return strconv.FormatBool(v), nil
	case int:
		return strconv.Itoa(v), nil
	case uint8:
		return strconv.Itoa(int(v)), nil
	case float64:
		return strconv.FormatFloat(v, 'g', -1, 64), nil
	case bigInt:
		return string(v), nil
	}
	return "", fmt.Errorf("string(…) expects a scalar, but received %s; use toJSON(…)", typeName(v))
}
