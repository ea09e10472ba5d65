package lines

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
	"unicode/utf8"

	"forebay/internal/record"
)

const hexDigits = "0123456789abcdef"

// The lowest and the highest bit of each byte in a word.
const (
	ones  = 0x0101010101010101
	highs = 0x80 * ones
)

// appendString appends s as a JSON string. After appendPrintable it copies eight more bytes. If one
// of them needs an escape or is not ASCII, it discards the copy from that byte on.
func appendString(dst, s []byte) ([]byte, error) {
	if len(s) >= record.LargeBytes { // growing step by step would leave several times as much garbage
		dst = slices.Grow(dst, len(s)+len(s)/8)
	}
	dst = append(dst, '"')
	for i := 0; i < len(s); {
		// Where other characters are frequent, as in German, the call would cost more than it saves.
		if len(s)-i >= 16 && printable(wordAt(s, i)) && printable(wordAt(s, i+8)) {
			dst, i = appendPrintable(dst, s, i)
		}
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
		if c := byte(word >> (8 * plain)); c == '"' || c == '\\' {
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

// appendPrintable appends words of printable ASCII from i on, while dst has capacity, and returns
// where it has stopped. It escapes all quotes of a word at once, because JSON has one in most words.
func appendPrintable(dst, s []byte, i int) ([]byte, int) {
	const lows, places = 0x7f * ones, 0x0706050403020100
	n, room := len(dst), dst[:cap(dst)]
	written, read := escapeVectors(room[n:], s[i:])
	n, i = n+written, i+read
	for ; i+8 <= len(s) && n+256 <= len(room); i += 8 {
		// An array of 256 takes any byte as its index, without a check.
		in, out := (*[8]byte)(s[i:i+8]), (*[256]byte)(room[n:n+256])
		word := binary.LittleEndian.Uint64(in[:])
		if !printable(word) {
			break
		}
		// Adding lows sets the high bit of every ASCII byte but zero.
		escaped := highs &^ (((word ^ '"'*ones) + lows) & ((word ^ '\\'*ones) + lows))
		if escaped == 0 {
			*(*[8]byte)(out[:]) = *in
			n += 8
			continue
		}
		// The product counts the escapes up to each byte. Backslashes remain in the gaps.
		at := (escaped>>7)*ones + places
		copy(out[:16], `\\\\\\\\\\\\\\\\`)
		out[byte(at)] = in[0]
		out[byte(at>>8)] = in[1]
		out[byte(at>>16)] = in[2]
		out[byte(at>>24)] = in[3]
		out[byte(at>>32)] = in[4]
		out[byte(at>>40)] = in[5]
		out[byte(at>>48)] = in[6]
		out[at>>56] = in[7]
		n += int(at>>56) + 1
	}
	return room[:n], i
}

// printable tells whether a word is ASCII without control characters.
func printable(word uint64) bool { return (word|(word-' '*ones))&highs == 0 }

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
