package mapping

import (
	"fmt"
	"strings"

	"forebay/sinks/mapping/internal/notation"
)

// csv implements csv(text[, separator]). It reads one line of RFC 4180.
func (r *evaluation) csv(a ...any) (any, error) {
	s, err := r.asText("csv", a[0])
	if err != nil {
		return nil, err
	}
	sep := ","
	if len(a) == 2 {
		if sep, _ = a[1].(string); !notation.ValidSeparator(sep) {
			return nil, notation.ErrSeparator
		}
	}
	r.regional = r.regional || sep != ","
	if r.csvList != nil && s == r.csvText && sep == r.csvSep {
		return r.csvList, nil
	}
	most := strings.Count(s, sep) + 1
	if err := r.account.PayBytes(len(s) + 16*most); err != nil {
		return nil, err
	}
	list := make([]string, 0, most)
	rest := strings.TrimRight(strings.TrimPrefix(s, "\ufeff"), "\r\n")
	for more := true; more; {
		var field string
		if field, rest, more, err = notation.CutField(rest, sep); err != nil {
			return nil, fmt.Errorf("csv(…): field %d %w", len(list)+1, err)
		}
		list = append(list, field)
	}
	r.csvText, r.csvSep, r.csvList = s, sep, list
	return r.csvList, nil
}
