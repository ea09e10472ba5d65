package datafile

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks"
	"forebay/sinks/internal/textform"
	"forebay/sinks/parquet"
)

// A partition's key has for each field 2 bytes, and then the serialized value. The 2 bytes are its
// length plus 1, or 0 for null. Keys never leave the process.
const (
	maxPartitionValue = 1024
	// maxFolderPart bounds a name and a value in a folder's name.
	maxFolderPart = 64
)

// partitionField is a field of the table's spec.
type partitionField struct {
	iceberg.PartitionField
	// column and then members lead to the source, which has the type from.
	column  int
	members []member
	from    iceberg.Type
	// path has the same way, for [parquet.Schema.PlainAt].
	path []int
	// stored converts a value as the file does. It is nil if the partition's value is always null.
	stored *parquet.Schema
}

// quotes tells whether the field's value shows a record's data.
func (f partitionField) quotes() bool {
	_, cuts := f.Transform.(iceberg.TruncateTransform)
	return cuts || f.Transform.Equals(iceberg.IdentityTransform{})
}

// member is one of the names of a struct.
type member struct {
	names []string
	index int
}

func (b *binding) bindPartitions() (err error) {
	for _, f := range b.table.Spec.Fields() {
		p := partitionField{PartitionField: f}
		from, found := b.table.Schema.FindFieldByID(f.SourceID())
		_, unknown := f.Transform.(iceberg.UnknownTransform)
		_, void := f.Transform.(iceberg.VoidTransform)
		if !void && (unknown || !found || !f.Transform.CanTransform(from.Type)) {
			return fmt.Errorf("the sink cannot compute the transform %v for the table's partition field %q; drop that partition field", f.Transform, f.Name)
		}
		for i, c := range b.columns {
			if members, ok := pathTo(c.field, from.ID); ok && !void {
				p.column, p.members, p.from = i, members, from.Type
				p.path = []int{i}
				for _, m := range members {
					p.path = append(p.path, m.index)
				}
				if p.stored, err = storedAlone(from.Name, from.Type, c.rules); err != nil {
					return err
				}
			}
		}
		b.partitions = append(b.partitions, p)
	}
	return b.table.checkDecimalPartitions()
}

func pathTo(f iceberg.NestedField, id int) (_ []member, found bool) {
	if t, ok := f.Type.(*iceberg.StructType); ok {
		for i, inner := range t.FieldList {
			if rest, ok := pathTo(inner, id); ok {
				return append([]member{{namesOf(t.FieldList), i}}, rest...), true
			}
		}
	}
	return nil, f.ID == id
}

// partitioner finds the partitions of rows, for one goroutine.
type partitioner struct {
	spec        []partitionField
	transformer transformer
	stored      []byte
	// The rest serves the sources within structs.
	scanner  jsonscan.Scanner
	matchers map[*member]*typed.Matcher
	object   []typed.Field
	inner    typed.Value
}

func newPartitioner(spec []partitionField) *partitioner {
	return &partitioner{spec: spec, matchers: map[*member]*typed.Matcher{}}
}

// Append appends the key of a shaped row's partition.
func (p *partitioner) Append(dst []byte, row *sinks.Row) (_ []byte, refused error) {
	for i := range p.spec {
		f := &p.spec[i]
		v := &row.Cells[f.column]
		if len(f.members) > 0 {
			v = p.descend(f, v)
		}
		if f.stored == nil || textform.IsNil(v) {
			dst = append(dst, 0, 0)
			continue
		}
		if p.stored, refused = f.stored.Plain(p.stored[:0], 0, v); refused != nil {
			return dst, refused
		}
		if dst, refused = p.appendStored(dst, f); refused != nil {
			return dst, refused
		}
	}
	return dst, nil
}

// appendOfPacked is Append for a packed row.
func (p *partitioner) appendOfPacked(dst []byte, schema *parquet.Schema, row []byte) (_ []byte, refused error) {
	for i := 0; i < len(p.spec) && refused == nil; i++ {
		f := &p.spec[i]
		var plain []byte
		if f.stored != nil {
			plain = schema.PlainAt(row, f.path...)
		}
		if plain == nil {
			dst = append(dst, 0, 0)
			continue
		}
		p.stored = append(p.stored[:0], plain...)
		dst, refused = p.appendStored(dst, f)
	}
	return dst, refused
}

// appendStored appends a field's part of the key, for the value in p.stored.
func (p *partitioner) appendStored(dst []byte, f *partitionField) (_ []byte, refused error) {
	value, refused := p.transformer.apply(f.Transform, f.from, serialize(f.from, p.stored))
	if len(value) > maxPartitionValue {
		refused = errors.New("the value is larger than 1 KiB; partition with truncate or bucket instead")
	}
	if refused != nil {
		return dst, fmt.Errorf("partition field %q: %w", f.Name, refused)
	}
	dst = append(binary.LittleEndian.AppendUint16(dst, uint16(len(value)+1)), value...)
	return dst, nil
}

// descend finds a member as package parquet does, which refuses the row for any error here.
func (p *partitioner) descend(f *partitionField, outer *typed.Value) *typed.Value {
	p.scanner.Reset()
	p.inner = *outer
	v := &p.inner
	for i := 0; i < len(f.members) && !v.IsNil(); i++ {
		m := &f.members[i]
		if p.matchers[m] == nil {
			p.matchers[m] = typed.NewMatcher(m.names)
		}
		p.object, _ = p.scanner.Object(p.object[:0], v.Bytes)
		to, _ := p.matchers[m].Match(p.object)
		*v = typed.Value{}
		for k, index := range to {
			if index == m.index && v.IsNil() {
				*v = p.object[k].Value
			}
		}
	}
	if outer.Base64 && v.Class == typed.Text && f.stored.Class(0) == typed.Bytes {
		v.Bytes, _ = base64.StdEncoding.AppendDecode([]byte{}, v.Bytes)
	} else {
		v.Connect = outer.Connect
	}
	return v
}

// notInFolder matches what some store or reader would take for more than a character.
var notInFolder = regexp.MustCompile(`[^\w.-]`)

// partitionOf returns a key's values as the library's manifests take them, and its folder. Only
// people read the folder's name, so two partitions may share one.
func (b *binding) partitionOf(key []byte) (values map[int]any, folder string, err error) {
	tame := func(text string) string {
		return notInFolder.ReplaceAllString(text[:min(len(text), maxFolderPart)], "_")
	}
	values = map[int]any{}
	var folders []string
	for _, f := range b.partitions {
		size, text := int(binary.LittleEndian.Uint16(key))-1, "null"
		key, values[f.FieldID] = key[2:], nil
		if size >= 0 {
			t := f.Transform.ResultType(f.from)
			literal, err := iceberg.LiteralFromBytes(t, bytes.Clone(key[:size]))
			if err != nil {
				return nil, "", fmt.Errorf("partition field %q: %w", f.Name, err)
			}
			key, values[f.FieldID], text = key[size:], literal.Any(), f.Transform.ToHumanStrType(t, literal.Any())
		}
		// Tools hide a folder that begins so, and some stores drop a last dot.
		folders = append(folders, strings.TrimLeft(tame(f.Name), "._")+"="+strings.TrimRight(tame(text), "."))
	}
	return values, strings.Join(folders, "/"), nil
}
