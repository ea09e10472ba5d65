package registry

import (
	"errors"
	"fmt"
	"slices"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks"
	"forebay/sinks/internal/envelope"
)

// keepBytes bounds the memory that a FieldReader keeps from one record to the next.
const keepBytes = 1 << 20

// FieldReader decodes keys and values of any format into typed fields. It is for Forebay's own use. A
// nested value becomes JSON in which decimals are numbers, times are text and bytes are base64.
//
// The fields share the memory of the payload and of the FieldReader, and are valid until Reset. One
// goroutine uses a FieldReader at a time.
type FieldReader struct {
	// Watcher may be nil.
	Watcher UnknownFieldWatcher

	logical  envelope.Logical
	scanner  jsonscan.Scanner
	protobuf protobufWriter
	// nested holds the JSON of the nested values.
	nested []byte
}

// Reset begins a record.
func (r *FieldReader) Reset() {
	r.logical.Reset()
	r.scanner.Reset()
	if r.nested = r.nested[:0]; cap(r.nested) > keepBytes {
		r.nested = nil
	}
	if cap(r.protobuf.occurrences)*valueBytes > keepBytes || cap(r.protobuf.out) > keepBytes {
		r.protobuf = protobufWriter{}
	}
}

// Read decodes the bytes after the schema id, and appends the fields to dst. An error is the reason
// to refuse the record. It quotes nothing of the record.
func (r *FieldReader) Read(dst []typed.Field, s *Schema, payload string) (d envelope.Decoded, err error) {
	d.Fields = dst
	switch c := s.codec.(type) {
	case *avroCodec:
		if err = r.readAvro(&d, s, c.root, payload); err == nil && s.list != nil {
			err = s.list.checkUnion(payload)
		}
	case *jsonCodec:
		err = r.readJSON(&d, s, c.root(), payload)
	case *protobufCodec:
		err = r.readProtobuf(&d, s, c, payload)
	}
	if err != nil {
		return d, s.misfit(err)
	}
	return d, nil
}

// addField appends a field whose value the caller sets. It writes each part in place, because a whole
// Field would be built aside and then copied.
func addField(dst []typed.Field, s *typed.Schema) []typed.Field {
	dst = slices.Grow(dst, 1)[:len(dst)+1]
	f := &dst[len(dst)-1]
	f.Name, f.Kind, f.Schema = typed.OfText(s.Name).Bytes, s.Column, s
	f.Key, f.Masked, f.Hashed = false, false, false
	return dst
}

func markBytes(f *typed.Field) {
	if f.Class == typed.JSON {
		envelope.MarkBytes(f.Schema, &f.Value)
	}
}

func (r *FieldReader) readAvro(d *envelope.Decoded, s *Schema, root *avroType, payload string) error {
	if root.kind == "bytes" && root.logical == "" && s.file == "" { // Confluent writes these without a length
		d.Plain = typed.Value{Class: typed.Bytes, Bytes: bytesOf(payload)}
		return nil
	}
	w := avroWriter{avroReader: avroReader{data: payload}, out: r.nested, logical: &r.logical}
	t, err := w.choose(root)
	if err != nil {
		return err
	}
	if d.IsRecord = t.shape != nil && !t.isEncoded; d.IsRecord {
		d.Type = t.name
		d.Fields, err = w.readFields(d.Fields, t, s.describe(t.shape))
	} else {
		err = w.read(t, &d.Plain, 0)
		l := t.describe(describer{logical: true})
		describeTime(d, typed.Shape{Kind: l.kind, Places: l.places}, l.countedTime)
	}
	r.nested = w.out
	if err == nil && w.data != "" { // a sign of the wrong schema
		err = fmt.Errorf("%d unexpected trailing bytes", len(w.data))
	}
	return err
}

// describeTime keeps the schema of a single value that is a time, because a text column spells a time
// by its schema.
func describeTime(d *envelope.Decoded, shape typed.Shape, countedTime string) {
	*typed.CountedTimeOf(&shape) = countedTime
	if class := d.Plain.Class; countedTime != "" || class == typed.Time || class == typed.Local || class == typed.Clock {
		d.PlainSchema = typed.NewSchema(shape)
	}
}

func (w *avroWriter) readFields(dst []typed.Field, record *avroType, described *typed.Schema) ([]typed.Field, error) {
	for i, member := range described.Members() {
		dst = addField(dst, member)
		f := &dst[len(dst)-1]
		var err error
		if t := record.parts[i]; t.meaning != nil && !t.isEncoded { // most fields are such plain scalars
			err = w.scalar(t, &f.Value)
		} else if err = w.read(t, &f.Value, 1); err == nil {
			markBytes(f)
		}
		if err != nil {
			return dst, inField(member.Name, err)
		}
	}
	return dst, nil
}

// readJSON leaves the values as the document spells them, unless Kafka Connect has encoded them. The
// shape is nil for a schema that describes no properties.
func (r *FieldReader) readJSON(d *envelope.Decoded, s *Schema, root *shape, payload string) (err error) {
	doc, first := typed.OfText(payload).Bytes, len(d.Fields)
	if d.Fields, err = r.scanner.Object(d.Fields, doc); errors.Is(err, jsonscan.ErrNoObject) {
		d.Plain, err = r.scanner.Value(doc)
		return err
	}
	if d.IsRecord = err == nil; err != nil || root == nil {
		return err
	}
	d.Type = root.fullName
	described := s.describe(root)
	decoders := *root.decoders.Load()
	for i := range d.Fields[first:] {
		f := &d.Fields[first+i]
		if f.Schema = described.Member(i, f.Name); f.Schema == nil {
			continue
		}
		f.Kind = f.Schema.Column
		if decoder := decoders[string(f.Name)]; decoder != nil {
			if err := r.logical.Decode(decoder, &f.Value); err != nil {
				return inField(f.Schema.Name, err)
			}
		}
		markBytes(f)
	}
	return nil
}

func (r *FieldReader) readProtobuf(d *envelope.Decoded, s *Schema, c *protobufCodec, payload string) error {
	indexes := avroReader{data: payload}
	descriptor, err := c.message(&indexes)
	if err != nil {
		return err
	}
	w, plan, data := &r.protobuf, c.plans()[descriptor.FullName()], bytesOf(indexes.data)
	w.out, w.logical, w.watcher = r.nested, &r.logical, r.Watcher
	w.chains, w.occurrences = w.chains[:0], append(w.occurrences[:0], occurrence{})
	if d.IsRecord = plan.known == knownNot; d.IsRecord {
		d.Type = plan.fullName
		d.Fields, err = w.readFields(d.Fields, plan, data, s.describe(c.shapes[descriptor.FullName()]))
	} else {
		var plain typed.Value
		err = w.message(plan, data, &plain, 0)
		d.Plain = plain
		switch {
		case plan.known != knownConnectTime:
			describeTime(d, typed.Shape{Kind: sinks.KindMicros}, "")
		case plain.Class == typed.Int:
			describeTime(d, typed.Shape{Kind: plan.time.numberKind}, plan.time.kind)
		default:
			describeTime(d, typed.Shape{Kind: plan.time.kind}, "")
		}
	}
	r.nested = w.out
	return err
}

func (w *protobufWriter) readFields(dst []typed.Field, plan *messagePlan, data []byte, described *typed.Schema) ([]typed.Field, error) {
	m, err := w.open(plan, data, 0)
	if err != nil {
		return dst, err
	}
	for i, member := range described.Members() {
		dst = addField(dst, member)
		f := &dst[len(dst)-1]
		if err := w.field(m, i, &f.Value); err != nil {
			return dst, inField(member.Name, err)
		}
		markBytes(f)
	}
	return dst, nil
}
