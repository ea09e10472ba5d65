package crosstest

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"

	"forebay/sinks/registry/registrytest"
)

func quote(s string) string {
	quoted, _ := json.Marshal(s)
	return string(quoted)
}

// joined spells each item, with commas between them.
func joined[T any](items []T, spell func(i int, item T) string) string {
	spelled := make([]string, len(items))
	for i, item := range items {
		spelled[i] = spell(i, item)
	}
	return strings.Join(spelled, ",")
}

// isBare tells whether JSON has a value of a kind without quotes.
func (k kind) isBare() bool {
	return k == boolean || k == int32s || k == int64s || k == float32s || k == float64s || k == decimal
}

// document spells a value as JSON, and leaves the scalars to a function.
func document(v value, scalar func(value) string) string {
	switch {
	case v.null:
		return "null"
	case v.kind == list:
		return "[" + joined(v.parts, func(_ int, part value) string { return document(part, scalar) }) + "]"
	case v.kind == dictionary:
		return "{" + joined(v.parts, func(i int, part value) string { return quote(v.keys[i]) + ":" + document(part, scalar) }) + "}"
	case v.kind == structure:
		return "{" + joined(v.parts, func(i int, part value) string { return quote(v.fields[i].name) + ":" + document(part, scalar) }) + "}"
	}
	return scalar(v)
}

func jsonScalar(v value) string {
	switch {
	case v.kind.isBare():
		return v.spelled
	case v.kind == blob:
		return quote(base64.StdEncoding.EncodeToString([]byte(v.spelled)))
	}
	return quote(v.spelled)
}

func encodeJSON(root value) []byte { return []byte(document(root, jsonScalar)) }

func jsonSchema(root *dataType) registrytest.Schema {
	return registrytest.Schema{Type: "JSON", Text: jsonSchemaType(root)}
}

func jsonSchemaType(t *dataType) string {
	var keys string
	switch t.kind {
	case structure:
		properties := joined(t.fields, func(_ int, f *field) string { return quote(f.name) + ":" + jsonSchemaType(f.dataType) })
		keys = `"type":"object","properties":{` + properties + `}`
	case list:
		keys = `"type":"array","items":` + jsonSchemaType(t.element)
	case dictionary:
		keys = `"type":"object","additionalProperties":` + jsonSchemaType(t.element)
	case boolean:
		keys = `"type":"boolean"`
	case int32s, int64s:
		keys = `"type":"integer"`
	case float32s, float64s, decimal:
		keys = `"type":"number"`
	case enum:
		keys = `"enum":[` + joined(symbols, func(_ int, s string) string { return quote(s) }) + `]`
	case date, clock, uuid:
		keys = `"type":"string","format":` + quote(string(t.kind))
	case millis, micros:
		keys = `"type":"string","format":"date-time"`
	default:
		keys = `"type":"string"`
	}
	if t.optional {
		return `{"oneOf":[{"type":"null"},{` + keys + `}]}`
	}
	return "{" + keys + "}"
}

func encodeConnect(root value) []byte {
	return fmt.Appendf(nil, `{"schema":{%s},"payload":%s}`, connectType(root.dataType), document(root, connectScalar))
}

func connectScalar(v value) string {
	switch v.kind {
	case decimal:
		return quote(base64.StdEncoding.EncodeToString(v.unscaled()))
	case date, clock, millis:
		return fmt.Sprint(v.count())
	}
	return jsonScalar(v)
}

// connectType returns the keys of a schema of Kafka Connect, without the braces.
func connectType(t *dataType) string {
	var keys string
	switch t.kind {
	case structure:
		fields := joined(t.fields, func(_ int, f *field) string { return fmt.Sprintf(`{"field":%q,%s}`, f.name, connectType(f.dataType)) })
		keys = `"struct","fields":[` + fields + `]`
	case list:
		keys = `"array","items":{` + connectType(t.element) + `}`
	case dictionary:
		keys = `"map","keys":{"type":"string"},"values":{` + connectType(t.element) + `}`
	case decimal:
		keys = fmt.Sprintf(`"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"%d","connect.decimal.precision":"%d"}`, t.places, t.digits)
	default:
		keys = map[kind]string{
			boolean: `"boolean"`, int32s: `"int32"`, int64s: `"int64"`, float32s: `"float"`, float64s: `"double"`, text: `"string"`, blob: `"bytes"`,
			enum:   `"string","name":"io.debezium.data.Enum"`,
			uuid:   `"string","name":"io.debezium.data.Uuid"`,
			date:   `"int32","name":"org.apache.kafka.connect.data.Date"`,
			clock:  `"int64","name":"io.debezium.time.MicroTime"`,
			millis: `"int64","name":"org.apache.kafka.connect.data.Timestamp"`,
			micros: `"string","name":"io.debezium.time.ZonedTimestamp"`,
		}[t.kind]
	}
	return fmt.Sprintf(`"optional":%t,"type":%s`, t.optional, keys)
}
