package crosstest

import (
	"fmt"
	"math"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"forebay/sinks/registry/registrytest"
)

const protobufHeader = `syntax = "proto3";
import "confluent/meta.proto";
import "confluent/type/decimal.proto";
import "google/protobuf/timestamp.proto";
import "google/type/date.proto";
`

func protobufSchema(root *dataType) registrytest.Schema {
	source := protobufHeader + protobufMessage(root)
	root.walk(nil, func(path []*field) {
		if inner := path[len(path)-1].innermost(); inner.kind == structure {
			source += protobufMessage(inner)
		}
	})
	source += fmt.Sprintf("enum Color { %s = 0; %s = 1; %s = 2; }", symbols[0], symbols[1], symbols[2])
	return registrytest.Schema{Type: "PROTOBUF", Text: source}
}

func protobufMessage(t *dataType) string {
	var fields strings.Builder
	for _, f := range t.fields {
		var options string
		if inner := f.innermost(); inner.kind == decimal {
			const meta = ` [(confluent.field_meta) = {params: [{key: "precision", value: "%d"}, {key: "scale", value: "%d"}]}]`
			options = fmt.Sprintf(meta, inner.digits, inner.places)
		}
		fmt.Fprintf(&fields, "  %s %s = %d%s;\n", protobufType(f.dataType), f.name, f.id, options)
	}
	return fmt.Sprintf("message %s {\n%s}\n", t.name, &fields)
}

func protobufType(t *dataType) string {
	switch t.kind {
	case list:
		return "repeated " + protobufType(t.element)
	case dictionary:
		return "map<string, " + protobufType(t.element) + ">"
	}
	name := map[kind]string{
		boolean: "bool", int32s: "int32", int64s: "int64", float32s: "float", float64s: "double", text: "string", blob: "bytes",
		enum: "Color", structure: t.name, decimal: "confluent.type.Decimal", date: "google.type.Date",
		millis: "google.protobuf.Timestamp", micros: "google.protobuf.Timestamp",
	}[t.kind]
	if t.optional {
		return "optional " + name
	}
	return name
}

// encodeProtobuf begins with the index of the schema's first message.
func encodeProtobuf(root value) []byte { return appendMessage([]byte{0}, root) }

func appendMessage(dst []byte, v value) []byte {
	for i, part := range v.parts {
		if !part.null && (part.optional || !isProtobufDefault(part)) {
			dst = appendProtobuf(dst, protowire.Number(v.fields[i].id), part)
		}
	}
	return dst
}

// isProtobufDefault tells whether producers leave out a value that is not optional.
func isProtobufDefault(v value) bool {
	zeros := map[kind]string{boolean: "false", int32s: "0", int64s: "0", float32s: "0", float64s: "0", text: "", blob: "", enum: symbols[0]}
	zero, has := zeros[v.kind]
	return has && v.spelled == zero
}

func appendProtobuf(dst []byte, number protowire.Number, v value) []byte {
	switch moment, _ := parseTime(v.spelled); v.kind {
	case list:
		for _, part := range v.parts {
			dst = appendProtobuf(dst, number, part)
		}
		return dst
	case dictionary:
		for i, part := range v.parts {
			dst = appendDelimited(dst, number, appendProtobuf(appendDelimited(nil, 1, []byte(v.keys[i])), 2, part))
		}
		return dst
	case structure:
		return appendDelimited(dst, number, appendMessage(nil, v))
	case boolean, int32s, int64s, enum:
		return appendIntegers(dst, number, v.integer())
	case float32s:
		return protowire.AppendFixed32(protowire.AppendTag(dst, number, protowire.Fixed32Type), math.Float32bits(float32(v.float())))
	case float64s:
		return protowire.AppendFixed64(protowire.AppendTag(dst, number, protowire.Fixed64Type), math.Float64bits(v.float()))
	case decimal:
		return appendDelimited(dst, number, appendIntegers(appendDelimited(nil, 1, v.unscaled()), 2, int64(v.digits), int64(v.places)))
	case date:
		return appendDelimited(dst, number, appendIntegers(nil, 1, int64(moment.Year()), int64(moment.Month()), int64(moment.Day())))
	case millis, micros:
		return appendDelimited(dst, number, appendIntegers(nil, 1, moment.Unix(), int64(moment.Nanosecond())))
	}
	return appendDelimited(dst, number, []byte(v.spelled))
}

func appendDelimited(dst []byte, number protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(dst, number, protowire.BytesType), content)
}

// appendIntegers appends fields with consecutive numbers.
func appendIntegers(dst []byte, first protowire.Number, integers ...int64) []byte {
	for i, n := range integers {
		dst = protowire.AppendVarint(protowire.AppendTag(dst, first+protowire.Number(i), protowire.VarintType), uint64(n))
	}
	return dst
}
