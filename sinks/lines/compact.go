package lines

import (
	"fmt"
	"unicode/utf8"

	"forebay/internal/typed/jsonscan"
)

// maxDepth bounds the nesting of a JSON document, as encoding/json does.
const maxDepth = 10_000

// appendCompact appends one JSON document (RFC 8259, valid UTF-8) without the white space between
// its tokens. Strings and numbers stay as they are, byte for byte.
func appendCompact(dst, src []byte) ([]byte, error) {
	if at := invalidUTF8(src); at >= 0 {
		return nil, fmt.Errorf("%w at byte %d", ErrNotUTF8, at)
	}
	out, at, ok := compact(dst, src)
	if !ok {
		return nil, fmt.Errorf("%w: syntax error at byte %d", ErrNotJSON, at)
	}
	return out, nil
}

// compact is appendCompact for valid UTF-8. If src is not valid JSON, it returns the offset of the
// wrong byte. It allocates no error, because keys that are plain text fail here for every record.
func compact(dst, src []byte) (out []byte, at int, ok bool) {
	if jsonscan.IsCompact(src) {
		return append(dst, src...), 0, true
	}
	c := compactor{dst: dst, src: src}
	c.space()
	ok = c.value(0)
	c.space()
	if !ok || c.pos != len(c.src) {
		return nil, c.pos, false
	}
	return append(c.dst, c.src[c.copied:]...), 0, true
}

func invalidUTF8(b []byte) int {
	if utf8.Valid(b) {
		return -1
	}
	for i := 0; i < len(b); {
		r, size := utf8.DecodeRune(b[i:])
		if r == utf8.RuneError && size == 1 {
			return i
		}
		i += size
	}
	return -1
}

// compactor parses src by recursive descent. Each method reports whether its element is at pos,
// and moves past it. The bytes before copied are already in dst, or were white space.
type compactor struct {
	dst, src    []byte
	pos, copied int
}

// space skips white space and leaves it out of dst.
func (c *compactor) space() {
	start := c.pos
	for b := c.peek(); b == ' ' || b == '\t' || b == '\n' || b == '\r'; b = c.peek() {
		c.pos++
	}
	if c.pos > start {
		c.dst = append(c.dst, c.src[c.copied:start]...)
		c.copied = c.pos
	}
}

func (c *compactor) peek() byte {
	if c.pos < len(c.src) {
		return c.src[c.pos]
	}
	return 0
}

func (c *compactor) value(depth int) bool {
	switch c.peek() {
	case '{':
		return depth < maxDepth && c.list('}', depth, c.member)
	case '[':
		return depth < maxDepth && c.list(']', depth, c.value)
	case '"':
		return c.text()
	case 't':
		return c.word("true")
	case 'f':
		return c.word("false")
	case 'n':
		return c.word("null")
	}
	return c.number()
}

// list parses an opening bracket, items between commas, and the closing bracket.
func (c *compactor) list(closing byte, depth int, item func(depth int) bool) bool {
	c.pos++
	c.space()
	if c.peek() == closing {
		c.pos++
		return true
	}
	for {
		if !item(depth + 1) {
			return false
		}
		c.space()
		switch c.peek() {
		case closing:
			c.pos++
			return true
		case ',':
			c.pos++
			c.space()
		default:
			return false
		}
	}
}

func (c *compactor) member(depth int) bool {
	if c.peek() != '"' || !c.text() {
		return false
	}
	c.space()
	if c.peek() != ':' {
		return false
	}
	c.pos++
	c.space()
	return c.value(depth)
}

func (c *compactor) text() bool {
	c.pos++
	for {
		special := specialBytes(wordAt(c.src, c.pos))
		if special == 0 {
			c.pos += 8
			continue
		}
		c.pos += firstByte(special)
		switch b := c.peek(); {
		case b == '"':
			c.pos++
			return true
		case b == '\\':
			n := escapeLen(c.src[c.pos:])
			if n == 0 {
				return false
			}
			c.pos += n
		case b < ' ': // a control character, or the end of src
			return false
		default:
			for c.peek() >= utf8.RuneSelf {
				c.pos++
			}
		}
	}
}

// escapeLen returns the length of the escape at the start of b, or 0 if it is invalid.
func escapeLen(b []byte) int {
	if len(b) < 2 {
		return 0
	}
	switch b[1] {
	case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
		return 2
	case 'u':
		if len(b) < 6 {
			return 0
		}
		for _, h := range b[2:6] {
			if !isDigit(h) && (h|0x20 < 'a' || h|0x20 > 'f') {
				return 0
			}
		}
		return 6
	}
	return 0
}

func (c *compactor) word(w string) bool {
	if len(c.src)-c.pos < len(w) || string(c.src[c.pos:c.pos+len(w)]) != w {
		return false
	}
	c.pos += len(w)
	return true
}

func (c *compactor) number() bool {
	if c.peek() == '-' {
		c.pos++
	}
	if c.peek() == '0' {
		c.pos++
	} else if !c.digits() {
		return false
	}
	if c.peek() == '.' {
		c.pos++
		if !c.digits() {
			return false
		}
	}
	if b := c.peek(); b == 'e' || b == 'E' {
		c.pos++
		if b := c.peek(); b == '+' || b == '-' {
			c.pos++
		}
		if !c.digits() {
			return false
		}
	}
	return true
}

func (c *compactor) digits() bool {
	start := c.pos
	for isDigit(c.peek()) {
		c.pos++
	}
	return c.pos > start
}

func isDigit(b byte) bool { return b >= '0' && b <= '9' }
