package postgres

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"strconv"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

// Fit implements [sqlsink.Converter].
func (*dialect) Fit(c *sqlsink.Column, v *sqlsink.Value) error {
	if v.IsNumber() && c.ReadsClockDigits() {
		return sqlsink.Convert(c, v)
	}
	if c.Kind == sinks.KindUint && c.Class == sqlsink.Decimal && !v.Connect {
		// A numeric takes more.
		if err := typed.Convert(&typed.Type{Class: typed.Int, Unsigned: true}, &c.Rules, v); err != nil {
			return c.Refuse(err)
		}
	}
	if err := fit(&c.Type, &c.Rules, v); err != nil {
		return c.Refuse(err)
	}
	return nil
}

func fit(t *typed.Type, r *typed.Rules, v *typed.Value) (err error) {
	switch {
	case t.Class != sqlsink.Other:
	case t.Element != nil && isList(v):
		return fitArray(t.Element, r, v)
	case t.Base == "time" || t.Base == "interval":
		err = fitSpan(t, r, v)
	case v.IsNumber() && (t.Base == "timetz" || t.Base == "time with time zone"):
		err = errors.New("a number has no time zone offset: use a column type without a time zone, and set a unit for the column")
	default:
		err = restore(t, r, v)
	}
	if err == nil {
		err = typed.Convert(t, r, v)
	}
	if err == nil && v.Class == sqlsink.Text && bytes.IndexByte(v.Bytes, 0) >= 0 {
		return errors.New("the text contains a zero byte, which PostgreSQL cannot store as text: use a bytea column")
	}
	return err
}

// fitSpan converts a time of day or an interval, unless the server is to read it. The server knows
// more spellings, and keeps the months and days of an interval.
func fitSpan(t *typed.Type, r *typed.Rules, v *typed.Value) error {
	span := typed.Type{Class: typed.Interval, Places: t.Places}
	asOf03 := !r.Strict && r.Unit == ""
	text := v.Class == typed.Text || v.Class == typed.Bytes
	if t.Base == "time" {
		span.Class = typed.Clock
		if text && asOf03 {
			return nil
		}
	} else if asOf03 || (text && !typed.IsNumeral(v.Bytes)) {
		return nil
	}
	return typed.Convert(&span, r, v)
}

// PostgreSQL counts time from the year 2000.
const (
	epochDays   = 10_957
	epochMicros = epochDays * 86_400_000_000
)

// appendValue appends a value that Fit has converted for a column of this base type.
func appendValue(b []byte, base string, v *sqlsink.Value) []byte {
	order := binary.BigEndian
	switch v.Class {
	case sqlsink.Bool:
		return append(b, byte(v.Int))
	case sqlsink.Int:
		switch base {
		case "int2":
			return order.AppendUint16(b, uint16(v.Int))
		case "int4":
			return order.AppendUint32(b, uint32(v.Int))
		}
		return order.AppendUint64(b, uint64(v.Int))
	case sqlsink.Float:
		if base == "numeric" {
			return appendNonFinite(b, v.Float)
		}
		if base == "float4" {
			return order.AppendUint32(b, math.Float32bits(float32(v.Float)))
		}
		return order.AppendUint64(b, math.Float64bits(v.Float))
	case sqlsink.Decimal:
		return appendNumeric(b, v.Bytes)
	case sqlsink.Time, typed.Local:
		if v.IsInfinite() {
			return order.AppendUint64(b, uint64(v.Int))
		}
		return order.AppendUint64(b, uint64(v.Int-epochMicros))
	case typed.Date:
		if v.IsInfinite() {
			return order.AppendUint32(b, uint32(v.Int>>32))
		}
		return order.AppendUint32(b, uint32(v.Int-epochDays))
	case sqlsink.JSON:
		if base == "jsonb" {
			b = append(b, 1) // the version of the format
		}
	}
	return append(b, v.Bytes...)
}

// appendNonFinite appends a numeric that has no digits, and whose sign says what it is.
func appendNonFinite(b []byte, f float64) []byte {
	sign := byte(0xc0)
	if f > 0 {
		sign = 0xd0
	} else if f < 0 {
		sign = 0xf0
	}
	return append(b, 0, 0, 0, 0, sign, 0, 0, 0)
}

// appendNumeric appends a valid decimal number as a numeric. That has four fields: the count
// of digits in base 10,000, the power of the first, the sign, and the decimals to show. The digits
// follow. The server strips zeros at both ends.
func appendNumeric(b, text []byte) []byte {
	sign, exponent := 0, 0
	if text[0] == '-' {
		sign = 0x4000
	}
	text = bytes.TrimLeft(text, "+-")
	if at := bytes.IndexAny(text, "eE"); at >= 0 {
		exponent, _ = strconv.Atoi(string(text[at+1:])) // Convert has checked it
		text = text[:at]
	}
	whole, decimals, _ := bytes.Cut(text, []byte{'.'})
	// point counts the digits before the point. pad zeros in front make it a multiple of 4.
	point := len(whole) + exponent
	pad := -point & 3
	groups := (pad + len(whole) + len(decimals) + 3) / 4
	for _, field := range [...]int{groups, (point+pad)/4 - 1, sign, max(0, len(decimals)-exponent)} {
		b = binary.BigEndian.AppendUint16(b, uint16(field))
	}
	for group := range groups {
		var digit uint16
		for i := 4*group - pad; i < 4*group-pad+4; i++ {
			digit *= 10
			switch {
			case i < 0:
			case i < len(whole):
				digit += uint16(whole[i] - '0')
			case i < len(whole)+len(decimals):
				digit += uint16(decimals[i-len(whole)] - '0')
			}
		}
		b = binary.BigEndian.AppendUint16(b, digit)
	}
	return b
}
