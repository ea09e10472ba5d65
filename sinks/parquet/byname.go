package parquet

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"strings"

	"github.com/cespare/xxhash/v2"
	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"forebay/internal/readback"
	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
)

// NameDigester gives the fields of a record the same digest as their row in a file, whatever other
// fields and types the [Union] of that file had. The digest of a row is the sum over its values that
// are not nil. One goroutine uses it.
type NameDigester struct {
	speller speller
	scanner jsonscan.Scanner
	packed  []byte
	// leaves holds the unread values of each leaf of the current row.
	leaves [][]pq.Value
}

// Cell returns what a cell from [FieldType.Pack] adds to the digest of its row.
func (d *NameDigester) Cell(name string, t *FieldType, cell []byte) uint64 {
	return d.cell(name, t.column(), cell)
}

func (d *NameDigester) cell(name string, c *column, cell []byte) uint64 {
	if cell[0] == cellNull {
		return 0
	}
	d.speller.text = d.speller.text[:0]
	d.speller.plain(cell, c, nil)
	d.scanner.Reset()
	return pair(xxhash.Sum64String(strings.ToLower(name)), d.text(d.speller.text, 0))
}

func pair(a, b uint64) uint64 {
	var both [16]byte
	binary.LittleEndian.PutUint64(both[:], a)
	binary.LittleEndian.PutUint64(both[8:], b)
	return xxhash.Sum64(both[:])
}

// text digests a list or an object by its parts, because a wider struct has further members, and may
// have them in another order.
func (d *NameDigester) text(text []byte, depth int) uint64 {
	switch start := bytes.TrimSpace(text); {
	case len(start) == 0 || depth > maxDepth:
	case start[0] == '{':
		if members, err := d.scanner.Object(nil, start); err == nil {
			sum := uint64('{')
			for i := range members {
				if !members[i].IsNil() {
					sum += pair(xxhash.Sum64(members[i].Name), d.part(&members[i].Value, depth+1))
				}
			}
			return sum
		}
	case start[0] == '[':
		if elements, err := d.scanner.List(nil, start); err == nil {
			sum := uint64('[')
			for i := range elements {
				sum = pair(sum, d.part(&elements[i], depth+1))
			}
			return sum
		}
	}
	return xxhash.Sum64(text)
}

// part digests a value within a document. A string that was widened to bytes appears there in
// base64, so a text counts as equal to its base64.
func (d *NameDigester) part(v *typed.Value, depth int) uint64 {
	if v.IsNil() {
		return 0
	}
	text := v.AppendText(nil)
	for len(text) > 0 {
		decoded, err := base64.StdEncoding.AppendDecode(nil, text)
		if err != nil {
			break
		}
		text = decoded
	}
	return d.text(text, depth)
}

// Read passes each row of a file on.
func (d *NameDigester) Read(from io.ReaderAt, size int64, each func(readback.Row) error) error {
	return withFile(from, size, readBytes, func(file *pq.File) error {
		s, err := schemaOfFile(file)
		if err != nil {
			return err
		}
		for _, group := range file.RowGroups() {
			if err := eachRow(group, func(row pq.Row) error { return each(readback.Row{Digest: d.row(s, row)}) }); err != nil {
				return err
			}
		}
		return nil
	})
}

func (d *NameDigester) row(s *Schema, row pq.Row) (sum uint64) {
	d.leaves = d.leaves[:0]
	row.Range(func(_ int, values []pq.Value) bool {
		d.leaves = append(d.leaves, values)
		return true
	})
	for i := range s.columns {
		c := &s.columns[i]
		d.packed = d.assemble(d.packed[:0], c)
		sum += d.cell(c.Name, c, d.packed)
	}
	return sum
}

// assemble appends the next cell of a column, which it takes from the leaves.
func (d *NameDigester) assemble(dst []byte, c *column) []byte {
	first := &d.leaves[c.firstLeaf]
	switch next := (*first)[0]; {
	case next.DefinitionLevel() < int(c.defined):
		dst = c.appendZeros(dst)
	case !c.nested():
		dst = append(dst, cellValue)
		if c.width == 0 {
			dst = appendSized(dst, next.ByteArray())
		} else {
			dst = next.AppendBytes(dst)
		}
	case c.Type == Struct:
		return d.assembleParts(append(dst, cellValue), c)
	case next.DefinitionLevel() == int(c.defined):
		dst = c.appendCount(dst, 0)
	default:
		countAt, count := len(dst)+1, uint32(1)
		dst = d.assembleParts(c.appendCount(dst, 1), c)
		for ; len(*first) > 0 && (*first)[0].RepetitionLevel() > int(c.repeated); count++ {
			dst = d.assembleParts(dst, c)
		}
		binary.LittleEndian.PutUint32(dst[countAt:], count)
		return dst
	}
	for i := c.firstLeaf; i < c.firstLeaf+c.leafCount; i++ {
		d.leaves[i] = d.leaves[i][1:]
	}
	return dst
}

func (d *NameDigester) assembleParts(dst []byte, c *column) []byte {
	for i := range c.parts {
		dst = d.assemble(dst, &c.parts[i])
	}
	return dst
}

// schemaOfFile returns the schema with which this package has written a file.
func schemaOfFile(file *pq.File) (*Schema, error) {
	var s Schema
	root, _ := fieldOfElements(file.Metadata().Schema)
	for _, f := range root.Fields {
		if err := f.check(0); err != nil {
			return nil, fmt.Errorf("column %q: %w", f.Name, err)
		}
		s.columns = append(s.columns, newColumn(f))
	}
	s.complete("row")
	return &s, nil
}

// fieldOfElements reads the first field of a footer's schema, which lists the fields depth first.
func fieldOfElements(elements []format.SchemaElement) (f Field, rest []format.SchemaElement) {
	e, rest := &elements[0], elements[1:]
	f = Field{Name: e.Name, Required: e.RepetitionType.V == format.Required, Type: Struct}
	for range e.NumChildren.V {
		var part Field
		part, rest = fieldOfElements(rest)
		f.Fields = append(f.Fields, part)
	}
	if !f.nested() {
		f.Length = int(e.TypeLength.V)
		f.Type = map[format.Type]Type{
			format.Boolean: Boolean, format.Int32: Int32, format.Int64: Int64, format.Float: Float, format.Double: Double,
			format.ByteArray: Bytes, format.FixedLenByteArray: Fixed,
		}[e.Type.V]
	}
	f.annotate(&e.LogicalType)
	return f, rest
}

// annotate replaces a physical type by the logical one, if there is one.
func (f *Field) annotate(logical *format.LogicalType) {
	switch t := logical.Value.(type) {
	case *format.ListType:
		f.Type, f.Fields = List, f.Fields[0].Fields
	case *format.MapType:
		f.Type, f.Fields = Map, f.Fields[0].Fields
	case *format.StringType:
		f.Type = String
	case *format.JsonType:
		f.Type = JSON
	case *format.UUIDType:
		f.Type = UUID
	case *format.DateType:
		f.Type = Date
	case *format.TimeType:
		f.Type = Time
	case *format.DecimalType:
		f.Type, f.Digits, f.Places = Decimal, int(t.Precision), int(t.Scale)
	case *format.IntType:
		if !t.IsSigned {
			f.Type = Uint64
		}
	case *format.TimestampType:
		switch {
		case !t.IsAdjustedToUTC:
			f.Type = TimestampLocal
		case isMicros(t.Unit):
			f.Type = TimestampMicros
		default:
			f.Type = Timestamp
		}
	}
}
