package schemaset

import "forebay/sinks/registry"

// Decoders maps the name of each decoding function to the format that it requires. The format ""
// accepts any schema.
func Decoders() map[string]registry.Format {
	return map[string]registry.Format{"avro": registry.Avro, "protobuf": registry.Protobuf, "jsonSchema": registry.JSON, "decode": ""}
}

// IsFunction reports whether name is one of the functions that an expression can use to decode or
// identify data with a schema.
func IsFunction(name string) bool {
	_, decodes := Decoders()[name]
	return decodes || name == "schemaID" || name == "typeName"
}
