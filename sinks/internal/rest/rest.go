// Package rest builds the value of the column that mapping.rest specifies. The value is a JSON
// object that contains the fields that have no column, and the values that their column cannot
// store.
package rest

import (
	"fmt"
	"unicode/utf8"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/internal/mapped"
)

// Column is the rest column of a mapping.
type Column struct {
	// Index is the column's position among the mapping's columns.
	Index int
	Name  string
	// TakesMisfits is false under unwrap and schema. A value that does not fit then refuses its record.
	TakesMisfits bool
}

// Of returns the rest column of a mapper, or nil.
func Of(m sinks.Mapper) *Column {
	d := mapped.Describe(m)
	if d.Rest < 0 {
		return nil
	}
	return &Column{Index: d.Rest, Name: d.Columns[d.Rest].Name, TakesMisfits: d.Fields && !d.IsCopy}
}

// NameOf returns the name under which the rest column stores the value of a mapping's column. That
// is the name of the record's field if there is one, and otherwise the column's name.
func NameOf(row *sinks.Row, cell int, column string) []byte {
	if cell < len(row.Taken) && row.Taken[cell].Name != nil {
		return row.Taken[cell].Name
	}
	return typed.OfText(column).Bytes
}

// keepBytes bounds the memory that a Builder keeps after Reset.
const keepBytes = 1 << 20

// Builder builds the JSON objects for successive rows. The zero value is ready to use. It is not
// safe for concurrent use.
type Builder struct {
	// The open object is buffer[start:].
	buffer []byte
	start  int
}

// Reset discards the open object, and reuses the memory of the objects that Take has returned.
func (b *Builder) Reset() {
	if cap(b.buffer) > keepBytes {
		b.buffer = nil
	}
	b.buffer = b.buffer[:0]
	b.start = 0
}

// Add adds a member to the open object. v must not have been converted. An error refuses the
// record.
func (b *Builder) Add(name []byte, v *typed.Value) error {
	switch {
	case v.Class == typed.Absent:
		return nil
	case v.Class == typed.Unchanged:
		return fmt.Errorf("the change event omits the unchanged value of field %s, which has no column; add a column for it, or set REPLICA IDENTITY FULL on the source table", quote(name))
	case v.Class == typed.Text && !v.Checked && !utf8.Valid(v.Bytes):
		return fmt.Errorf("the value of field %s is not valid UTF-8; store it in a binary column", quote(name))
	}
	if len(b.buffer) == b.start {
		b.buffer = append(b.buffer, '{')
	}
	b.buffer = envelope.AppendName(b.buffer, name)
	b.buffer = envelope.AppendJSON(b.buffer, v)
	return nil
}

// Take closes the open object and returns it, or returns NULL if it has no members. The value is
// valid until Reset.
func (b *Builder) Take() typed.Value {
	if len(b.buffer) == b.start {
		return typed.Value{}
	}
	b.buffer = append(b.buffer, '}')
	object := b.buffer[b.start:len(b.buffer):len(b.buffer)]
	b.start = len(b.buffer)
	return typed.Value{Class: typed.JSON, Checked: true, Bytes: object}
}

func quote(name []byte) string { return record.Private(fmt.Sprintf("%.40q", name)) }
