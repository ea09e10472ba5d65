// Package scalar decodes, orders and formats single values of Iceberg's primitive types.
//
// A value has one of two binary forms. The plain form is Parquet's, without a length prefix, and is
// how rows store a value. The serialized form is the "binary single-value serialization" of the
// Iceberg specification, and is how manifests store a value. The forms differ only for decimals.
// Functions expect the plain form unless they say otherwise.
package scalar

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/apache/iceberg-go"
)

// longDigits is the highest precision of a decimal that Parquet stores as an integer.
const longDigits = 18

// IsInteger reports whether t is int or long.
func IsInteger(t iceberg.Type) bool { return t == iceberg.Int32Type{} || t == iceberg.Int64Type{} }

// Integer decodes an integer of 4 or 8 bytes.
func Integer(value []byte) int64 {
	if len(value) == 4 {
		return int64(int32(binary.LittleEndian.Uint32(value)))
	}
	return int64(binary.LittleEndian.Uint64(value))
}

// float decodes a float or a double.
func float(value []byte) float64 {
	if len(value) == 4 {
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(value)))
	}
	return math.Float64frombits(binary.LittleEndian.Uint64(value))
}

// unscaled decodes the unscaled value of a decimal.
func unscaled(t iceberg.DecimalType, plain []byte) *big.Int {
	if t.Precision() <= longDigits {
		return big.NewInt(Integer(plain))
	}
	n := big.NewInt(int64(int8(plain[0])))
	n.Lsh(n, uint(8*len(plain[1:])))
	return n.Add(n, new(big.Int).SetBytes(plain[1:]))
}

// Serialize converts a value from the plain form to the serialized form, in place.
func Serialize(t iceberg.Type, plain []byte) []byte {
	decimal, ok := t.(iceberg.DecimalType)
	if !ok {
		return plain
	}
	if decimal.Precision() <= longDigits {
		slices.Reverse(plain)
	}
	return TrimSign(plain)
}

// TrimSign removes the leading bytes of a big-endian number that only repeat its sign.
func TrimSign(n []byte) []byte {
	for len(n) > 1 && int8(n[0]) == int8(n[1])>>7 {
		n = n[1:]
	}
	return n
}

// Prefix returns the first length characters of a string, or the first length bytes of a binary.
func Prefix(t iceberg.Type, value []byte, length int) []byte {
	if t == (iceberg.BinaryType{}) || len(value) <= length {
		return value[:min(len(value), length)]
	}
	end := 0
	for range length {
		_, size := utf8.DecodeRune(value[end:])
		end += size
	}
	return value[:end]
}

// Format returns a value as messages show it. Everything but integers and decimals is quoted.
func Format(t iceberg.Type, plain []byte) string {
	if decimal, ok := t.(iceberg.DecimalType); ok {
		unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(decimal.Scale())), nil)
		return new(big.Rat).SetFrac(unscaled(decimal, plain), unit).FloatString(decimal.Scale())
	}
	if IsInteger(t) {
		return strconv.FormatInt(Integer(plain), 10)
	}
	literal, err := iceberg.LiteralFromBytes(t, plain)
	if err != nil {
		return fmt.Sprintf("%q", plain)
	}
	return strconv.Quote(literal.String())
}
