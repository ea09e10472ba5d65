package parquet

import (
	"fmt"
	"math/big"
	"strconv"

	"forebay/internal/typed"
	"forebay/sinks"
)

// Show appends a line that shows people what a file would hold for a row. An error is the reason
// to refuse the record.
func (s *Schema) Show(dst []byte, row *sinks.Row) ([]byte, error) {
	packed, err := s.Append(nil, row)
	if err != nil {
		return dst, err
	}
	dst, _ = s.showCells(dst, packed, s.columns)
	return append(dst, '\n'), nil
}

func (s *Schema) showCells(dst, packed []byte, columns []column) (line, rest []byte) {
	for i := range columns {
		if i > 0 {
			dst = append(dst, ' ')
		}
		dst, packed = s.showCell(fmt.Appendf(dst, "%s=", columns[i].Name), packed, &columns[i])
	}
	return dst, packed
}

func (s *Schema) showCell(dst, packed []byte, c *column) (line, rest []byte) {
	switch {
	case packed[0] == cellNull:
		return append(dst, "null"...), packed[c.leafCount:]
	case c.Type == Struct:
		dst, rest = s.showCells(append(dst, '{'), packed[1:], c.parts)
		return append(dst, '}'), rest
	case c.Type == Map:
		dst, rest = s.showEntries(append(dst, '{'), packed, c)
		return append(dst, '}'), rest
	case c.Type == List:
		dst, rest = s.showEntries(append(dst, '['), packed, c)
		return append(dst, ']'), rest
	}
	plain, rest := c.cutPlain(packed[1:])
	return c.showValue(dst, c.content(plain)), rest
}

func (s *Schema) showEntries(dst, packed []byte, c *column) (line, rest []byte) {
	count, rest := c.cutCount(packed)
	for i := range count {
		if i > 0 && !s.ofRecord { // version 0.3 has shown headers without commas
			dst = append(dst, ',')
		}
		dst, rest = s.showCell(dst, rest, &c.parts[0])
		if c.Type == Map {
			dst, rest = s.showCell(append(dst, ':'), rest, &c.parts[1])
		}
	}
	return dst, rest
}

func (c *column) showValue(dst, v []byte) []byte {
	switch c.Type {
	case String, JSON, Bytes, Fixed:
		return strconv.AppendQuote(dst, string(v))
	case UUID:
		return fmt.Appendf(dst, "%x-%x-%x-%x-%x", v[:4], v[4:6], v[6:8], v[8:10], v[10:])
	case Boolean:
		return strconv.AppendBool(dst, v[0] == 1)
	case Float, Double:
		return strconv.AppendFloat(dst, floatOf(v), 'g', -1, 8*c.width)
	case Uint64:
		return strconv.AppendUint(dst, uint64(integerOf(v)), 10)
	case Decimal:
		units := big.NewInt(integerOf(v))
		if !c.isInteger() && units.SetBytes(v).Bit(8*c.width-1) == 1 {
			units.Sub(units, new(big.Int).Lsh(big.NewInt(1), uint(8*c.width)))
		}
		one := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(c.Places)), nil)
		return append(dst, new(big.Rat).SetFrac(units, one).FloatString(c.Places)...)
	}
	number := typed.Value{Class: c.takes.Class, Int: integerOf(v)}
	if c.Type == Timestamp {
		number.Int *= 1000
	}
	return number.AppendText(dst)
}

// Types returns the type of each column, and of each part of a nested one, by name.
func (s *Schema) Types() map[string]string {
	types := map[string]string{}
	walk(s.columns, "", func(c *column, name string) {
		types[name] = c.typeName()
		if c.nested() {
			types[name] = string(c.Type)
		}
	})
	return types
}
