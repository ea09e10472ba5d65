package datafile

import (
	"encoding/base64"
	"errors"
	"unicode/utf8"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks/internal/envelope"
)

// recoding rewrites the JSON of a nested value for a column that was created from a different
// version of the value's schema. It is needed because package parquet knows only the column's type.
// A nil recoding changes nothing.
type recoding struct {
	schema *typed.Schema
	// names maps the name of each renamed member to its name in the table.
	names map[string][]byte
	// inner contains the recodings of the members, the list element or the map value, keyed by
	// schema.
	inner map[*typed.Schema]*recoding
	// toText is true if bytes are stored in a string column, and toBase64 is true if text is stored
	// in a binary column.
	toText, toBase64 bool
}

// newRecoding returns nil if the values fit as they are. inBase64 is their [typed.Value.Base64].
func newRecoding(t iceberg.Type, schema *typed.Schema, inBase64 bool) *recoding {
	switch {
	case schema.Kind == colkind.Bytes.Name() && t == iceberg.StringType{}:
		return &recoding{toText: true}
	case schema.Kind == colkind.String.Name() && t == iceberg.BinaryType{} && inBase64:
		return &recoding{toBase64: true}
	}
	places, fits := matchParts(t, schema)
	if !fits {
		return nil
	}
	r := &recoding{schema: schema, names: map[string][]byte{}, inner: map[*typed.Schema]*recoding{}}
	parts := partsOf(t)
	for i, inner := range innerSchemas(schema) {
		if places[i] < 0 {
			continue
		}
		part := parts[places[i]]
		if name := spelling(part); schema.Kind == typed.KindStruct && typed.Fold(name) != typed.Fold(inner.Name) {
			r.names[inner.Name] = []byte(name)
		}
		if recoded := newRecoding(part.Type, inner, inBase64); recoded != nil {
			r.inner[inner] = recoded
		}
	}
	if len(r.names)+len(r.inner) == 0 {
		return nil
	}
	return r
}

// recoder applies recodings. It is not safe for concurrent use.
type recoder struct {
	scanner jsonscan.Scanner
	// elements and members are stacks, with one segment for each level of nesting.
	elements []typed.Value
	members  []typed.Field
}

var errNoText = errors.New("a member has type string in the table, but the record's bytes for it are not valid UTF-8; replace the member with a binary one, or set mapping.rest")

// recode appends the rewritten value to dst.
func (c *recoder) recode(dst []byte, r *recoding, v *typed.Value) (_ []byte, refused error) {
	c.scanner.Reset()
	c.elements, c.members = c.elements[:0], c.members[:0]
	return c.appendValue(dst, r, *v)
}

func (c *recoder) appendValue(dst []byte, r *recoding, v typed.Value) (_ []byte, refused error) {
	if r == nil {
		return envelope.AppendJSON(dst, &v), nil
	}
	switch {
	case v.Class == typed.JSON && r.schema.Element() != nil:
		return c.appendList(dst, r, v.Bytes)
	case v.Class == typed.JSON && r.schema != nil:
		return c.appendObject(dst, r, v.Bytes)
	case v.Class == typed.Text && r.toBase64:
		v.Class = typed.Bytes
	case v.Class == typed.Text && r.toText:
		if v.Bytes, refused = base64.StdEncoding.AppendDecode(nil, v.Bytes); refused != nil || !utf8.Valid(v.Bytes) {
			return dst, errNoText
		}
	}
	return envelope.AppendJSON(dst, &v), nil
}

func (c *recoder) appendList(dst []byte, r *recoding, list []byte) (_ []byte, refused error) {
	start := len(c.elements)
	c.elements, refused = c.scanner.List(c.elements, list)
	dst = append(dst, '[')
	for i := start; refused == nil && i < len(c.elements); i++ {
		if i > start {
			dst = append(dst, ',')
		}
		dst, refused = c.appendValue(dst, r.inner[r.schema.Element()], c.elements[i])
	}
	c.elements = c.elements[:start]
	return append(dst, ']'), refused
}

func (c *recoder) appendObject(dst []byte, r *recoding, object []byte) (_ []byte, refused error) {
	start := len(c.members)
	c.members, refused = c.scanner.Object(c.members, object)
	dst = append(dst, '{')
	for i := start; refused == nil && i < len(c.members); i++ {
		member := c.members[i]
		inner := r.inner[r.schema.Member(i-start, member.Name)]
		if name := r.names[string(member.Name)]; name != nil {
			member.Name = name
		}
		dst, refused = c.appendValue(envelope.AppendName(dst, member.Name), inner, member.Value)
	}
	c.members = c.members[:start]
	return append(dst, '}'), refused
}
