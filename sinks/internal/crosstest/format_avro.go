package crosstest

import (
	"encoding/binary"
	"fmt"
	"math"

	"forebay/sinks/registry/registrytest"
)

func avroSchema(root *dataType) registrytest.Schema { return registrytest.Schema{Text: avroType(root)} }

func avroType(t *dataType) string {
	quoted := func(_ int, s string) string { return quote(s) }
	var spelled string
	switch t.kind {
	case structure:
		fields := joined(t.fields, func(_ int, f *field) string {
			return fmt.Sprintf(`{"name":%q,"aliases":[%s],"type":%s}`, f.name, joined(f.aliases, quoted), avroType(f.dataType))
		})
		spelled = fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, t.name, fields)
	case list:
		spelled = `{"type":"array","items":` + avroType(t.element) + `}`
	case dictionary:
		spelled = `{"type":"map","values":` + avroType(t.element) + `}`
	case enum:
		spelled = fmt.Sprintf(`{"type":"enum","name":%q,"symbols":[%s]}`, t.name, joined(symbols, quoted))
	case decimal:
		spelled = fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":%d,"scale":%d}`, t.digits, t.places)
	default:
		spelled = map[kind]string{
			boolean: `"boolean"`, int32s: `"int"`, int64s: `"long"`, float32s: `"float"`, float64s: `"double"`, text: `"string"`, blob: `"bytes"`,
			uuid:   `{"type":"string","logicalType":"uuid"}`,
			date:   `{"type":"int","logicalType":"date"}`,
			clock:  `{"type":"long","logicalType":"time-micros"}`,
			millis: `{"type":"long","logicalType":"timestamp-millis"}`,
			micros: `{"type":"long","logicalType":"timestamp-micros"}`,
		}[t.kind]
	}
	if t.optional {
		return `["null",` + spelled + `]`
	}
	return spelled
}

func encodeAvro(root value) []byte { return appendAvro(nil, root) }

func appendAvro(dst []byte, v value) []byte {
	if v.null {
		return binary.AppendVarint(dst, 0)
	}
	if v.optional {
		dst = binary.AppendVarint(dst, 1)
	}
	switch v.kind {
	case structure:
		for _, part := range v.parts {
			dst = appendAvro(dst, part)
		}
		return dst
	case list, dictionary:
		for i, part := range v.parts { // a block for each
			dst = binary.AppendVarint(dst, 1)
			if v.kind == dictionary {
				dst = appendAvroBytes(dst, []byte(v.keys[i]))
			}
			dst = appendAvro(dst, part)
		}
		return binary.AppendVarint(dst, 0)
	case boolean:
		return append(dst, byte(v.integer()))
	case int32s, int64s, enum:
		return binary.AppendVarint(dst, v.integer())
	case date, clock, millis, micros:
		return binary.AppendVarint(dst, v.count())
	case float32s:
		return binary.LittleEndian.AppendUint32(dst, math.Float32bits(float32(v.float())))
	case float64s:
		return binary.LittleEndian.AppendUint64(dst, math.Float64bits(v.float()))
	case decimal:
		return appendAvroBytes(dst, v.unscaled())
	}
	return appendAvroBytes(dst, []byte(v.spelled))
}

func appendAvroBytes(dst, b []byte) []byte {
	return append(binary.AppendVarint(dst, int64(len(b))), b...)
}
