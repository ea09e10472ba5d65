package parquet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"

	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"
)

// conversion appends a stored value in the plain encoding of today's column.
type conversion func(dst []byte, v *pq.Value) ([]byte, error)

// conversionFrom allows the promotions of Iceberg's format 2, which change no value.
func (c *column) conversionFrom(stored *pq.Column) (conversion, error) {
	t := stored.Type()
	switch kind := t.Kind(); {
	case !c.means(t.LogicalType()):
	case c.Type == Decimal:
		return c.copyDecimal, nil
	case kind == pq.Int32 && c.Type == Int64:
		return widenInt32, nil
	case kind == pq.Float && c.Type == Double:
		return widenFloat, nil
	case kind != c.physical:
	case kind == pq.ByteArray:
		return copySized, nil
	case kind != pq.FixedLenByteArray || t.Length() == c.width:
		return copyFixed, nil
	}
	return nil, unsupported(stored.Name(), fmt.Sprintf("is %v, but the column is %s", t, c.typeName()))
}

// means tells whether a stored number has the column's scale, unit and sign.
func (c *column) means(stored *format.LogicalType) bool {
	if stored == nil {
		return c.Type != Decimal
	}
	switch t := stored.Value.(type) {
	case *format.DecimalType:
		return c.Type == Decimal && int(t.Scale) == c.Places
	case *format.TimestampType:
		return isMicros(t.Unit) && (c.Type == TimestampMicros || c.Type == TimestampLocal)
	case *format.TimeType:
		return isMicros(t.Unit) && c.Type == Time
	case *format.IntType:
		return c.Type != Decimal && (t.IsSigned || t.BitWidth < 32)
	}
	return c.Type != Decimal
}

func isMicros(unit format.TimeUnit) bool {
	_, is := unit.Value.(*format.MicroSeconds)
	return is
}

func copyFixed(dst []byte, v *pq.Value) ([]byte, error) { return v.AppendBytes(dst), nil }

func copySized(dst []byte, v *pq.Value) ([]byte, error) { return appendSized(dst, v.ByteArray()), nil }

func widenInt32(dst []byte, v *pq.Value) ([]byte, error) {
	return binary.LittleEndian.AppendUint64(dst, uint64(v.Int32())), nil
}

func widenFloat(dst []byte, v *pq.Value) ([]byte, error) {
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(float64(v.Float()))), nil
}

func (c *column) copyDecimal(dst []byte, v *pq.Value) ([]byte, error) {
	if kind := v.Kind(); kind != pq.Int32 && kind != pq.Int64 {
		return c.appendUnscaled(dst, v.ByteArray())
	}
	var number [8]byte
	binary.BigEndian.PutUint64(number[:], uint64(wholeOf(*v)))
	return c.appendUnscaled(dst, number[:])
}

// appendUnscaled takes a decimal's digits as a big-endian number of any length.
func (c *column) appendUnscaled(dst, number []byte) ([]byte, error) {
	for len(number) > c.width && int8(number[0]) == int8(number[1])>>7 {
		number = number[1:]
	}
	if len(number) == 0 || len(number) > c.width {
		return nil, errors.New("a stored decimal does not fit the column type")
	}
	start := len(dst)
	sign := byte(int8(number[0]) >> 7)
	for range c.width - len(number) {
		dst = append(dst, sign)
	}
	dst = append(dst, number...)
	if c.isInteger() {
		slices.Reverse(dst[start:])
	}
	return dst, nil
}
