package parquet

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	pq "github.com/parquet-go/parquet-go"

	"forebay/internal/record"
	"forebay/sinks"
)

// A packed row is one cell for each column. A record's row goes on with a cell that counts the
// headers, and two cells for each header. Packed rows never leave the process.
//
//	null     0
//	number   1, then 8 bytes
//	bytes    2, then 8 bytes of length, then the bytes
const (
	cellNull byte = iota
	cellNumber
	cellBytes
)

const (
	// maxMilli bounds a timestamp to about 285,000 years from 1970. Spark and DuckDB count
	// microseconds in 64 bits, and fail on a whole file that has one timestamp beyond them.
	maxMilli = 9e15
	// maxExact is the bound up to which a float holds every whole number.
	maxExact = 1 << 53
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

func (s *Schema) appendColumns(dst []byte, row *sinks.Row) (_ []byte, err error) {
	if len(row.Columns) != len(s.columns) {
		return nil, fmt.Errorf("the mapping gave %d columns, not %d", len(row.Columns), len(s.columns))
	}
	for i, v := range row.Columns {
		c := &s.columns[i]
		if dst, err = c.appendValue(dst, v); err != nil {
			return nil, c.refusal(err)
		}
	}
	return dst, nil
}

func (s *Schema) appendRecord(dst []byte, row *sinks.Row) (_ []byte, err error) {
	rec := row.Record
	if dst, err = s.columns[0].appendString(dst, rec.Topic); err != nil {
		return nil, s.columns[0].refusal(err)
	}
	dst = appendNumber(appendNumber(dst, int64(rec.Partition)), rec.Offset)
	if dst, err = s.columns[3].appendInt(dst, rec.Timestamp); err != nil {
		return nil, s.columns[3].refusal(err)
	}
	for i, part := range [][]byte{rec.Key, row.Value} {
		if dst, err = s.columns[4+i].appendBytes(dst, part); err != nil {
			return nil, s.columns[4+i].refusal(err)
		}
	}
	dst = appendNumber(dst, int64(len(rec.Headers)))
	for i, h := range rec.Headers {
		if !utf8.Valid(h.Key) {
			return nil, fmt.Errorf("key of header %d: %w", i, errNotUTF8)
		}
		if dst, err = s.header[1].appendBytes(appendCell(dst, h.Key), h.Value); err != nil {
			return nil, fmt.Errorf("header %d: %w", i, s.header[1].refusal(err))
		}
	}
	return dst, nil
}

func (c *column) refusal(err error) error {
	typ := string(c.typ)
	if c.typ == decimal {
		typ = fmt.Sprintf("DECIMAL(%d,%d)", c.digits, c.places)
	}
	return fmt.Errorf("column %q is %s: %w%s", c.name, typ, err, c.advice)
}

var (
	errNotUTF8 = errors.New("the text is not valid UTF-8")
	errNotJSON = errors.New("the text is not a JSON document")
)

func misfit(what string, v any) error {
	return fmt.Errorf("%s %s does not fit", what, record.Private(fmt.Sprintf("%.40s", fmt.Sprint(v))))
}

func appendNumber(dst []byte, n int64) []byte {
	return binary.LittleEndian.AppendUint64(append(dst, cellNumber), uint64(n))
}

func appendCell[T string | []byte](dst []byte, b T) []byte {
	return append(binary.LittleEndian.AppendUint64(append(dst, cellBytes), uint64(len(b))), b...)
}

func (c *column) appendValue(dst []byte, v any) ([]byte, error) {
	switch v := v.(type) {
	case nil:
		return append(dst, cellNull), nil
	case int64:
		return c.appendInt(dst, v)
	case float64:
		return c.appendFloat(dst, v)
	case string:
		return c.appendString(dst, v)
	case []byte:
		return c.appendBytes(dst, v)
	case bool:
		switch {
		case c.typ != Boolean:
			return nil, misfit("the bool", v)
		case v:
			return appendNumber(dst, 1), nil
		}
		return appendNumber(dst, 0), nil
	}
	return nil, fmt.Errorf("the mapping gave a %T", v)
}

func (c *column) appendInt(dst []byte, n int64) ([]byte, error) {
	switch {
	case c.typ == Int64,
		c.typ == Int32 && n == int64(int32(n)),
		c.typ == Timestamp && n >= -maxMilli && n <= maxMilli:
		return appendNumber(dst, n), nil
	case c.typ == TimestampMicros && n >= -maxMilli && n <= maxMilli:
		return appendNumber(dst, n*1000), nil
	case c.typ == Double && float64(n) < math.MaxInt64 && int64(float64(n)) == n:
		return c.appendFloat(dst, float64(n))
	case c.typ == decimal:
		return c.appendDecimal(dst, strconv.FormatInt(n, 10))
	}
	return nil, misfit("the number", n)
}

func (c *column) appendFloat(dst []byte, f float64) ([]byte, error) {
	switch {
	case c.typ == Double:
		return appendNumber(dst, int64(math.Float64bits(f))), nil
	case c.typ == decimal:
		return c.appendDecimal(dst, strconv.FormatFloat(f, 'f', -1, 64))
	case f == math.Trunc(f) && math.Abs(f) <= maxExact:
		return c.appendInt(dst, int64(f))
	}
	return nil, misfit("the number", f)
}

func (c *column) appendString(dst []byte, text string) ([]byte, error) {
	switch c.typ {
	case String, Bytes, JSON:
		out := appendCell(dst, text)
		return out, c.checkText(out[len(out)-len(text):])
	case decimal:
		return c.appendDecimal(dst, text)
	case Date:
		if day, err := time.Parse(time.DateOnly, text); err == nil {
			return appendNumber(dst, day.Unix()/(24*60*60)), nil
		}
	case Timestamp:
		if at, err := time.Parse(time.RFC3339, text); err == nil && at.Nanosecond()%1e6 == 0 {
			return appendNumber(dst, at.UnixMilli()), nil
		}
	case TimestampMicros:
		if at, err := time.Parse(time.RFC3339, text); err == nil && at.Nanosecond()%1e3 == 0 {
			return appendNumber(dst, at.UnixMicro()), nil
		}
	}
	return nil, misfit("the text", text)
}

func (c *column) appendBytes(dst, b []byte) ([]byte, error) {
	switch {
	case b == nil:
		return append(dst, cellNull), nil
	case c.physical == pq.ByteArray:
		return appendCell(dst, b), c.checkText(b)
	}
	return c.appendString(dst, string(b))
}

func (c *column) checkText(b []byte) error {
	switch {
	case c.typ != Bytes && !utf8.Valid(b):
		return errNotUTF8
	case c.typ == JSON && !json.Valid(b):
		return errNotJSON
	}
	return nil
}

var decimalText = regexp.MustCompile(`^([+-]?)(\d+)(?:\.(\d+))?$`)

// appendDecimal stores a number as a whole count of its smallest unit.
func (c *column) appendDecimal(dst []byte, text string) ([]byte, error) {
	parts := decimalText.FindStringSubmatch(text)
	if parts == nil {
		return nil, misfit("the text", text)
	}
	whole, fraction := strings.TrimLeft(parts[2], "0"), strings.TrimRight(parts[3], "0")
	if len(whole) > c.digits-c.places || len(fraction) > c.places {
		return nil, misfit("the number", text)
	}
	units := parts[1] + "0" + whole + fraction + strings.Repeat("0", c.places-len(fraction))
	if c.digits <= digitsIn8 {
		n, err := strconv.ParseInt(units, 10, 64)
		return appendNumber(dst, n), err
	}
	n, _ := new(big.Int).SetString(units, 10)
	if n.Sign() < 0 { // two's complement
		n.Add(n, new(big.Int).Lsh(big.NewInt(1), 128))
	}
	return appendCell(dst, n.FillBytes(make([]byte, 16))), nil
}

// unpack reads the first cell of packed. The value points into packed.
func unpack(packed []byte, physical pq.Kind) (v pq.Value, rest []byte) {
	if packed[0] == cellNull {
		return pq.Value{}, packed[1:]
	}
	n, rest := binary.LittleEndian.Uint64(packed[1:]), packed[9:]
	switch physical {
	case pq.Boolean:
		return pq.BooleanValue(n != 0), rest
	case pq.Int32:
		return pq.Int32Value(int32(n)), rest
	case pq.Int64:
		return pq.Int64Value(int64(n)), rest
	case pq.Double:
		return pq.DoubleValue(math.Float64frombits(n)), rest
	case pq.FixedLenByteArray:
		return pq.FixedLenByteArrayValue(rest[:n]), rest[n:]
	}
	return pq.ByteArrayValue(rest[:n]), rest[n:]
}
