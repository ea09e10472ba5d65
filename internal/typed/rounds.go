package typed

import (
	"bytes"
	"strconv"
)

// Rounds tells whether a column would drop digits of a value that [Convert] takes for it: decimals,
// a fraction of a second, or the time of day. v is the value before that conversion.
func Rounds(t *Type, r *Rules, v *Value) bool {
	switch t.Class {
	case Float:
		return roundsFloat(t, r, v)
	case Decimal:
		return t.Digits > 0 && !holdsExactly(t, r, v)
	case Date:
		return !holdsExactly(t, r, v)
	case Time, Local, Clock:
		return hasNanos(r, v) || (t.Places < 6 && !holdsExactly(t, r, v))
	}
	return false
}

func holdsExactly(t *Type, r *Rules, v *Value) bool {
	if t.Exact {
		return true
	}
	exact, converted := *t, *v
	exact.Exact = true
	return Convert(&exact, r, &converted) == nil
}

// roundsFloat takes the print of a float for that float.
func roundsFloat(t *Type, r *Rules, v *Value) bool {
	const safeDigits = 15
	if t.Bits != 32 && len(v.Bytes) <= safeDigits {
		return false
	}
	converted := *v
	if Convert(t, r, &converted) != nil || !finite(converted.Float) {
		return false
	}
	if t.Bits == 32 {
		single := float64(float32(converted.Float))
		printed, _ := strconv.ParseFloat(strconv.FormatFloat(single, 'e', -1, 32), 64)
		return converted.Float != single && converted.Float != printed
	}
	if _, same := SameFloat(v.Bytes); same {
		return false
	}
	_, printed := PrintedFloat(v.Bytes)
	return !printed
}

// hasNanos tells whether a time has digits beyond the microsecond, which Convert drops.
func hasNanos(r *Rules, v *Value) bool {
	if v.Class == Int {
		return r.Unit == Nanos && v.Int%1000 != 0
	}
	point := bytes.IndexByte(v.Bytes, '.')
	if point < 0 {
		point = bytes.IndexByte(v.Bytes, ',')
	}
	if point < 0 {
		return false
	}
	fraction, _ := cutDigits(v.Bytes[point+1:])
	places := 6
	if r.Unit != "" && IsNumeral(v.Bytes) {
		places = map[Unit]int{Days: 8, Seconds: 6, Millis: 3}[r.Unit]
	}
	return len(bytes.TrimRight(fraction, "0")) > places
}
