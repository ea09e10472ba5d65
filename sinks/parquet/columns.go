package parquet

import (
	"encoding/binary"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/textform"
)

// keepBytes bounds the memory of Columns or Pages that are used again.
const keepBytes = 5 << 20

// leafBuffer holds the content of one page.
type leafBuffer struct {
	// values are in Parquet's plain encoding, except that a bool takes a byte. Nil is not there.
	values []byte
	// definitions has a level for each value, nil and empty list. Only a leaf within a list or a
	// map has repetitions.
	definitions, repetitions []byte
	// The lengths before the current record.
	keptValues, keptLevels int
}

func (b *leafBuffer) reset() {
	*b = leafBuffer{values: b.values[:0], definitions: b.definitions[:0], repetitions: b.repetitions[:0]}
}

func (b *leafBuffer) memory() int { return cap(b.values) + cap(b.definitions) + cap(b.repetitions) }

func (b *leafBuffer) addLevels(leaf *column, definition, repetition byte) {
	b.definitions = append(b.definitions, definition)
	if leaf.repeated > 0 {
		b.repetitions = append(b.repetitions, repetition)
	}
}

// Columns collects rows, column by column. One goroutine uses it at a time.
type Columns struct {
	schema     *Schema
	leaves     []leafBuffer
	rows, size int
	packed     []byte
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
	if s.ofRecord {
		if c.packed, err = s.Append(c.packed[:0], row); err == nil {
			c.unpack(c.packed)
		}
		return err
	}
	cells, err := s.cellsOf(row)
	if err != nil {
		return err
	}
	columns := s.columns[:len(cells)]
	for i := range cells {
		v, column := &cells[i], &columns[i]
		b := &c.leaves[column.firstLeaf]
		switch {
		case column.nested():
			if c.packed, err = s.appendNested(c.packed[:0], column, v); err == nil {
				c.take(c.packed, column, 0)
			}
		// These two spare the commonest values a call of appendPlain.
		case v.Class == typed.Int && column.ready == typed.Int:
			b.values = binary.LittleEndian.AppendUint64(b.values, uint64(v.Int))
			b.definitions = append(b.definitions, column.defined)
		case v.Class == typed.Text && column.ready == typed.Text && v.Checked:
			b.values = appendSized(b.values, v.Bytes)
			b.definitions = append(b.definitions, column.defined)
		case !textform.IsNil(v):
			b.values, err = column.appendPlain(b.values, v)
			b.definitions = append(b.definitions, column.defined)
		case column.Required:
			err = errRequired
		default:
			b.definitions = append(b.definitions, 0)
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
		size += b.keptValues + b.keptLevels + len(b.repetitions)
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
		c.leaves[i].reset()
		memory += c.leaves[i].memory()
	}
	c.rows, c.size = 0, 0
	if memory+cap(c.packed) <= keepBytes {
		c.schema.idleColumns.Put(c)
	}
}

func (c *Columns) unpack(packed []byte) {
	columns := c.schema.columns
	for ; len(packed) > 0; c.rows++ {
		for i := range columns {
			packed = c.take(packed, &columns[i], 0)
		}
	}
}

// take moves the first cell of packed into the leaves of its column. repetition is the level of
// the first value that each of them gets.
func (c *Columns) take(packed []byte, of *column, repetition byte) (rest []byte) {
	switch {
	case packed[0] == cellNull:
		c.addEmpty(of, of.defined-1, repetition)
		return packed[of.leafCount:]
	case !of.nested():
		b := &c.leaves[of.firstLeaf]
		plain, rest := of.cutPlain(packed[1:])
		b.values = append(b.values, plain...)
		b.addLevels(of, of.defined, repetition)
		return rest
	}
	count, rest := 1, packed[1:]
	if of.Type != Struct {
		if count, rest = of.cutCount(packed); count == 0 {
			c.addEmpty(of, of.defined, repetition)
		}
	}
	for range count {
		for i := range of.parts {
			rest = c.take(rest, &of.parts[i], repetition)
		}
		repetition = of.repeated + 1
	}
	return rest
}

// addEmpty gives each leaf of a column levels without a value.
func (c *Columns) addEmpty(of *column, definition, repetition byte) {
	for i := of.firstLeaf; i < of.firstLeaf+of.leafCount; i++ {
		c.leaves[i].addLevels(c.schema.leaves[i], definition, repetition)
	}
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
