package parquet

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	pq "github.com/parquet-go/parquet-go"

	"forebay/internal/typed"
	"forebay/sinks/internal/textform"
)

const (
	// lengthBytes is the size of the length before text and bytes.
	lengthBytes = 4
	// wideBytes is the greatest size of a decimal.
	wideBytes = 16
	dayMicros = 86_400_000_000
)

// Plain appends what a file stores for a value of a flat column. v is not nil, and stays
// unchanged. An error is the reason to refuse the record.
//
// A bool is one byte. Numbers, times and decimals of up to 18 digits are little-endian, in 4 or 8
// bytes. Wider decimals are big-endian. Text and bytes have no length before them.
func (s *Schema) Plain(dst []byte, column int, v *typed.Value) ([]byte, error) {
	c := &s.columns[column]
	if c.nested() || textform.IsNil(v) {
		return dst, c.refusal(errors.New("the value is nested or nil"))
	}
	out, err := c.appendPlain(dst, v)
	if err != nil {
		return dst, c.refusal(err)
	}
	return append(out[:len(dst)], c.content(out[len(dst):])...), nil
}

// appendPlain appends a value that is not nil, in Parquet's plain encoding. A bool takes a byte.
// v stays unchanged, and so does dst after an error.
func (c *column) appendPlain(dst []byte, v *typed.Value) ([]byte, error) {
	if v.Class == c.ready {
		switch {
		case c.ready == typed.Int:
			return binary.LittleEndian.AppendUint64(dst, uint64(v.Int)), nil
		case c.ready == typed.Bool:
			return append(dst, byte(v.Int)), nil
		case v.Checked:
			return appendSized(dst, v.Bytes), nil
		}
	}
	if c.physical == pq.Double {
		if f, ok := v.UsualFloat(); ok {
			return binary.LittleEndian.AppendUint64(dst, math.Float64bits(f)), nil
		}
	}
	if v.Class == typed.Unchanged {
		return dst, textform.ErrUnchanged
	}
	converted := *v
	if err := typed.Convert(&c.takes, &c.Rules, &converted); err != nil {
		return dst, err
	}
	return c.appendConverted(dst, &converted)
}

func (c *column) appendConverted(dst []byte, v *typed.Value) ([]byte, error) {
	n := uint64(v.Int)
	switch {
	case c.physical == pq.ByteArray:
		start := len(dst)
		dst = v.AppendText(binary.LittleEndian.AppendUint32(dst, 0))
		binary.LittleEndian.PutUint32(dst[start:], uint32(len(dst)-start-lengthBytes))
		return dst, nil
	case v.Class == typed.Float:
		return c.appendFloat(dst, v.Float), nil
	case v.Class == typed.Text:
		id, ok := typed.ParseUUID(v.Bytes)
		if !ok {
			return dst, errors.New("the value is not a valid UUID")
		}
		return append(dst, id[:]...), nil
	case v.Class == typed.Bytes:
		if len(v.Bytes) != c.width {
			return dst, fmt.Errorf("the value has the wrong length (%d bytes)", len(v.Bytes))
		}
		return append(dst, v.Bytes...), nil
	case v.Class == typed.Decimal:
		high, low, ok := typed.Unscaled(v.Bytes, c.Places)
		if !ok {
			return dst, errors.New("the number is out of range")
		}
		n = low
		if c.physical == pq.FixedLenByteArray {
			var wide [wideBytes]byte
			binary.BigEndian.PutUint64(wide[:], uint64(high))
			binary.BigEndian.PutUint64(wide[8:], low)
			return append(dst, wide[wideBytes-c.width:]...), nil
		}
	case v.Class == typed.Time && c.Type == Timestamp:
		n = uint64(v.Int / 1000)
	case v.Class == typed.Clock && n >= dayMicros:
		return dst, errors.New("the time of day is not between 00:00:00 and 23:59:59.999999")
	}
	return c.appendBits(dst, n), nil
}

func (c *column) appendBits(dst []byte, n uint64) []byte {
	return binary.LittleEndian.AppendUint64(dst, n)[:len(dst)+c.width]
}

func (c *column) appendFloat(dst []byte, f float64) []byte {
	if c.physical == pq.Float {
		return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(f)))
	}
	return binary.LittleEndian.AppendUint64(dst, math.Float64bits(f))
}
