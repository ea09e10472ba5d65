package typed

import (
	"bytes"
	"math"
	"math/bits"
	"strconv"
)

// These bounds keep a number inside the range of every server's parser.
const (
	maxDigits         = 1000
	maxExponentDigits = 3
)

// number is a decimal number in its parts.
type number struct {
	whole, fraction []byte
	exponent        int
	negative        bool
}

// cutDigits splits text after its leading digits.
func cutDigits(text []byte) (digits, rest []byte) {
	i := 0
	for i < len(text) && text[i]-'0' <= 9 {
		i++
	}
	return text[:i], text[i:]
}

func cutSign(text []byte) (negative bool, rest []byte) {
	if len(text) > 0 && (text[0] == '-' || text[0] == '+') {
		return text[0] == '-', text[1:]
	}
	return false, text
}

// parseNumber reads a number of JSON. It also takes +1, 007, 1. and .5.
func parseNumber(text []byte) (n number, ok bool) {
	n.negative, text = cutSign(text)
	if n.whole, text = cutDigits(text); len(text) > 0 && text[0] == '.' {
		n.fraction, text = cutDigits(text[1:])
	}
	if len(text) > 0 && text[0]|0x20 == 'e' {
		negative, digits := cutSign(text[1:])
		if digits, text = cutDigits(digits); len(digits) == 0 || len(bytes.TrimLeft(digits, "0")) > maxExponentDigits {
			return n, false
		}
		n.exponent, _ = strconv.Atoi(view(digits))
		if negative {
			n.exponent = -n.exponent
		}
	}
	longer := max(len(n.whole), len(n.fraction))
	return n, len(text) == 0 && longer > 0 && longer <= maxDigits
}

// digit returns the digit at an index, counted from the first. Zeros follow the last.
func (n *number) digit(i int) uint64 {
	if i < len(n.whole) {
		return uint64(n.whole[i] - '0')
	}
	i -= len(n.whole)
	if i < len(n.fraction) {
		return uint64(n.fraction[i] - '0')
	}
	return 0
}

// size returns how many digits the number needs before and after the point.
func (n *number) size() (before, after int) {
	first, end, point := 0, len(n.whole)+len(n.fraction), len(n.whole)+n.exponent
	for first < end && n.digit(first) == 0 {
		first++
	}
	if first == end {
		return 0, 0
	}
	for n.digit(end-1) == 0 {
		end--
	}
	return max(point-first, 0), max(end-point, 0)
}

// magnitude returns the whole part of |n|. ok is false if that needs more than 127 bits.
func (n *number) magnitude() (hi, lo uint64, ok bool) {
	for i := range len(n.whole) + n.exponent {
		if hi > math.MaxInt64/10 {
			return 0, 0, false
		}
		var over, carry uint64
		over, lo = bits.Mul64(lo, 10)
		lo, carry = bits.Add64(lo, n.digit(i), 0)
		hi = hi*10 + over + carry
	}
	return hi, lo, hi <= math.MaxInt64
}

// short is the fast path for a number such as -19.99, which is units / 10^places. It takes 15
// digits, so a float holds units exactly.
func short(text []byte) (units int64, places int, ok bool) {
	negative, text := cutSign(text)
	digits := len(text)
	for i, c := range text {
		switch {
		case c-'0' <= 9:
			units = 10*units + int64(c-'0')
		case c == '.' && digits == len(text):
			digits--
			places = digits - i
		default:
			return 0, 0, false
		}
	}
	if negative {
		units = -units
	}
	return units, places, digits > 0 && digits <= 15 && (units != 0 || !negative)
}

// Unscaled returns text × 10^places as a two's complement of 128 bits. ok is false if the text is
// no number, or if the result is not whole or does not fit.
func Unscaled(text []byte, places int) (hi int64, lo uint64, ok bool) {
	if units, has, ok := short(text); ok && has <= places && len(text)+places-has <= 18 {
		for range places - has {
			units *= 10
		}
		return units >> 63, uint64(units), true
	}
	n, ok := parseNumber(text)
	if !ok {
		return 0, 0, false
	}
	n.exponent += places
	high, lo, ok := n.magnitude()
	if n.negative {
		var borrow uint64
		lo, borrow = bits.Sub64(0, lo, 0)
		high = -high - borrow
	}
	_, after := n.size()
	return int64(high), lo, ok && after == 0
}

// IsNumeral tells whether text is a decimal number.
func IsNumeral(text []byte) bool {
	_, ok := parseNumber(text)
	return ok
}

// SameFloat returns the float that is nearest to a decimal number. same is true if the shortest
// digits of that float are the number's.
func SameFloat(number []byte) (f float64, same bool) {
	if units, places, ok := short(number); ok {
		return float64(units) / math.Pow10(places), true
	}
	f, err := strconv.ParseFloat(view(number), 64)
	var shortest, ours, theirs [32]byte
	return f, err == nil && bytes.Equal(significant(ours[:0], number),
		significant(theirs[:0], strconv.AppendFloat(shortest[:0], f, 'e', -1, 64)))
}

// PrintedFloat tells whether a number is a float that was printed with needless digits, as C's
// %.17g prints 19.99 as 19.989999999999998.
func PrintedFloat(number []byte) (f float64, ok bool) {
	var printed, ours, theirs [32]byte
	f, err := strconv.ParseFloat(view(number), 64)
	digits := significant(ours[:0], number)
	needed := len(significant(theirs[:0], strconv.AppendFloat(printed[:0], f, 'e', -1, 64)))
	if err != nil || needed >= len(digits) || len(digits) > maxDigits || bytes.IndexByte(number, '.') < 0 {
		return f, false
	}
	return f, bytes.Equal(digits, significant(theirs[:0], strconv.AppendFloat(printed[:0], f, 'e', len(digits)-1, 64)))
}

// significant appends the digits of a number, without the zeros at both ends.
func significant(dst, number []byte) []byte {
	for _, c := range number {
		if c|0x20 == 'e' {
			break
		}
		if c > '0' || (c == '0' && len(dst) > 0) {
			dst = append(dst, c)
		}
	}
	return bytes.TrimRight(dst, "0")
}

// respell writes a number of JSON as version 0.3 did through a float, but loses no digit.
func respell(number []byte) []byte {
	if bytes.ContainsAny(number, "eE") {
		if f, same := SameFloat(number); same {
			return strconv.AppendFloat(nil, f, 'f', -1, 64)
		}
	} else if bytes.IndexByte(number, '.') > 0 {
		return bytes.TrimSuffix(bytes.TrimRight(number, "0"), []byte("."))
	}
	return number
}
