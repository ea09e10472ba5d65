package registry

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"unicode/utf8"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks/internal/envelope"
)

// keepBytes bounds the memory that a FieldReader keeps from one record to the next.
const keepBytes = 1 << 20

// FieldReader decodes keys and values of any format into typed fields. It is for package mapping. A
// nested value becomes JSON in which decimals are numbers, times are text and bytes are base64.
//
// The fields share the memory of the payload and of the FieldReader, and are valid until Reset. One
// goroutine uses a FieldReader at a time.
type FieldReader struct {
	logical envelope.Logical
	scanner jsonscan.Scanner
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
}

// Read decodes the bytes after the schema id, and appends the fields to dst. An error is the reason
// to refuse the record. It quotes nothing of the record.
func (r *FieldReader) Read(dst []typed.Field, s *Schema, payload string, host Host) (d envelope.Decoded, err error) {
	d.Fields = dst
	switch c := s.codec.(type) {
	case *avroCodec:
		err = r.readAvro(&d, s, c.root, payload)
	case *jsonCodec:
		err = r.readJSON(&d, s, c.root(), payload)
	default:
		err = r.readTree(&d, s, payload, host)
	}
	if err != nil {
		return d, s.misfit(err)
	}
	return d, nil
}

// setSchema gives a field what its schema says. The schema may be nil.
func setSchema(f *typed.Field, s *typed.Schema) {
	if s == nil {
		return
	}
	f.Kind, f.Schema = s.Column, s
	if f.Class == typed.JSON {
		envelope.MarkBytes(s, &f.Value)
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
	}
	r.nested = w.out
	if err == nil && w.data != "" { // a sign of the wrong schema
		err = fmt.Errorf("%d bytes are left over", len(w.data))
	}
	return err
}

func (w *avroWriter) readFields(dst []typed.Field, record *avroType, described *typed.Schema) ([]typed.Field, error) {
	for i, member := range described.Members() {
		dst = append(dst, typed.Field{Name: typed.OfText(member.Name).Bytes})
		f := &dst[len(dst)-1]
		if err := w.read(record.parts[i], &f.Value, 1); err != nil {
			return dst, inField(member.Name, err)
		}
		setSchema(f, member)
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
	for i := range d.Fields[first:] {
		f := &d.Fields[first+i]
		setSchema(f, described.Member(i, f.Name))
		if meaning := root.meanings[string(f.Name)]; meaning != nil {
			if err := r.logical.Decode(meaning, &f.Value); err != nil {
				return inField(f.Schema.Name, err)
			}
		}
	}
	return nil
}

// readTree takes the fields from the maps and lists that the codec makes for expressions.
func (r *FieldReader) readTree(d *envelope.Decoded, s *Schema, payload string, host Host) error {
	tree, err := s.codec.decode(payload, host)
	if err != nil {
		return err
	}
	described := s.describe(tree.shape)
	object, isRecord := tree.Value.(map[string]any)
	if d.IsRecord = isRecord; !isRecord {
		return r.treeValue(&d.Plain, tree.Value, nil)
	}
	d.Type = tree.shape.fullName
	for i, name := range memberNames(object, described) {
		f := typed.Field{Name: typed.OfText(name).Bytes}
		member := described.Member(i, f.Name)
		if err := r.treeValue(&f.Value, object[name], member); err != nil {
			return inField(name, err)
		}
		setSchema(&f, member)
		d.Fields = append(d.Fields, f)
	}
	return nil
}

// memberNames returns the names in the order of the schema, or else sorted.
func memberNames(object map[string]any, s *typed.Schema) []string {
	if s.Members() == nil {
		return slices.Sorted(maps.Keys(object))
	}
	names := make([]string, len(s.Members()))
	for i, member := range s.Members() {
		names[i] = member.Name
	}
	return names
}

func (r *FieldReader) treeValue(v *typed.Value, tree any, s *typed.Schema) (err error) {
	if *v = scalar(tree); v.Class == typed.JSON {
		start := len(r.nested)
		err = r.writeTree(tree, s)
		v.Bytes = r.nested[start:len(r.nested):len(r.nested)]
		return err
	}
	if text, isText := tree.(string); isText {
		if !utf8.ValidString(text) {
			return errNotUTF8
		}
		v.Bytes, v.Checked = bytesOf(text), true
	}
	r.logical.Restore(s, v)
	return nil
}

// writeTree appends a value to r.nested. The codec has bounded its size and its depth.
func (r *FieldReader) writeTree(tree any, s *typed.Schema) (err error) {
	switch tree := tree.(type) {
	case map[string]any:
		r.nested = append(r.nested, '{')
		for i, name := range memberNames(tree, s) {
			if !utf8.ValidString(name) {
				return errNotUTF8
			}
			raw := typed.OfText(name).Bytes
			r.nested = envelope.AppendName(r.nested, raw)
			if err := r.writeTree(tree[name], s.Member(i, raw)); err != nil {
				return err
			}
		}
		r.nested = append(r.nested, '}')
	case []any:
		r.nested = append(r.nested, '[')
		for i := 0; i < len(tree) && err == nil; i++ {
			if i > 0 {
				r.nested = append(r.nested, ',')
			}
			err = r.writeTree(tree[i], s.Element())
		}
		r.nested = append(r.nested, ']')
	default:
		var v typed.Value
		err = r.treeValue(&v, tree, s)
		r.nested = envelope.AppendJSON(r.nested, &v)
	}
	return err
}
