package registry

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"forebay/sinks"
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

var errOnlyProtobuf = errors.New("only Protobuf has messages: leave out schema.message")

// shape describes the top level of a record or message.
type shape struct {
	// name has no namespace or package. It is "" for JSON.
	name    string
	aliases []string
	fields  []field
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
	// digits and places are those of a decimal of fixed size, or 0.
	digits, places int
}

// Columns lists the fields of the schema, in order. message may name a message of Protobuf.
func (s *Schema) Columns(message string) ([]*Column, error) {
	of, err := s.codec.shape(message)
	if err != nil {
		return nil, err
	}
	columns := make([]*Column, len(of.fields))
	for i, f := range of.fields {
		c := &Column{Name: f.name, Kind: f.kind, field: f, index: i, of: of, format: s.Format}
		c.digits, c.places, _ = sinks.ParseDecimalKind(f.kind)
		columns[i] = c
	}
	return columns, nil
}

// Format is that of the column's schema.
func (c *Column) Format() Format { return c.format }

// Value picks the column from a record of any version of the schema. The caller writes the value
// of a "json" column as JSON. An error is the reason to refuse the record.
func (c *Column) Value(d Decoded) (any, error) {
	fields, ok := d.Value.(map[string]any)
	if !ok || d.shape == nil && c.format != JSON {
		return nil, errors.New("the value is no record with fields")
	}
	written := &c.field
	if c.format != JSON {
		if d.shape.name != c.of.name && !slices.Contains(c.of.aliases, d.shape.name) {
			return nil, fmt.Errorf("the record is of type %s, and the columns are those of %s", d.shape.name, c.of.name)
		}
		written = c.find(d.shape)
	}
	var v any
	if ok = written != nil; ok {
		v, ok = fields[written.name]
	}
	switch {
	case !ok && !c.field.optional:
		return nil, errors.New("the record lacks the field, and the schema of the columns has no default for it")
	case !ok:
		v, written = c.field.absent, &c.field
	}
	if v == nil || c.Kind == kindJSON {
		return v, nil
	}
	if n, isInt := v.(int); isInt && written.logical == "" && c.field.logical != "" && c.digits == 0 {
		v = timeText(c.field.logical, n) // a later version has added the logical type
	} else if !promotes(written.kind, c.Kind) {
		return nil, fmt.Errorf("the field is %s in the record's schema, and the column is %s", written.kind, c.Kind)
	}
	if v, ok = c.convert(v); !ok {
		return nil, fmt.Errorf("the value does not fit the type %s", c.Kind)
	}
	return v, nil
}

// find returns the field of another version that is this column, or nil.
func (c *Column) find(in *shape) *field {
	if c.index < len(in.fields) && in.fields[c.index].ids[0] == c.field.ids[0] {
		return &in.fields[c.index]
	}
	for _, id := range c.field.ids {
		if i := slices.IndexFunc(in.fields, func(f field) bool { return f.ids[0] == id }); i >= 0 {
			return &in.fields[i]
		}
	}
	// A later version may have renamed the field.
	if i := slices.IndexFunc(in.fields, func(f field) bool { return slices.Contains(f.ids, c.field.ids[0]) }); i >= 0 {
		return &in.fields[i]
	}
	return nil
}

// promotes tells whether a column may take values of another kind. convert checks each of them.
func promotes(from, to string) bool {
	if from == to {
		return true
	}
	family := func(kind string) string {
		switch kind, _, _ = strings.Cut(kind, "("); kind {
		case kindInt32:
			return kindInt
		case sinks.KindMillis:
			return sinks.KindMicros
		case sinks.KindUUID:
			return kindString
		}
		return kind
	}
	from, to = family(from), family(to)
	return from == to || from == kindInt && (to == kindFloat || to == sinks.KindDecimal)
}

func (c *Column) convert(v any) (_ any, ok bool) {
	switch x := v.(type) {
	case bool:
		return v, c.Kind == kindBool
	case int:
		if c.Kind == kindFloat {
			return float64(x), true
		}
		if strings.HasPrefix(c.Kind, sinks.KindDecimal) {
			return c.convertText(strconv.Itoa(x))
		}
		return v, c.Kind == kindInt || c.Kind == kindInt32 && x == int(int32(x))
	case float64:
		if c.Kind == kindInt && x == math.Trunc(x) && math.Abs(x) <= 1<<53 { // JSON's 1.0
			return int(x), true
		}
		return v, c.Kind == kindFloat
	case string:
		return c.convertText(x)
	case map[string]any, []any:
		return nil, false
	}
	if c.Kind == kindFloat {
		f, err := strconv.ParseFloat(fmt.Sprint(v), 64)
		return f, err == nil
	}
	if !strings.HasPrefix(c.Kind, sinks.KindDecimal) {
		return nil, false
	}
	return c.convertText(fmt.Sprint(v)) // the digits of a number beyond 64 bits
}

func (c *Column) convertText(text string) (_ any, ok bool) {
	switch c.Kind {
	case kindString, sinks.KindUUID, sinks.KindDecimal:
		return text, true
	case kindBytes:
		raw, err := base64.StdEncoding.DecodeString(text)
		return raw, err == nil
	case sinks.KindDate:
		_, err := time.Parse(time.DateOnly, text)
		return text, err == nil
	case sinks.KindMillis:
		at, err := time.Parse(time.RFC3339, text)
		return at.UTC().Format(layoutMillis + "Z"), err == nil && at.Nanosecond()%1e6 == 0
	case sinks.KindMicros: // no destination stores nanoseconds
		at, err := time.Parse(time.RFC3339, text)
		return at.UTC().Format(layoutMicros + "Z"), err == nil
	}
	// A database would silently round any extra decimal places.
	whole, places, _ := strings.Cut(strings.TrimPrefix(text, "-"), ".")
	return text, c.digits > 0 && len(strings.TrimLeft(whole, "0")) <= c.digits-c.places && len(strings.TrimRight(places, "0")) <= c.places
}
