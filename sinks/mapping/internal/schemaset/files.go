package schemaset

import (
	"cmp"
	"errors"
	"fmt"

	"forebay/sinks"
	"forebay/sinks/registry"
)

// FileFormat returns the format of a mapping's schema files, or "" if it has none.
func FileFormat(c *sinks.Mapping) registry.Format {
	return map[string]registry.Format{sinks.FieldsAvro: registry.Avro, sinks.FieldsProtobuf: registry.Protobuf}[c.Fields]
}

// compileFiles compiles the schemas for messages that have no schema ID. It reports each problem
// to bad, together with the key of the setting.
func (s *Set) compileFiles(c *sinks.Mapping, bad func(key string, err error)) {
	format := FileFormat(c)
	compile := func(fileKey, path, messageKey, message string, texts []sinks.SchemaText) *registry.Schema {
		if message != "" && (format == "" || path == "") {
			bad(messageKey, fmt.Errorf(`has no effect without %s and fields = "avro" or "protobuf": remove it`, fileKey))
		}
		if path == "" {
			return nil
		}
		if format == "" {
			bad(fileKey, errors.New(`has no effect without fields = "avro" or "protobuf": set fields, or remove this key`))
			return nil
		}
		schema, err := registry.CompileFile(format, texts, message)
		if _, ofMessage := errors.AsType[*registry.MessageError](err); ofMessage {
			bad(messageKey, err)
		} else if err != nil {
			bad(fileKey, fmt.Errorf("%s is not a usable %v schema: %w", path, format, err))
		}
		return schema
	}
	s.Value = compile("schemaFile", c.SchemaFile, "message", c.Message, c.SchemaTexts)
	s.Key = compile("keySchemaFile", c.KeySchemaFile, "keyMessage", c.KeyMessage, c.KeySchemaTexts)
	if format != "" && c.SchemaFile == "" {
		bad("fields", fmt.Errorf("is %q, which decodes messages that have no schema ID and therefore requires schemaFile. "+
			`For records that use a schema registry, set fields = "registry"`, c.Fields))
	}
}

// ListWarnings returns a warning for each schema file that is decoded as a union, although its
// author may have meant it as a list of types.
func (s *Set) ListWarnings() (warnings []string) {
	for _, file := range []struct {
		schema       *registry.Schema
		key, message string
	}{{s.Value, "schemaFile", "message"}, {s.Key, "keySchemaFile", "keyMessage"}} {
		if advice := cmp.Or(file.schema, new(registry.Schema)).ListAdvice(file.message); advice != "" {
			warnings = append(warnings, fmt.Sprintf("%s is a list of types, which Forebay decodes as an Avro union, so plain records would be misread: %s", file.key, advice))
		}
	}
	return warnings
}
