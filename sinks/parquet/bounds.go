package parquet

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"unicode/utf8"

	pq "github.com/parquet-go/parquet-go"
)

// boundBytes is the length to which the bounds of text and bytes are cut.
const boundBytes = 64

// stats describe some values of one leaf. Readers skip data by them.
type stats struct {
	// values counts nulls and nans too.
	rows, values, nulls, nans int
	// least and greatest bound the values other than NaN, and are nil if there is none. They are
	// in the plain encoding, without a length. Nobody writes to their bytes.
	least, greatest []byte
	// leasts and greatests count values that are known to equal the bounds.
	leasts, greatests int
	// unbounded is true if some value may lie outside them.
	unbounded bool
}

// trusted tells whether a file may have the bounds. Readers disagree about the order of NaN.
func (s *stats) trusted() bool { return !s.unbounded && s.nans == 0 }

func (s *stats) add(c *column, more *stats) {
	s.rows, s.values, s.nulls, s.nans = s.rows+more.rows, s.values+more.values, s.nulls+more.nulls, s.nans+more.nans
	if s.unbounded = s.unbounded || more.unbounded; more.least == nil || s.unbounded {
		return
	}
	if s.least == nil || c.compare(more.least, s.least) < 0 {
		s.least, s.leasts = more.least, more.leasts
	} else if bytes.Equal(more.least, s.least) {
		s.leasts += more.leasts
	}
	if s.greatest == nil || c.compare(more.greatest, s.greatest) > 0 {
		s.greatest, s.greatests = more.greatest, more.greatests
	} else if bytes.Equal(more.greatest, s.greatest) {
		s.greatests += more.greatests
	}
}

func (c *column) isFloat() bool   { return c.physical == pq.Double || c.physical == pq.Float }
func (c *column) isInteger() bool { return c.physical == pq.Int64 || c.physical == pq.Int32 }

// compare orders two values without their lengths, as Parquet does.
func (c *column) compare(a, b []byte) int {
	switch {
	case c.isFloat():
		return cmp.Compare(floatOf(a), floatOf(b))
	case c.isInteger():
		return cmp.Compare(integerOf(a)^c.signFlip(), integerOf(b)^c.signFlip())
	case c.Type == Decimal && a[0] != b[0]:
		return cmp.Compare(int8(a[0]), int8(b[0]))
	}
	return bytes.Compare(a, b)
}

// signFlip has the bit that makes unsigned numbers sort as signed ones.
func (c *column) signFlip() int64 {
	if c.Type == Uint64 {
		return math.MinInt64
	}
	return 0
}

// bound finds the bounds of values in the plain encoding, and counts NaN.
func (s *stats) bound(c *column, values []byte) {
	switch {
	case len(values) == 0:
	case c.Type == JSON, c.width > boundBytes: // a bound must be a value of its type
		s.unbounded = true
	case c.Type == Boolean:
		ones := bytes.Count(values, []byte{1})
		s.least, s.greatest = []byte{byte(ones / len(values))}, []byte{byte(min(ones, 1))}
	case c.isFloat():
		s.boundFloats(c, values)
	case c.isInteger():
		s.boundIntegers(c, values)
	default:
		s.boundStrings(c, values)
	}
}

func (s *stats) boundIntegers(c *column, values []byte) {
	low, high, flip := int64(math.MaxInt64), int64(math.MinInt64), c.signFlip()
	for width := c.width; len(values) > 0; values = values[width:] {
		if n := integerOf(values[:width]) ^ flip; n <= low || n >= high {
			s.count(cmp.Compare(n, low), cmp.Compare(n, high))
			low, high = min(low, n), max(high, n)
		}
	}
	s.least, s.greatest = c.appendBits(nil, uint64(low^flip)), c.appendBits(nil, uint64(high^flip))
}

// count takes the order of a value to the bounds so far.
func (s *stats) count(toLeast, toGreatest int) {
	if toLeast < 0 {
		s.leasts = 1
	} else if toLeast == 0 {
		s.leasts++
	}
	if toGreatest > 0 {
		s.greatests = 1
	} else if toGreatest == 0 {
		s.greatests++
	}
}

// boundFloats lets a bound of zero cover both zeros, as Parquet asks.
func (s *stats) boundFloats(c *column, values []byte) {
	low, high := math.Inf(1), math.Inf(-1)
	for width := c.width; len(values) > 0; values = values[width:] {
		if f := floatOf(values[:width]); math.IsNaN(f) {
			s.nans++
		} else if f <= low || f >= high {
			s.count(cmp.Compare(f, low), cmp.Compare(f, high))
			low, high = min(low, f), max(high, f)
		}
	}
	if low == 0 {
		low = math.Copysign(0, -1)
	}
	if high == 0 {
		high = 0
	}
	if low <= high {
		s.least, s.greatest = c.appendFloat(nil, low), c.appendFloat(nil, high)
	}
}

func (s *stats) boundStrings(c *column, values []byte) {
	compare := bytes.Compare
	if c.Type == Decimal {
		compare = c.compare
	}
	plain, _ := c.cutPlain(values)
	least, greatest := c.content(plain), c.content(plain)
	low, high := startOf(least), startOf(greatest)
	for len(values) > 0 {
		plain, values = c.cutPlain(values)
		v := c.content(plain)
		start := startOf(v)
		if low < start && start < high && c.Type != Decimal { // most values are clearly within the bounds
			continue
		}
		toLeast, toGreatest := compare(v, least), compare(v, greatest)
		s.count(toLeast, toGreatest)
		if toLeast < 0 {
			least, low = v, start
		} else if toGreatest > 0 {
			greatest, high = v, start
		}
	}
	s.least, s.greatest = c.prefix(least), c.prefix(greatest)
	if len(greatest) > boundBytes {
		s.greatest = c.successor(s.greatest)
		s.unbounded = s.greatest == nil
		s.greatests-- // different values can have the same cut bound
	}
}

// startOf returns the first eight bytes of a value, filled up with zeros. Values with different starts are
// in the order of their starts.
func startOf(v []byte) uint64 {
	if len(v) >= 8 {
		return binary.BigEndian.Uint64(v)
	}
	var start uint64
	for i, b := range v {
		start |= uint64(b) << (56 - 8*i)
	}
	return start
}

// prefix copies up to boundBytes of a value. Text keeps whole characters.
func (c *column) prefix(v []byte) []byte {
	n := min(len(v), boundBytes)
	for c.Type == String && n > 0 && n < len(v) && !utf8.RuneStart(v[n]) {
		n--
	}
	return bytes.Clone(v[:n])
}

// successor turns a prefix into a value above all that begin with it. It is nil if there is none.
func (c *column) successor(prefix []byte) []byte {
	for len(prefix) > 0 {
		if c.Type == String {
			last, size := utf8.DecodeLastRune(prefix)
			prefix = prefix[:len(prefix)-size]
			if utf8.ValidRune(last + 1) {
				return utf8.AppendRune(prefix, last+1)
			}
			continue
		}
		last := prefix[len(prefix)-1]
		prefix = prefix[:len(prefix)-1]
		if last < math.MaxUint8 {
			return append(prefix, last+1)
		}
	}
	return nil
}

func integerOf(plain []byte) int64 {
	if len(plain) == 4 {
		return int64(int32(binary.LittleEndian.Uint32(plain)))
	}
	return int64(binary.LittleEndian.Uint64(plain))
}

func floatOf(plain []byte) float64 {
	if len(plain) == 4 {
		return float64(math.Float32frombits(binary.LittleEndian.Uint32(plain)))
	}
	return math.Float64frombits(binary.LittleEndian.Uint64(plain))
}
