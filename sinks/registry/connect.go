package registry

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks/internal/dialect"
	"forebay/sinks/internal/envelope"
)

// maxConnectTypes bounds a schema once each reference is replaced by its type.
const maxConnectTypes = 50_000

// AppendConnect appends Avro as the JSON that Kafka Connect would have written for it, and returns
// Connect's schema of that. It is for Forebay's own use. An error is the reason to refuse the
// record. A union of several types needs the result of [Schema.As] for unions = "connect".
func (s *Schema) AppendConnect(dst []byte, payload string) ([]byte, *envelope.Schema, error) {
	return s.readConnect(dst, payload, func(w *avroWriter, root *avroType) error { return w.write(root, 0) })
}

func init() { envelope.ReadAvro = readConnectFields }

func readConnectFields(s envelope.AvroSchema, into *envelope.Avro, payload string) (schema *envelope.Schema, err error) {
	into.JSON, schema, err = s.(*Schema).readConnect(into.JSON, payload, func(w *avroWriter, root *avroType) error {
		t, err := w.choose(root)
		if err != nil {
			return err
		}
		if into.IsStruct = t.isStruct(); !into.IsStruct {
			return w.write(t, 0)
		}
		into.Fields, err = w.connectFields(into, into.Fields, t, 0)
		return err
	})
	return schema, err
}

func (s *Schema) readConnect(dst []byte, payload string, read func(*avroWriter, *avroType) error) ([]byte, *envelope.Schema, error) {
	c, ok := s.codec.(*avroCodec)
	if !ok {
		return dst, nil, fmt.Errorf(`schema ID %v is %v, but unwrap supports only Avro and JSON: use fields = "registry" for flat records`, s.ref(), s.Format)
	}
	schema, err := c.connect()
	if err != nil {
		return dst, nil, fmt.Errorf("schema ID %v: %w", s.ref(), err)
	}
	if c.root.kind == "bytes" { // Confluent writes these without a length
		return envelope.AppendJSON(dst, &typed.Value{Class: typed.Bytes, Bytes: []byte(payload)}), schema, nil
	}
	w := avroWriter{avroReader: avroReader{data: payload}, out: dst}
	if err = read(&w, c.root); err == nil && w.data != "" {
		err = fmt.Errorf("%d unexpected trailing bytes", len(w.data))
	}
	if err != nil {
		return dst, nil, s.misfit(err)
	}
	return w.out, schema, nil
}

func (t *avroType) isStruct() bool { return t.kind == "record" && t.isNested() }

// connectFields appends the members of a record to dst.
func (w *avroWriter) connectFields(into *envelope.Avro, dst []typed.Field, record *avroType, depth int) ([]typed.Field, error) {
	for i, name := range record.names {
		dst = append(dst, typed.Field{Name: bytesOf(name)})
		v := &dst[len(dst)-1].Value
		t, err := w.choose(record.parts[i])
		switch {
		case err != nil:
		case depth == 0 && t.isStruct() && into.Open != "" && name == into.Open:
			*v = typed.Value{Class: typed.JSON, Checked: true, Bytes: bytesOf("{}")}
			into.IsOpened = true
			into.Opened, err = w.connectFields(into, into.Opened, t, 1)
		default:
			err = w.connectValue(into.Scanner, t, v, depth+1)
		}
		if err != nil {
			return dst, inField(name, err)
		}
	}
	return dst, nil
}

// connectValue reads a value as scanner would read it from Connect's JSON.
func (w *avroWriter) connectValue(scanner *jsonscan.Scanner, t *avroType, v *typed.Value, depth int) error {
	if err := w.read(t, v, depth); err != nil {
		return err
	}
	switch v.Class {
	case typed.Null, typed.Bool, typed.Int, typed.JSON:
		return nil
	case typed.Text:
		if v.Checked {
			return nil
		}
	}
	start := len(w.out)
	if w.out = envelope.AppendJSON(w.out, v); len(w.out) > envelope.MaxGrowth {
		return envelope.ErrTooLarge
	}
	scanned, err := scanner.Value(w.out[start:len(w.out):len(w.out)])
	*v = scanned
	return err
}

func (c *avroCodec) connectSchema(types dialect.Types) (*envelope.Schema, error) {
	s, left := new(envelope.Schema), maxConnectTypes
	if err := c.root.toConnect(s, 0, &left); err != nil {
		return nil, err
	}
	return s, envelope.PrepareFor(s, types)
}

// Connect's names for Avro's types and logical types, where they differ.
var (
	connectTypes = map[string]string{
		"int": "int32", "long": "int64", "enum": "string", "null": "string", "fixed": "bytes", "record": "struct",
	}
	connectNames = map[string]string{
		"decimal":                envelope.ConnectData + "Decimal",
		"uuid":                   envelope.DebeziumData + "Uuid",
		"date":                   envelope.ConnectData + "Date",
		"time-millis":            envelope.ConnectData + "Time",
		"time-micros":            envelope.DebeziumTime + "MicroTime",
		"timestamp-millis":       envelope.ConnectData + "Timestamp",
		"timestamp-micros":       envelope.Moment + "us",
		"timestamp-nanos":        envelope.Moment + "ns",
		"local-timestamp-millis": envelope.DebeziumTime + "Timestamp",
		"local-timestamp-micros": envelope.DebeziumTime + "MicroTimestamp",
		"local-timestamp-nanos":  envelope.DebeziumTime + "NanoTimestamp",
	}
)

// decodesLogical reports whether a dialect decodes a logical type of Avro.
func decodesLogical(types dialect.Types, logical string) bool {
	if types == dialect.DebeziumTypes { // the converter does not give Debezium's names to Avro's types
		types = dialect.ConnectTypes
	}
	return types == dialect.AllTypes || envelope.IsLogicalType(connectNames[logical], types)
}

func (t *avroType) toConnect(s *envelope.Schema, depth int, left *int) error {
	*left--
	if *left < 0 || depth > envelope.MaxDepth {
		return errors.New("the schema is recursive or too large")
	}
	switch t = t.describedType(); {
	case t.kind == "union":
		return errors.New(`the schema contains a union of several types: set mapping.unions = "connect", or use fields = "registry"`)
	case t.logical != "" && connectNames[t.logical] == "":
		return fmt.Errorf(`the schema contains a %s, which Kafka Connect does not produce: use fields = "registry"`, t.logical)
	}
	name, _ := t.props["connect.name"].(string)
	s.Type, s.Name = cmp.Or(connectTypes[t.kind], t.kind), cmp.Or(name, connectNames[cmp.Or(t.logical, t.undecoded)], t.name)
	s.IsNameImplied = name == "" && t.logical != ""
	if parameters, ok := t.props["connect.parameters"].(map[string]any); ok {
		s.Parameters = map[string]string{}
		for key, value := range parameters {
			s.Parameters[key] = fmt.Sprint(value)
		}
	}
	if t.logical == "decimal" && s.Parameters["scale"] == "" {
		s.Parameters = map[string]string{"scale": strconv.Itoa(t.places), "connect.decimal.precision": strconv.Itoa(t.digits)}
	}
	parts := make([]envelope.Schema, len(t.parts))
	for i, part := range t.parts {
		if err := part.toConnect(&parts[i], depth+1, left); err != nil {
			return err
		}
	}
	switch t.kind {
	case "record":
		for i := range parts {
			parts[i].Field = t.names[i]
		}
		s.Fields = parts
	case "array":
		s.Items = &parts[0]
	case "map":
		s.Keys, s.Values = &envelope.Schema{Type: "string"}, &parts[0]
	}
	return nil
}

// maxScalarTypes is the number of types in the largest record that stands for a scalar.
const maxScalarTypes = 3

// interpret finds the meaning that a scalar has in Kafka Connect. An invalid logical type is ignored,
// as Avro demands.
func (t *avroType) interpret(types dialect.Types) {
	s, left := new(envelope.Schema), maxScalarTypes
	if t.toConnect(s, 0, &left) != nil || envelope.PrepareFor(s, types) != nil || !s.IsScalar() {
		return
	}
	t.meaning = s
	t.isEncoded = t.logical != "" || t.kind == "record" || t.props["connect.name"] != nil
}
