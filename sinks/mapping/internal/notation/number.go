package notation

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"

	"forebay/internal/base/numerals"
	"forebay/internal/typed"
)

// IsFinite reports whether f is neither NaN nor an infinity.
func IsFinite(f float64) bool { return math.Abs(f) <= math.MaxFloat64 }

// IsBig reports whether a number is written as an integer, and is long enough to exceed 64 bits.
func IsBig(digits string) bool { return len(digits) > 18 && !strings.ContainsAny(digits, ".eE") }

// FloatHolds reports whether the shortest representation of f has the same value as the digits
// from which f was parsed.
func FloatHolds(digits string, f float64) bool {
	// A float preserves any 15 digits, unless it is so small that it has fewer significant bits.
	if len(digits) <= 15 && math.Abs(f) > 1e-300 {
		return true
	}
	_, same := typed.SameFloat(typed.OfText(digits).Bytes)
	return same
}

// AppendNumber appends a JSON number. Unless keepSpelling is true, a number that a float
// represents exactly is formatted as that float, because version 0.3 delivered it that way.
func AppendNumber(dst []byte, digits string, keepSpelling bool) []byte {
	if !keepSpelling && !IsBig(digits) {
		if f, err := strconv.ParseFloat(digits, 64); err == nil && FloatHolds(digits, f) {
			return strconv.AppendFloat(dst, f, 'g', -1, 64)
		}
	}
	return append(dst, digits...)
}

// CheckNumberFormat checks the separators that are passed to parseNumber.
func CheckNumberFormat(format numerals.Format) error {
	if err := cmp.Or(format.CheckDecimal(), format.CheckThousands()); err != nil {
		return fmt.Errorf("parseNumber(text, decimal, thousands): %w", err)
	}
	return nil
}

// AsJSONNumber converts digits to JSON's syntax: it removes a plus sign and leading zeros, and
// completes a number such as .5.
func AsJSONNumber(digits string) string {
	unsigned, negative := strings.CutPrefix(digits, "-")
	unsigned = strings.TrimLeft(unsigned, "+0")
	if unsigned == "" || unsigned[0] < '1' || unsigned[0] > '9' {
		unsigned = "0" + unsigned
	}
	if negative {
		return "-" + unsigned
	}
	return unsigned
}
