// Package numerals parses numbers that are written with regional separators, such as 1.500,25. The
// HTTP receiver and the mappings both use it, so that they interpret a CSV file in the same way.
package numerals

import (
	"bytes"
	"errors"
	"slices"
)

// groupDigits is the number of digits after each thousands separator.
const groupDigits = 3

// Format names the separators of a number. Thousands is "" if digits are never grouped.
type Format struct{ Decimal, Thousands string }

// CheckDecimal returns an error unless Decimal is a supported separator.
func (f Format) CheckDecimal() error {
	if f.Decimal != "." && f.Decimal != "," {
		return errors.New(`the decimal separator must be "." or ","`)
	}
	return nil
}

// CheckThousands returns an error unless Thousands is a supported separator, or is empty.
func (f Format) CheckThousands() error {
	switch {
	case !slices.Contains([]string{"", ".", ",", " ", "'"}, f.Thousands):
		return errors.New(`the thousands separator must be ".", ",", " " or "'"`)
	case f.Thousands != "" && f.Thousands == f.Decimal:
		return errors.New("the thousands separator must differ from the decimal separator")
	}
	return nil
}

// Append appends text with a decimal point and without thousands separators. It keeps every digit,
// the sign and the exponent. If text is not a number in this format, Append returns dst and false.
func (f Format) Append(dst, text []byte) ([]byte, bool) {
	sign, rest := cutSign(text)
	whole, rest := cutDigits(rest)
	out := append(append(dst, sign...), whole...)
	mayBeGrouped := len(whole) > 0 && len(whole) <= groupDigits && whole[0] != '0'
	for mayBeGrouped {
		after, found := f.cutThousands(rest)
		group, after := cutDigits(after)
		if !found || len(group) != groupDigits {
			break
		}
		out, rest = append(out, group...), after
	}
	var fraction []byte
	if after, found := bytes.CutPrefix(rest, []byte(f.Decimal)); found {
		fraction, rest = cutDigits(after)
		out = append(append(out, '.'), fraction...)
		if len(fraction) == 0 {
			return dst, false
		}
	}
	if len(whole)+len(fraction) == 0 || (len(rest) > 0 && !isExponent(rest)) {
		return dst, false
	}
	return append(out, rest...), true
}

// cutThousands also accepts the typographic forms of a separator, which spreadsheets write.
func (f Format) cutThousands(text []byte) (rest []byte, found bool) {
	spellings := []string{f.Thousands}
	switch f.Thousands {
	case "":
		return text, false
	case " ":
		spellings = []string{" ", "\u00a0", "\u202f"}
	case "'":
		spellings = []string{"'", "\u2019"}
	}
	for _, spelling := range spellings {
		if rest, found = bytes.CutPrefix(text, []byte(spelling)); found {
			break
		}
	}
	return rest, found
}

// Shape is what a text reveals about the decimal separator of its file.
type Shape int

// The shapes of a text.
const (
	// Neutral is a whole number without separators, or text with other characters.
	Neutral Shape = iota
	// Ambiguous is a number such as 1.500, whose point may be either separator.
	Ambiguous
	// DecimalPoint is a number such as 19.90 or 0.125, whose point cannot separate thousands.
	DecimalPoint
	// DecimalComma is a number such as 1,50 or 1.500,25, whose comma cannot separate thousands.
	DecimalComma
	// Separated is any other run of digits, points and commas, such as 1,500 or 10.0.0.1.
	Separated
)

// ShapeOf classifies a text.
func ShapeOf(text []byte) Shape {
	_, unsigned := cutSign(text)
	whole, rest := cutDigits(unsigned)
	if len(rest) == 0 || (rest[0] != '.' && rest[0] != ',') {
		return Neutral
	}
	fraction, after := cutDigits(rest[1:])
	single := len(fraction) > 0 && (len(after) == 0 || isExponent(after))
	mayBeGroup := len(after) == 0 && len(fraction) == groupDigits && len(whole) > 0 && len(whole) <= groupDigits && whole[0] != '0'
	switch {
	case single && rest[0] == '.' && mayBeGroup:
		return Ambiguous
	case single && rest[0] == '.':
		return DecimalPoint
	case single && !mayBeGroup:
		return DecimalComma
	case len(fraction) == 0 || len(bytes.Trim(after, "0123456789.,")) > 0:
		return Neutral
	case rest[0] == '.' && bytes.IndexByte(after, ',') >= 0:
		return DecimalComma
	}
	return Separated
}

func cutSign(text []byte) (sign, rest []byte) {
	if len(text) > 0 && (text[0] == '-' || text[0] == '+') {
		return text[:1], text[1:]
	}
	return nil, text
}

func cutDigits(text []byte) (digits, rest []byte) {
	n := 0
	for n < len(text) && '0' <= text[n] && text[n] <= '9' {
		n++
	}
	return text[:n], text[n:]
}

// isExponent needs a text that is not empty.
func isExponent(text []byte) bool {
	_, unsigned := cutSign(text[1:])
	digits, rest := cutDigits(unsigned)
	return (text[0] == 'e' || text[0] == 'E') && len(digits) > 0 && len(rest) == 0
}
