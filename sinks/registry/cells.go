package registry

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"strconv"

	"forebay/internal/typed"
	"forebay/sinks"
)

// Cell picks the column from a record of any version of the schema. toJSON writes the value of a
// "json" column. An error is the reason to refuse the record.
func (c *Column) Cell(d Decoded, toJSON func(any) ([]byte, error)) (cell sinks.Value, err error) {
	v, written, err := c.pick(d)
	if err != nil || v == nil {
		return cell, err
	}
	cell = scalar(v)
	switch nested := cell.Class == typed.JSON; {
	case c.Kind == kindJSON && c.field.kind == kindJSON, c.stated && nested:
		if !nested {
			cell = sinks.Value{Class: typed.Text}
		}
		cell.Connect = written.listsBytes // as base64, which an array of bytes must decode
		cell.Base64 = written.holdsBytes != nil && written.holdsBytes()
		cell.Bytes, err = toJSON(v)
		return cell, err
	case !c.stated && !promotes(written.kind, c.field.kind):
		return cell, fmt.Errorf("the field is %s in the record's schema, but the column is %s", written.kind, c.field.kind)
	case written.kind == kindBytes:
		cell.Class = typed.Bytes
		cell.Bytes, err = base64.StdEncoding.AppendDecode([]byte{}, cell.Bytes)
	case !c.stated:
		err = c.fit(&cell)
	case cell.Class == typed.Int && written.logical != "":
		// The sink would take it for another unit.
		err = errors.New("the time is out of range")
	}
	if err != nil {
		return cell, fmt.Errorf("the value does not fit the type %s: %w", c.Kind, err)
	}
	return cell, nil
}

// Value is Cell with the Go types of [Decoded], and []byte. The caller writes the value of a
// "json" column as JSON.
func (c *Column) Value(d Decoded) (v any, err error) {
	cell, err := c.Cell(d, func(document any) ([]byte, error) { v = document; return nil, nil })
	switch {
	case err != nil || v != nil:
		return v, err
	case cell.Class == typed.Int:
		return int(cell.Int), nil
	case cell.Class == typed.Decimal && c.Kind == kindFloat:
		return strconv.ParseFloat(string(cell.Bytes), 64)
	case cell.Class == typed.Decimal:
		return nil, fmt.Errorf("the value does not fit the type %s", c.Kind)
	}
	return cell.Plain(), nil
}

// scalar converts a decoded value. A list or a map gets the class JSON, and no bytes.
func scalar(v any) sinks.Value {
	switch v := v.(type) {
	case int:
		return sinks.Value{Class: typed.Int, Int: int64(v)}
	case map[string]any, []any:
		return sinks.Value{Class: typed.JSON, Checked: true}
	}
	if cell, ok := typed.Of(v); ok {
		return cell
	}
	return sinks.Value{Class: typed.Decimal, Bytes: fmt.Append(nil, v)} // a number of the host's
}

// fit checks a value against the field's type. Decimals and times become text of a fixed form,
// which is what a column for text stores.
func (c *Column) fit(v *sinks.Value) error {
	class := c.typ.Class
	switch {
	case !isOf(v, class):
		return errors.New("it has a different type, or is out of range")
	case class == typed.Text:
		return nil
	case class == typed.Float:
		narrow(v)
		return nil
	case c.Kind == kindInt && v.Class == typed.Decimal:
		return nil // JSON has no bound for an integer, so the sink's column decides
	}
	err := typed.Convert(&c.typ, &c.rules, v)
	switch {
	case err != nil:
	case class == typed.Time && !v.IsInfinite():
		layout := layoutMicros + "Z"
		if c.Kind == sinks.KindMillis {
			layout = layoutMillis + "Z"
		}
		*v = typed.OfText(v.Time().Format(layout))
	case class == typed.Date:
		*v = sinks.Value{Class: typed.Text, Bytes: v.AppendText(nil)}
	case class == typed.Decimal:
		v.Class = typed.Text
	}
	return err
}

// isOf tells whether a decoder gives such a value for a field of the class. Nothing has validated
// a document of JSON, and an Avro time beyond the year 9999 is a number.
func isOf(v *sinks.Value, class sinks.Class) bool {
	switch class {
	case typed.Bool:
		return v.Class == typed.Bool
	case typed.Int, typed.Float:
		return v.IsNumber()
	default:
		return v.Class == typed.Text || (class == typed.Decimal && v.IsNumber())
	}
}

// narrow makes a float of a number, unless that changes its digits. The sink's column may be
// exact.
func narrow(v *sinks.Value) {
	if f := float64(v.Int); v.Class == typed.Int && math.Abs(f) < 1<<53 {
		*v = sinks.Value{Class: typed.Float, Float: f}
	} else if v.Class != typed.Float {
		*v = sinks.Value{Class: typed.Decimal, Bytes: v.AppendText(nil)}
		if f, same := typed.SameFloat(v.Bytes); same {
			*v = sinks.Value{Class: typed.Float, Float: f}
		}
	}
}
