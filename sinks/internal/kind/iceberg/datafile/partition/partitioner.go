package partition

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/datafile/scalar"
	"forebay/sinks/internal/textform"
	"forebay/sinks/parquet"
)

// maxValueBytes bounds the serialized value of one partition field.
const maxValueBytes = 1024

// Partitioner computes the partition keys of rows. It is not safe for concurrent use.
//
// For each field, a key contains a 2-byte header followed by the serialized value. The header is
// the value's length plus 1, or 0 for null. Keys are never stored, so their format may change.
type Partitioner struct {
	fields      []Field
	transformer transformer
	// source is the current field's source value, in plain form.
	source []byte

	// The remaining fields are scratch space for sources that are nested in structs.
	scanner  jsonscan.Scanner
	matchers map[*member]*typed.Matcher
	object   []typed.Field
	inner    typed.Value
}

// NewPartitioner returns a Partitioner for the fields that [Bind] returned.
func NewPartitioner(fields []Field) *Partitioner {
	return &Partitioner{fields: fields, matchers: map[*member]*typed.Matcher{}}
}

// Append appends the partition key of a row whose cells are in the order of the bound columns.
func (p *Partitioner) Append(dst []byte, row *sinks.Row) (_ []byte, refused error) {
	for i := range p.fields {
		f := &p.fields[i]
		v := &row.Cells[f.column]
		if len(f.members) > 0 {
			v = p.descend(f, v)
		}
		if f.converter == nil || textform.IsNil(v) {
			dst = append(dst, 0, 0)
			continue
		}
		if p.source, refused = f.converter.Plain(p.source[:0], 0, v); refused != nil {
			return dst, refused
		}
		if dst, refused = p.appendField(dst, f); refused != nil {
			return dst, refused
		}
	}
	return dst, nil
}

// AppendPacked is like [Partitioner.Append], for a row that schema has packed.
func (p *Partitioner) AppendPacked(dst []byte, schema *parquet.Schema, row []byte) (_ []byte, refused error) {
	for i := 0; i < len(p.fields) && refused == nil; i++ {
		f := &p.fields[i]
		var plain []byte
		if f.converter != nil {
			plain = schema.PlainAt(row, f.path...)
		}
		if plain == nil {
			dst = append(dst, 0, 0)
			continue
		}
		p.source = append(p.source[:0], plain...)
		dst, refused = p.appendField(dst, f)
	}
	return dst, refused
}

// appendField transforms p.source, and appends the field's part of the key.
func (p *Partitioner) appendField(dst []byte, f *Field) (_ []byte, refused error) {
	value, refused := p.transformer.apply(f.Transform, f.sourceType, scalar.Serialize(f.sourceType, p.source))
	if len(value) > maxValueBytes {
		refused = errors.New("the value is larger than 1 KiB; partition with truncate or bucket instead")
	}
	if refused != nil {
		return dst, fmt.Errorf("partition field %q: %w", f.Name, refused)
	}
	dst = binary.LittleEndian.AppendUint16(dst, uint16(len(value)+1))
	return append(dst, value...), nil
}

// descend finds the source of f inside a struct, by the same rules as package parquet. It can
// ignore errors, because package parquet encounters the same ones and refuses the row.
func (p *Partitioner) descend(f *Field, outer *typed.Value) *typed.Value {
	p.scanner.Reset()
	p.inner = *outer
	v := &p.inner
	for i := 0; i < len(f.members) && !v.IsNil(); i++ {
		m := &f.members[i]
		if p.matchers[m] == nil {
			p.matchers[m] = typed.NewMatcher(m.names)
		}
		p.object, _ = p.scanner.Object(p.object[:0], v.Bytes)
		to, _ := p.matchers[m].Match(p.object)
		*v = typed.Value{}
		for k, index := range to {
			if index == m.index && v.IsNil() {
				*v = p.object[k].Value
			}
		}
	}
	if outer.Base64 && v.Class == typed.Text && f.converter.Class(0) == typed.Bytes {
		v.Bytes, _ = base64.StdEncoding.AppendDecode([]byte{}, v.Bytes)
	} else {
		v.Connect = outer.Connect
	}
	return v
}
