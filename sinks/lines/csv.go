package lines

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"unicode/utf8"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/textform"
)

// For returns an Encoder that honours the types and units of a mapping's columns.
func (e *Encoder) For(m sinks.Mapper) *Encoder {
	with := *e
	if forms := textform.Of(m); len(forms) == len(e.columns) {
		with.forms = forms
	}
	return &with
}

func (e *Encoder) appendCSV(dst []byte, row *sinks.Row) ([]byte, error) {
	cells, err := row.Typed()
	if err != nil {
		return nil, err
	}
	if len(cells) != len(e.columns) {
		return nil, fmt.Errorf("the mapping returned %d columns instead of %d", len(cells), len(e.columns))
	}
	for i, v := range cells {
		if i > 0 {
			dst = append(dst, ',')
		}
		if dst, err = e.appendColumn(dst, &e.forms[i], &v); err != nil {
			return nil, fmt.Errorf("column %q: %w", e.columns[i], err)
		}
	}
	return append(dst, '\n'), nil
}

func (e *Encoder) appendColumn(dst []byte, form *textform.Column, v *typed.Value) ([]byte, error) {
	if err := form.Convert(v); err != nil {
		return nil, err
	}
	switch {
	case v.Class == typed.Null && len(e.columns) == 1:
		return append(dst, `""`...), nil
	case v.Class == typed.Bytes && e.value == Base64 && len(v.Bytes) > 0:
		if e.escapes && v.Bytes[0]>>2 == base64Plus {
			dst = append(dst, '\'')
		}
		return base64.StdEncoding.AppendEncode(dst, v.Bytes), nil
	case v.Class == typed.Text, v.Class == typed.JSON, v.Class == typed.Bytes, v.Class == typed.Other:
		if (!v.Checked || v.Class == typed.Bytes) && !utf8.Valid(v.Bytes) {
			return nil, ErrNotUTF8
		}
		return e.appendText(dst, v.Bytes), nil
	}
	return form.Append(dst, v), nil
}

// appendField appends a CSV field. It quotes where RFC 4180 requires it. It also quotes text that
// readers would misread: the empty string, blanks at either end, and Postgres's end mark.
func appendField(dst, s []byte, alone bool) []byte {
	plain := len(s) > 0 && !bytes.ContainsAny(s, "\",\r\n") &&
		s[0] != ' ' && s[0] != '\t' && s[len(s)-1] != ' ' && s[len(s)-1] != '\t' &&
		(!alone || string(s) != `\.`)
	if plain {
		return append(dst, s...)
	}
	return finishQuoted(append(dst, '"'), s)
}

// finishQuoted appends text to a field whose quote is open, and closes it.
func finishQuoted(dst, s []byte) []byte {
	for {
		i := bytes.IndexByte(s, '"')
		if i < 0 {
			break
		}
		dst = append(append(dst, s[:i]...), '"', '"')
		s = s[i+1:]
	}
	return append(append(dst, s...), '"')
}
