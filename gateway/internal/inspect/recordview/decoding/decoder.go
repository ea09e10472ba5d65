package decoding

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"math"
	"slices"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks/registry"
)

// MaxBytes is the size of the largest key or value that is decoded with a schema.
const MaxBytes = 1 << 20

// connectJSON is the format of Kafka Connect's JsonConverter, which repeats the schema in each record.
const connectJSON = "Kafka Connect JSON"

// Part selects the key or the value of a record. It is the name of the header that may contain the
// part's schema ID.
type Part string

// The parts of a record.
const (
	Key   Part = registry.KeyHeader
	Value Part = registry.ValueHeader
)

func (p Part) of(rec *record.Record) []byte {
	if p == Key {
		return rec.Key
	}
	return rec.Value
}

// header returns the last header with the part's schema ID, or nil.
func (p Part) header(rec *record.Record) []byte {
	for _, h := range slices.Backward(rec.Headers) {
		if string(h.Key) == string(p) {
			return h.Value
		}
	}
	return nil
}

// Document is a decoded key or value.
type Document struct {
	// JSON is nil if the data needs no decoding, or is in no known format. It is valid until the
	// decoder's next call, and no longer than the record.
	JSON   []byte
	Format string
	// SchemaID is "" unless the schema comes from a registry.
	SchemaID string
}

// Decoder decodes keys and values.
type Decoder struct {
	catalog *Catalog
	reader  registry.FieldReader
	scanner jsonscan.Scanner
	fields  []typed.Field
	json    []byte
}

// NewDecoder returns a decoder for one goroutine.
func (c *Catalog) NewDecoder() *Decoder { return &Decoder{catalog: c} }

// Decode returns a key or value as JSON. An error explains why data that has a schema cannot be decoded.
func (d *Decoder) Decode(ctx context.Context, rec *record.Record, part Part) (Document, error) {
	data := part.of(rec)
	if data == nil {
		return Document{}, nil
	}
	from := d.catalog.sourceOf(rec)
	file := from.valueFile
	if part == Key {
		file = from.keyFile
	}
	switch {
	case file == nil && !hasSchemaID(rec, part):
		return d.connectPayload(data), nil
	case len(data) > MaxBytes:
		return Document{}, fmt.Errorf("it is larger than %d MiB", MaxBytes>>20)
	case file != nil:
		return d.read(file, string(data), "")
	}
	return d.readFramed(ctx, from, rec, part)
}

// hasSchemaID excludes the ID 0, because that is how a small binary number begins.
func hasSchemaID(rec *record.Record, part Part) bool {
	if part.header(rec) != nil {
		return true
	}
	const prefixBytes = 5
	data := part.of(rec)
	if len(data) < prefixBytes || data[0] != 0 {
		return false
	}
	id, _, err := registry.Split(string(data[:prefixBytes]))
	return err == nil && id != 0
}

func (d *Decoder) readFramed(ctx context.Context, from *source, rec *record.Record, part Part) (_ Document, err error) {
	var ref registry.Ref
	var indexes string
	payload, header := string(part.of(rec)), part.header(rec)
	if header == nil {
		ref.ID, payload, _ = registry.Split(payload) // hasSchemaID has checked the prefix
	} else if ref, indexes, err = registry.SplitHeader(header); err != nil {
		return Document{}, fmt.Errorf("the header %s %w", part, err)
	}
	schema, err := from.schema(ctx, ref, rec.SourceTopic(), part)
	if err == nil && header != nil {
		payload, err = schema.JoinIndexes(indexes, payload)
	}
	if err != nil {
		return Document{}, err
	}
	return d.read(schema, payload, ref.String())
}

func (s *source) schema(ctx context.Context, ref registry.Ref, topic string, part Part) (*registry.Schema, error) {
	if s.client == nil {
		return nil, s.errNoClient()
	}
	for {
		schema, lookUp := s.client.For(ref, topic, part == Key)
		if schema != nil {
			return schema, nil
		}
		if err := s.lookups.fetch(ctx, ref.String(), lookUp); err != nil {
			return nil, err
		}
	}
}

func (d *Decoder) read(schema *registry.Schema, payload, schemaID string) (Document, error) {
	d.reader.Reset()
	decoded, err := d.reader.Read(d.fields[:0], schema, payload)
	if err != nil {
		return Document{}, err
	}
	d.fields = decoded.Fields
	if decoded.IsRecord {
		d.json = appendObject(d.json[:0], decoded.Fields)
	} else {
		d.json = appendValue(d.json[:0], &decoded.Plain)
	}
	return Document{JSON: d.json, Format: schema.Format.String(), SchemaID: schemaID}, nil
}

// connectPayload removes the schema from Kafka Connect's JSON, where it is usually most of the text.
func (d *Decoder) connectPayload(data []byte) Document {
	if !bytes.Contains(data, []byte(`"payload"`)) {
		return Document{}
	}
	d.scanner.Reset()
	fields, err := d.scanner.Object(d.fields[:0], data)
	if err != nil || len(fields) != 2 {
		return Document{}
	}
	schema, payload := &fields[0], &fields[1]
	if string(schema.Name) == "payload" {
		schema, payload = payload, schema
	}
	isSchema := string(schema.Name) == "schema" && (schema.IsNil() || schema.Class == typed.JSON)
	if !isSchema || string(payload.Name) != "payload" {
		return Document{}
	}
	d.json = appendValue(d.json[:0], &payload.Value)
	return Document{JSON: d.json, Format: connectJSON}
}

func appendObject(dst []byte, fields []typed.Field) []byte {
	dst = append(dst, '{')
	for i := range fields {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(typed.AppendQuoted(dst, fields[i].Name), ':')
		dst = appendValue(dst, &fields[i].Value)
	}
	return append(dst, '}')
}

// appendValue writes a value as the registry's decoders write it inside a nested value.
func appendValue(dst []byte, v *typed.Value) []byte {
	isNoJSONNumber := v.Class == typed.Float && (math.IsNaN(v.Float) || math.IsInf(v.Float, 0))
	switch {
	case v.IsNil():
		return append(dst, "null"...)
	case v.Class == typed.Bytes:
		return typed.AppendQuoted(dst, base64.StdEncoding.AppendEncode(nil, v.Bytes))
	case v.Class == typed.Text, v.Class.IsTemporal(), isNoJSONNumber:
		return typed.AppendQuoted(dst, v.AppendText(nil))
	}
	return v.AppendText(dst)
}
