package reader

import (
	"encoding/binary"
	"strings"

	"forebay/internal/readback"
	"forebay/internal/typed"
	"forebay/sinks/internal/bykey"
)

// These constants are the first byte of a version, which orders the kinds of values.
const (
	nullVersion     = "0"
	negativeVersion = "1"
	positiveVersion = "2"
	timeVersion     = "3"
	textVersion     = "4"
)

// version returns bytes that sort in the order in which the sink compares the values of a version
// column. unordered is true if the order depends on the column's default or collation. In a
// database file, a text may be compared as a number or a time.
func (c *Comparison) version(v typed.Value, server bool) (_ readback.Version, unordered bool) {
	becomes := func(class typed.Class) bool {
		converted := v
		if typed.Convert(&typed.Type{Class: class}, &typed.Rules{}, &converted) != nil {
			return false
		}
		v = converted
		return true
	}
	if c.Single && v.Class == typed.Float {
		v.Float = float64(float32(v.Float))
	}
	isNumber := v.Class == typed.Int || v.Class == typed.Float || v.Class == typed.Decimal
	parses := !server && v.Class == typed.Text
	switch {
	case keepsStored(&v):
		return "", false
	case v.Class == typed.Null:
		return nullVersion, false
	case v.Class == typed.Absent:
		return "", true
	case (isNumber || parses) && becomes(typed.Decimal):
		return numberVersion(c.exactNumber(string(v.Bytes))), false
	case v.Class == typed.Time, parses && becomes(typed.Time):
		return timeVersion + readback.VersionOf(v.Int), false
	}
	return textVersion + readback.Version(v.AppendText(nil)), true
}

// keepsStored reports whether a write leaves the stored value of a column unchanged.
func keepsStored(v *typed.Value) bool { return v.Class == typed.Unchanged || bykey.IsKeptVersion(v) }

// numberVersion encodes a decimal number as a version. The text must have no exponent and no
// redundant zeros.
func numberVersion(text string) readback.Version {
	digits, negative := strings.CutPrefix(text, "-")
	whole, _, _ := strings.Cut(digits, ".")
	b := binary.BigEndian.AppendUint32(nil, uint32(len(whole)))
	b = append(b, digits...)
	if !negative {
		return positiveVersion + readback.Version(b)
	}
	b = append(b, 0) // so that -1 comes after -1.5
	for i := range b {
		b[i] = ^b[i]
	}
	return negativeVersion + readback.Version(b)
}
