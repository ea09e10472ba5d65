package mapping

import (
	"encoding/base64"
	"fmt"
	"strings"

	"forebay/sinks/mapping/internal/notation"
	"forebay/sinks/mapping/internal/reason"
)

// textLibrary implements the functions that read or build text. Each of them charges the record's
// budget for its result before it allocates the result.
type textLibrary struct{ run *evaluation }

// metered wraps a function from text to text. Each call is charged times × the length of its
// argument.
func (lib textLibrary) metered(name string, times int, f func(string) string) func(a ...any) (any, error) {
	return func(a ...any) (any, error) {
		s, err := lib.run.asText(name, a[0])
		if err == nil {
			err = lib.run.account.PayBytes(times * len(s))
		}
		if err != nil {
			return nil, err
		}
		return f(s), nil
	}
}

func toBase64(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }

func (lib textLibrary) fromBase64(a ...any) (any, error) {
	s, err := lib.run.asText("fromBase64", a[0])
	if err == nil {
		err = lib.run.account.PayBytes(len(s))
	}
	if err != nil {
		return nil, err
	}
	b, err := base64.StdEncoding.DecodeString(s)
	if err != nil {
		return nil, fmt.Errorf("fromBase64(%s): not valid standard base64", reason.Quote(s))
	}
	return string(b), nil
}

func (lib textLibrary) split(a ...any) (any, error) {
	r := lib.run
	s, err := r.asText("split", a[0])
	if err != nil {
		return nil, err
	}
	sep := a[1].(string)
	limit := -1
	r.regional = r.regional || sep == ";" || sep == "\t"
	if len(a) == 3 {
		limit = a[2].(int)
	} else if r.splitList != nil && s == r.splitText && sep == r.splitSep {
		return r.splitList, nil
	}
	if err := r.account.PayBytes(16 * (strings.Count(s, sep) + 1)); err != nil {
		return nil, err
	}
	list := strings.SplitN(s, sep, limit)
	if limit < 0 {
		r.splitText, r.splitSep, r.splitList = s, sep, list
	}
	return list, nil
}

func (lib textLibrary) fields(a ...any) (any, error) {
	s, err := lib.run.asText("fields", a[0])
	if err == nil {
		err = lib.run.account.PayBytes(8 * len(s)) // a field uses at least 2 bytes of s, and 16 bytes of memory
	}
	if err != nil {
		return nil, err
	}
	return strings.Fields(s), nil
}

func (lib textLibrary) replace(a ...any) (any, error) {
	r := lib.run
	s, err := r.asText("replace", a[0])
	if err != nil {
		return nil, err
	}
	from, to := a[1].(string), a[2].(string)
	n := strings.Count(s, from)
	if len(to) > 0 && n > MaxGrowth/len(to) {
		return nil, r.account.PayBytes(MaxGrowth + 1)
	}
	if err := r.account.PayBytes(len(s) + n*len(to)); err != nil {
		return nil, err
	}
	return strings.ReplaceAll(s, from, to), nil
}

func (lib textLibrary) repeat(a ...any) (any, error) {
	r := lib.run
	s, err := r.asText("repeat", a[0])
	if err != nil {
		return nil, err
	}
	n := a[1].(int)
	switch {
	case n < 0:
		return nil, fmt.Errorf("repeat(…, %s): the count is negative", reason.Number(n))
	case len(s) > 0 && n > MaxGrowth/len(s):
		return nil, r.account.PayBytes(MaxGrowth + 1)
	}
	if err := r.account.PayBytes(len(s) * n); err != nil {
		return nil, err
	}
	return strings.Repeat(s, n), nil
}

func (lib textLibrary) join(a ...any) (any, error) {
	r := lib.run
	sep := ""
	if len(a) == 2 {
		sep = a[1].(string)
	}
	list, ok := a[0].([]string)
	if !ok {
		elements, isList := a[0].([]any)
		if !isList {
			return nil, fmt.Errorf("join(…) expects a list of text, but received %s", typeName(a[0]))
		}
		if err := r.account.PayBytes(16 * len(elements)); err != nil {
			return nil, err
		}
		list = make([]string, len(elements))
		for i, v := range elements {
			s, err := r.asText("join", v)
			if err != nil {
				return nil, err
			}
			list[i] = s
		}
	}
	for _, s := range list {
		if err := r.account.PayBytes(len(s) + len(sep)); err != nil {
			return nil, err
		}
	}
	return strings.Join(list, sep), nil
}

// csv implements csv(text[, separator]). It reads one line of RFC 4180.
func (lib textLibrary) csv(a ...any) (any, error) {
	r := lib.run
	s, err := r.asText("csv", a[0])
	if err != nil {
		return nil, err
	}
	sep := ","
	if len(a) == 2 {
		sep, _ = a[1].(string)
		if !notation.ValidSeparator(sep) {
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
