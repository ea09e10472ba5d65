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
	dst, packed = showCells(dst, packed, s.columns)
	if s.header != nil {
		count, packed := cutCount(packed)
		dst = append(dst, " headers=["...)
		for range count {
			dst, packed = showCells(append(dst, '{'), packed, s.header)
			dst = append(dst, '}')
		}
		dst = append(dst, ']')
	}
	return append(dst, '\n'), nil
}

func showCells(dst, packed []byte, columns []column) (line, rest []byte) {
	for i := range columns {
		if i > 0 {
			dst = append(dst, ' ')
		}
		c := &columns[i]
		if dst = fmt.Appendf(dst, "%s=", c.name); c.list && packed[0] != cellNull {
			dst, packed = c.showList(dst, packed)
		} else {
			dst, packed = c.showCell(dst, packed)
		}
	}
	return dst, packed
}

func (c *column) showList(dst, packed []byte) (line, rest []byte) {
	count, rest := cutCount(packed)
	dst = append(dst, '[')
	for i := range count {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst, rest = c.showCell(dst, rest)
	}
	return append(dst, ']'), rest
}

func (c *column) showCell(dst, packed []byte) (line, rest []byte) {
	plain, rest := c.cutCell(packed)
	if plain == nil {
		return append(dst, "null"...), rest
	}
	switch v := c.valueOf(plain); {
	case v.Class == typed.Bytes:
		return strconv.AppendQuote(dst, string(v.Bytes)), rest
	case c.typ == Double:
		return strconv.AppendFloat(dst, v.Float, 'g', -1, 64), rest
	case c.typ == Uint64:
		return strconv.AppendUint(dst, uint64(v.Int), 10), rest
	case c.typ == decimal:
		units := big.NewInt(v.Int)
		if c.width == wideBytes && units.SetBytes(plain).Bit(127) == 1 {
			units.Sub(units, new(big.Int).Lsh(big.NewInt(1), 128))
		}
		one := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(c.places)), nil)
		return append(dst, new(big.Rat).SetFrac(units, one).FloatString(c.places)...), rest
	default:
		return v.AppendText(dst), rest
	}
}
