package notation

import (
	"errors"
	"strings"
)

// ErrSeparator is the error for a separator that [ValidSeparator] rejects.
var ErrSeparator = errors.New("csv(text, separator) expects a non-empty separator without quotes or line breaks")

// ValidSeparator reports whether s can separate the fields of a delimited line.
func ValidSeparator(s string) bool { return s != "" && !strings.ContainsAny(s, "\"\r\n") }

// CutField is like [strings.Cut], but the first field may be quoted as in RFC 4180.
func CutField(s, sep string) (field, rest string, more bool, err error) {
	if !strings.HasPrefix(s, `"`) {
		field, rest, more = strings.Cut(s, sep)
		if strings.Contains(field, "\n") {
			err = errors.New(`contains a line break outside quotes: set each = 'split(trim(value), "\n")' to produce one row per line`)
		}
		return field, rest, more, err
	}
	for rest = s; strings.HasPrefix(rest, `"`); { // the opening quote, or the second of a pair
		_, rest, more = strings.Cut(rest[1:], `"`)
		if !more {
			return "", "", false, errors.New("has no closing quote")
		}
	}
	field = strings.ReplaceAll(s[1:len(s)-len(rest)-1], `""`, `"`)
	rest, more = strings.CutPrefix(rest, sep)
	if !more && rest != "" {
		err = errors.New("has extra characters after its closing quote")
	}
	return field, rest, more, err
}
