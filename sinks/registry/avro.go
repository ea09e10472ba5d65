package registry

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

func (c *avroCodec) decode(payload string, host Host) (Decoded, error) {
	if c.root.kind == "bytes" && c.root.logical == "" { // Confluent writes these without a length
		v, err := bytesText(payload, host)
		return Decoded{Value: v}, err
	}
	namer, _ := host.(Namer)
	return c.read(avroReader{data: payload, host: host, namer: namer})
}

func (c *avroCodec) read(r avroReader) (Decoded, error) {
	payload, t := r.data, r.branch(c.root)
	v, err := r.value(c.root, 0)
	if err == nil && r.data != "" { // a sign of the wrong schema
		err = fmt.Errorf("%d unexpected trailing bytes", len(r.data))
	}
	return Decoded{Value: v, shape: t.shape, avro: c, payload: payload}, err
}

// avroReader reads Avro's binary encoding. Each value is charged to the budget, even if it takes
// no bytes. So the budget also bounds the time.
type avroReader struct {
	data string
	host Host
	// namer and fills may be nil.
	namer Namer
	fills avroFills
}

// branch returns the type of the next value, without reading it. That is t, unless t is a union.
func (r *avroReader) branch(t *avroType) *avroType {
	if t.kind == "union" {
		ahead := avroReader{data: r.data}
		if i, err := ahead.long(); err == nil && i >= 0 && i < len(t.parts) {
			return t.parts[i]
		}
	}
	return t
}

func (r *avroReader) value(t *avroType, depth int) (any, error) {
	if depth > maxDepth {
		return nil, errTooDeep
	}
	if err := r.host.Pay(valueBytes); err != nil {
		return nil, err
	}
	switch t.kind {
	case "null":
		return nil, nil
	case "int", "long":
		return r.number(t)
	case "string":
		return r.counted()
	case kindTag:
		return t.names[0], nil
	case "record":
		return r.record(t, depth)
	case "array":
		return r.array(t.parts[0], depth)
	case "map":
		return r.dictionary(t.parts[0], depth)
	case "enum":
		i, err := r.index(len(t.names), "an enum index is out of range")
		if err != nil {
			return nil, err
		}
		return t.names[i], nil
	case "union":
		i, err := r.index(len(t.parts), "a union index is out of range")
		if err != nil {
			return nil, err
		}
		return r.value(t.parts[i], depth) // a union holds no union
	case "bytes", "fixed":
		return r.binary(t)
	}
	return r.fixedWidth(t.kind)
}

// long reads a zigzag varint. It does not use package binary, which would need a copy of the bytes.
func (r *avroReader) long() (int, error) {
	const lastByte = binary.MaxVarintLen64 - 1
	var n uint64
	for i := range len(r.data) {
		b := r.data[i]
		if i == lastByte && b > 1 {
			return 0, errors.New("a number exceeds 64 bits")
		}
		if n |= uint64(b&0x7f) << (7 * i & 63); b < 0x80 {
			r.data = r.data[i+1:]
			return int(n>>1) ^ -int(n&1), nil
		}
	}
	return 0, errEarlyEnd
}

var errWideInt = errors.New("an int exceeds 32 bits")

func (r *avroReader) number(t *avroType) (any, error) {
	n, err := r.long()
	switch {
	case err != nil:
		return nil, err
	case t.kind == "int" && n != int(int32(n)):
		return nil, errWideInt
	case t.logical != "":
		return timeText(t.logical, n), nil
	}
	return n, nil
}

func (r *avroReader) index(count int, otherwise string) (int, error) {
	i, err := r.long()
	if err == nil && (i < 0 || i >= count) {
		err = errors.New(otherwise)
	}
	return i, err
}

func (r *avroReader) take(n int) (taken string, err error) {
	switch {
	case n < 0:
		return "", errors.New("a length is negative")
	case n > len(r.data):
		return "", errEarlyEnd
	}
	taken, r.data = r.data[:n], r.data[n:]
	return taken, nil
}

// counted reads a length, and then that many bytes.
func (r *avroReader) counted() (string, error) {
	n, err := r.long()
	if err != nil {
		return "", err
	}
	return r.take(n)
}

func (r *avroReader) fixedWidth(kind string) (any, error) {
	var size int
	switch kind {
	case "float":
		size = 4
	case "double":
		size = 8
	default:
		return r.boolean()
	}
	raw, err := r.take(size)
	switch {
	case err != nil:
		return nil, err
	case size == 4:
		return widen(math.Float32frombits(binary.LittleEndian.Uint32([]byte(raw)))), nil
	}
	return math.Float64frombits(binary.LittleEndian.Uint64([]byte(raw))), nil
}

func (r *avroReader) boolean() (bool, error) {
	raw, err := r.take(1)
	if err == nil && raw[0] > 1 {
		err = errors.New("a boolean is neither 0 nor 1")
	}
	return err == nil && raw[0] == 1, err
}

func (r *avroReader) binary(t *avroType) (_ any, err error) {
	var raw string
	if t.kind == "fixed" {
		raw, err = r.take(t.size)
	} else {
		raw, err = r.counted()
	}
	switch {
	case err != nil:
		return nil, err
	case t.logical == "decimal":
		return decimalText(raw, t.places, r.host)
	case t.logical == "big-decimal":
		unscaled, places, err := splitBigDecimal(raw)
		if err != nil {
			return nil, err
		}
		return decimalText(unscaled, places, r.host)
	case t.logical == "uuid" && len(raw) == 16:
		return uuidText(raw), nil
	case t.logical == "duration" && len(raw) == 12:
		months, days, millis := splitDuration(raw)
		return map[string]any{"months": months, "days": days, "milliseconds": millis}, r.host.Pay(mapBytes)
	}
	return bytesText(raw, r.host)
}

func splitBigDecimal(raw string) (unscaled string, places int, err error) {
	inner := avroReader{data: raw}
	unscaled, err1 := inner.counted()
	places, err2 := inner.long()
	if err1 != nil || err2 != nil {
		return "", 0, errors.New("a big-decimal is malformed")
	}
	return unscaled, places, nil
}

func splitDuration(raw string) (months, days, millis int) {
	part := func(i int) int { return int(binary.LittleEndian.Uint32([]byte(raw[4*i:]))) }
	return part(0), part(1), part(2)
}

func (r *avroReader) record(t *avroType, depth int) (any, error) {
	if err := r.host.Pay(mapBytes + len(r.fills[t])*valueBytes); err != nil {
		return nil, err
	}
	fields := make(map[string]any, len(t.names))
	for i, name := range t.names {
		if r.namer != nil {
			if err := r.namer.Name(fields, name, r.branch(t.parts[i]).name); err != nil {
				return nil, err
			}
		}
		v, err := r.value(t.parts[i], depth+1)
		if err != nil {
			return nil, inField(name, err)
		}
		fields[name] = v
	}
	for _, f := range r.fills[t] {
		fields[f.name] = f.absent
	}
	if r.namer != nil {
		return fields, r.namer.Name(fields, "", t.name)
	}
	return fields, nil
}

// blocks calls item for each item of an array or map. It never sizes an allocation from a count in
// the data.
func (r *avroReader) blocks(item func() error) error {
	for {
		count, err := r.long()
		if err != nil || count == 0 {
			return err
		}
		if count < 0 { // the block's size in bytes follows
			if count = -count; count < 0 {
				return errors.New("a block count exceeds 63 bits")
			}
			if _, err := r.long(); err != nil {
				return err
			}
		}
		for range count {
			if err := item(); err != nil {
				return err
			}
		}
	}
}

func (r *avroReader) array(of *avroType, depth int) (any, error) {
	list := []any{}
	err := r.blocks(func() error {
		v, err := r.value(of, depth+1)
		list = append(list, v)
		return err
	})
	return list, err
}

func (r *avroReader) dictionary(of *avroType, depth int) (any, error) {
	if err := r.host.Pay(mapBytes); err != nil {
		return nil, err
	}
	entries := map[string]any{}
	return entries, r.blocks(func() error {
		key, err := r.counted()
		if err == nil {
			entries[key], err = r.value(of, depth+1)
		}
		return err
	})
}
