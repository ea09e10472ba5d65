// Package jsonscan parses one level of a JSON document into typed values, in a single pass and
// without building maps. It accepts only strict JSON (RFC 8259) in valid UTF-8, and also validates
// the nested levels.
// An integer that fits in 64 bits becomes an Int, and any other number becomes a Decimal that
// preserves the document's digits. A list or an object becomes a JSON value that preserves the
// document's text.
package jsonscan

import (
	"errors"
	"fmt"
	"unicode/utf8"

	"forebay/internal/typed"
)

const (
	// MaxDepth is how many lists and objects a document may have within each other.
	MaxDepth = 512
	// MaxMembers bounds the fields or elements that one call returns.
	MaxMembers = 500_000
	// keepBytes bounds the memory that a Scanner keeps after Reset.
	keepBytes = 1 << 20
)

// Errors about a whole document. No error quotes the document.
var (
	ErrNoObject = errors.New("the document is not an object")
	ErrNoList   = errors.New("the document is not a list")
	ErrTooMany  = fmt.Errorf("more than %d fields or elements", MaxMembers)
	errNotUTF8  = errors.New("not valid UTF-8")
)

// Scanner reads documents. Its results point into the document or into the Scanner, and are valid
// until Reset. The zero value is ready for one goroutine.
//
// Its own methods take a position and return the next one, or -1 after they have set err.
type Scanner struct {
	// texts holds the strings that had escapes.
	texts []byte
	err   error
	// visitor is set by Walk.
	visitor Visitor
}

// Reset lets the Scanner use its memory again.
func (s *Scanner) Reset() {
	if s.texts = s.texts[:0]; cap(s.texts) > keepBytes {
		s.texts = nil
	}
}

// Object appends the fields of an object to dst, in order and with repeats.
func (s *Scanner) Object(dst []typed.Field, doc []byte) ([]typed.Field, error) {
	at, err := s.begin(doc, '{', ErrNoObject)
	if err == nil {
		err = s.end(doc, s.object(doc, at, 1, &dst))
	}
	return dst, err
}

// Members is Object for a value of class JSON. It does not validate the UTF-8 of a checked value again.
func (s *Scanner) Members(dst []typed.Field, v *typed.Value) ([]typed.Field, error) {
	if !v.Checked || !is(v.Bytes, 0, '{') {
		return s.Object(dst, v.Bytes)
	}
	err := s.end(v.Bytes, s.object(v.Bytes, 0, 1, &dst))
	return dst, err
}

// List appends the elements of a list to dst.
func (s *Scanner) List(dst []typed.Value, doc []byte) ([]typed.Value, error) {
	at, err := s.begin(doc, '[', ErrNoList)
	if err == nil {
		err = s.end(doc, s.list(doc, at, 1, &dst))
	}
	return dst, err
}

// Value reads any document as one value.
func (s *Scanner) Value(doc []byte) (v typed.Value, err error) {
	if !utf8.Valid(doc) {
		return v, errNotUTF8
	}
	err = s.end(doc, s.value(doc, space(doc, 0), 0, &v))
	return v, err
}

// begin finds the opening bracket. A valid document without it gives the error other.
func (s *Scanner) begin(doc []byte, bracket byte, other error) (int, error) {
	if at := space(doc, 0); is(doc, at, bracket) && utf8.Valid(doc) {
		return at, nil
	}
	if _, err := s.Value(doc); err != nil {
		return 0, err
	}
	return 0, other
}

func (s *Scanner) end(doc []byte, at int) error {
	if at >= 0 {
		if at = space(doc, at); at == len(doc) {
			return nil
		}
		s.wrong("unexpected data after the end of the document", at)
	}
	return s.err
}

func (s *Scanner) wrong(what string, at int) int {
	s.err = fmt.Errorf("%s at byte %d", what, at)
	return -1
}

func is(doc []byte, at int, c byte) bool { return uint(at) < uint(len(doc)) && doc[at] == c }

func space(doc []byte, at int) int {
	for uint(at) < uint(len(doc)) && doc[at] <= ' ' && (doc[at] == ' ' || doc[at] == '\n' || doc[at] == '\t' || doc[at] == '\r') {
		at++
	}
	return at
}

// object reads an object from its bracket on. With a nil dst it only checks it.
func (s *Scanner) object(doc []byte, at, depth int, dst *[]typed.Field) int {
	if at = space(doc, at+1); is(doc, at, '}') {
		return at + 1
	}
	var unwanted typed.Field
	for n := 0; dst == nil || n < MaxMembers; n++ {
		f := &unwanted
		if dst != nil {
			*dst = append(*dst, typed.Field{})
			f = &(*dst)[len(*dst)-1]
		}
		if !is(doc, at, '"') {
			return s.wrong("expected an object key", at)
		}
		if end := plainEnd(doc, at+1); is(doc, end, '"') {
			f.Name, at = doc[at+1:end:end], end+1
		} else if f.Name, at = s.text(doc, at+1, end); at < 0 {
			return at
		}
		if at = space(doc, at); !is(doc, at, ':') {
			return s.wrong("expected a colon", at)
		}
		if at = s.value(doc, space(doc, at+1), depth, &f.Value); at < 0 {
			return at
		}
		if s.visitor != nil && !s.visit(f.Name, &f.Value, depth) {
			return -1
		}
		switch at = space(doc, at); {
		case is(doc, at, ','):
			at = space(doc, at+1)
		case is(doc, at, '}'):
			return at + 1
		default:
			return s.wrong("expected a comma or }", at)
		}
	}
	s.err = ErrTooMany
	return -1
}

// list reads a list from its bracket on. With a nil dst it only checks it.
func (s *Scanner) list(doc []byte, at, depth int, dst *[]typed.Value) int {
	if at = space(doc, at+1); is(doc, at, ']') {
		return at + 1
	}
	for n := 0; dst == nil || n < MaxMembers; n++ {
		var v typed.Value
		if at = s.value(doc, at, depth, &v); at < 0 {
			return at
		}
		if dst != nil {
			*dst = append(*dst, v)
		} else if s.visitor != nil && !s.visit(nil, &v, depth) {
			return -1
		}
		switch at = space(doc, at); {
		case is(doc, at, ','):
			at = space(doc, at+1)
		case is(doc, at, ']'):
			return at + 1
		default:
			return s.wrong("expected a comma or ]", at)
		}
	}
	s.err = ErrTooMany
	return -1
}

var tooDeep = fmt.Sprintf("nested more than %d levels deep", MaxDepth)

// value fills v, which is zero.
func (s *Scanner) value(doc []byte, at, depth int, v *typed.Value) (end int) {
	if at == len(doc) {
		return s.wrong("unexpected end of input", at)
	}
	switch c, rest := doc[at], doc[at:]; {
	case c == '"':
		v.Class, v.Checked = typed.Text, true
		if end = plainEnd(doc, at+1); is(doc, end, '"') {
			v.Bytes = doc[at+1 : end : end]
			return end + 1
		}
		v.Bytes, end = s.text(doc, at+1, end)
		return end
	case c-'0' <= 9 || c == '-':
		return s.number(doc, at, v)
	case c == '{' || c == '[':
		end = s.nested(doc, at, depth)
	case len(rest) >= 4 && string(rest[:4]) == "true":
		v.Class, v.Int = typed.Bool, 1
		return at + 4
	case len(rest) >= 5 && string(rest[:5]) == "false":
		v.Class = typed.Bool
		return at + 5
	case len(rest) >= 4 && string(rest[:4]) == "null":
		return at + 4
	default:
		return s.wrong("expected a value", at)
	}
	if end >= 0 {
		v.Class, v.Checked, v.Bytes = typed.JSON, true, doc[at:end:end]
	}
	return end
}

// nested checks a list or an object. Only the outer levels are skimmed, because a failure would
// repeat at each level.
func (s *Scanner) nested(doc []byte, at, depth int) int {
	if depth == MaxDepth {
		return s.wrong(tooDeep, at)
	}
	if depth <= 1 && s.visitor == nil {
		if end := skim(doc, at, true); end >= 0 {
			return end
		}
	}
	if doc[at] == '{' {
		return s.object(doc, at, depth+1, nil)
	}
	return s.list(doc, at, depth+1, nil)
}
