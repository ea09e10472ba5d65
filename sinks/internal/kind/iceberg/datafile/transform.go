package datafile

import (
	"encoding/binary"
	"errors"
	"math"
	"math/big"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/apache/iceberg-go"
	"github.com/twmb/murmur3"
)

// The functions here work on the "binary single-value serialization" of Iceberg's specification.
// The library's transforms would allocate for each value. A test compares the two.

const (
	hourMicros = int64(time.Hour / time.Microsecond)
	daySeconds = 86_400
	// longDigits is the most digits of a decimal that Parquet stores as an integer.
	longDigits = 18
)

var errNoPartition = errors.New("the value is out of range for the partition transform")

// serialize turns Parquet's form of a value into Iceberg's, in place. Text has no length in
// either.
func serialize(t iceberg.Type, plain []byte) []byte {
	decimal, ok := t.(iceberg.DecimalType)
	if !ok {
		return plain
	}
	if decimal.Precision() <= longDigits {
		slices.Reverse(plain)
	}
	return shortest(plain)
}

// shortest drops the bytes that only repeat the sign of a big-endian number.
func shortest(n []byte) []byte {
	for len(n) > 1 && int8(n[0]) == int8(n[1])>>7 {
		n = n[1:]
	}
	return n
}

// integer reads 4 or 8 bytes.
func integer(value []byte) int64 {
	if len(value) == 4 {
		return int64(int32(binary.LittleEndian.Uint32(value)))
	}
	return int64(binary.LittleEndian.Uint64(value))
}

func floorDiv(n, by int64) int64 { return n/by + (n%by)>>63 }

// transformer holds the memory for one transform at a time.
type transformer struct {
	room           [17]byte
	n, width, rest big.Int
}

// apply returns the partition's value. It is valid until the next call, and as long as value.
func (x *transformer) apply(transform iceberg.Transform, t iceberg.Type, value []byte) (_ []byte, refused error) {
	switch transform := transform.(type) {
	case iceberg.IdentityTransform:
		return value, nil
	case iceberg.BucketTransform:
		if (t == iceberg.Int32Type{} || t == iceberg.DateType{}) {
			value = binary.LittleEndian.AppendUint64(x.room[:0], uint64(integer(value)))
		}
		return x.sized(int64(murmur3.Sum32(value)&math.MaxInt32)%int64(transform.NumBuckets), 4)
	case iceberg.TruncateTransform:
		return x.truncate(t, value, transform.Width)
	case iceberg.HourTransform:
		return x.sized(floorDiv(integer(value), hourMicros), 4)
	}
	n := integer(value)
	if len(value) == 8 {
		n = floorDiv(n, 24*hourMicros)
	}
	switch day := time.Unix(n*daySeconds, 0).UTC(); transform.(type) {
	case iceberg.YearTransform:
		n = int64(day.Year() - 1970)
	case iceberg.MonthTransform:
		n = int64(day.Year()-1970)*12 + int64(day.Month()-1)
	}
	return x.sized(n, 4)
}

func (x *transformer) sized(n int64, bytes int) (_ []byte, refused error) {
	out := binary.LittleEndian.AppendUint64(x.room[:0], uint64(n))[:bytes]
	if integer(out) != n {
		return nil, errNoPartition
	}
	return out, nil
}

func (x *transformer) truncate(t iceberg.Type, value []byte, width int) (_ []byte, refused error) {
	switch t := t.(type) {
	case iceberg.StringType, iceberg.BinaryType:
		return prefix(t, value, width), nil
	case iceberg.DecimalType:
		return x.truncateDecimal(t, value, width)
	}
	n := integer(value)
	floor := floorDiv(n, int64(width)) * int64(width)
	if floor > n {
		return nil, errNoPartition
	}
	return x.sized(floor, len(value))
}

func (x *transformer) truncateDecimal(t iceberg.DecimalType, value []byte, width int) (_ []byte, refused error) {
	n, negative := x.n.SetBytes(value), int8(value[0]) < 0
	power := func(bytes int) *big.Int { return x.rest.Lsh(x.rest.SetInt64(1), uint(8*bytes)) }
	if negative {
		n.Sub(n, power(len(value)))
	}
	n.DivMod(n, x.width.SetInt64(int64(width)), &x.rest)
	n.Mul(n, &x.width)
	if negative {
		if n.CmpAbs(x.rest.Exp(big.NewInt(10), big.NewInt(int64(t.Precision())), nil)) >= 0 {
			return nil, errNoPartition
		}
		n.Add(n, power(len(x.room)))
	}
	return shortest(n.FillBytes(x.room[:])), nil
}

// prefix returns the first characters of a string, or the first bytes of a binary.
func prefix(t iceberg.Type, value []byte, length int) []byte {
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
