package jsonscan

import (
	"encoding/binary"
	"math/bits"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"forebay/internal/typed"
)

func (s *Scanner) number(doc []byte, start int, v *typed.Value) int {
	first := start
	if doc[start] == '-' {
		first++
	}
	at, n := first, uint64(0)
	if is(doc, at, '0') {
		at++
	} else {
		if at+8 <= len(doc) {
			var count int
			n, count = leadingDigits(binary.LittleEndian.Uint64(doc[at:]))
			at += count
		}
		for ; at < len(doc) && doc[at]-'0' <= 9; at++ {
			n = 10*n + uint64(doc[at]-'0')
		}
	}
	if at == first {
		return s.wrong("expected a digit", at)
	}
	whole := at
	if is(doc, at, '.') {
		at = s.digits(doc, at+1)
	}
	if is(doc, at, 'e') || is(doc, at, 'E') {
		at++
		if is(doc, at, '+') || is(doc, at, '-') {
			at++
		}
		at = s.digits(doc, at)
	}
	const safeDigits = 19 // more may have wrapped n
	switch small := at == whole && whole-first <= safeDigits; {
	case small && first == start && n < 1<<63:
		v.Class, v.Int = typed.Int, int64(n)
	case small && first > start && n != 0 && n <= 1<<63:
		v.Class, v.Int = typed.Int, int64(-n)
	case at >= 0:
		v.Class, v.Checked, v.Bytes = typed.Decimal, true, doc[start:at:at]
	}
	return at
}

// leadingDigits returns the number with which eight bytes of text begin, and the count of its digits. A loop
// over the bytes would end at a place that the processor cannot predict.
func leadingDigits(text uint64) (n uint64, count int) {
	const ones = 0x0101010101010101
	// Each digit becomes its value. Any other byte then has its high bit, or gains it by the addition.
	n = text ^ ones*'0'
	count = bits.TrailingZeros64((n|(n+ones*(0x80-10)))&(ones*0x80)) >> 3
	// The shift adds leading zeros. Each later step joins the neighboring groups of digits.
	n <<= uint(64 - 8*count)
	n = (n * (10<<8 + 1)) >> 8 & 0x00ff00ff00ff00ff
	n = (n * (100<<16 + 1)) >> 16 & 0x0000ffff0000ffff
	return (n * (10_000<<32 + 1)) >> 32, count
}

func digitsEnd(doc []byte, at int) int {
	for uint(at) < uint(len(doc)) && doc[at]-'0' <= 9 {
		at++
	}
	return at
}

func (s *Scanner) digits(doc []byte, start int) int {
	at := digitsEnd(doc, start)
	if at == start {
		return s.wrong("expected a digit", at)
	}
	return at
}

// plainEnd finds the next quote, backslash or control character, eight bytes at a step. It may stop
// early in the document's last seven bytes. It is small enough to be inlined.
func plainEnd(doc []byte, at int) int {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	for ; at+8 <= len(doc); at += 8 {
		// A subtraction sets the high bit of the first such byte. Flipping one bit puts the quote
		// right behind the control characters.
		w := binary.LittleEndian.Uint64(doc[at : at+8])
		if found := (((w ^ ones*2) - ones*0x21) | ((w ^ ones*'\\') - ones)) &^ w & highs; found != 0 {
			return at + bits.TrailingZeros64(found)>>3
		}
	}
	return at
}

// text reads a string from after its first quote. It is known to be plain from start up to at.
func (s *Scanner) text(doc []byte, start, at int) ([]byte, int) {
	for ; at < len(doc); at++ {
		if c := doc[at]; c == '"' {
			return doc[start:at:at], at + 1
		} else if c == '\\' || c < ' ' {
			break
		}
	}
	return s.escaped(doc, start, at)
}

// escaped reads the rest of a string that is plain from start up to at.
func (s *Scanner) escaped(doc []byte, start, at int) ([]byte, int) {
	b := append(s.texts, doc[start:at]...)
	for at >= 0 && at < len(doc) {
		switch c := doc[at]; {
		case c == '"':
			start, s.texts = len(s.texts), b
			return b[start:len(b):len(b)], at + 1
		case c < ' ':
			at = s.wrong("unescaped control character in string", at)
		case c != '\\' || at+1 == len(doc):
			b, at = append(b, c), at+1
		case doc[at+1] == 'u':
			var r rune
			r, at = s.unicode(doc, at+2)
			b = utf8.AppendRune(b, r)
		default:
			i := strings.IndexByte(`"\/bfnrt`, doc[at+1])
			at += 2
			if i < 0 {
				return nil, s.wrong("invalid escape sequence", at)
			}
			b = append(b, "\"\\/\b\f\n\r\t"[i])
		}
	}
	if at >= 0 {
		at = s.wrong("unterminated string", at)
	}
	return nil, at
}

// unicode reads the four digits after \u. If they are half of a surrogate pair, it reads the
// second escape too. A lone half is no character.
func (s *Scanner) unicode(doc []byte, at int) (rune, int) {
	r, at := s.hex(doc, at)
	if at < 0 || !utf16.IsSurrogate(r) {
		return r, at
	}
	if is(doc, at, '\\') && is(doc, at+1, 'u') {
		var low rune
		low, at = s.hex(doc, at+2)
		if r = utf16.DecodeRune(r, low); at < 0 || r != utf8.RuneError {
			return r, at
		}
	}
	return 0, s.wrong("unpaired UTF-16 surrogate", at)
}

func (s *Scanner) hex(doc []byte, at int) (rune, int) {
	if at+4 > len(doc) {
		return 0, s.wrong("incomplete Unicode escape", at)
	}
	n, err := strconv.ParseUint(string(doc[at:at+4]), 16, 16)
	if err != nil {
		return 0, s.wrong("invalid Unicode escape", at)
	}
	return rune(n), at + 4
}
