package scalar

import (
	"bytes"
	"cmp"
	"math"
	"math/big"

	"github.com/apache/iceberg-go"

	"forebay/internal/readback"
)

// Order returns the function that compares two non-null values of a type.
func Order(t iceberg.Type) func(a, b []byte) int {
	switch t := t.(type) {
	case iceberg.StringType, iceberg.BinaryType, iceberg.FixedType, iceberg.UUIDType, iceberg.BooleanType:
		return bytes.Compare
	case iceberg.Float32Type, iceberg.Float64Type:
		return func(a, b []byte) int { return cmp.Compare(float(a), float(b)) }
	case iceberg.DecimalType:
		if t.Precision() > longDigits {
			return func(a, b []byte) int { return cmp.Or(cmp.Compare(int8(a[0]), int8(b[0])), bytes.Compare(a, b)) }
		}
	}
	return func(a, b []byte) int { return cmp.Compare(Integer(a), Integer(b)) }
}

// AppendSortable appends an encoding of a value whose byte order agrees with [Order]. A nil value
// sorts first. Widening the value's type does not change the encoding.
func AppendSortable(dst []byte, t iceberg.Type, plain []byte) []byte {
	if plain == nil {
		return append(dst, 0)
	}
	dst = append(dst, 1)
	switch t := t.(type) {
	case iceberg.StringType, iceberg.BinaryType, iceberg.FixedType, iceberg.UUIDType, iceberg.BooleanType:
		return append(dst, plain...)
	case iceberg.Float32Type, iceberg.Float64Type:
		return append(dst, readback.VersionOf(rankOf(float(plain)))...)
	case iceberg.DecimalType:
		// 2^127 exceeds every number of 38 digits, so the sum is never negative.
		biased := new(big.Int).Lsh(big.NewInt(1), 127)
		biased.Add(biased, unscaled(t, plain))
		return append(dst, biased.FillBytes(make([]byte, 16))...)
	}
	return append(dst, readback.VersionOf(Integer(plain))...)
}

// rankOf maps floats to integers in the order of [cmp.Compare]: NaN sorts first, and the two zeros
// are equal.
func rankOf(f float64) int64 {
	magnitude := int64(math.Float64bits(math.Abs(f)))
	switch {
	case math.IsNaN(f):
		return math.MinInt64
	case f < 0:
		return -magnitude
	}
	return magnitude
}
