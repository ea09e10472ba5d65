package orders

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
)

// AvroSchema returns the schema of [Fields.AppendAvro].
func (fields Fields) AvroSchema() string { return fields.avroRecord("Order") }

func (fields Fields) avroRecord(name string) string {
	types := map[string]string{
		"int": `"long"`, "float": `"double"`, "bool": `"boolean"`, "string": `"string"`,
		"timestamp":     `{"type":"long","logicalType":"timestamp-millis"}`,
		"decimal(12,2)": `{"type":"bytes","logicalType":"decimal","precision":12,"scale":2}`,
	}
	var members []string
	for _, f := range fields {
		typ := types[f.Type]
		if f.isOptional() {
			typ = `["null",` + typ + `]`
		}
		members = append(members, fmt.Sprintf(`{"name":%q,"type":%s}`, f.Name, typ))
	}
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(members, ","))
}

// AppendAvro appends the record of a number as bare Avro.
func (fields Fields) AppendAvro(dst []byte, number int) []byte {
	sized := func(b []byte) []byte { return append(binary.AppendVarint(dst, int64(len(b))), b...) }
	r := randomOf(number)
	for _, f := range fields {
		v := spelled(f.value(r, number))
		switch {
		case v == "null":
			dst = append(dst, 0)
			continue
		case f.isOptional():
			dst = append(dst, 2)
		}
		switch f.Type {
		case "int":
			dst = binary.AppendVarint(dst, v.whole())
		case "float":
			dst = binary.LittleEndian.AppendUint64(dst, v.floatBits())
		case "bool":
			dst = append(dst, byte(protowire.EncodeBool(v == "true")))
		case "timestamp":
			dst = binary.AppendVarint(dst, v.time().UnixMilli())
		case "string":
			dst = sized(v.text())
		default:
			dst = sized(v.unscaled())
		}
	}
	return dst
}

// ProtobufSchema returns the schema of [Fields.AppendProtobuf].
func (fields Fields) ProtobufSchema() string {
	types := map[string]string{
		"int": "int64", "float": "double", "bool": "bool", "string": "string",
		"timestamp": "google.protobuf.Timestamp", "decimal(12,2)": "confluent.type.Decimal",
	}
	var members string
	for i, f := range fields {
		if f.isOptional() {
			members += "optional "
		}
		members += fmt.Sprintf("%s %s = %d; ", types[f.Type], f.Name, i+1)
	}
	return `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "confluent/type/decimal.proto"; message Order { ` + members + "}"
}

// AppendProtobuf appends the record of a number as a bare message.
func (fields Fields) AppendProtobuf(dst []byte, number int) []byte {
	whole := func(dst []byte, field protowire.Number, n uint64) []byte {
		return protowire.AppendVarint(protowire.AppendTag(dst, field, protowire.VarintType), n)
	}
	sized := func(dst []byte, field protowire.Number, b []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(dst, field, protowire.BytesType), b)
	}
	r := randomOf(number)
	for i, f := range fields {
		switch v, field := spelled(f.value(r, number)), protowire.Number(i+1); {
		case v == "null":
		case f.Type == "int":
			dst = whole(dst, field, uint64(v.whole()))
		case f.Type == "float":
			dst = protowire.AppendFixed64(protowire.AppendTag(dst, field, protowire.Fixed64Type), v.floatBits())
		case f.Type == "bool":
			dst = whole(dst, field, protowire.EncodeBool(v == "true"))
		case f.Type == "timestamp":
			dst = sized(dst, field, whole(whole(nil, 1, uint64(v.time().Unix())), 2, uint64(v.time().Nanosecond())))
		case f.Type == "string":
			dst = sized(dst, field, v.text())
		default:
			dst = sized(dst, field, whole(sized(nil, 1, v.unscaled()), 3, 2))
		}
	}
	return dst
}

func (f Field) isOptional() bool { return f.Name == "coupon" }

func randomOf(number int) *rand.Rand { return rand.New(rand.NewPCG(1, uint64(number))) }

// spelled is a value as JSON. This package has written it, so its methods need not check it.
type spelled string

func (s spelled) text() []byte { return []byte(strings.Trim(string(s), `"`)) }

func (s spelled) whole() int64 {
	n, _ := strconv.ParseInt(string(s), 10, 64)
	return n
}

func (s spelled) floatBits() uint64 {
	f, _ := strconv.ParseFloat(string(s), 64)
	return math.Float64bits(f)
}

func (s spelled) time() time.Time {
	at, _ := time.Parse(time.RFC3339, string(s.text()))
	return at
}

// unscaled takes a decimal that is not negative. The bytes leave room for the sign's bit.
func (s spelled) unscaled() []byte {
	n, _ := new(big.Int).SetString(strings.Replace(string(s), ".", "", 1), 10)
	return n.FillBytes(make([]byte, n.BitLen()/8+1))
}
