package bulk

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/textform"
)

// MetaPrefix begins the name of a column that only steers its record, and is not written.
const MetaPrefix = "meta."

// ErrUnchanged refuses a change event that leaves a value out.
var ErrUnchanged = errors.New("the change event omits this unchanged value; set REPLICA IDENTITY FULL on the source table")

// Documents writes rows as JSON of one line. One goroutine uses it at a time.
type Documents struct {
	// Hide tells whether a column or field is left out. It may be nil.
	Hide func(name []byte) bool
	// WithOp adds the operation of a change event.
	WithOp bool
	// Schemaless reads a value that Kafka Connect has written without its schema, unless its column
	// states a type. If it is nil, such a value is written as it came.
	Schemaless func(name []byte, v typed.Value) (typed.Value, error)
	// Unchanged is told of each value that a change event leaves out. If it is nil, such a value
	// refuses the record.
	Unchanged func(name []byte)

	columns []textform.Column
	// written lists the columns that go into a document.
	written []int
	fields  bool
	scanner jsonscan.Scanner
}

// NewDocuments leaves out the columns that begin with MetaPrefix or one of the further prefixes.
func NewDocuments(m sinks.Mapper, prefixes ...string) *Documents {
	described := mapped.Describe(m)
	d := &Documents{columns: textform.Of(m), fields: described.Fields && !described.ValueReplacesEvent}
	for i, name := range sinks.Columns(m) {
		begins := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
		if !begins(MetaPrefix) && !slices.ContainsFunc(prefixes, begins) {
			d.written = append(d.written, i)
		}
	}
	return d
}

// FromColumns tells whether a document is made of columns and fields. Otherwise it is the value.
func (d *Documents) FromColumns() bool { return d.fields || len(d.written) > 0 }

// Append appends the document of a row. An error refuses the record.
func (d *Documents) Append(dst []byte, row *sinks.Row) (out []byte, err error) {
	if d.FromColumns() {
		out, err = d.appendObject(dst, row)
	} else {
		out, err = d.appendValue(dst, row.Value)
	}
	if err != nil {
		return nil, err
	}
	for _, end := range []byte("\n\r") { // valid JSON has them only between its tokens
		rest := out[len(dst):]
		for at := bytes.IndexByte(rest, end); at >= 0; at = bytes.IndexByte(rest, end) {
			rest[at], rest = ' ', rest[at+1:]
		}
	}
	return out, nil
}

func (d *Documents) appendValue(dst, value []byte) ([]byte, error) {
	if value == nil {
		return nil, errors.New("the record's value is nil; filter out such records with when = 'value != nil' in the mapping")
	}
	value = bytes.TrimPrefix(value, []byte("\ufeff"))
	d.scanner.Reset()
	if _, err := d.scanner.Value(value); err != nil {
		return nil, fmt.Errorf(`the record's value is not valid JSON (%w); to wrap it in a JSON object, use a mapping such as columns = [{ name = "message", value = "value" }]`, err)
	}
	return append(dst, bytes.TrimSpace(value)...), nil
}

func (d *Documents) appendObject(dst []byte, row *sinks.Row) (_ []byte, err error) {
	dst = append(dst, '{')
	lacksOp := d.WithOp && row.Op != ""
	for _, i := range d.written {
		c := &d.columns[i]
		v, err := convert(c, row.Cells[i])
		if err == nil {
			dst, err = d.appendMember(dst, typed.OfText(c.Name).Bytes, &v)
		}
		if err != nil {
			return nil, fmt.Errorf("column %q: %w", c.Name, err)
		}
		lacksOp = lacksOp && c.Name != sinks.OpColumn
	}
	for i := 0; d.fields && i < len(row.Fields); i++ {
		f := &row.Fields[i]
		if row.Op != "" && string(f.Name) == sinks.OpColumn {
			continue
		}
		if dst, err = d.appendMember(dst, f.Name, &f.Value); err != nil {
			return nil, fmt.Errorf("field %s: %w", Quote(string(f.Name)), err)
		}
	}
	if lacksOp {
		dst = typed.AppendQuoted(envelope.AppendName(dst, []byte(sinks.OpColumn)), []byte(row.Op))
	}
	return append(dst, '}'), nil
}

func (d *Documents) appendMember(dst, name []byte, v *typed.Value) ([]byte, error) {
	switch {
	case v.Class == typed.Absent || (d.Hide != nil && d.Hide(name)):
		return dst, nil
	case v.Class == typed.Unchanged && d.Unchanged != nil:
		d.Unchanged(name)
		return dst, nil
	case v.Class == typed.Unchanged:
		return nil, ErrUnchanged
	case v.Connect && d.Schemaless != nil:
		read, err := d.Schemaless(name, *v)
		if err != nil {
			return nil, err
		}
		v = &read
	}
	switch {
	case v.Class == typed.Text && !v.Checked && !utf8.Valid(v.Bytes):
		return nil, errors.New("the text is not valid UTF-8; use bytes(…) in the mapping to write it as base64")
	case v.Class == typed.Decimal:
		return AppendNumber(envelope.AppendName(dst, name), v.Bytes), nil
	}
	return envelope.AppendJSON(envelope.AppendName(dst, name), v), nil
}

// AppendNumber appends a decimal as JSON spells it. Text such as "+.5" or "007." is a decimal too.
func AppendNumber(dst, number []byte) []byte {
	if number[0] == '-' {
		dst = append(dst, '-')
	}
	if number = bytes.TrimLeft(number, "+-0"); len(number) == 0 || number[0] < '0' || number[0] > '9' {
		dst = append(dst, '0')
	}
	if whole, rest, found := bytes.Cut(number, []byte(".")); found && (len(rest) == 0 || rest[0] > '9') {
		return append(append(dst, whole...), rest...)
	}
	return append(dst, number...)
}

// convert gives a cell the type that its column states.
func convert(c *textform.Column, v typed.Value) (typed.Value, error) {
	if v.Class == typed.Absent || v.Class == typed.Unchanged {
		return v, nil
	}
	err := c.Convert(&v)
	return v, err
}
