package typed

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
)

var (
	errRange     = errors.New("the number is out of range")
	errNonFinite = errors.New("the value is NaN or infinite, which the column cannot store")
	errNotWhole  = errors.New("the number is not a 64-bit integer: use scaled(x, places), or a decimal column")
	errNoFloat   = errors.New("the integer cannot be stored exactly as a float: use an integer or decimal column, or round it with float(…)")
)

const noNumber = "the value is not a decimal number"

func finite(f float64) bool { return math.Abs(f) <= math.MaxFloat64 }

func (v *Value) toInt(t *Type, r *Rules) error {
	switch v.Class {
	case Int, Bool:
	case Float:
		if v.Float != math.Trunc(v.Float) || v.Float < -1<<63 || v.Float >= 1<<63 {
			return errNotWhole
		}
		v.Int = int64(v.Float)
	case Decimal, Text, Bytes:
		switch hi, lo, ok := Unscaled(v.Bytes, 0); {
		case ok && hi == int64(lo)>>63:
			v.Int, v.Bytes = int64(lo), nil
		case ok && hi == 0 && t.Unsigned && t.Bits%64 == 0:
			if _, rest := cutDigits(v.Bytes); len(rest) > 0 || v.Bytes[0] == '0' {
				v.Bytes = strconv.AppendUint(nil, lo, 10)
			}
			v.Class, v.Checked = Decimal, true
			return nil
		case ok:
			return fmt.Errorf("%w: use a decimal column", errRange)
		case v.Class == Decimal:
			return errNotWhole
		default:
			return errors.New("the text is not a 64-bit integer")
		}
	default:
		if err := v.count(r.Unit); err != nil {
			return err
		}
	}
	v.Class = Int
	spare := uint(-t.Bits) % 64
	if (t.Unsigned && (v.Int < 0 || uint64(v.Int) > math.MaxUint64>>spare)) || (!t.Unsigned && v.Int<<spare>>spare != v.Int) {
		return errRange
	}
	return nil
}

// UsualFloat is a quicker [Convert] to a float of 64 bits. It takes only a finite float or a short decimal,
// which all such columns accept.
func (v *Value) UsualFloat() (f float64, ok bool) {
	switch {
	case v.Connect:
	case v.Class == Float:
		return v.Float, finite(v.Float)
	case v.Class == Decimal:
		units, places, ok := short(v.Bytes)
		return float64(units) / math.Pow10(places), ok
	}
	return 0, false
}

func (v *Value) toFloat(t *Type, r *Rules) error {
	switch v.Class {
	case Float:
	case Int:
		v.Float = float64(v.Int)
		var room [20]byte
		if size := math.Abs(v.Float); (size >= 1<<53 && keepsWhole(t, r) && !holds(v.Float, strconv.AppendInt(room[:0], v.Int, 10), 64)) ||
			(t.Bits == 32 && r.Strict && size > 1<<24 && !holds(float64(float32(v.Float)), strconv.AppendInt(room[:0], v.Int, 10), 32)) {
			return errNoFloat
		}
	case Decimal, Text, Bytes:
		if units, places, ok := short(v.Bytes); ok {
			v.Float = float64(units) / math.Pow10(places)
		} else if err := v.parseFloat(t, r); err != nil {
			return err
		}
	default:
		return v.misfit(noNumber)
	}
	v.Class, v.Bytes = Float, nil
	switch {
	case !finite(v.Float) && !t.NonFinite:
		return errNonFinite
	case t.Bits == 32 && finite(v.Float) && !finite(float64(float32(v.Float))):
		return errRange
	}
	return nil
}

// keepsWhole tells whether a float column refuses a whole number that it would change. Version 0.3
// has promised that one of SQL rounds it.
func keepsWhole(t *Type, r *Rules) bool { return t.Exact || r.Strict }

// holds tells whether a whole number is f, or is how f is printed.
func holds(f float64, whole []byte, bits int) bool {
	var printed, ours, theirs [32]byte
	want := significant(ours[:0], whole)
	return bytes.Equal(want, significant(theirs[:0], strconv.AppendFloat(printed[:0], f, 'e', -1, bits))) ||
		bytes.Equal(want, significant(theirs[:0], strconv.AppendFloat(printed[:0], f, 'f', 0, 64)))
}

func (v *Value) parseFloat(t *Type, r *Rules) (err error) {
	n, ok := parseNumber(v.Bytes)
	if !ok {
		return v.parseNonFinite()
	}
	if v.Float, err = strconv.ParseFloat(view(v.Bytes), 64); err != nil {
		return errors.New("the number is too large")
	}
	if _, after := n.size(); v.Float == 0 && after > 0 && r.Strict {
		return errors.New("the number is too small for a float: use a decimal column")
	}
	if len(n.fraction) == 0 && n.exponent == 0 && keepsWhole(t, r) && !holds(v.Float, v.Bytes, 64) {
		return errNoFloat
	}
	return nil
}

// parseNonFinite reads NaN, Inf and Infinity in any case, from bytes that are no number.
func (v *Value) parseNonFinite() error {
	if f, err := strconv.ParseFloat(view(v.Bytes), 64); err == nil && !finite(f) {
		*v = Value{Class: Float, Float: f}
		return nil
	}
	if v.Class == Decimal {
		return fmt.Errorf("the number has more than %d digits", maxDigits)
	}
	return errors.New(noNumber)
}

func (v *Value) toDecimal(t *Type, r *Rules) error {
	wasFloat := v.Class == Decimal && !r.Strict // in version 0.3
	switch v.Class {
	case Int, Float:
		v.spell()
	case Decimal:
		if wasFloat && t.Digits == 0 { // with fixed places the spelling does not show
			v.Bytes = respell(v.Bytes)
		}
	case Text, Bytes:
	default:
		return v.misfit(noNumber)
	}
	n, ok := parseNumber(v.Bytes)
	if !ok {
		if err := v.parseNonFinite(); err != nil || t.NonFinite {
			return err
		}
		return errNonFinite
	}
	v.Class, v.Checked = Decimal, true
	if t.Digits == 0 || (n.exponent == 0 && len(n.whole) <= t.Digits-t.Places && len(n.fraction) <= t.Places) {
		return nil
	}
	switch before, after := n.size(); {
	case before > max(t.Digits-t.Places, 0):
		return errRange
	case after > t.Places && t.Exact:
		if f, printed := PrintedFloat(v.Bytes); printed && wasFloat {
			*v = Value{Class: Float, Float: f}
			return v.toDecimal(t, r)
		}
		return fmt.Errorf("the number has more than %d decimal places: increase the column's scale, or round the number", t.Places)
	}
	return nil
}
