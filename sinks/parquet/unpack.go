package parquet

import (
	"encoding/binary"

	"forebay/internal/typed"
)

// Unpacker describes the type, for another format that stores what [FieldType.Pack] has converted.
//
// unpack reads the beginning of a cell. part counts the type and its Fields depth first, from 0.
//
// A nested part has the class JSON, and is followed by the cells of its parts: once for a Struct, and
// Int times for a List or a Map. A Decimal, a Uint64 and a UUID are given as text. The value may share
// the memory of the cell.
func (t *FieldType) Unpacker() (_ Field, unpack func(part int, cell []byte) (v typed.Value, rest []byte)) {
	return t.column().Field, t.unpack
}

func (t *FieldType) unpack(part int, cell []byte) (v typed.Value, rest []byte) {
	c := (*t.parts)[part]
	switch {
	case cell[0] == cellNull:
		return v, cell[c.leafCount:]
	case c.Type == Struct:
		return typed.Value{Class: typed.JSON}, cell[1:]
	case c.nested():
		count, rest := c.cutCount(cell)
		return typed.Value{Class: typed.JSON, Int: int64(count)}, rest
	}
	plain, rest := c.cutPlain(cell[1:])
	return c.valueOf(c.content(plain)), rest
}

func (c *column) valueOf(stored []byte) typed.Value {
	switch c.Type {
	case String, JSON:
		return typed.Value{Class: typed.Text, Bytes: stored}
	case Bytes, Fixed:
		return typed.Value{Class: typed.Bytes, Bytes: stored}
	case UUID, Uint64:
		return typed.Value{Class: typed.Text, Bytes: c.showValue(nil, stored)}
	case Boolean:
		return typed.OfBool(stored[0] == 1)
	case Float, Double:
		return typed.Value{Class: typed.Float, Float: floatOf(stored)}
	case Timestamp:
		return typed.Value{Class: typed.Time, Int: 1000 * integerOf(stored)}
	case Decimal:
		if c.isInteger() {
			stored = binary.BigEndian.AppendUint64(nil, uint64(integerOf(stored)))
		}
		digits, _ := typed.AppendUnscaled(nil, stored, c.Places) // it accepts far more than 38 digits
		return typed.Value{Class: typed.Decimal, Bytes: digits}
	}
	return typed.Value{Class: c.takes.Class, Int: integerOf(stored)}
}
