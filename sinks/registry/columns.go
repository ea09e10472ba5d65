package registry

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/envelope"
)

// Kinds of column, besides those that package sinks names.
const (
	kindBool   = "bool"
	kindInt32  = "int32"
	kindInt    = "int"
	kindFloat  = "float"
	kindString = "string"
	kindBytes  = "bytes"
	kindJSON   = "json"
)

// shape describes the top level of a record or message.
type shape struct {
	// name has no namespace or package. It is "" for JSON.
	name    string
	aliases []string
	fields  []field
	// fullName has the namespace or package. For JSON it is the schema's title.
	fullName string
	// level describes the type. It is nil if a message stands for a plain value.
	level     func(describer) level
	described atomic.Pointer[typed.Schema]
	// meanings has the properties of a JSON Schema that Kafka Connect has encoded.
	meanings map[string]*envelope.Schema
	// decoders also has those that contain such a property. It is set together with described.
	decoders atomic.Pointer[map[string]*envelope.Schema]
}

type field struct {
	name, kind string
	// ids identify the field across versions: Avro's name and aliases, or Protobuf's number. The
	// first id is the one that this version uses.
	ids []string
	// logical is Avro's logical type.
	logical string
	// optional is true if another version may lack the field. absent holds the value to use in
	// that case.
	optional bool
	absent   any
	// listsBytes marks a list of bytes. For wasJSON, see [Column.WasJSON].
	listsBytes, wasJSON bool
	// open gives the type of a field of the kind "json". holdsBytes tells whether that has bytes
	// at any depth, and may be nil.
	open       func() level
	holdsBytes func() bool
}

// Column is a field of the schema that gives a sink its columns. It never changes.
type Column struct {
	// Kind is "bool", "int32", "int", "float", "string", "bytes", "json", or a kind of package
	// sinks.
	Name, Kind string

	field field
	// index is the field's place in the shape.
	index  int
	of     *shape
	format Format
	codec  codec
	// typ is that of the field's kind. stated is true if the mapping has put another in its place.
	typ    typed.Type
	stated bool
	rules  sinks.Rules
}

// Columns lists the fields of the schema, in order. message may name a message of Protobuf, or a
// record in a union of Avro.
func (s *Schema) Columns(message string) ([]*Column, error) {
	of, err := s.codec.shape(message)
	if err != nil {
		return nil, err
	}
	columns := make([]*Column, len(of.fields))
	for i, f := range of.fields {
		columns[i] = &Column{
			Name: f.name, Kind: f.kind, field: f, index: i, of: of, format: s.Format, codec: s.codec, typ: sinks.TypeOf(f.kind),
		}
	}
	return columns, nil
}

// Format is that of the column's schema.
func (c *Column) Format() Format { return c.format }

// With returns the column as a mapping states it. kind may be "". With a kind or a unit, values go
// to the sink as the record has them.
func (c *Column) With(kind string, rules sinks.Rules) *Column {
	with := *c
	with.rules, with.stated = rules, kind != "" || rules.Unit != ""
	switch {
	case kind != "":
		with.Kind = kind
	case c.Kind == kindJSON:
	case rules.Unit == typed.Days:
		with.Kind = sinks.KindDate
	case rules.Unit != "":
		with.Kind = sinks.KindMicros
	case rules.Zone != nil && strings.HasPrefix(c.field.logical, "local-timestamp"):
		with.Kind, with.typ = sinks.KindMicros, sinks.TypeOf(sinks.KindMicros)
	}
	return &with
}

// WasJSON tells whether version 0.3 took this column of text for JSON. A column for JSON must
// therefore store its values as strings, and not read them as documents.
func (c *Column) WasJSON() bool { return c.field.wasJSON }

// pick returns the column's value or its default, and the field that says what it means.
func (c *Column) pick(d Decoded) (v any, written *field, err error) {
	fields, ok := d.Value.(map[string]any)
	switch {
	case d.Value == nil:
		return nil, nil, errors.New("the value is null, so it has no fields: skip such records with when = 'decode(value) != nil'")
	case !ok || (d.shape == nil && c.format != JSON):
		return nil, nil, errors.New("the value is not a record with fields")
	case c.format == JSON:
		written = &c.field
	case !c.of.takes(d.shape):
		return nil, nil, fmt.Errorf("the record is of type %s, but the columns come from type %s: filter by typeName(decode(value)) in mapping.when",
			d.shape.name, c.of.name)
	default:
		if i := d.shape.find(c.of, c.index); i >= 0 {
			written = &d.shape.fields[i]
		}
	}
	if ok = written != nil; ok {
		v, ok = fields[written.name]
	}
	switch n, isInt := v.(int); {
	case !ok && !c.field.optional:
		return nil, nil, errors.New("the record does not have this field, and the schema that defines the columns has no default for it")
	case !ok:
		return c.field.absent, &c.field, nil
	case isInt && written.logical == "" && c.field.logical != "" && c.typ.Class != typed.Decimal:
		// A later version has added the logical type.
		return timeText(c.field.logical, n), &c.field, nil
	}
	return v, written, nil
}

// takes tells whether a record of another version is of this type.
func (s *shape) takes(written *shape) bool {
	return written.name == s.name || slices.Contains(s.aliases, written.name)
}

// find returns the index of the field that another version has at an index, or -1. A field that keeps its
// name is the same field, even if another one has taken its Protobuf number.
func (s *shape) find(version *shape, at int) int {
	other := &version.fields[at]
	if at < len(s.fields) && s.fields[at].name == other.name {
		return at
	}
	if i := s.index(other.name); i >= 0 {
		return i
	}
	for _, id := range other.ids {
		i := slices.IndexFunc(s.fields, func(f field) bool { return f.ids[0] == id })
		if isRenumbered := i >= 0 && s.fields[i].isNumbered() && version.index(s.fields[i].name) >= 0; isRenumbered {
			return -1
		} else if i >= 0 {
			return i
		}
	}
	// A later version may have renamed the field.
	return slices.IndexFunc(s.fields, func(f field) bool { return slices.Contains(f.ids, other.ids[0]) })
}

func (s *shape) index(name string) int {
	return slices.IndexFunc(s.fields, func(f field) bool { return f.name == name })
}

// isNumbered reports whether the field is one of Protobuf.
func (f *field) isNumbered() bool { return len(f.ids) > 0 && f.ids[0] != f.name }

// promotes tells whether a column may take values of another kind. fit checks each of them.
func promotes(from, to string) bool {
	if from == to {
		return true
	}
	from, to = familyOf(from), familyOf(to)
	if from == kindInt {
		return storesIntegers(to)
	}
	return from == to
}

// familyOf returns a name that is the same for kinds that differ only in their range or precision.
func familyOf(kind string) string {
	// The parameters do not matter.
	kind, _, _ = strings.Cut(kind, "(")
	if kind == sinks.KindUUID {
		return kindString
	}
	return colkind.Widest(kind)
}

// storesIntegers reports whether a column of a family accepts the values of an integer field.
func storesIntegers(family string) bool {
	switch colkind.Of(family) {
	case colkind.Int32, colkind.Int, colkind.Float, colkind.Decimal, colkind.SizedDecimal:
		return true
	case colkind.Unknown, colkind.Any, colkind.Bool, colkind.Uint, colkind.String, colkind.UUID,
		colkind.Bytes, colkind.JSON, colkind.Date, colkind.Clock, colkind.Interval, colkind.Local,
		colkind.Millis, colkind.Micros, colkind.RecordTime, colkind.Array:
		return false
	}
	return false
}
