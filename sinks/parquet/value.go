package parquet

import (
	"encoding/binary"
	"errors"
	"math"

	pq "github.com/parquet-go/parquet-go"

	"forebay/internal/typed"
	"forebay/sinks/internal/textform"
)

const (
	// lengthBytes is the size of the length before text and bytes.
	lengthBytes = 4
	// wideBytes is the size of a decimal that does not fit 8 bytes.
	wideBytes = 16
	dayMicros = 86_400_000_000
)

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
	if v.Class == typed.Unchanged {
		return dst, textform.ErrUnchanged
	}
	converted := *v
	if err := typed.Convert(&c.takes, &c.rules, &converted); err != nil {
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
		n = math.Float64bits(v.Float)
	case v.Class == typed.Decimal:
		high, low, ok := typed.Unscaled(v.Bytes, c.places)
		if !ok {
			return dst, errors.New("the number is out of its range")
		}
		if n = low; c.width == wideBytes {
			return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, uint64(high)), low), nil
		}
	case v.Class == typed.Time && c.typ == Timestamp:
		n = uint64(v.Int / 1000)
	case v.Class == typed.Clock && n >= dayMicros:
		return dst, errors.New("the time of day is not between 00:00 and the day's last microsecond")
	}
	return binary.LittleEndian.AppendUint64(dst, n)[:len(dst)+c.width], nil
}

// valueOf undoes appendPlain. A decimal of up to 8 bytes has its units in Int.
func (c *column) valueOf(plain []byte) typed.Value {
	v := typed.Value{Class: c.takes.Class}
	switch c.physical {
	case pq.ByteArray:
		return typed.Value{Class: typed.Bytes, Bytes: c.content(plain)}
	case pq.Boolean:
		v.Int = int64(plain[0])
	case pq.Int32:
		v.Int = int64(int32(binary.LittleEndian.Uint32(plain)))
	case pq.Double:
		v.Float = math.Float64frombits(binary.LittleEndian.Uint64(plain))
	default:
		v.Int = int64(binary.LittleEndian.Uint64(plain))
	}
	if c.typ == Timestamp {
		v.Int *= 1000
	}
	return v
}
