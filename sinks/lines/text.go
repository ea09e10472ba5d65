package lines

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"unicode/utf8"
)

const hexDigits = "0123456789abcdef"

// appendString appends s as a JSON string. It copies eight bytes at a time. If one of them needs
// an escape or is not ASCII, it discards the copy from that byte on.
func appendString(dst, s []byte) ([]byte, error) {
	dst = append(dst, '"')
	for i := 0; i < len(s); {
		word := wordAt(s, i)
		dst = binary.LittleEndian.AppendUint64(dst, word)
		special := specialBytes(word)
		if special == 0 {
			i += 8
			continue
		}
		plain := firstByte(special)
		dst = dst[:len(dst)-8+plain]
		i += plain
		if c := byte(word >> (8 * plain)); c == '"' || c == '\\' { // common when s is JSON
			dst = append(dst, '\\', c)
			i++
			continue
		}
		switch {
		case i == len(s):
		case s[i] < utf8.RuneSelf:
			dst = appendEscape(dst, s[i])
			i++
		default:
			var err error
			if dst, i, err = appendRunes(dst, s, i); err != nil {
				return nil, err
			}
		}
	}
	return append(dst, '"'), nil
}

// wordAt returns eight bytes of s from i on, in little-endian order. Bytes past the end are zero.
func wordAt(s []byte, i int) uint64 {
	if i+8 <= len(s) {
		return binary.LittleEndian.Uint64(s[i:])
	}
	word := uint64(0)
	for k := len(s) - 1; k >= i; k-- {
		word = word<<8 | uint64(s[k])
	}
	return word
}

// specialBytes sets the high bit of the first byte in word that needs an escape or is not ASCII.
// Later bytes may be marked falsely.
//
// Subtracting n sets the high bit of a byte that is less than n. Only such a byte borrows from the
// next one. See "Determine if a word has a byte less than n" at
// graphics.stanford.edu/~seander/bithacks.html.
func specialBytes(word uint64) uint64 {
	const (
		ones  = 0x0101010101010101
		highs = 0x80 * ones
	)
	controls := word - ' '*ones
	quotes := (word ^ '"'*ones) - ones
	backslashes := (word ^ '\\'*ones) - ones
	return (word | controls | quotes | backslashes) & highs
}

// firstByte returns the index of the first marked byte.
func firstByte(marks uint64) int { return bits.TrailingZeros64(marks) / 8 }

// appendRunes appends the run of non-ASCII characters that begins at i. It returns where the run
// ends.
func appendRunes(dst, s []byte, i int) ([]byte, int, error) {
	plain := i
	for i < len(s) && s[i] >= utf8.RuneSelf {
		r, size := utf8.DecodeRune(s[i:])
		switch {
		case r == utf8.RuneError && size == 1:
			return nil, 0, fmt.Errorf("%w at byte %d", ErrNotUTF8, i)
		case r == '\u2028' || r == '\u2029':
			dst = append(dst, s[plain:i]...)
			dst = append(dst, '\\', 'u', '2', '0', '2', hexDigits[r&0xF])
			plain = i + size
		}
		i += size
	}
	return append(dst, s[plain:i]...), i, nil
}

func appendEscape(dst []byte, c byte) []byte {
	switch c {
	case '\n':
		return append(dst, '\\', 'n')
	case '\r':
		return append(dst, '\\', 'r')
	case '\t':
		return append(dst, '\\', 't')
	}
	return append(dst, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&0xF])
}
