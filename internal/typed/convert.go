package typed

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"sync"
	"time"
	"unicode/utf8"
)

// Convert gives a value the class of its column. It refuses a value that would change its meaning,
// such as a float with decimals for an Int. Servers would round or cut some of these silently.
func Convert(c *Type, _ *Rules, v *Value) error {
	var err error
	switch c.Class {
	case Bool:
		err = v.toBool()
	case Int:
		err = v.toInt()
	case Float:
		err = v.toFloat()
	case Decimal:
		err = v.toDecimal()
	case Time:
		err = v.toTime()
	case Bytes:
		if !v.isString() {
			err = errors.New("the value is neither bytes nor text: use string(…)")
		}
		v.Class = Bytes
	case JSON:
		if err = v.toText(0); err == nil && !json.Valid(v.Bytes) {
			err = errors.New("the value is no JSON document: use toJSON(…)")
		}
		v.Class = JSON
	default:
		err = v.toText(c.Limit)
	}
	return err
}

func (v *Value) isString() bool { return v.Class == Text || v.Class == Bytes || v.Class == Decimal }

func (v *Value) toBool() error {
	if v.isString() {
		if b, err := strconv.ParseBool(string(v.Bytes)); err == nil {
			*v = OfBool(b)
		}
	}
	if v.Class != Bool && (v.Class != Int || v.Int != 0 && v.Int != 1) {
		return errors.New("the value is neither true nor false")
	}
	v.Class = Bool
	return nil
}

func (v *Value) toInt() (err error) {
	switch {
	case v.Class == Float:
		if v.Float != math.Trunc(v.Float) || v.Float < -1<<63 || v.Float >= 1<<63 {
			return errors.New("the number is no whole one of 64 bits: use scaled(x, places)")
		}
		v.Int = int64(v.Float)
	case v.isString():
		if v.Int, err = strconv.ParseInt(string(v.Bytes), 10, 64); err != nil {
			return errors.New("the text is no whole number of 64 bits")
		}
	}
	v.Class = Int
	return nil
}

// decimal matches a number. Its bounds keep it inside the range of every server's parser. They
// also make it slow to compile, which would delay the start of every command.
var decimal = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[-+]?(\d{1,1000}(\.\d{0,1000})?|\.\d{1,1000})([eE][-+]?\d{1,3})?$`)
})

var errNoNumber = errors.New("the value is no decimal number")

func (v *Value) toFloat() (err error) {
	switch {
	case v.Class == Int:
		v.Float = float64(v.Int)
	case v.isString() && decimal().Match(v.Bytes):
		if v.Float, err = strconv.ParseFloat(string(v.Bytes), 64); err != nil {
			return errors.New("the number is too large")
		}
	case v.Class != Float:
		return errNoNumber
	}
	v.Class = Float
	return nil
}

func (v *Value) toDecimal() error {
	switch {
	case v.Class == Int:
		v.Bytes = strconv.AppendInt(nil, v.Int, 10)
	case v.Class == Float:
		v.Bytes = strconv.AppendFloat(nil, v.Float, 'f', -1, 64)
	case !v.isString() || !decimal().Match(v.Bytes):
		return errNoNumber
	}
	v.Class = Decimal
	return nil
}

// The first and the last millisecond of the years 1 to 9999.
const (
	firstMilli = -62_135_596_800_000
	lastMilli  = 253_402_300_799_999
)

func (v *Value) toTime() error {
	errRange := func() error { return errors.New("the time lies outside the years 1 to 9999") }
	if !v.isString() {
		if v.Class == Bool || v.toInt() != nil {
			return errors.New("the value is no whole number of milliseconds")
		}
		if v.Int < firstMilli || v.Int > lastMilli {
			return errRange()
		}
		*v = Value{Class: Time, Int: v.Int * 1000}
		return nil
	}
	for _, layout := range [...]string{time.RFC3339, time.DateTime, "2006-01-02T15:04:05", time.DateOnly} {
		t, err := time.Parse(layout, string(v.Bytes))
		if err != nil {
			continue
		}
		if ms := t.UnixMilli(); ms < firstMilli || ms > lastMilli {
			return errRange()
		}
		*v = Value{Class: Time, Int: t.UnixMicro()}
		return nil
	}
	return errors.New("the text is no time in RFC 3339: use parseTime(text, layout)")
}

func (v *Value) toText(limit int) error {
	switch v.Class {
	case Bool:
		v.Bytes = strconv.AppendBool(nil, v.Int == 1)
	case Int:
		v.Bytes = strconv.AppendInt(nil, v.Int, 10)
	case Float:
		v.Bytes = strconv.AppendFloat(nil, v.Float, 'f', -1, 64)
	}
	v.Class = Text
	if !utf8.Valid(v.Bytes) {
		return errors.New("the value is not valid UTF-8: use a column for bytes")
	}
	if limit > 0 && len(v.Bytes) > limit && utf8.RuneCount(v.Bytes) > limit {
		return fmt.Errorf("the text has more than %d characters", limit)
	}
	return nil
}
