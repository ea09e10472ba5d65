package registry

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strings"
	"unicode/utf8"

	"forebay/internal/typed"
	"forebay/sinks/internal/envelope"
)

// avroWriter reads Avro's scalars as typed values, and writes its lists, records and maps as JSON.
// Each value takes some bytes there, so the bound on the size also bounds the time.
type avroWriter struct {
	avroReader
	out []byte
	// logical decodes the logical types. If it is nil, they stay as Connect's JSON has them.
	logical *envelope.Logical
}

// read reads any value. A nested one shares the memory of out.
func (w *avroWriter) read(t *avroType, v *typed.Value, depth int) (err error) {
	if t.kind == "union" {
		if t, err = w.choose(t); err != nil {
			return err
		}
	}
	if t.isNested() {
		start := len(w.out)
		err = w.writeNested(t, depth)
		*v = typed.Value{Class: typed.JSON, Checked: true, Bytes: w.out[start:len(w.out):len(w.out)]}
	} else {
		err = w.scalar(t, v)
	}
	if err == nil && t.isEncoded && w.logical != nil {
		return w.decodeLogical(t, v)
	}
	return err
}

func (t *avroType) isNested() bool { return len(t.parts) > 0 || t.shape != nil }

// choose reads the branch of a union. Any other type is returned as it is.
func (w *avroWriter) choose(t *avroType) (*avroType, error) {
	if t.kind != "union" {
		return t, nil
	}
	i, err := w.index(len(t.parts), "a union index is out of range")
	if err != nil {
		return nil, err
	}
	return t.parts[i], nil
}

// write appends any value to out.
func (w *avroWriter) write(t *avroType, depth int) error {
	if len(w.out) > envelope.MaxGrowth {
		return envelope.ErrTooLarge
	}
	t, err := w.choose(t)
	if err != nil {
		return err
	}
	if t.isNested() && (!t.isEncoded || w.logical == nil) {
		return w.writeNested(t, depth)
	}
	var v typed.Value
	start := len(w.out)
	err = w.read(t, &v, depth)
	w.out = envelope.AppendJSON(w.out[:start], &v)
	return err
}

func (w *avroWriter) writeNested(t *avroType, depth int) (err error) {
	if depth > maxDepth {
		return errTooDeep
	}
	switch t.kind {
	case "record":
		w.out = append(w.out, '{')
		for i, name := range t.names {
			w.out = envelope.AppendName(w.out, typed.OfText(name).Bytes)
			if err := w.write(t.parts[i], depth+1); err != nil {
				return inField(name, err)
			}
		}
		w.out = append(w.out, '}')
	case "array":
		w.out = append(w.out, '[')
		err = w.blocks(func() error {
			if w.out[len(w.out)-1] != '[' {
				w.out = append(w.out, ',')
			}
			return w.write(t.parts[0], depth+1)
		})
		w.out = append(w.out, ']')
	default:
		w.out = append(w.out, '{')
		err = w.blocks(func() error {
			key, err := w.text()
			if err != nil {
				return err
			}
			w.out = envelope.AppendName(w.out, typed.OfText(key).Bytes)
			return w.write(t.parts[0], depth+1)
		})
		w.out = append(w.out, '}')
	}
	return err
}

var errNotUTF8 = errors.New("a string is not valid UTF-8")

func (w *avroWriter) text() (string, error) {
	raw, err := w.counted()
	if !utf8.ValidString(raw) {
		return "", errNotUTF8
	}
	return raw, err
}

func (w *avroWriter) scalar(t *avroType, v *typed.Value) (err error) {
	var n int
	var raw string
	*v = typed.Value{} // the usual types then set only their parts, which spares a copy
	switch t.kind {
	case "string":
		raw, err = w.text()
		v.Class, v.Checked, v.Bytes = typed.Text, true, bytesOf(raw)
	case "long":
		n, err = w.long()
		v.Class, v.Int = typed.Int, int64(n)
	case "int":
		if n, err = w.long(); n != int(int32(n)) && w.logical != nil {
			err = errWideInt
		}
		v.Class, v.Int = typed.Int, int64(n)
	case "double":
		if raw, err = w.take(8); err == nil {
			v.Class, v.Float = typed.Float, math.Float64frombits(binary.LittleEndian.Uint64(bytesOf(raw)))
		}
	case "boolean":
		var is bool
		is, err = w.boolean()
		*v = typed.OfBool(is)
	case "float":
		x, err := w.fixedWidth(t.kind)
		*v, _ = typed.Of(x)
		return err
	case "enum":
		if n, err = w.index(len(t.names), "an enum index is out of range"); err == nil {
			*v = typed.OfText(t.names[n])
		}
	case kindTag:
		*v = typed.OfText(t.names[0])
	case "bytes", "fixed":
		return w.raw(t, v)
	}
	return err
}

// bytesOf shares the memory of a text. Its result is never nil, which a sink would take for NULL.
func bytesOf(text string) []byte {
	if text == "" {
		return []byte{}
	}
	return typed.OfText(text).Bytes
}

// raw reads bytes or a fixed, and decodes the logical types that Kafka Connect lacks.
func (w *avroWriter) raw(t *avroType, v *typed.Value) (err error) {
	var raw string
	if t.kind == "fixed" {
		raw, err = w.take(t.size)
	} else {
		raw, err = w.counted()
	}
	switch {
	case err != nil:
	case t.logical == "uuid" && len(raw) == 16:
		*v = typed.OfText(uuidText(raw))
	case t.logical == "duration" && len(raw) == 12:
		months, days, millis := splitDuration(raw)
		*v = typed.Value{Class: typed.JSON, Checked: true}
		v.Bytes = fmt.Appendf(nil, `{"months":%d,"days":%d,"milliseconds":%d}`, months, days, millis)
	case t.logical == "big-decimal":
		unscaled, places, err := splitBigDecimal(raw)
		if err == nil { // toConnect rejects this type, so logical is set
			*v, err = w.logical.Decimal(bytesOf(unscaled), places)
		}
		return err
	default:
		*v = typed.Value{Class: typed.Bytes, Bytes: bytesOf(raw)}
	}
	return err
}

// decodeLogical gives a scalar its meaning. A time with nanoseconds becomes text, because the classes
// of time count microseconds. Its column then decides whether digits are dropped.
func (w *avroWriter) decodeLogical(t *avroType, v *typed.Value) error {
	if v.Class == typed.Int && v.Int%1000 != 0 && strings.HasSuffix(t.logical, "-nanos") {
		if text, ok := timeText(t.logical, int(v.Int)).(string); ok {
			*v = typed.OfText(text)
			return nil
		}
	}
	return w.logical.Decode(t.meaning, v)
}
