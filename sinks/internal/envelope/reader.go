// Package envelope extracts rows from Kafka Connect and Debezium envelopes, and decodes each value
// according to its logical type. It performs no I/O. docs/reference/cdc.md lists the supported types.
package envelope

import (
	"bytes"
	"errors"
	"fmt"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks"
	"forebay/sinks/internal/dialect"
)

// Operations that change no single row.
const (
	OpTruncate sinks.Op = "t"
	OpMessage  sinks.Op = "m"
)

// A Reader keeps buffers up to these sizes from one record to the next.
const keepBytes, keepFields = 1 << 20, 1 << 14

// Event is what one record says. It is valid until the next Read, and no longer than the record.
type Event struct {
	// Op is "" in Connect's envelope, except for a tombstone.
	Op sinks.Op
	// Tombstone is true if the value or its payload is nil.
	Tombstone bool
	// Row has the fields after the change, or those before a delete. For a tombstone it is Key.
	Row []typed.Field
	// Key is empty if the record's key is no struct. A delete then has the key in PlainKey, and so
	// has every event if the key overrides the row.
	Key      []typed.Field
	PlainKey typed.Value
	// PlainKeySchema is [Decoded.PlainSchema] for that key.
	PlainKeySchema *typed.Schema
	// Source is the JSON object that tells where the change was made, or nil.
	Source []byte
	// Type is the full name of the value's schema, or "".
	Type string
	// Before is the JSON object with the row as it was before an update, or nil.
	Before []byte

	// rowSchema describes Row. It is nil unless the event is a change event with a schema.
	rowSchema *Schema
}

// Reader reads record after record, for one goroutine.
type Reader struct {
	// Debezium is true if the payloads are change events.
	Debezium bool
	// Flattened is true if they are what ExtractNewRecordState makes of those.
	Flattened bool
	// Types says which logical types are decoded. It must not change after the first Read.
	Types dialect.Types
	// KeyOverrides is true if a field of the key replaces the same field of the row.
	KeyOverrides bool
	// Avro decodes a key or value. The schema is nil if the data is not in a registry's format.
	Avro func(into *Avro, data []byte, isKey bool) (*Schema, error)
	// Decode reads the keys and values of a format that has no envelope. If it is set, Debezium,
	// Flattened and Avro are not.
	Decode func(dst []typed.Field, data []byte, isKey bool) (Decoded, error)

	decoder
	schemas         cache
	avro            Avro
	outer, row, key []typed.Field
}

var (
	errNoStruct  = errors.New("the payload is not a struct, so it has no fields")
	errNoConnect = errors.New(`the value has no "schema" and "payload" fields: ` +
		`use fields = "json" for plain JSON, unwrap = "debezium" for change events, or unwrap = "debezium-flat" for flattened events`)
	errNoChange = errors.New(`the value is not a change event with "op" and "after" or "before": ` +
		`use unwrap = "connect", "debezium-flat" or fields = "json" for flat records, and exclude Debezium's heartbeat and schema topics`)
	errChange = errors.New(`the value is a change event: use unwrap = "debezium"`)
)

// Read returns the event of a record. An error is the reason to refuse it, or comes from Avro
// or Decode.
func (r *Reader) Read(key, value []byte) (e Event, err error) {
	if cap(r.outer)+cap(r.row)+cap(r.key)+cap(r.members)+cap(r.elements) > keepFields || cap(r.made)+cap(r.doc) > keepBytes {
		r.decoder, r.avro, r.outer, r.row, r.key = decoder{}, Avro{}, nil, nil, nil
	}
	r.reset()
	r.keepsBare = r.Types != dialect.AllTypes
	if e.Tombstone = value == nil; !e.Tombstone {
		if err := r.readValue(&e, value); err != nil {
			return e, err
		}
	}
	if e.Tombstone {
		e.Op = sinks.OpDelete
	}
	if err := r.readKey(&e, key); err != nil {
		return e, fmt.Errorf("record key: %w", err)
	}
	if len(e.Row) == 0 && e.Op == sinks.OpDelete {
		e.Row = e.Key
	}
	for i := range e.Key {
		e.Key[i].Key = true
		switch f := findSame(e.Row, &e.Key[i]); {
		case f == nil: // a table with a part of the key would merge rows
			e.Row = append(e.Row, e.Key[i])
		case r.KeyOverrides:
			*f = e.Key[i]
		default:
			f.Key = true
		}
	}
	return e, nil
}

// maxKeyFields bounds the work of finding a key's fields in the row.
const maxKeyFields = 64

var errLongKey = fmt.Errorf("more than %d fields", maxKeyFields)

// readKey takes any key, because producers write all kinds of text and bytes there.
func (r *Reader) readKey(e *Event, key []byte) error {
	if len(key) == 0 {
		return nil
	}
	if r.Decode != nil {
		return r.decodeKey(e, key)
	}
	return r.openKey(e, key)
}

func (r *Reader) openKey(e *Event, key []byte) error {
	switch p, err := r.open(&r.key, key, true); {
	case errors.Is(err, errNoStruct) && (e.Op == sinks.OpDelete || r.KeyOverrides):
		return r.readPlainKey(e, p, key)
	case err != nil && p.avro && !errors.Is(err, errNoStruct):
		return err
	case err != nil || p.null:
		return nil //nolint:nilerr // see above
	case len(r.key) > maxKeyFields:
		return errLongKey
	default:
		e.Key = r.key
		return r.fields(p.schema, e.Key)
	}
}

func (r *Reader) readPlainKey(e *Event, p payload, key []byte) error {
	v := &e.PlainKey
	*v = p.plain
	if p.schema != nil {
		if CountedTime(p.schema) != "" {
			e.PlainKeySchema = p.schema.described
		}
		return r.value(p.schema, v)
	}
	if !p.wrapped && bytes.IndexByte(key, 0) < 0 {
		*v = typed.Value{Class: typed.Text, Bytes: key}
		if read, err := r.scanner.Value(key); err == nil && (read.Class == typed.Int || read.Class == typed.Text) {
			*v, v.Connect = read, !r.keepsBare
		}
	}
	return nil
}

func (r *Reader) readValue(e *Event, value []byte) error {
	if r.Decode != nil {
		return r.decodeValue(e, value)
	}
	p, err := r.open(&r.outer, value, false)
	if p.schema != nil {
		e.Type = p.schema.Name
	}
	switch {
	case err != nil || p.null:
		e.Tombstone = p.null
		return err
	case r.Debezium:
		return r.readChange(e, p)
	case !p.wrapped && !r.Flattened:
		return errNoConnect
	case Find(r.outer, "op") != nil && Find(r.outer, "after") != nil && Find(r.outer, "source") != nil:
		return errChange
	case r.Flattened:
		return r.readFlattened(e, p.schema)
	}
	e.Row = r.outer
	if p.schema == nil { // such a payload has no logical types
		return nil
	}
	return r.fields(p.schema, e.Row)
}

func (r *Reader) readChange(e *Event, p payload) (err error) {
	schema := p.schema
	op := Find(r.outer, "op")
	if op == nil || op.Class != typed.Text {
		return errNoChange
	}
	if e.Op, err = parseOp(op.Bytes); err != nil {
		return err
	}
	if source := Find(r.outer, "source"); source != nil && isObject(&source.Value) {
		e.Source = source.Bytes
	}
	side := afterMember
	switch e.Op {
	case OpTruncate, OpMessage:
		return nil
	case sinks.OpDelete:
		side = "before"
	case sinks.OpUpdate:
		if before := Find(r.outer, "before"); before != nil && isObject(&before.Value) {
			e.Before = before.Bytes
		}
	}
	row := Find(r.outer, side)
	switch {
	case row == nil:
		return errNoChange
	case row.IsNil() && e.Op == sinks.OpDelete:
		return nil
	case !isObject(&row.Value):
		return fmt.Errorf("%q is not a struct: only change events from a relational database are supported", side)
	case schema != nil:
		if schema = schema.byName[side]; schema == nil {
			return inField(side, errNotInSchema)
		}
	}
	if isRowDecoded := p.hasAfter && side == afterMember; !isRowDecoded {
		if r.row, err = r.scanner.Object(r.row[:0], row.Bytes); err != nil {
			return err
		}
	}
	e.Row = r.row
	e.rowSchema = schema
	return r.fields(schema, e.Row)
}

func parseOp(text []byte) (sinks.Op, error) {
	for _, known := range [...]sinks.Op{sinks.OpCreate, sinks.OpUpdate, sinks.OpRead, sinks.OpDelete, OpTruncate, OpMessage} {
		if string(text) == string(known) {
			return known, nil
		}
	}
	return "", fmt.Errorf("unknown Debezium operation %s", quote(string(text)))
}

// payload describes an opened key or value.
type payload struct {
	schema              *Schema
	wrapped, avro, null bool
	// hasAfter is true if Reader.row already has the fields of the member "after".
	hasAfter bool
	// plain is a wrapped payload that is no struct.
	plain typed.Value
}

// open fills dst with the fields of the payload, as they are written.
func (r *Reader) open(dst *[]typed.Field, data []byte, isKey bool) (p payload, err error) {
	if r.Avro != nil {
		if p, err = r.openAvro(dst, data, isKey); p.avro {
			return p, err
		}
	}
	if isKey && !bytes.HasPrefix(bytes.TrimSpace(data), []byte("{")) {
		return p, errNoStruct
	}
	if schema, doc := r.recognize(data); schema != nil {
		if null, err := r.object(dst, doc); err == nil {
			return payload{schema: schema, wrapped: true, null: null}, nil
		}
	}
	if p.null, err = r.object(dst, data); err != nil {
		return p, err
	}
	schema, inner := Find(*dst, "schema"), Find(*dst, "payload")
	if schema == nil || inner == nil || (!schema.IsNil() && !isObject(&schema.Value)) {
		return p, nil
	}
	if !schema.IsNil() {
		if p.schema, err = r.schemas.parse(schema.Bytes, r.Types); err != nil {
			return p, err
		}
	}
	p.wrapped, p.null = true, inner.IsNil()
	if p.null {
		return p, nil
	}
	if p.plain = inner.Value; !isObject(&p.plain) {
		return p, errNoStruct
	}
	_, err = r.object(dst, inner.Bytes)
	return p, err
}

func (r *Reader) object(dst *[]typed.Field, doc []byte) (null bool, err error) {
	switch *dst, err = r.scanner.Object((*dst)[:0], doc); {
	case err == nil:
		return false, nil
	case !errors.Is(err, jsonscan.ErrNoObject):
		return false, fmt.Errorf("not valid JSON: %w", err)
	case string(bytes.TrimSpace(doc)) == "null":
		return true, nil
	}
	return false, errNoStruct
}

// recognize finds the payload behind a known schema, without scanning either. The payload is right
// if it turns out to be one document.
func (r *Reader) recognize(data []byte) (*Schema, []byte) {
	data = skip(data, "{", `"schema"`, ":")
	at, found := r.schemas.find(data)
	if !found {
		return nil, nil
	}
	known := &r.schemas.entries[at]
	data = skip(data[len(known.text):], ",", `"payload"`, ":")
	if data, found = bytes.CutSuffix(bytes.TrimRight(data, "\n"), []byte("}")); !found {
		return nil, nil
	}
	return known.schema, data
}

// skip returns what follows the tokens and the spaces after each, or nil.
func skip(doc []byte, tokens ...string) []byte {
	for _, token := range tokens {
		if len(doc) < len(token) || string(doc[:len(token)]) != token {
			return nil
		}
		doc = bytes.TrimLeft(doc[len(token):], " ")
	}
	return doc
}

// Find returns the field of a name, or nil.
func Find(fields []typed.Field, name string) *typed.Field {
	for i := range fields {
		if string(fields[i].Name) == name {
			return &fields[i]
		}
	}
	return nil
}

func isObject(v *typed.Value) bool { return v.Class == typed.JSON && v.Bytes[0] == '{' }

func quote(text string) string { return record.Private(fmt.Sprintf("%.60q", text)) }

func inField(name string, err error) error {
	if name == "" {
		return err
	}
	return fmt.Errorf("field %s: %w", quote(name), err)
}
