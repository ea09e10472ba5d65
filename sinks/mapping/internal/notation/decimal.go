package notation

import (
	"fmt"
	"strconv"
	"strings"
)

// MaxPlaces is the largest n for which 10^n fits in 64 bits.
const MaxPlaces = 18

// ErrPlaces is the error for a number of places that is negative or above MaxPlaces.
var ErrPlaces = fmt.Errorf("scaled(x, places) expects places to be between 0 and %d", MaxPlaces)

// Decimal is the number digits × 10^exponent, where the digits are those of head followed by those
// of tail. The digits have no leading zero, so they are empty for the number 0.
type Decimal struct {
	negative   bool
	head, tail string
	exponent   int
}

// ParseDecimal parses numbers such as 12, -1.5, .5 and 9.5E-4.
func ParseDecimal(s string) (d Decimal, ok bool) {
	if s != "" && (s[0] == '-' || s[0] == '+') {
		d.negative = s[0] == '-'
		s = s[1:]
	}
	if at := strings.IndexAny(s, "eE"); at >= 0 {
		exponent, err := strconv.ParseInt(s[at+1:], 10, 32)
		if err != nil {
			return d, false
		}
		d.exponent = int(exponent)
		s = s[:at]
	}
	whole, fraction, _ := strings.Cut(s, ".")
	if len(whole)+len(fraction) == 0 || !allDigits(whole) || !allDigits(fraction) {
		return d, false
	}
	d.head, d.tail = strings.TrimLeft(whole, "0"), fraction
	d.exponent -= len(fraction)
	if d.head == "" {
		d.head, d.tail = strings.TrimLeft(fraction, "0"), ""
	}
	return d, true
}

func allDigits(s string) bool {
	return !strings.ContainsFunc(s, func(c rune) bool { return c < '0' || c > '9' })
}

// digit returns the digit at position i, or 0 if i is beyond the last digit.
func (d *Decimal) digit(i int) uint64 {
	switch {
	case i < len(d.head):
		return uint64(d.head[i] - '0')
	case i < len(d.head)+len(d.tail):
		return uint64(d.tail[i-len(d.head)] - '0')
	}
	return 0
}

// Scaled returns d × 10^places as an integer. If round is true, halves are rounded away from zero.
// Otherwise the fraction is truncated.
func (d *Decimal) Scaled(places int, round bool) (n int, fits bool) {
	whole := len(d.head) + len(d.tail) + d.exponent + places // digits before the point
	if d.head == "" || whole < 0 {
		return 0, true
	}
	if whole > 19 { // 19 digits and a carry fit a uint64
		return 0, false
	}
	var size uint64
	for i := range whole {
		size = 10*size + d.digit(i)
	}
	if round && d.digit(whole) >= 5 {
		size++
	}
	if d.negative {
		return int(-size), size <= 1<<63
	}
	return int(size), size < 1<<63
}
