package parquet

import (
	"encoding/binary"

	"forebay/sinks"
	"forebay/sinks/internal/textform"
)

// keepBytes bounds the memory of Columns or Pages that are used again.
const keepBytes = 5 << 20

// leafBuffer holds the content of one page.
type leafBuffer struct {
	// values are in Parquet's plain encoding, except that a bool takes a byte. Nil is not there.
	values []byte
	// definitions has a level for each value, nil and empty list. Only lists have repetitions.
	definitions, repetitions []byte
	// The lengths before the current record.
	keptValues, keptLevels int
}

// Columns collects rows, column by column. One goroutine uses it at a time.
type Columns struct {
	schema     *Schema
	leaves     []leafBuffer
	rows, size int
	packed     []byte
	pages      pageEncoder
	// sealedBytes is the size of the last pages, and so a guess at that of the next.
	sealedBytes int
}

// NewColumns returns Columns without rows.
func (s *Schema) NewColumns() *Columns {
	if c, ok := s.idleColumns.Get(); ok {
		return c
	}
	return &Columns{schema: s, leaves: make([]leafBuffer, len(s.leaves))}
}

// Size returns the bytes of the rows before compression.
func (c *Columns) Size() int { return c.size }

// Add adds all rows of one record, or none. An error is the reason to refuse the record.
func (c *Columns) Add(rows []sinks.Row) error {
	before := c.rows
	for i := range rows {
		if err := c.addRow(&rows[i]); err != nil {
			c.rows = before
			c.undo()
			return sinks.InRow(err, i, len(rows))
		}
	}
	c.keep()
	return nil
}

func (c *Columns) addRow(row *sinks.Row) (err error) {
	s := c.schema
	if s.header != nil {
		if c.packed, err = s.Append(c.packed[:0], row); err == nil {
			c.unpack(c.packed)
		}
		return err
	}
	cells, err := s.cellsOf(row)
	if err != nil {
		return err
	}
	columns, leaves := s.columns[:len(cells)], c.leaves[:len(cells)]
	for i := range cells {
		v, column, b := &cells[i], &columns[i], &leaves[i]
		switch {
		case column.list:
			if c.packed, err = s.appendList(c.packed[:0], column, v); err == nil {
				b.takeList(c.packed, column)
			}
		case textform.IsNil(v):
			b.definitions = append(b.definitions, 0)
		default:
			b.values, err = column.appendPlain(b.values, v)
			b.definitions = append(b.definitions, 1)
		}
		if err != nil {
			return column.refusal(err)
		}
	}
	c.rows++
	return nil
}

// keep makes the added values final.
func (c *Columns) keep() {
	size := 0
	for i := range c.leaves {
		b := &c.leaves[i]
		b.keptValues, b.keptLevels = len(b.values), len(b.definitions)
		size += b.keptValues + b.keptLevels
	}
	c.size = size
}

// undo removes the values since the last keep.
func (c *Columns) undo() {
	for i := range c.leaves {
		b := &c.leaves[i]
		b.values, b.definitions = b.values[:b.keptValues], b.definitions[:b.keptLevels]
		b.repetitions = b.repetitions[:min(len(b.repetitions), b.keptLevels)]
	}
}

// AddPacked adds whole rows from [Schema.Append].
func (c *Columns) AddPacked(packed []byte) {
	c.unpack(packed)
	c.keep()
}

// Take moves the rows of other behind those of c. other must not be used again.
func (c *Columns) Take(other *Columns) {
	for i := range c.leaves {
		to, from := &c.leaves[i], &other.leaves[i]
		to.values = append(to.values, from.values...)
		to.definitions = append(to.definitions, from.definitions...)
		to.repetitions = append(to.repetitions, from.repetitions...)
	}
	c.rows += other.rows
	c.keep()
	other.release()
}

func (c *Columns) release() {
	memory := 0
	for i := range c.leaves {
		b := &c.leaves[i]
		*b = leafBuffer{values: b.values[:0], definitions: b.definitions[:0], repetitions: b.repetitions[:0]}
		memory += cap(b.values) + cap(b.definitions) + cap(b.repetitions)
	}
	if c.rows, c.size = 0, 0; memory+cap(c.packed) <= keepBytes {
		c.schema.idleColumns.Put(c)
	}
}

func (c *Columns) unpack(packed []byte) {
	columns := c.schema.columns
	for ; len(packed) > 0; c.rows++ {
		for i := range columns {
			if column := &columns[i]; column.list {
				packed = c.leaves[i].takeList(packed, column)
			} else {
				packed = c.leaves[i].take(packed, column)
			}
		}
		if c.schema.header != nil {
			packed = c.takeHeaders(packed)
		}
	}
}

// take moves the first cell of packed into the buffer.
func (b *leafBuffer) take(packed []byte, c *column) (rest []byte) {
	plain, rest := c.cutCell(packed)
	if plain == nil {
		b.definitions = append(b.definitions, c.defined-1)
	} else {
		b.definitions, b.values = append(b.definitions, c.defined), append(b.values, plain...)
	}
	return rest
}

func (b *leafBuffer) takeList(packed []byte, c *column) (rest []byte) {
	count, rest := cutCount(packed)
	if count <= 0 { // level 0 is nil, and level 1 an empty list
		b.definitions, b.repetitions = append(b.definitions, byte(count+1)), append(b.repetitions, 0)
	}
	for n := range count {
		b.repetitions = append(b.repetitions, byte(min(n, 1)))
		rest = b.take(rest, c)
	}
	return rest
}

func (c *Columns) takeHeaders(packed []byte) (rest []byte) {
	count, rest := cutCount(packed)
	for n := range max(count, 1) {
		for i := range c.schema.header {
			b := &c.leaves[len(c.schema.columns)+i]
			if b.repetitions = append(b.repetitions, byte(min(n, 1))); count == 0 {
				b.definitions = append(b.definitions, 0)
			} else {
				rest = b.take(rest, &c.schema.header[i])
			}
		}
	}
	return rest
}

// cutCell splits off the first cell of packed. plain is nil for nil.
func (c *column) cutCell(packed []byte) (plain, rest []byte) {
	if packed[0] == cellNull {
		return nil, packed[1:]
	}
	return c.cutPlain(packed[1:])
}

// cutPlain splits off the first of some values in the plain encoding.
func (c *column) cutPlain(values []byte) (plain, rest []byte) {
	size := c.width
	if size == 0 {
		size = lengthBytes + int(binary.LittleEndian.Uint32(values))
	}
	return values[:size], values[size:]
}

// content returns a plain value without its length.
func (c *column) content(plain []byte) []byte {
	if c.width == 0 {
		return plain[lengthBytes:]
	}
	return plain
}

// cutCount splits off the cell that begins a list. count is -1 for nil.
func cutCount(packed []byte) (count int, rest []byte) {
	if packed[0] == cellNull {
		return -1, packed[1:]
	}
	return int(binary.LittleEndian.Uint32(packed[1:])), packed[1+lengthBytes:]
}
