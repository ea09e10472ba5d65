package parquet

import (
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"math/bits"

	pq "github.com/parquet-go/parquet-go"
)

// The columns of a file share rangeBytes for their reads, but each gets leastRangeBytes.
const rangeBytes, leastRangeBytes = 16 << 20, 32 << 10

// ErrUnsupported marks a file whose values cannot be carried into a schema unchanged.
var ErrUnsupported = errors.New("the file has a structure that Forebay cannot read")

// Source is a file that names its fields by id. Any program may have written it, under any earlier
// version of the schema.
type Source struct {
	From io.ReaderAt
	Size int64
	// Constants has values for fields that the file lacks, by id. They are in the form of
	// [Schema.Plain], except that every decimal is big-endian and of any length.
	Constants map[int][]byte
	// Names may be nil.
	Names NameMapping
	// BufferBytes is what the columns share for their reads, as a power of two. 0 means 16 MiB.
	BufferBytes int
}

// StoredRow is a row of a [Source]. It is valid until the next one is read.
type StoredRow struct {
	// Position counts the file's rows from 0.
	Position int64
	// Packed is what [Schema.Append] gives for the same values.
	Packed []byte

	schema *Schema
	// starts has the offset of each cell, and then the end of the last.
	starts []int
}

// Cell returns one column's part of Packed.
func (r *StoredRow) Cell(column int) []byte { return r.Packed[r.starts[column]:r.starts[column+1]] }

// IsNull reports whether a column has no value.
func (r *StoredRow) IsNull(column int) bool { return r.Cell(column)[0] == cellNull }

// Plain returns the value of a flat column in the form of [Schema.Plain]. ok is false for nil.
func (r *StoredRow) Plain(column int) (value []byte, ok bool) {
	cell := r.Cell(column)
	if cell[0] == cellNull {
		return nil, false
	}
	return r.schema.columns[column].content(cell[1:]), true
}

// ReadRows passes on the rows of a file in order. It reads only the schema's columns. Numbers are
// widened to the schema's types, and fields that the file lacks are nil.
func (s *Schema) ReadRows(src Source, each func(*StoredRow) error) error {
	buffer := max(cmp.Or(src.BufferBytes, rangeBytes)>>bits.Len(uint(len(s.leaves))), leastRangeBytes)
	return withFile(src.From, src.Size, buffer, func(file *pq.File) error {
		m := matching{constants: src.Constants}
		fields, err := m.matchAll(s.columns, file.Root(), src.Names.idsOf(file.Root()))
		if err != nil {
			return err
		}
		r := rowReader{fields: fields, cursors: m.cursors}
		r.row = StoredRow{schema: s, starts: make([]int, len(fields)+1)}
		for _, group := range file.RowGroups() {
			if err := r.readGroup(group, each); err != nil {
				return err
			}
		}
		return nil
	})
}

// rowReader joins the leaves of one file into packed rows.
type rowReader struct {
	fields  []storedField
	cursors []*cursor
	row     StoredRow
}

func (r *rowReader) readGroup(group pq.RowGroup, each func(*StoredRow) error) error {
	if group.NumRows() == 0 {
		return nil
	}
	chunks := group.ColumnChunks()
	for _, c := range r.cursors {
		c.pages = chunks[c.leaf].Pages()
		c.left = chunks[c.leaf].NumValues()
	}
	defer r.closeCursors()
	for range group.NumRows() {
		if err := r.readRow(); err != nil {
			return err
		}
		if err := each(&r.row); err != nil {
			return err
		}
		r.row.Position++
	}
	for _, c := range r.cursors {
		if !c.ended() {
			return errManyValues
		}
	}
	return nil
}

func (r *rowReader) closeCursors() {
	for _, c := range r.cursors {
		c.close()
	}
}

func (r *rowReader) readRow() (err error) {
	packed := r.row.Packed[:0]
	for i := range r.fields {
		if packed, err = r.fields[i].appendCell(packed); err != nil {
			return r.fields[i].column.refusal(err)
		}
		r.row.starts[i+1] = len(packed)
	}
	r.row.Packed = packed
	return nil
}

// storedField makes the cells of one field from a file's leaves.
type storedField struct {
	column *column
	// constant is the cell of a field that the file lacks. The rest is then unset.
	constant []byte
	// defined and repeated are like a column's, but in the file.
	defined, repeated int
	// cursors has the leaves below the field. The levels of any of them tell its shape.
	cursors []*cursor
	parts   []storedField
	// probes is true for a Struct whose only cursor belongs to a dropped member.
	probes  bool
	convert conversion
}

func (f *storedField) appendCell(dst []byte) ([]byte, error) {
	if f.constant != nil {
		return append(dst, f.constant...), nil
	}
	first := f.cursors[0]
	v, err := first.peek()
	if err != nil {
		return nil, err
	}
	switch level := v.DefinitionLevel(); {
	case level < f.defined && f.column.Required:
		return nil, errRequired
	case level < f.defined:
		return f.column.appendZeros(dst), f.skip()
	case f.convert != nil:
		first.at++
		return f.convert(append(dst, cellValue), v)
	case f.column.Type == Struct:
		return f.appendParts(append(dst, cellValue))
	case level == f.defined:
		return f.column.appendCount(dst, 0), f.skip()
	}
	return f.appendElements(dst)
}

func (f *storedField) appendParts(dst []byte) (_ []byte, err error) {
	for i := range f.parts {
		if dst, err = f.parts[i].appendCell(dst); err != nil {
			return nil, err
		}
	}
	if f.probes {
		return dst, f.skip()
	}
	return dst, nil
}

// appendElements appends a List or a Map that is not empty.
func (f *storedField) appendElements(dst []byte) (_ []byte, err error) {
	dst = f.column.appendCount(dst, 1)
	countAt := len(dst) - lengthBytes
	var count uint32
	for more := true; more; count++ {
		if dst, err = f.appendParts(dst); err != nil {
			return nil, err
		}
		if more, err = f.cursors[0].continues(f.repeated); err != nil {
			return nil, err
		}
	}
	binary.LittleEndian.PutUint32(dst[countAt:], count)
	return dst, nil
}

// skip moves each cursor past one value of the field.
func (f *storedField) skip() error {
	for _, c := range f.cursors {
		if err := c.skip(f.repeated); err != nil {
			return err
		}
	}
	return nil
}
