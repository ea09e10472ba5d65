package parquet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"unicode/utf8"

	"forebay/internal/base/advice"
	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks"
	"forebay/sinks/internal/textform"
)

// A packed row is one cell for each column. A record's row goes on with the list of its headers,
// each of which has two cells. Packed rows never leave the process.
//
//	nil     0
//	value   1, then the value in the plain encoding
//	list    1, then 4 bytes that count the elements, then their cells
const (
	cellNull byte = iota
	cellValue
)

// Append packs a row and appends it to dst. An error is the reason to refuse the record. dst is
// then returned unchanged.
func (s *Schema) Append(dst []byte, row *sinks.Row) ([]byte, error) {
	pack := s.appendColumns
	if s.header != nil {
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
		err = fmt.Errorf("the mapping gave %d columns, not %d", len(cells), len(s.columns))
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
		if c.list {
			dst, err = s.appendList(dst, c, &cells[i])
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
	dst = appendCount(dst, len(rec.Headers))
	for i, h := range rec.Headers {
		if !utf8.Valid(h.Key) {
			return nil, fmt.Errorf("key of header %d: the text is not valid UTF-8", i)
		}
		dst = appendSized(append(dst, cellValue), h.Key)
		if dst, err = s.header[1].appendCell(dst, &typed.Value{Class: typed.Bytes, Bytes: h.Value}); err != nil {
			return nil, fmt.Errorf("header %d: %w", i, s.header[1].recordRefusal(err))
		}
	}
	return dst, nil
}

func (c *column) refusal(err error) error {
	typ := string(c.typ)
	if c.typ == decimal {
		typ = fmt.Sprintf("DECIMAL(%d,%d)", c.digits, c.places)
	}
	if c.list {
		typ += "[]"
	}
	return fmt.Errorf("column %q is %s: %w", c.name, typ, err)
}

// recordRefusal replaces the converter's advice, which is about the columns of a mapping.
func (c *column) recordRefusal(err error) error {
	return c.refusal(errors.New(advice.Summary(err) + c.advice))
}

func (c *column) appendCell(dst []byte, v *typed.Value) ([]byte, error) {
	if textform.IsNil(v) {
		return append(dst, cellNull), nil
	}
	return c.appendPlain(append(dst, cellValue), v)
}

func appendCount(dst []byte, n int) []byte {
	return binary.LittleEndian.AppendUint32(append(dst, cellValue), uint32(n))
}

// listReader holds the elements of one list.
type listReader struct {
	scanner  jsonscan.Scanner
	elements []typed.Value
}

// keepElements bounds a listReader that is used again.
const keepElements = 16 << 10

func (s *Schema) appendList(dst []byte, c *column, v *typed.Value) (_ []byte, err error) {
	if textform.IsNil(v) || v.Class == typed.Unchanged {
		return c.appendCell(dst, v)
	}
	r, ok := s.idleLists.Get().(*listReader)
	if !ok {
		r = &listReader{}
	}
	r.scanner.Reset()
	if r.elements, err = r.scanner.List(r.elements[:0], v.Bytes); err != nil {
		return nil, errors.New(`the value is no list: use type = "json" for values of any shape`)
	}
	dst = appendCount(dst, len(r.elements))
	for i := range r.elements {
		r.elements[i].Connect = v.Connect
		if dst, err = c.appendCell(dst, &r.elements[i]); err != nil {
			return nil, fmt.Errorf("the element at index %d: %w", i, err)
		}
	}
	if cap(r.elements) <= keepElements {
		s.idleLists.Put(r)
	}
	return dst, nil
}
