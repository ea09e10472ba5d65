package parquet

import (
	"fmt"
	"math/big"
	"strconv"
	"time"

	pq "github.com/parquet-go/parquet-go"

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
		var count pq.Value
		count, packed = unpack(packed, pq.Int64)
		dst = append(dst, " headers=["...)
		for range count.Int64() {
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
		var v pq.Value
		v, packed = unpack(packed, columns[i].physical)
		dst = fmt.Appendf(dst, "%s=%s", columns[i].name, columns[i].show(v))
	}
	return dst, packed
}

func (c *column) show(v pq.Value) string {
	switch {
	case v.IsNull():
		return "null"
	case c.physical == pq.ByteArray:
		return strconv.Quote(string(v.ByteArray()))
	case c.typ == Double:
		return strconv.FormatFloat(v.Double(), 'g', -1, 64)
	case c.typ == Timestamp:
		return time.UnixMilli(v.Int64()).UTC().Format(time.RFC3339Nano)
	case c.typ == TimestampMicros:
		return time.UnixMicro(v.Int64()).UTC().Format(time.RFC3339Nano)
	case c.typ == Date:
		return time.Unix(int64(v.Int32())*24*60*60, 0).UTC().Format(time.DateOnly)
	case c.typ == decimal:
		unit := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(c.places)), nil)
		return new(big.Rat).SetFrac(unitsOf(v), unit).FloatString(c.places)
	}
	return v.String()
}

// unitsOf returns the stored number of a decimal.
func unitsOf(v pq.Value) *big.Int {
	switch v.Kind() {
	case pq.Int32:
		return big.NewInt(int64(v.Int32()))
	case pq.Int64:
		return big.NewInt(v.Int64())
	}
	n := new(big.Int).SetBytes(v.ByteArray())
	if n.Bit(127) == 1 {
		n.Sub(n, new(big.Int).Lsh(big.NewInt(1), 128))
	}
	return n
}
