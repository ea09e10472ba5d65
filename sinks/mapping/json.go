package mapping

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// bigInt holds the digits of a JSON integer that does not fit 64 bits. string(…) returns them.
// Arithmetic on it is refused, because it would be inexact.
type bigInt string

// maxDepth bounds the nesting of JSON that is read or written.
const maxDepth = 512

// nodeBytes is the charge for one decoded JSON value. That is about its size in memory.
const nodeBytes = 48

// json implements json(…). It reads strict JSON (RFC 8259) in valid UTF-8, with nothing after the
// value. Integers stay exact. If a key is repeated, the last one counts.
func (r *run) json(v any) (any, error) {
	s, err := r.asText("json", v)
	if err != nil {
		return nil, err
	}
	if r.jsonText != "" && s == r.jsonText {
		return r.jsonValue, nil
	}
	if !utf8.ValidString(s) {
		return nil, errors.New("json(…): not valid UTF-8")
	}
	jr := jsonReader{s: s, run: r}
	value, err := jr.document()
	if err != nil {
		return nil, err
	}
	r.jsonText, r.jsonValue = s, value
	return value, nil
}

type jsonReader struct {
	s     string
	pos   int
	depth int
	run   *run
}

func (jr *jsonReader) document() (any, error) {
	v, err := jr.value()
	if err != nil {
		return nil, err
	}
	if jr.space(); jr.pos < len(jr.s) {
		return nil, jr.wrong("something after the end")
	}
	return v, nil
}

func (jr *jsonReader) wrong(what string) error {
	return fmt.Errorf("json(…): %s at byte %d", what, jr.pos)
}

func (jr *jsonReader) space() {
	for jr.pos < len(jr.s) {
		switch jr.s[jr.pos] {
		case ' ', '\t', '\n', '\r':
			jr.pos++
		default:
			return
		}
	}
}

// next skips white space and returns the next byte, or 0 at the end.
func (jr *jsonReader) next() byte {
	if jr.space(); jr.pos < len(jr.s) {
		return jr.s[jr.pos]
	}
	return 0
}

func (jr *jsonReader) value() (any, error) {
	if err := jr.run.payBytes(nodeBytes); err != nil {
		return nil, err
	}
	if jr.depth == maxDepth {
		return nil, jr.wrong("nested too deep")
	}
	switch c := jr.next(); {
	case c == '{':
		jr.depth++
		defer func() { jr.depth-- }()
		return jr.object()
	case c == '[':
		jr.depth++
		defer func() { jr.depth-- }()
		return jr.array()
	case c == '"':
		return jr.text()
	case c == '-' || c >= '0' && c <= '9':
		return jr.number()
	case c == 0 && jr.pos == len(jr.s):
		return nil, jr.wrong("an end too early")
	}
	switch {
	case jr.word("true"):
		return true, nil
	case jr.word("false"):
		return false, nil
	case jr.word("null"):
		return nil, nil
	}
	return nil, jr.wrong("no value")
}

func (jr *jsonReader) word(w string) bool {
	if !strings.HasPrefix(jr.s[jr.pos:], w) {
		return false
	}
	jr.pos += len(w)
	return true
}

func (jr *jsonReader) object() (any, error) {
	m := map[string]any{}
	jr.pos++
	if jr.next() == '}' {
		jr.pos++
		return m, nil
	}
	for {
		if jr.next() != '"' {
			return nil, jr.wrong("no key")
		}
		k, err := jr.text()
		if err != nil {
			return nil, err
		}
		if jr.next() != ':' {
			return nil, jr.wrong("no colon")
		}
		jr.pos++
		v, err := jr.value()
		if err != nil {
			return nil, err
		}
		m[k.(string)] = v
		end, err := jr.more('}')
		if err != nil || end {
			return m, err
		}
	}
}

func (jr *jsonReader) array() (any, error) {
	list := []any{}
	jr.pos++
	if jr.next() == ']' {
		jr.pos++
		return list, nil
	}
	for {
		v, err := jr.value()
		if err != nil {
			return nil, err
		}
		list = append(list, v)
		end, err := jr.more(']')
		if err != nil || end {
			return list, err
		}
	}
}

// more reads a comma or the closing bracket.
func (jr *jsonReader) more(closing byte) (end bool, err error) {
	switch jr.next() {
	case closing:
		jr.pos++
		return true, nil
	case ',':
		jr.pos++
		return false, nil
	}
	return false, jr.wrong("no comma or " + string(closing))
}

func (jr *jsonReader) number() (any, error) {
	start, whole := jr.pos, true
	digits := func() bool {
		at := jr.pos
		for jr.pos < len(jr.s) && jr.s[jr.pos] >= '0' && jr.s[jr.pos] <= '9' {
			jr.pos++
		}
		return jr.pos > at
	}
	at := func(set string) bool { return jr.pos < len(jr.s) && strings.IndexByte(set, jr.s[jr.pos]) >= 0 }
	if at("-") {
		jr.pos++
	}
	if at("0") {
		jr.pos++
	} else if !digits() {
		return nil, jr.wrong("no digit")
	}
	if at(".") {
		jr.pos++
		if whole = false; !digits() {
			return nil, jr.wrong("no digit")
		}
	}
	if at("eE") {
		jr.pos++
		if at("+-") {
			jr.pos++
		}
		if whole = false; !digits() {
			return nil, jr.wrong("no digit")
		}
	}
	lit := jr.s[start:jr.pos]
	if whole {
		if n, err := strconv.Atoi(lit); err == nil && lit != "-0" {
			return n, nil
		} else if lit != "-0" {
			return bigInt(lit), nil
		}
	}
	f, err := strconv.ParseFloat(lit, 64)
	if err != nil {
		return nil, jr.wrong("a number out of range")
	}
	return f, nil
}

func (jr *jsonReader) text() (any, error) {
	jr.pos++
	start := jr.pos
	for jr.pos < len(jr.s) {
		switch c := jr.s[jr.pos]; {
		case c == '"':
			s := jr.s[start:jr.pos]
			jr.pos++
			return s, nil
		case c == '\\':
			return jr.escaped(start)
		case c < 0x20:
			return nil, jr.wrong("a control character in text")
		}
		jr.pos++
	}
	return nil, jr.wrong("text without an end")
}

// escaped reads the rest of a string from its first backslash on.
func (jr *jsonReader) escaped(start int) (any, error) {
	b := []byte(jr.s[start:jr.pos])
	for jr.pos < len(jr.s) {
		c := jr.s[jr.pos]
		jr.pos++
		switch {
		case c == '"':
			return string(b), jr.run.payBytes(len(b))
		case c < 0x20:
			return nil, jr.wrong("a control character in text")
		case c != '\\':
			b = append(b, c)
			continue
		}
		if jr.pos == len(jr.s) {
			break
		}
		c = jr.s[jr.pos]
		jr.pos++
		if c == 'u' {
			r, err := jr.unicode()
			if err != nil {
				return nil, err
			}
			b = utf8.AppendRune(b, r)
			continue
		}
		i := strings.IndexByte(`"\/bfnrt`, c)
		if i < 0 {
			return nil, jr.wrong("an unknown escape")
		}
		b = append(b, "\"\\/\b\f\n\r\t"[i])
	}
	return nil, jr.wrong("text without an end")
}

// unicode reads the four digits after \u. If they are half of a surrogate pair, it reads the
// second escape too. A lone half is no character and is refused.
func (jr *jsonReader) unicode() (rune, error) {
	hex := func() (rune, error) {
		if jr.pos+4 > len(jr.s) {
			return 0, jr.wrong("an escape without an end")
		}
		n, err := strconv.ParseUint(jr.s[jr.pos:jr.pos+4], 16, 16)
		if err != nil {
			return 0, jr.wrong("an escape that is no number")
		}
		jr.pos += 4
		return rune(n), nil
	}
	r, err := hex()
	if err != nil || !utf16.IsSurrogate(r) {
		return r, err
	}
	if !strings.HasPrefix(jr.s[jr.pos:], `\u`) {
		return 0, jr.wrong("half a character")
	}
	jr.pos += 2
	low, err := hex()
	if err != nil {
		return 0, err
	}
	if r = utf16.DecodeRune(r, low); r == utf8.RuneError {
		return 0, jr.wrong("half a character")
	}
	return r, nil
}
