package partition

import (
	"encoding/binary"
	"errors"
	"math"
	"math/big"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/twmb/murmur3"

	"forebay/sinks/internal/kind/iceberg/datafile/scalar"
)

const (
	hourMicros = int64(time.Hour / time.Microsecond)
	daySeconds = 86_400
)

var errOutOfRange = errors.New("the value is out of range for the partition transform")

// transformer applies partition transforms to serialized values, and reuses its buffers. It
// replaces the library's transforms, which allocate for each value. A test compares the two.
type transformer struct {
	buf               [17]byte
	n, width, scratch big.Int
}

// apply returns the partition value. The result may share memory with value, and is valid until
// the next call.
func (x *transformer) apply(transform iceberg.Transform, t iceberg.Type, value []byte) (_ []byte, refused error) {
	switch transform := transform.(type) {
	case iceberg.IdentityTransform:
		return value, nil
	case iceberg.BucketTransform:
		if (t == iceberg.Int32Type{} || t == iceberg.DateType{}) {
			value = binary.LittleEndian.AppendUint64(x.buf[:0], uint64(scalar.Integer(value)))
		}
		return x.encode(int64(murmur3.Sum32(value)&math.MaxInt32)%int64(transform.NumBuckets), 4)
	case iceberg.TruncateTransform:
		return x.truncate(t, value, transform.Width)
	case iceberg.HourTransform:
		return x.encode(floorDiv(scalar.Integer(value), hourMicros), 4)
	}
	n := scalar.Integer(value)
	if len(value) == 8 {
		n = floorDiv(n, 24*hourMicros)
	}
	day := time.Unix(n*daySeconds, 0).UTC()
	switch transform.(type) {
	case iceberg.YearTransform:
		n = int64(day.Year() - 1970)
	case iceberg.MonthTransform:
		n = int64(day.Year()-1970)*12 + int64(day.Month()-1)
	}
	return x.encode(n, 4)
}

// encode serializes n in size bytes, and refuses a number that does not fit.
func (x *transformer) encode(n int64, size int) (_ []byte, refused error) {
	out := binary.LittleEndian.AppendUint64(x.buf[:0], uint64(n))[:size]
	if scalar.Integer(out) != n {
		return nil, errOutOfRange
	}
	return out, nil
}

func (x *transformer) truncate(t iceberg.Type, value []byte, width int) (_ []byte, refused error) {
	switch t := t.(type) {
	case iceberg.StringType, iceberg.BinaryType:
		return scalar.Prefix(t, value, width), nil
	case iceberg.DecimalType:
		return x.truncateDecimal(t, value, width)
	}
	n := scalar.Integer(value)
	floor := floorDiv(n, int64(width)) * int64(width)
	if floor > n {
		return nil, errOutOfRange
	}
	return x.encode(floor, len(value))
}

func (x *transformer) truncateDecimal(t iceberg.DecimalType, value []byte, width int) (_ []byte, refused error) {
	n := x.n.SetBytes(value)
	negative := int8(value[0]) < 0
	modulus := func(bytes int) *big.Int { return x.scratch.Lsh(x.scratch.SetInt64(1), uint(8*bytes)) }
	if negative {
		n.Sub(n, modulus(len(value)))
	}
	n.DivMod(n, x.width.SetInt64(int64(width)), &x.scratch)
	n.Mul(n, &x.width)
	if negative {
		limit := x.scratch.Exp(big.NewInt(10), big.NewInt(int64(t.Precision())), nil)
		if n.CmpAbs(limit) >= 0 {
			return nil, errOutOfRange
		}
		n.Add(n, modulus(len(x.buf)))
	}
	return scalar.TrimSign(n.FillBytes(x.buf[:])), nil
}

func floorDiv(n, by int64) int64 { return n/by + (n%by)>>63 }
