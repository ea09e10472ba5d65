package typed

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"unicode/utf8"
	"unsafe"

	"forebay/internal/base/advice"
)

// Convert gives a value the class of its column. It refuses a value that would change its meaning,
// such as a fraction for an Int. Servers would round or cut some of these silently. No error
// quotes the value, and after an error the value is of no use.
//
// There are three exceptions to the class. An unsigned number above int64 is a Decimal. NaN and
// the infinities are a Float in a Decimal type. A type of class Other gets Text.
//
// Convert allocates only to refuse, and to spell a value that has no bytes yet.
func Convert(t *Type, r *Rules, v *Value) error {
	if v.Connect {
		if err := v.fromConnect(t, r); err != nil {
			return err
		}
	}
	switch t.Class {
	case Bool:
		return v.toBool()
	case Int:
		return v.toInt(t, r)
	case Float:
		return v.toFloat(t, r)
	case Decimal:
		return v.toDecimal(t, r)
	case Time, Local, Date:
		return v.toTime(t, r)
	case Clock, Interval:
		return v.toSpan(t, r)
	case Bytes:
		return v.toBytes()
	case JSON:
		return v.toJSON(r)
	}
	return v.toText(t.Limit, r)
}

// view returns b as a string, for a call that does not keep it.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

func (v *Value) isString() bool { return v.Class == Text || v.Class == Bytes }

// IsNumber tells whether the class is Int, Float or Decimal.
func (v *Value) IsNumber() bool { return v.Class == Int || v.Class == Float || v.Class == Decimal }

// IsTemporal tells whether the class is Time, Local, Date, Clock or Interval.
func (c Class) IsTemporal() bool { return c == Time || (c >= Local && c <= Interval) }

// misfit returns the reason, unless the value is a list or an object, which has better advice.
func (v *Value) misfit(reason string) error {
	if v.Class == JSON {
		reason = "the value is a list or an object: use a JSON column, or select one element"
	}
	return errors.New(reason)
}

func (v *Value) toBool() error {
	if v.isString() {
		if b, err := strconv.ParseBool(view(v.Bytes)); err == nil {
			*v = OfBool(b)
		}
	}
	if v.Class != Bool && (v.Class != Int || (v.Int != 0 && v.Int != 1)) {
		return v.misfit("the value is neither true nor false")
	}
	v.Class = Bool
	return nil
}

func (v *Value) toBytes() error {
	if !v.isString() && v.Class != JSON {
		return errors.New("the value is neither bytes nor text: use string(…)")
	}
	v.Class, v.Checked = Bytes, false
	return nil
}

func (v *Value) toText(limit int, r *Rules) error {
	switch v.Class {
	case Text, JSON, Bytes:
		if (!v.Checked || v.Class == Bytes) && !utf8.Valid(v.Bytes) {
			return advice.New("the value is not valid UTF-8", "use a binary column")
		}
	case Decimal:
		if !r.Strict {
			v.Bytes = respell(v.Bytes)
		}
	default:
		v.spell()
	}
	v.Class, v.Checked = Text, true
	if limit > 0 && len(v.Bytes) > limit && utf8.RuneCount(v.Bytes) > limit {
		return fmt.Errorf("the text is longer than %d characters", limit)
	}
	return nil
}

// spell puts the value's text into its Bytes.
func (v *Value) spell() {
	var room [40]byte
	v.Bytes = bytes.Clone(v.AppendText(room[:0]))
}

func (v *Value) toJSON(r *Rules) error {
	if v.Class == JSON && v.Checked {
		return nil
	}
	if v.Class == Float && !finite(v.Float) {
		return errNonFinite
	}
	quoted := (v.Class == Text && r.Strict && r.text.JSON != TextIsDocument) || v.Class.IsTemporal()
	if err := v.toText(0, r); err != nil {
		return err
	}
	if quoted {
		v.Bytes = AppendQuoted(make([]byte, 0, len(v.Bytes)+2), v.Bytes)
	} else if !json.Valid(v.Bytes) {
		return advice.New("the value is not a valid JSON document", "use toJSON(…)")
	}
	v.Class = JSON
	return nil
}

// AppendQuoted appends valid UTF-8 as a string of JSON.
func AppendQuoted(dst, text []byte) []byte {
	dst = append(dst, '"')
	plainFrom := 0
	for i, c := range text {
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		dst, plainFrom = append(dst, text[plainFrom:i]...), i+1
		if c < ' ' {
			dst = hex.AppendEncode(append(dst, `\u00`...), []byte{c})
		} else {
			dst = append(dst, '\\', c)
		}
	}
	return append(append(dst, text[plainFrom:]...), '"')
}

// ParseUUID reads 32 hexadecimal digits, with the usual four hyphens or with none.
func ParseUUID(text []byte) (id [16]byte, ok bool) {
	var room [32]byte
	if len(text) == 36 && text[8] == '-' && text[13] == '-' && text[18] == '-' && text[23] == '-' {
		digits := room[:0]
		for _, part := range [...][]byte{text[:8], text[9:13], text[14:18], text[19:23], text[24:]} {
			digits = append(digits, part...)
		}
		text = digits
	}
	if len(text) != len(room) {
		return id, false
	}
	_, err := hex.Decode(id[:], text)
	return id, err == nil
}
