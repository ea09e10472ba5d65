package datafile

import (
	"encoding/base64"
	"fmt"
	"unicode/utf8"

	"github.com/apache/iceberg-go"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
)

// headersCell is the index of the headers in recordSources.
const headersCell = 6

// recordSources returns the columns that store a raw record, for a mapping without columns or
// fields.
func recordSources() (all []*source) {
	for _, column := range [][2]string{
		{"topic", "string"},
		{"partition", "int"},
		{"offset", "long"},
		{"timestamp", "timestamptz"},
		{"key", "binary"},
		{"value", "binary"},
		{"headers", "list<struct<key:string,value:binary>>"},
	} {
		c := new(source)
		c.Name = column[0]
		c.typ, _ = parseType(column[1]) // these types are always valid
		all = append(all, c)
	}
	return all
}

// holdsBytes reports whether a column for headers stores their values as bytes.
func holdsBytes(t iceberg.Type) bool {
	list, ok := t.(*iceberg.ListType)
	if !ok {
		return false
	}
	value, _ := findField(list.Fields(), "element.value")
	return value.Type == iceberg.BinaryType{}
}

// fillRecord sets a row's cells to the values for the columns of recordSources.
func (s *shaper) fillRecord(row *sinks.Row) (refused error) {
	rec, start := row.Record, len(s.text)
	if s.headers != nil {
		s.text, refused = appendHeaders(s.text, rec.Headers, s.binaryHeaders)
	}
	row.Cells = append(row.Cells[:0],
		typed.OfText(rec.Topic),
		typed.Value{Class: typed.Int, Int: int64(rec.Partition)},
		typed.Value{Class: typed.Int, Int: rec.Offset},
		typed.Value{Class: typed.Int, Int: rec.Timestamp},
		typed.Value{Class: typed.Bytes, Bytes: rec.Key},
		typed.Value{Class: typed.Bytes, Bytes: row.Value},
		typed.Value{Class: typed.JSON, Checked: true, Base64: s.binaryHeaders, Bytes: s.text[start:]},
	)
	return refused
}

func appendHeaders(dst []byte, headers []record.Header, binary bool) (_ []byte, refused error) {
	dst = append(dst, '[')
	for i, h := range headers {
		if !utf8.Valid(h.Key) || (!binary && !utf8.Valid(h.Value)) {
			return dst, fmt.Errorf("header %d: the text is not valid UTF-8", i)
		}
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(typed.AppendQuoted(append(dst, `{"key":`...), h.Key), `,"value":`...)
		switch {
		case h.Value == nil:
			dst = append(dst, "null"...)
		case binary:
			dst = append(base64.StdEncoding.AppendEncode(append(dst, '"'), h.Value), '"')
		default:
			dst = typed.AppendQuoted(dst, h.Value)
		}
		dst = append(dst, '}')
	}
	return append(dst, ']'), nil
}
