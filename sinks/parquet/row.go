package parquet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"unicode/utf8"

	"forebay/internal/base/advice"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/textform"
)

// A packed row is one cell for each column. Packed rows never leave the process.
//
//	nil         0 for each leaf
//	value       1, then the value in the plain encoding
//	struct      1, then the cells of its members
//	list, map   1, then 4 bytes that count the elements or entries, then their cells; or,
//	            if there are none, 0 for each leaf
//
// The zeros make the size of a packed row a measure of its size in [Columns].
const (
	cellNull byte = iota
	cellValue
)

// Append packs a row and appends it to dst. An error is the reason to refuse the record. dst is
// then returned unchanged.
func (s *Schema) Append(dst []byte, row *sinks.Row) ([]byte, error) {
	pack := s.appendColumns
	if s.ofRecord {
		pack = s.appendRecord
	}
	out, err := pack(dst, row)
	if err != nil {
		return dst, err
	}
	return out, nil
}

func (s *Schema) cellsOf(row *sinks.Row) ([]typed.Value, error) {
	cells, err := row.Typed()
	if err == nil && len(cells) != len(s.columns) {
		err = fmt.Errorf("the mapping returned %d columns instead of %d", len(cells), len(s.columns))
	}
	return cells, err
}

func (s *Schema) appendColumns(dst []byte, row *sinks.Row) ([]byte, error) {
	cells, err := s.cellsOf(row)
	if err != nil {
		return nil, err
	}
	for i := range cells {
		c := &s.columns[i]
		if c.nested() {
			dst, err = s.appendNested(dst, c, &cells[i])
		} else {
			dst, err = c.appendCell(dst, &cells[i])
		}
		if err != nil {
			return nil, c.refusal(err)
		}
	}
	return dst, nil
}

func (s *Schema) appendRecord(dst []byte, row *sinks.Row) (_ []byte, err error) {
	rec := row.Record
	cells := [...]typed.Value{
		typed.OfText(rec.Topic),
		{Class: typed.Int, Int: int64(rec.Partition)},
		{Class: typed.Int, Int: rec.Offset},
		{Class: typed.Int, Int: rec.Timestamp},
		{Class: typed.Bytes, Bytes: rec.Key},
		{Class: typed.Bytes, Bytes: row.Value},
	}
	for i := range cells {
		if dst, err = s.columns[i].appendCell(dst, &cells[i]); err != nil {
			return nil, s.columns[i].recordRefusal(err)
		}
	}
	headers := &s.columns[len(cells)]
	value := &headers.parts[0].parts[1]
	dst = headers.appendCount(dst, len(rec.Headers))
	for i, h := range rec.Headers {
		if !utf8.Valid(h.Key) {
			return nil, fmt.Errorf("key of header %d: the text is not valid UTF-8", i)
		}
		dst = appendSized(append(dst, cellValue, cellValue), h.Key)
		if dst, err = value.appendCell(dst, &typed.Value{Class: typed.Bytes, Bytes: h.Value}); err != nil {
			return nil, fmt.Errorf("header %d: %w", i, value.recordRefusal(err))
		}
	}
	return dst, nil
}

func (c *column) refusal(err error) error {
	return fmt.Errorf("column %q is %s: %w", c.Name, c.typeName(), err)
}

// recordRefusal replaces the converter's advice, which is about the columns of a mapping.
func (c *column) recordRefusal(err error) error {
	return c.refusal(errors.New(advice.Summary(err) + c.advice))
}

var errRequired = errors.New("a value is required, but it is nil or absent")

// appendCell appends nil, or the value of a leaf.
func (c *column) appendCell(dst []byte, v *typed.Value) ([]byte, error) {
	switch {
	case !textform.IsNil(v):
		return c.appendPlain(append(dst, cellValue), v)
	case c.Required:
		return dst, errRequired
	}
	return c.appendZeros(dst), nil
}

func (c *column) appendZeros(dst []byte) []byte {
	for range c.leafCount {
		dst = append(dst, cellNull)
	}
	return dst
}

// appendCount begins the cell of a List or a Map.
func (c *column) appendCount(dst []byte, n int) []byte {
	dst = binary.LittleEndian.AppendUint32(append(dst, cellValue), uint32(n))
	if n == 0 {
		return c.appendZeros(dst)
	}
	return dst
}

// cutCount undoes appendCount.
func (c *column) cutCount(packed []byte) (n int, rest []byte) {
	n, rest = int(binary.LittleEndian.Uint32(packed[1:])), packed[1+lengthBytes:]
	if n == 0 {
		return 0, rest[c.leafCount:]
	}
	return n, rest
}

// AppendStored appends the cell of a flat column, for a value in the form of [Schema.Plain].
func (s *Schema) AppendStored(dst []byte, column int, plain []byte) []byte {
	return s.columns[column].appendStored(dst, plain)
}

func (c *column) appendStored(dst, plain []byte) []byte {
	dst = append(dst, cellValue)
	if c.width == 0 {
		return appendSized(dst, plain)
	}
	return append(dst, plain...)
}

// Cells appends the cells of the first packed row to dst, one for each column.
func (s *Schema) Cells(dst [][]byte, packed []byte) [][]byte {
	for i := range s.columns {
		rest := s.columns[i].skipCell(packed)
		dst = append(dst, packed[:len(packed)-len(rest)])
		packed = rest
	}
	return dst
}

func (c *column) skipCell(packed []byte) (rest []byte) {
	switch {
	case packed[0] == cellNull:
		return packed[c.leafCount:]
	case !c.nested():
		_, rest = c.cutPlain(packed[1:])
		return rest
	}
	count, rest := 1, packed[1:]
	if c.Type != Struct {
		count, rest = c.cutCount(packed)
	}
	for range count {
		for i := range c.parts {
			rest = c.parts[i].skipCell(rest)
		}
	}
	return rest
}
