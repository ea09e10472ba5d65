package parquet

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks/internal/envelope"
)

// maxExactInteger is the magnitude up to which a Double holds every integer.
const maxExactInteger = 1 << 53

func exceedsDouble(n int64) bool { return n > maxExactInteger || n < -maxExactInteger }

// speller writes packed cells as text. A value has the same text in every type that a [Union] may
// choose for it: 5 is "5" as an Int64, a Decimal, a Double and a String. So the text can move a
// value into a wider column, and lets an audit compare columns of different types.
//
// Each method takes the column of the cell, and the wider one that the text is for, or nil.
type speller struct {
	text []byte
	// rounds is true once an integer has met a Double that may not hold it.
	rounds  bool
	scanner jsonscan.Scanner
}

// plain appends the text of a cell that is not nil. Text and bytes are not quoted, and a nested
// value is JSON.
func (w *speller) plain(packed []byte, from, to *column) (rest []byte) {
	if from.nested() {
		return w.document(packed, from, nil)
	}
	stored, rest := from.cutPlain(packed[1:])
	switch v := from.content(stored); from.Type {
	case String, Bytes, Fixed:
		w.text = append(w.text, v...)
	case JSON:
		w.scanner.Reset()
		if document := bytes.TrimSpace(v); bytes.HasPrefix(document, []byte{'"'}) {
			if read, err := w.scanner.Value(document); err == nil {
				v = read.Bytes
			}
		}
		w.text = append(w.text, v...)
	case Decimal:
		if w.text = from.showValue(w.text, v); from.Places > 0 {
			w.text = bytes.TrimSuffix(bytes.TrimRight(w.text, "0"), []byte{'.'})
		}
	case Double:
		form := byte('g')
		if f := floatOf(v); f == math.Trunc(f) && math.Abs(f) <= maxExactInteger {
			form = 'f'
		}
		w.text = strconv.AppendFloat(w.text, floatOf(v), form, -1, 64)
	case Int64:
		w.rounds = w.rounds || (to != nil && to.Type == Double && exceedsDouble(integerOf(v)))
		w.text = strconv.AppendInt(w.text, integerOf(v), 10)
	default:
		w.text = from.showValue(w.text, v)
	}
	return rest
}

// document appends any cell as JSON, with bytes in base64.
func (w *speller) document(packed []byte, from, to *column) (rest []byte) {
	switch {
	case packed[0] == cellNull:
		w.text = append(w.text, "null"...)
		return packed[from.leafCount:]
	case !from.nested() || (to != nil && !to.nested()):
		return w.leaf(packed, from, to)
	case from.Type == Struct:
		w.text, rest = append(w.text, '{'), packed[1:]
		for i := range from.parts {
			member := &from.parts[i]
			w.text = envelope.AppendName(w.text, typed.OfText(member.Name).Bytes)
			rest = w.document(rest, member, to.part(member.Name))
		}
		w.text = append(w.text, '}')
		return rest
	}
	return w.entries(packed, from, to)
}

// entries appends a List or a Map.
func (w *speller) entries(packed []byte, from, to *column) (rest []byte) {
	brackets, value := "[]", &from.parts[len(from.parts)-1]
	if from.Type == Map {
		brackets = "{}"
	}
	count, rest := from.cutCount(packed)
	w.text = append(w.text, brackets[0])
	for i := range count {
		if i > 0 {
			w.text = append(w.text, ',')
		}
		if from.Type == Map {
			start := len(w.text)
			rest = w.plain(rest, &from.parts[0], nil)
			w.quote(start, typed.Text)
			w.text = append(w.text, ':')
		}
		rest = w.document(rest, value, to.part(value.Name))
	}
	w.text = append(w.text, brackets[1])
	return rest
}

// leaf appends a part of a document that is stored as a single value.
func (w *speller) leaf(packed []byte, from, to *column) (rest []byte) {
	if to == nil {
		to = from
	}
	if to.Type == JSON {
		stored, rest := from.cutPlain(packed[1:])
		w.text = append(w.text, from.content(stored)...)
		return rest
	}
	start := len(w.text)
	rest = w.plain(packed, from, to)
	switch to.Type {
	case Boolean, Int32, Int64, Uint64, Decimal:
	case Bytes, Fixed:
		w.quote(start, typed.Bytes)
	case Float, Double:
		if last := w.text[len(w.text)-1]; last < '0' || last > '9' { // NaN or Inf
			w.quote(start, typed.Text)
		}
	default:
		w.quote(start, typed.Text)
	}
	return rest
}

// quote turns the text from start on into a string of JSON. The class Bytes gives base64.
func (w *speller) quote(start int, class typed.Class) {
	end := len(w.text)
	w.text = envelope.AppendJSON(w.text, &typed.Value{Class: class, Bytes: w.text[start:end]})
	w.text = append(w.text[:start], w.text[end:]...)
}

// part returns the part of a name. Nil has only nil parts.
func (c *column) part(name string) *column {
	if c == nil {
		return nil
	}
	return &c.parts[slices.IndexFunc(c.Fields, func(f Field) bool { return f.Name == name })]
}
