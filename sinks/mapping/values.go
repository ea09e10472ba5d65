package mapping

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"

	"forebay/internal/typed"
	"forebay/sinks/mapping/internal/notation"
	"forebay/sinks/mapping/internal/reason"
)

// cell converts the result of an expression to the value of a column.
func (r *evaluation) cell(v any) (typed.Value, error) {
	switch v := v.(type) {
	case typed.Value:
		return v, nil
	case int:
		return ofInt(v), nil
	case uint8: // a byte of a string
		return ofInt(int(v)), nil
	case bigInt:
		return ofDigits(string(v)), nil
	case exact:
		return ofDigits(v.digits), nil
	}
	if cell, ok := typed.Of(v); ok {
		return cell, nil
	}
	w := jsonWriter{run: r}
	err := w.value(v, 0)
	return typed.Value{Class: typed.JSON, Checked: true, Bytes: w.b}, err
}

func ofDigits(digits string) typed.Value {
	return typed.Value{Class: typed.Decimal, Bytes: typed.OfText(digits).Bytes}
}

// variable is the inverse of cell. The result shares no memory with v, and times become text.
func (r *evaluation) variable(v *typed.Value) (any, error) {
	if err := r.account.PayBytes(len(v.Bytes)); err != nil {
		return nil, err
	}
	own := *v
	own.Bytes = bytes.Clone(v.Bytes)
	if v.Class == typed.JSON {
		return r.decodeJSON(view(own.Bytes))
	}
	return r.scalar(&own), nil
}

// scalar converts a value for expressions. Its bytes must never change.
func (r *evaluation) scalar(v *typed.Value) any {
	switch v.Class {
	case typed.Int:
		return int(v.Int)
	case typed.Text:
		return view(v.Bytes)
	case typed.Decimal:
		return r.number(view(v.Bytes))
	}
	return v.Plain()
}

// released converts a cell to the form that Map has always returned: a fraction is a finite
// float64, and lists and maps are refused instead of becoming text. plain is the result of
// Value.Plain.
func released(cell *typed.Value, plain any) (any, error) {
	switch {
	case cell.Class == typed.Float && !notation.IsFinite(cell.Float):
		return nil, fmt.Errorf("the result is %v, which cannot be stored in a column", cell.Float)
	case cell.Class == typed.Decimal:
		f, err := strconv.ParseFloat(view(cell.Bytes), 64)
		if err != nil || notation.IsBig(view(cell.Bytes)) {
			return nil, fmt.Errorf("%s does not fit in 64 bits; use string(…) to keep all digits", reason.Quote(view(cell.Bytes)))
		}
		return f, nil
	case cell.Class == typed.JSON && cell.Bytes[0] == '[':
		return nil, errors.New("the result is a list; use toJSON(…) or select one element")
	case cell.Class == typed.JSON:
		return nil, errors.New("the result is a map; use toJSON(…) or select one element")
	}
	return plain, nil
}

func ofInt[T int | int32 | int64](n T) typed.Value {
	return typed.Value{Class: typed.Int, Int: int64(n)}
}

func ofText(b []byte) typed.Value {
	if b == nil {
		return typed.Value{}
	}
	return typed.Value{Class: typed.Text, Bytes: b}
}
