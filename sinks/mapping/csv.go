package mapping

import (
	"errors"
	"fmt"
	"strings"
)

var errSeparator = errors.New("csv(text, separator) expects a non-empty separator without quotes or line breaks")

func validSeparator(s string) bool { return s != "" && !strings.ContainsAny(s, "\"\r\n") }

// csv implements csv(text[, separator]). It reads one line of RFC 4180.
func (r *evaluation) csv(a ...any) (any, error) {
	s, err := r.asText("csv", a[0])
	if err != nil {
		return nil, err
	}
	sep := ","
	if len(a) == 2 {
		if sep, _ = a[1].(string); !validSeparator(sep) {
			return nil, errSeparator
		}
	}
	r.regional = r.regional || sep != ","
	if r.csvList != nil && s == r.csvText && sep == r.csvSep {
		return r.csvList, nil
	}
	most := strings.Count(s, sep) + 1
	if err := r.payBytes(len(s) + 16*most); err != nil {
		return nil, err
	}
	list := make([]string, 0, most)
	rest := strings.TrimRight(strings.TrimPrefix(s, "\ufeff"), "\r\n")
	for more := true; more; {
		var field string
		if field, rest, more, err = cutField(rest, sep); err != nil {
			return nil, fmt.Errorf("csv(…): field %d %w", len(list)+1, err)
		}
		list = append(list, field)
	}
	r.csvText, r.csvSep, r.csvList = s, sep, list
	return r.csvList, nil
}

// cutField is strings.Cut for a field that may stand in quotes.
func cutField(s, sep string) (field, rest string, more bool, err error) {
	if !strings.HasPrefix(s, `"`) {
		if field, rest, more = strings.Cut(s, sep); strings.Contains(field, "\n") {
			err = errors.New(`contains a line break outside quotes: set each = 'split(trim(value), "\n")' to produce one row per line`)
		}
		return field, rest, more, err
	}
	for rest = s; strings.HasPrefix(rest, `"`); { // the opening quote, or the second of a pair
		if _, rest, more = strings.Cut(rest[1:], `"`); !more {
			return "", "", false, errors.New("has no closing quote")
		}
	}
	field = strings.ReplaceAll(s[1:len(s)-len(rest)-1], `""`, `"`)
	if rest, more = strings.CutPrefix(rest, sep); !more && rest != "" {
		err = errors.New("has extra characters after its closing quote")
	}
	return field, rest, more, err
}
