package registry

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"unicode/utf8"

	"forebay/internal/typed"
	"forebay/sinks/internal/envelope"
)

// maxConnectTypes bounds a schema once each reference is replaced by its type.
const maxConnectTypes = 50_000

// AppendConnect appends Avro as the JSON that Kafka Connect would have written for it, and returns
// Connect's schema of that. It is for package mapping. An error is the reason to refuse the
// record.
func (s *Schema) AppendConnect(dst []byte, payload string) ([]byte, *envelope.Schema, error) {
	c, ok := s.codec.(*avroCodec)
	if !ok {
		return dst, nil, fmt.Errorf("schema id %v is %v: want Connect's converter for Avro or for JSON", s.ref(), s.Format)
	}
	schema, err := c.connect()
	if err != nil {
		return dst, nil, fmt.Errorf("schema id %v: %w", s.ref(), err)
	}
	if c.root.kind == "bytes" { // Confluent writes these without a length
		return envelope.AppendJSON(dst, &typed.Value{Class: typed.Bytes, Bytes: []byte(payload)}), schema, nil
	}
	w := connectWriter{avroReader{data: payload}, dst}
	if err = w.write(c.root); err == nil && w.data != "" {
		err = fmt.Errorf("%d bytes are left over", len(w.data))
	}
	if err != nil {
		return dst, nil, fmt.Errorf("no Avro of schema id %v: %w", s.ref(), err)
	}
	return w.out, schema, nil
}

func (c *avroCodec) connectSchema() (*envelope.Schema, error) {
	s, left := new(envelope.Schema), maxConnectTypes
	if err := c.root.toConnect(s, 0, &left); err != nil {
		return nil, err
	}
	return s, s.Prepare()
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

func (t *avroType) toConnect(s *envelope.Schema, depth int, left *int) error {
	*left--
	if *left < 0 || depth > envelope.MaxDepth {
		return errors.New("the schema is recursive, or too large")
	}
	if t, _ = t.withoutNull(); t.kind == "union" || t.logical != "" && connectNames[t.logical] == "" {
		return fmt.Errorf("it has a %s, which Connect does not write: use mapping.schema", cmp.Or(t.logical, t.kind))
	}
	name, _ := t.props["connect.name"].(string)
	s.Type, s.Name = cmp.Or(connectTypes[t.kind], t.kind), cmp.Or(name, connectNames[t.logical], t.name)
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

// connectWriter turns Avro into JSON. Each value takes some bytes there, so the bound on the size
// also bounds the time. toConnect has bounded the depth.
type connectWriter struct {
	avroReader
	out []byte
}

func (w *connectWriter) write(t *avroType) error {
	if len(w.out) > envelope.MaxGrowth {
		return envelope.ErrTooLarge
	}
	switch t.kind {
	case "union":
		i, err := w.index(len(t.parts), "a union has no such branch")
		if err != nil {
			return err
		}
		return w.write(t.parts[i])
	case "record":
		w.out = append(w.out, '{')
		for i, name := range t.names {
			w.out = envelope.AppendName(w.out, typed.OfText(name).Bytes)
			if err := w.write(t.parts[i]); err != nil {
				return inField(name, err)
			}
		}
		w.out = append(w.out, '}')
		return nil
	case "array":
		w.out = append(w.out, '[')
		err := w.blocks(func() error {
			if w.out[len(w.out)-1] != '[' {
				w.out = append(w.out, ',')
			}
			return w.write(t.parts[0])
		})
		w.out = append(w.out, ']')
		return err
	case "map":
		w.out = append(w.out, '{')
		err := w.blocks(func() error {
			key, err := w.counted()
			if err != nil {
				return err
			}
			w.out = envelope.AppendName(w.out, typed.OfText(key).Bytes)
			return w.write(t.parts[0])
		})
		w.out = append(w.out, '}')
		return err
	}
	v, err := w.scalar(t)
	w.out = envelope.AppendJSON(w.out, &v)
	return err
}

func (w *connectWriter) scalar(t *avroType) (v typed.Value, err error) {
	var n int
	var raw string
	switch t.kind {
	case "int", "long":
		n, err = w.long()
		v = typed.Value{Class: typed.Int, Int: int64(n)}
	case "enum":
		if n, err = w.index(len(t.names), "an enum has no such symbol"); err == nil {
			v = typed.OfText(t.names[n])
		}
	case "string":
		if raw, err = w.counted(); !utf8.ValidString(raw) {
			return v, errors.New("a string is not valid UTF-8")
		}
		v = typed.OfText(raw)
	case "bytes":
		raw, err = w.counted()
		v = typed.Value{Class: typed.Bytes, Bytes: typed.OfText(raw).Bytes}
	case "fixed":
		if raw, err = w.take(t.size); t.logical == "uuid" && len(raw) == 16 {
			return typed.OfText(uuidText(raw)), nil
		}
		v = typed.Value{Class: typed.Bytes, Bytes: typed.OfText(raw).Bytes}
	case "boolean", "float", "double":
		x, err := w.fixedWidth(t.kind)
		v, _ = typed.Of(x)
		return v, err
	}
	return v, err
}
