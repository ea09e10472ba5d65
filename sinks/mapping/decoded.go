package mapping

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"

	"forebay/internal/notice"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/mapping/internal/schemaset"
	"forebay/sinks/registry"
)

// FileFormat returns the format of a mapping's schema files, or "" if it has none.
func FileFormat(c *Config) registry.Format { return schemaset.FileFormat(c) }

// SchemaDigest identifies the content of a schema file and its imports. Line endings are ignored,
// so that a checkout on Windows agrees with one on Linux.
func SchemaDigest(texts []sinks.SchemaText) string {
	sum := sha256.New()
	for _, text := range texts {
		fmt.Fprintf(sum, "%q", strings.ReplaceAll(text.Text, "\r\n", "\n"))
	}
	return hex.EncodeToString(sum.Sum(nil)[:8])
}

// fieldDecoder decodes the keys and values of a mapping whose fields have a schema and no envelope.
type fieldDecoder struct {
	run    *evaluation
	reader registry.FieldReader
	// hides is true if the mapping hides fields, which must stay hidden even after they are
	// renamed.
	hides bool
}

// decode implements [envelope.Reader.Decode].
func (d *fieldDecoder) decode(dst []typed.Field, data []byte, isKey bool) (envelope.Decoded, error) {
	if d.run.schemas.Value != nil {
		return d.decodeBare(dst, data, isKey)
	}
	f, isFramed, err := d.run.frameOf(data, isKey)
	switch {
	case err != nil:
		return envelope.Decoded{}, err
	case !isFramed && isKey:
		return envelope.Decoded{Foreign: true}, nil
	case !isFramed:
		return envelope.Decoded{}, errors.New("the value has no schema ID, so it is not in the schema registry wire format: " +
			`use fields = "json" for plain JSON, or "avro" or "protobuf" with schemaFile for messages without an ID`)
	}
	schema, err := d.run.recentSchema(f.ref, isKey)
	if err == nil && f.bare {
		f.payload, err = schema.JoinIndexes(f.indexes, f.payload)
	}
	if err == nil {
		err = d.run.checkHidden(schema, f.payload, isKey)
	}
	if err != nil {
		return envelope.Decoded{}, err
	}
	if d.hides && schema.LacksHistory() && schema.Format == registry.Protobuf {
		d.run.warn(notice.SchemaHistory, notice.Subject{}, func() (message, next string) {
			return fmt.Sprintf("the schema registry does not list the other versions of schema ID %v, so if a hidden Protobuf field is renamed, "+
					"it will be stored under its new name", f.ref),
				"Grant the registry user permission to read the subject's versions, or list the fields to keep in mapping.include"
		})
	}
	d.run.describer.noteDecoding(schema, f.payload, isKey)
	return d.reader.Read(dst, schema, f.payload)
}

func (d *fieldDecoder) decodeBare(dst []typed.Field, data []byte, isKey bool) (envelope.Decoded, error) {
	schema, messageKey := d.run.schemas.Value, "message"
	if isKey {
		schema, messageKey = d.run.schemas.Key, "keyMessage"
	}
	if schema == nil {
		return envelope.Decoded{Foreign: true}, nil
	}
	d.run.noticeUnions(schema, isKey)
	schema = d.run.schemas.Variant(schema, isKey)
	if err := d.run.checkHidden(schema, view(data), isKey); err != nil {
		return envelope.Decoded{}, err
	}
	d.run.describer.noteDecoding(schema, view(data), isKey)
	decoded, err := d.reader.Read(dst, schema, view(data))
	if err == nil {
		return decoded, nil
	}
	if advice := schema.ListAdvice(messageKey); advice != "" {
		err = fmt.Errorf("%w; %s", err, advice)
	}
	if errors.Is(err, registry.ErrAmbiguous) { // the record is valid, so it must not be refused
		d.run.missing = schemaset.Unresolvable(err)
		return decoded, d.run.missing
	}
	if isFramed(data) {
		err = fmt.Errorf(`%w; if the record starts with a schema ID, use fields = "registry"`, err)
	}
	return decoded, err
}

// UnknownField implements [registry.UnknownFieldWatcher].
func (d *fieldDecoder) UnknownField(message string, number int) {
	d.run.warn(notice.UnknownField, notice.Subject{Field: message}, func() (string, string) {
		advice := "Configure the producer to register the schema that it actually uses"
		if d.run.schemas.Value != nil {
			advice = "Update the schema file, and reload the configuration"
		}
		return fmt.Sprintf("messages of type %s contain field number %d, which is not in their schema, so the field's values are not stored", message, number), advice
	})
}

// frameOf finds the schema ID of the record's key or value. The second result is false if there is
// none.
func (r *evaluation) frameOf(data []byte, isKey bool) (f framed, _ bool, err error) {
	e := encoded{view(data), valuePart}
	if isKey {
		e.part = keyPart
	}
	if !isFramed(data) && r.idHeader(e.part) == nil {
		return f, false, nil
	}
	f, err = r.frame(e)
	hasZeroID := !f.bare && f.ref.ID == 0 // a binary number looks like this
	if isKey && (!r.schemas.HasRegistry() || hasZeroID) {
		return f, false, nil
	}
	return f, true, err
}

// cachedSchema is a schema of the mapping's own registry.
type cachedSchema struct {
	ref    registry.Ref
	schema *registry.Schema
	// topic is the one for which the schema was confirmed.
	topic string
}

// recentSchema is [evaluation.schema] for the mapping's own registry.
func (r *evaluation) recentSchema(id registry.Ref, isKey bool) (_ *registry.Schema, err error) {
	last := &r.lastSchemas[0]
	if isKey {
		last = &r.lastSchemas[1]
	}
	if last.schema == nil || last.ref != id || last.topic != r.rec.Topic || last.schema.IsOutdated() {
		last.ref, last.topic = id, r.rec.Topic
		last.schema, err = r.schema("", id, isKey)
	}
	return last.schema, err
}
