package mysql

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"forebay/internal/typed"
	"forebay/sinks/sqlsink"
)

// isInteger is false for BIT and YEAR, which have ranges of their own.
func isInteger(c *sqlsink.Column) bool {
	return c.Class == typed.Int && strings.HasSuffix(c.Base, "int")
}

func isNegative(v *sqlsink.Value) bool {
	if v.Class == typed.Int {
		return v.Int < 0
	}
	return len(v.Bytes) > 0 && v.Bytes[0] == '-'
}

// surelyFits tells whether every server stores a value that has passed Fit.
func surelyFits(c *sqlsink.Column, v *sqlsink.Value) bool {
	switch v.Class {
	case typed.Int:
		return isInteger(c)
	case typed.Float:
		return c.SQL == "double" || (c.SQL == "float" && math.Abs(v.Float) <= math.MaxFloat32)
	case typed.Date:
		return true
	case typed.Local: // the last moment could round up
		return v.Time().Year() < 9999
	case typed.Time:
		return v.Time().Year() > 1970 && v.Time().Year() < 2038
	case typed.Text: // the column may have a narrow character set
		room := cmp.Or(c.Limit, textRoom(c.Base))
		return room > 0 && len(v.Bytes) <= room && !slices.ContainsFunc(v.Bytes, func(b byte) bool { return b >= utf8.RuneSelf })
	}
	return false
}

// textRoom returns a number of characters that a type without a length holds, or 0.
func textRoom(base string) int {
	if base == "text" || base == "mediumtext" || base == "longtext" {
		return math.MaxUint16 / utf8.UTFMax
	}
	return 0
}
