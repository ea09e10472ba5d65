package parquet

import (
	"bytes"
	"encoding/binary"
	"math"

	pq "github.com/parquet-go/parquet-go"
)

// bounds are the least and the greatest of some values, in the plain encoding. Readers skip data
// by them. Text and bytes have none, because such a value may have any length.
type bounds struct {
	least, greatest [wideBytes]byte
	// known is false if there is no value, or a NaN. Readers disagree about the order of NaN.
	known bool
}

// boundsOf finds the bounds of values in the plain encoding.
func (c *column) boundsOf(values []byte) (b bounds) {
	if len(values) == 0 || c.width == 0 {
		return b
	}
	var least, greatest uint64
	switch c.physical {
	case pq.FixedLenByteArray:
		return wideBounds(values)
	case pq.Boolean:
		ones := bytes.Count(values, []byte{1})
		least, greatest = uint64(ones/len(values)), uint64(min(ones, 1))
	case pq.Int32:
		low, high := int32(math.MaxInt32), int32(math.MinInt32)
		for ; len(values) >= 4; values = values[4:] {
			n := int32(binary.LittleEndian.Uint32(values))
			low, high = min(low, n), max(high, n)
		}
		least, greatest = uint64(low), uint64(high)
	case pq.Double:
		low, high := floatBounds(values)
		if math.IsNaN(low) {
			return b
		}
		least, greatest = math.Float64bits(low), math.Float64bits(high)
	default:
		sign := uint64(1 << 63) // with this bit flipped, signed numbers sort as unsigned ones
		if c.typ == Uint64 {
			sign = 0
		}
		for least = math.MaxUint64; len(values) >= 8; values = values[8:] {
			n := binary.LittleEndian.Uint64(values) ^ sign
			least, greatest = min(least, n), max(greatest, n)
		}
		least, greatest = least^sign, greatest^sign
	}
	binary.LittleEndian.PutUint64(b.least[:], least)
	binary.LittleEndian.PutUint64(b.greatest[:], greatest)
	b.known = true
	return b
}

// floatBounds gives NaN if any value is NaN. A bound of zero covers both zeros, as Parquet asks.
func floatBounds(values []byte) (low, high float64) {
	for low, high = math.Inf(1), math.Inf(-1); len(values) >= 8; values = values[8:] {
		f := math.Float64frombits(binary.LittleEndian.Uint64(values))
		low, high = min(low, f), max(high, f)
	}
	if low == 0 {
		low = math.Copysign(0, -1)
	}
	if high == 0 {
		high = 0
	}
	return low, high
}

func wideBounds(values []byte) bounds {
	less := func(a, b []byte) bool {
		return int8(a[0]) < int8(b[0]) || a[0] == b[0] && bytes.Compare(a[:wideBytes], b[:wideBytes]) < 0
	}
	least, greatest := values, values
	for ; len(values) > 0; values = values[wideBytes:] {
		if less(values, least) {
			least = values
		} else if less(greatest, values) {
			greatest = values
		}
	}
	return bounds{least: [wideBytes]byte(least), greatest: [wideBytes]byte(greatest), known: true}
}
