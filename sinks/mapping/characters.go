package mapping

import (
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"
)

// substring implements substring(text, from[, to]). The positions count characters.
func (lib textLibrary) substring(a ...any) (any, error) {
	s, err := lib.run.asText("substring", a[0])
	if err != nil {
		return nil, err
	}
	bounds := [2]int{0, len(s)}
	for i, v := range a[1:] {
		n, ok := v.(int)
		if !ok {
			return nil, fmt.Errorf("substring(…) expects integer positions, but received %s", typeName(v))
		}
		bounds[i] = byteOf(s, n)
	}
	return s[min(bounds[0], bounds[1]):bounds[1]], nil
}

// byteOf returns the offset at which character n begins. A negative n counts from the end. A byte
// of invalid UTF-8 counts as one character, as it does for len.
func byteOf(s string, n int) int {
	if n < 0 {
		n += utf8.RuneCountInString(s)
	}
	for at := range s {
		if n <= 0 {
			return at
		}
		n--
	}
	return len(s)
}

// find implements find(text, part). It returns the first character position of part, or -1.
func (lib textLibrary) find(a ...any) (any, error) {
	if wanted, ok := a[1].(bool); ok { // find(list, predicate) with a constant predicate
		list := reflect.ValueOf(a[0])
		if list.Kind() != reflect.Slice {
			return nil, fmt.Errorf("find(list, predicate) expects a list, but received %s", typeName(a[0]))
		}
		if !wanted || list.Len() == 0 {
			return nil, nil
		}
		return list.Index(0).Interface(), nil
	}
	s, err := lib.run.asText("find", a[0])
	if err != nil {
		return nil, err
	}
	part, err := lib.run.asText("find", a[1])
	if err != nil {
		return nil, err
	}
	before, _, ok := strings.Cut(s, part)
	if !ok {
		return -1, nil
	}
	return utf8.RuneCountInString(before), nil
}
