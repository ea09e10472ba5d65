package crosstest

import (
	"math/rand/v2"

	"forebay/sinks"
	"forebay/sinks/registry/registrytest"
)

// format is a way to write records. Its encoder shares no code with Forebay's decoders.
type format struct {
	name string
	// fields and unwrap are the settings of the mapping that reads it.
	fields, unwrap string
	// schema is nil for a format without a registry.
	schema func(root *dataType) registrytest.Schema
	// encode returns the bytes after the schema id.
	encode func(root value) []byte

	// lacks lists the kinds for which the format has no type.
	lacks []kind
	// isTyped is true if a record states all its types, so that a column needs no guess.
	isTyped bool
	// isBinary is true if the format has NaN and the infinities.
	isBinary bool
	// hasPlainSchemas is true if a schema can describe a single value.
	hasPlainSchemas bool
	// renames is true if a field can change its name.
	renames bool
	// strictCollections is true if neither a list or a map nor its elements can be null.
	strictCollections bool
	// fixedFloats is true if a float cannot become a double.
	fixedFloats bool
	// restTakesMisfits is false if a value that does not fit its column refuses the record.
	restTakesMisfits bool
	// hasEnvelopes is true if each value is a change event that contains the row.
	hasEnvelopes bool
}

// random returns a source that is different for each format.
func (f *format) random(seed uint64) *rand.Rand {
	return rand.New(rand.NewPCG(seed, uint64(len(f.name))<<8|uint64(f.name[0])))
}

func (f *format) mayBeNull(t *dataType) bool { return t.element == nil || !f.strictCollections }

func formats() []*format {
	return []*format{
		{name: "json", fields: sinks.FieldsJSON, encode: encodeJSON, lacks: []kind{blob}, restTakesMisfits: true},
		{name: "connect", unwrap: "connect", encode: encodeConnect, hasPlainSchemas: true, isTyped: true},
		{
			name: "avro", fields: sinks.FieldsRegistry, schema: avroSchema, encode: encodeAvro, hasPlainSchemas: true,
			isTyped: true, isBinary: true, renames: true, restTakesMisfits: true,
		},
		{
			name: "protobuf", fields: sinks.FieldsRegistry, schema: protobufSchema, encode: encodeProtobuf, lacks: []kind{clock, uuid},
			isTyped: true, isBinary: true, renames: true, strictCollections: true, fixedFloats: true, restTakesMisfits: true,
		},
		{name: "jsonschema", fields: sinks.FieldsRegistry, schema: jsonSchema, encode: encodeJSON, lacks: []kind{blob}, restTakesMisfits: true},
	}
}
