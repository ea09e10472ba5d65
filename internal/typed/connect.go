package typed

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"
)

// Bounds of one of Connect's decimals. Writing its digits takes quadratic time.
const maxUnscaledBytes, maxConnectScale = 416, 1000

// AppendConnectDecimal appends the digits of a decimal of Kafka Connect. text is the base64 of a
// big-endian two's complement, which is divided by 10^scale.
func AppendConnectDecimal(dst, text []byte, scale int) ([]byte, error) {
	var room [48]byte
	raw, err := base64.StdEncoding.AppendDecode(room[:0], text)
	if err != nil || len(raw) == 0 {
		return dst, errors.New("the text is not a base64-encoded decimal")
	}
	return AppendUnscaled(dst, raw, scale)
}

// AppendUnscaled appends the digits of a big-endian two's complement that is divided by 10^scale.
// raw must not be empty.
func AppendUnscaled(dst, raw []byte, scale int) ([]byte, error) {
	var room [48]byte
	digits := room[:0]
	switch {
	case len(raw) > maxUnscaledBytes || scale > maxConnectScale || scale < -maxConnectScale:
		return dst, fmt.Errorf("the decimal has more than %d digits", maxConnectScale)
	case len(raw) <= 8:
		n := int64(int8(raw[0]))
		for _, b := range raw[1:] {
			n = n<<8 | int64(b)
		}
		digits = strconv.AppendInt(digits, n, 10)
	default:
		n := new(big.Int).SetBytes(raw)
		if raw[0] >= 0x80 {
			n.Sub(n, new(big.Int).Lsh(big.NewInt(1), uint(8*len(raw))))
		}
		digits = n.Append(digits, 10)
	}
	if digits[0] == '-' {
		dst, digits = append(dst, '-'), digits[1:]
	}
	whole := len(digits) - scale
	if digits[0] == '0' {
		whole = min(whole, 1)
	}
	for i := min(0, whole-1); i < max(whole, len(digits)); i++ {
		if i == whole {
			dst = append(dst, '.')
		}
		dst = append(dst, '0')
		if i >= 0 && i < len(digits) {
			dst[len(dst)-1] = digits[i]
		}
	}
	return dst, nil
}

// ConnectTime returns the value of a class of time for a number of Kafka Connect. The unit is Days
// for a Date, and otherwise Millis, Micros or Nanos.
func ConnectTime(class Class, unit Unit, n int64) (Value, error) {
	// Debezium passes on the numbers that PostgreSQL's driver has for the infinities.
	never, ever := int64(9223372036825200000), int64(-9223372036832400000)
	if class == Date {
		never, ever = 2146033979, -2147472691
	}
	switch endless := class != Clock && class != Interval; {
	case endless && (n == math.MaxInt64 || n == never):
		n = math.MaxInt64
	case endless && (n == math.MinInt64 || n == ever):
		n = math.MinInt64
	case class == Date && n != int64(int32(n)), unit == Millis && (n > math.MaxInt64/1000 || n < math.MinInt64/1000):
		return Value{}, errors.New("the number is too large for this date or time type")
	case unit == Millis:
		n *= 1000
	case unit == Nanos:
		n = floorDiv(n, 1000)
	}
	if class == Clock && (n < 0 || n > 86_400e6) { // MySQL's TIME is also a duration
		class = Interval
	}
	return Value{Class: class, Int: n}, nil
}

// ConnectTimeText returns the value for a text of Debezium's time.precision.mode=isostring. That
// ends in Z though it has no zone.
func ConnectTimeText(class Class, v Value) Value {
	switch string(v.Bytes) {
	case "+292278994-08-16T23:00:00Z", "+5877611-06-21Z":
		return Value{Class: class, Int: math.MaxInt64}
	case "-292275055-05-16T23:00:00Z", "-5877611-06-22Z":
		return Value{Class: class, Int: math.MinInt64}
	}
	v.Bytes = bytes.TrimSuffix(v.Bytes, []byte("Z"))
	return v
}

// ConnectNonFinite reads the words of Connect and Debezium for NaN and the infinities.
func ConnectNonFinite(text []byte) (v Value, ok bool) {
	switch string(text) {
	case "NaN", "NAN":
		return Value{Class: Float, Float: math.NaN()}, true
	case "Infinity", "POSITIVE_INFINITY":
		return Value{Class: Float, Float: math.Inf(1)}, true
	case "-Infinity", "NEGATIVE_INFINITY":
		return Value{Class: Float, Float: math.Inf(-1)}, true
	}
	return v, false
}

// fromConnect reads a value with Value.Connect. The column stands in for the missing schema.
func (v *Value) fromConnect(t *Type, r *Rules) (err error) {
	if t.Element != nil { // the elements inherit the mark
		return nil
	}
	v.Connect = false
	switch t.Class {
	case Int, Float, Decimal:
		if v.Class == Text {
			return v.connectNumber(t)
		}
	case Time, Local, Date, Clock, Interval:
		if v.Class == Int {
			return v.connectCount(t, r.Unit)
		}
		if v.Class == Text && t.Class == Date {
			*v = ConnectTimeText(Date, *v)
		}
	case JSON:
		if v.Class == Text {
			v.Class, v.Checked = JSON, false
		}
	case Bytes:
		if isUUID := len(v.Bytes) == 36 && v.Bytes[8] == '-'; v.Class == Text && !isUUID {
			if v.Bytes, err = base64.StdEncoding.AppendDecode([]byte{}, v.Bytes); err != nil {
				return errors.New("the text is not base64, which is how Kafka Connect encodes bytes: use string(row.NAME) to store the text itself")
			}
			v.Class = Bytes
		}
	}
	return nil
}

// connectNumber reads a decimal in base64, or the digits of decimal.handling.mode=string.
func (v *Value) connectNumber(t *Type) error {
	if f, ok := ConnectNonFinite(v.Bytes); ok {
		*v = f
		return nil
	}
	switch {
	case len(v.Bytes) == 0 || len(v.Bytes)%4 != 0 || bytes.ContainsAny(v.Bytes, ".-"):
		return nil // no base64
	case len(bytes.TrimLeft(v.Bytes, "0123456789")) == 0:
		return errors.New("the text could be digits or base64, and the event has no schema: " +
			"set the column's value to string(row.NAME) for digits, or to connectDecimal(row.NAME, SCALE) for base64")
	}
	digits, err := AppendConnectDecimal(nil, v.Bytes, t.Places)
	if err == nil && (t.Class != Decimal || t.Digits == 0) {
		return errors.New("neither the column type nor the event specifies the decimal's scale: set the column's value to connectDecimal(row.NAME, SCALE)")
	}
	*v = Value{Class: Decimal, Checked: true, Bytes: digits}
	return err
}

// connectCount gives a number the unit that Debezium uses for a source column of this type.
func (v *Value) connectCount(t *Type, stated Unit) error {
	class, unit := t.Class, Micros
	switch {
	case class == Date:
		unit = Days
	case class != Interval && t.Places <= 3:
		unit = Millis
	}
	if class == Time { // Debezium writes a moment as text
		class = Local
	}
	read, err := ConnectTime(class, unit, v.Int)
	switch other := otherConnectUnit(class, unit, v.Int); {
	case read.IsInfinite():
	case t.Class == Local && (stated == Millis || stated == Micros || stated == Nanos):
		read, err = ConnectTime(Local, stated, v.Int)
	case stated != "":
		return nil
	case other != "":
		return fmt.Errorf("without a schema, this column type implies the unit %q, but the number looks like %q: set unit = %q or %q in mapping.columns",
			unit, other, other, unit)
	}
	*v = read
	return err
}

// otherConnectUnit returns a unit that fits a number better than the column's, or "".
func otherConnectUnit(class Class, unit Unit, n int64) Unit {
	size := max(n, -n)
	switch likely := LikelyUnit(size); {
	case class == Clock && unit == Millis && size > 86_400e3:
		return Micros
	case class == Clock || class == Interval || likely == unit:
	case likely != "":
		return likely
	case unit == Micros && size > 86_400e3 && size < 4e12: // else within weeks of 1970
		return Millis
	}
	return ""
}
