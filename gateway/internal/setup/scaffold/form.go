package scaffold

import (
	"bytes"
	"encoding/json"
	"unicode/utf8"

	"forebay/internal/record"
	"forebay/sinks/registry"
)

// Form says how the values of a topic are read.
type Form string

// The forms. Those of envelopes have the names of mapping.unwrap.
const (
	JSON         Form = "json"
	Debezium     Form = "debezium"
	DebeziumFlat Form = "debezium-flat"
	Connect      Form = "connect"
	Registry     Form = "registry"
	Raw          Form = "raw"
)

// mongoDB is the envelope of Debezium's connector for MongoDB. It can be detected, but not unwrapped.
const mongoDB Form = "mongodb"

// Forms lists the forms that can be stated.
var Forms = []Form{JSON, Debezium, DebeziumFlat, Connect, Registry, Raw}

// debeziumPrefix begins the names of its logical types.
const debeziumPrefix = "io.debezium."

// formOf judges a value that is not nil. hasSchema is true if the value states its types.
func formOf(rec *record.Record) (form Form, hasSchema bool) {
	if _, framed := schemaOf(rec); framed {
		return Registry, true
	}
	fields := objectOf(bytes.TrimPrefix(rec.Value, []byte("\uFEFF")))
	if fields == nil {
		return Raw, false
	}
	payload := objectOf(fields["payload"])
	_, hasSchema = objectOf(fields["schema"])["fields"]
	if hasSchema && payload != nil {
		return envelopeOf(payload.has, Connect), true
	}
	return envelopeOf(fields.has, JSON), false
}

// envelopeOf tells Debezium's events by the names of their fields.
func envelopeOf(has func(field string) bool, otherwise Form) Form {
	switch {
	case has("op") && has("source") && has("updateDescription"):
		return mongoDB
	case has("op") && has("source") && (has("after") || has("before")):
		return Debezium
	case has("__deleted") || has("__op"):
		return DebeziumFlat
	default:
		return otherwise
	}
}

type object map[string]json.RawMessage

// objectOf returns nil for anything but a JSON object.
func objectOf(value []byte) (fields object) {
	if !utf8.Valid(value) || json.Unmarshal(value, &fields) != nil {
		return nil
	}
	return fields
}

func (o object) has(field string) bool { return o[field] != nil }

// maxSchemaID tells the registry's wire format from other bytes that begin with a zero.
const maxSchemaID = 1<<24 - 1

// schemaOf finds the schema that a record's value names.
func schemaOf(rec *record.Record) (ref registry.Ref, found bool) {
	for _, h := range rec.Headers {
		if bytes.Equal(h.Key, []byte(registry.ValueHeader)) {
			ref, _, err := registry.SplitHeader(h.Value)
			return ref, err == nil
		}
	}
	id, _, err := registry.Split(string(rec.Value))
	return registry.Ref{ID: id}, err == nil && id > 0 && id <= maxSchemaID
}
