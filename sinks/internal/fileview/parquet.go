package fileview

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"forebay/internal/readback"
	"forebay/internal/typed"
	"forebay/sinks/internal/audited"
)

// decodeParquet goes by the file's own schema. Package parquet reads only the layouts that Forebay and
// Iceberg write, whereas the connectors write lists in Avro's older layout.
func decodeParquet(from io.ReaderAt, size int64, keep int) (t tail, err error) {
	defer func() { // the library trusts the metadata of a file
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the file is damaged: %v", cause)
		}
	}()
	const readBytes = 256 << 10
	file, err := pq.OpenFile(from, size, pq.SkipPageIndex(true), pq.SkipBloomFilters(true), pq.ReadBufferSize(int(min(size, readBytes))))
	if err != nil {
		return t, err
	}
	t.total = file.NumRows()
	skip := t.total - int64(keep)
	for _, group := range file.RowGroups() {
		if skip >= group.NumRows() {
			skip -= group.NumRows()
			continue
		}
		err := eachRow(group, func(row pq.Row) {
			if skip--; skip < 0 {
				t.rows = append(t.rows, valuesOfRow(file.Root(), row))
			}
		})
		if err != nil {
			return t, err
		}
	}
	return t, nil
}

func eachRow(group pq.RowGroup, each func(pq.Row)) (err error) {
	rows, buffer := group.Rows(), make([]pq.Row, 16)
	defer func() { _ = rows.Close() }()
	for n := 0; err == nil; {
		n, err = rows.ReadRows(buffer)
		for _, row := range buffer[:n] {
			each(row)
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

// valuesOfRow makes the type of a column a part of its value, because readers fail on a folder whose
// files differ in their types.
func valuesOfRow(root *pq.Column, row pq.Row) (values []readback.Value) {
	var a assembler
	row.Range(func(_ int, leaf []pq.Value) bool {
		a.leaves = append(a.leaves, leaf)
		return true
	})
	for _, c := range root.Columns() {
		v := audited.JSONValue(c.Name(), a.appendField(nil, c))
		if c.Leaf() && v.Digest != 0 {
			v.Digest += xxhash.Sum64String(typeName(c))
			v.Text += " (" + typeName(c) + ")"
		}
		values = append(values, v)
	}
	return values
}

// assembler writes the fields of one row as JSON.
type assembler struct {
	// leaves has the unread values of each leaf column.
	leaves [][]pq.Value
}

func firstLeaf(c *pq.Column) int {
	for !c.Leaf() {
		c = c.Columns()[0]
	}
	return c.Index()
}

func (a *assembler) appendField(dst []byte, c *pq.Column) []byte {
	first := &a.leaves[firstLeaf(c)]
	isDefined := (*first)[0].DefinitionLevel() >= c.MaxDefinitionLevel()
	if !isDefined {
		a.skip(c)
	}
	switch {
	case !c.Repeated() && !isDefined:
		return append(dst, "null"...)
	case !c.Repeated():
		return a.appendContent(dst, c)
	}
	brackets := "[]"
	if isMapEntry(c) {
		brackets = "{}"
	}
	dst = append(dst, brackets[0])
	for more := isDefined; more; {
		dst = a.appendElement(dst, c)
		if more = len(*first) > 0 && (*first)[0].RepetitionLevel() >= c.MaxRepetitionLevel(); more {
			dst = append(dst, ',')
		}
	}
	return append(dst, brackets[1])
}

func isMapEntry(c *pq.Column) bool {
	return len(c.Columns()) == 2 && (c.Name() == "key_value" || c.Name() == "map")
}

// appendElement appends one occurrence of a repeated field.
func (a *assembler) appendElement(dst []byte, c *pq.Column) []byte {
	parts := c.Columns()
	switch {
	case isMapEntry(c):
		key := a.appendField(nil, parts[0])
		if key[0] != '"' {
			key = typed.AppendQuoted(nil, key)
		}
		return a.appendField(append(append(dst, key...), ':'), parts[1])
	case len(parts) == 1 && c.Name() != "array": // in the older layout, the field itself is the element
		return a.appendField(dst, parts[0])
	}
	return a.appendContent(dst, c)
}

func (a *assembler) appendContent(dst []byte, c *pq.Column) []byte {
	parts := c.Columns()
	switch {
	case c.Leaf():
		defer a.skip(c)
		return appendScalar(dst, c, a.leaves[c.Index()][0])
	case len(parts) == 1 && parts[0].Repeated(): // a list or a map
		return a.appendField(dst, parts[0])
	}
	separator := byte('{')
	for _, part := range parts {
		dst = append(typed.AppendQuoted(append(dst, separator), []byte(part.Name())), ':')
		dst, separator = a.appendField(dst, part), ','
	}
	return append(dst, '}')
}

// skip drops one value from each leaf of a field.
func (a *assembler) skip(c *pq.Column) {
	if c.Leaf() {
		a.leaves[c.Index()] = a.leaves[c.Index()][1:]
	}
	for _, part := range c.Columns() {
		a.skip(part)
	}
}

func logicalOf(c *pq.Column) (t format.LogicalType) {
	if logical := c.Type().LogicalType(); logical != nil {
		t = *logical
	}
	return t
}

func typeName(c *pq.Column) string {
	switch t := logicalOf(c).Value.(type) {
	case *format.StringType, *format.EnumType:
		return "string"
	case *format.JsonType:
		return "JSON text"
	case *format.DateType:
		return "date"
	case *format.TimeType:
		return "time"
	case *format.TimestampType:
		return "timestamp"
	case *format.DecimalType:
		return fmt.Sprintf("decimal with %d places", t.Scale)
	}
	return strings.ToLower(c.Type().Kind().String())
}

func appendScalar(dst []byte, c *pq.Column, v pq.Value) []byte {
	quoted := func(text string) []byte { return typed.AppendQuoted(dst, []byte(text)) }
	switch t := logicalOf(c).Value.(type) {
	case *format.StringType, *format.EnumType, *format.JsonType:
		return typed.AppendQuoted(dst, v.ByteArray())
	case *format.DateType:
		return quoted(time.Unix(0, 0).UTC().AddDate(0, 0, int(v.Int32())).Format(time.DateOnly))
	case *format.TimeType:
		return quoted(timeOf(integerOf(v), t.Unit).Format("15:04:05.999999999"))
	case *format.TimestampType:
		return quoted(timeOf(v.Int64(), t.Unit).Format(time.RFC3339Nano))
	case *format.DecimalType:
		one := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(t.Scale)), nil)
		return quoted(new(big.Rat).SetFrac(unitsOf(v), one).FloatString(int(t.Scale)))
	}
	switch v.Kind() {
	case pq.Boolean:
		return strconv.AppendBool(dst, v.Boolean())
	case pq.Int32, pq.Int64:
		return strconv.AppendInt(dst, integerOf(v), 10)
	case pq.Float:
		return appendFloat(dst, float64(v.Float()), 32)
	case pq.Double:
		return appendFloat(dst, v.Double(), 64)
	}
	return quoted(base64.StdEncoding.EncodeToString(v.Bytes()))
}

// appendFloat writes a point even after a whole number, so that a nested float differs from an integer.
func appendFloat(dst []byte, f float64, bits int) []byte {
	text := strconv.FormatFloat(f, 'g', -1, bits)
	switch {
	case math.IsNaN(f) || math.IsInf(f, 0):
		text = strconv.Quote(text)
	case !strings.ContainsAny(text, ".e"):
		text += ".0"
	}
	return append(dst, text...)
}

func integerOf(v pq.Value) int64 {
	if v.Kind() == pq.Int32 {
		return int64(v.Int32())
	}
	return v.Int64()
}

// unitsOf returns the unscaled value of a decimal.
func unitsOf(v pq.Value) *big.Int {
	if v.Kind() == pq.Int32 || v.Kind() == pq.Int64 {
		return big.NewInt(integerOf(v))
	}
	units, width := new(big.Int).SetBytes(v.ByteArray()), 8*len(v.ByteArray())
	if width > 0 && units.Bit(width-1) == 1 {
		units.Sub(units, new(big.Int).Lsh(big.NewInt(1), uint(width)))
	}
	return units
}

func timeOf(n int64, unit format.TimeUnit) time.Time {
	switch unit.Value.(type) {
	case *format.MilliSeconds:
		return time.UnixMilli(n).UTC()
	case *format.MicroSeconds:
		return time.UnixMicro(n).UTC()
	}
	return time.Unix(0, n).UTC()
}
