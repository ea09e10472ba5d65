package format

import (
	"fmt"
	"strings"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks/internal/byname"
	"forebay/sinks/parquet"
)

// maxCachedFields bounds what a namer keeps, because records choose the names of their fields.
// maxCachedParts bounds the parts of the types of those fields.
const maxCachedFields, maxCachedParts = 4 * maxBatchColumns, 20 * maxBatchColumns

// fieldVersion identifies a field as one version of a schema describes it.
type fieldVersion struct {
	name, kind string
	// schema is nil unless nested fields get their own types.
	schema *typed.Schema
}

// followedField is a version of a field with the name and the type of its column.
type followedField struct {
	column, lowerColumn string
	typ                 *parquet.FieldType
	// schema has given the type. It is nil if the configuration or the kind alone has.
	schema *typed.Schema
	// untyped is true if neither a schema nor the configuration gives the type.
	untyped bool

	// checker is made when it is first needed.
	checker *parquet.Checker
	// If found is true, index and fit say where the follower's files store the field.
	found bool
	index int
	fit   parquet.Fit
	// addedTo is the last union that the field was added to, and addedAt its greatest position there.
	addedTo *parquet.Union
	addedAt int
}

func newFollowedField(column string, typ *parquet.FieldType) *followedField {
	return &followedField{column: column, lowerColumn: strings.ToLower(column), typ: typ}
}

// naming is the result for one field of a row.
type naming struct {
	fieldVersion
	// field is nil if the field gets no column, and lacks then says why.
	field *followedField
	lacks string
}

// namer gives the fields of a row their columns. The result depends on that row alone. One goroutine
// uses it at a time.
type namer struct {
	*following
	// hasRest sends the fields without a type to the rest column.
	hasRest bool
	// extender is nil unless the structs get the members that their schemas do not declare.
	extender *extender
	// row is the result for the previous row. Most rows have the same fields.
	row    []naming
	fields map[cachedField]*followedField
	// parts is the size of all types in fields.
	parts int
	// byKind has the types that depend on the kind alone.
	byKind map[string]*parquet.FieldType
	taken  map[string]bool
}

type cachedField struct {
	column, kind string
	schema       *typed.Schema
}

func newNamer(s *following, hasRest bool) namer {
	n := namer{
		following: s, hasRest: hasRest,
		fields: map[cachedField]*followedField{}, byKind: map[string]*parquet.FieldType{}, taken: map[string]bool{},
	}
	if s.nested && !s.unwraps && !hasRest {
		n.extender = newExtender()
	}
	return n
}

// schemaOf returns nil unless the field gets a nested type, or one of Avro.
func (n *namer) schemaOf(f *typed.Field) *typed.Schema {
	switch {
	case n.isAvro && f.Schema != nil && len(f.Schema.Parts) == 0 && f.Kind != "":
		return f.Schema
	case !n.nested || f.Schema == nil || len(f.Schema.Parts) == 0:
		return nil
	case f.Schema.Closed || n.extender == nil:
		return f.Schema
	}
	return n.extender.schemaOf(f.Schema, &f.Value)
}

// name returns one naming for each field. The result is valid until the next call.
func (n *namer) name(fields []typed.Field) []naming {
	if n.repeatsRow(fields) {
		return n.row
	}
	if cap(n.row) > maxCachedFields {
		n.row = nil
	}
	n.row = n.row[:0]
	clear(n.taken)
	room := maxRecordColumns
	var clashes []int
	for i := range fields {
		f := &fields[i]
		n.row = append(n.row, naming{fieldVersion: fieldVersion{nameOf(f), f.Kind, n.schemaOf(f)}})
		if !n.claim(&n.row[i], n.row[i].name, &room) {
			clashes = append(clashes, i)
		}
	}
	for _, i := range clashes { // after the others, so that a field "id_" keeps its name
		for column := n.row[i].name + "_"; !n.claim(&n.row[i], column, &room); {
			column += "_"
		}
	}
	return n.row
}

// nameOf prefers the name in the field's schema, because decoders let the next row share its memory,
// which makes the comparison fast.
func nameOf(f *typed.Field) string {
	if f.Schema != nil && f.Schema.Name == string(f.Name) {
		return f.Schema.Name
	}
	return string(f.Name)
}

func (n *namer) repeatsRow(fields []typed.Field) bool {
	if len(fields) != len(n.row) {
		return false
	}
	for i := range fields {
		f, before := &fields[i], &n.row[i]
		if string(f.Name) != before.name || f.Kind != before.kind || n.schemaOf(f) != before.schema {
			return false
		}
	}
	return true
}

// claim gives a field a column of some name, or the reason why it gets none. It returns false if the
// name is taken. room counts the columns that the row may still get.
func (n *namer) claim(to *naming, column string, room *int) bool {
	if *room <= 0 {
		to.lacks = tooManyFields
		return true
	}
	if byname.CheckName(column) != nil {
		to.lacks = "its name is empty, too long or not valid UTF-8"
		return true
	}
	if n.hasRest && to.kind == "" && n.types[strings.ToLower(column)] == nil {
		to.lacks = "it has no type"
		return true
	}
	field := n.field(column, to.kind, to.schema)
	if n.taken[field.lowerColumn] || n.reserved[field.lowerColumn] || byname.IsOrigin(field.lowerColumn) {
		return false
	}
	if *room -= field.typ.Size(); *room < 0 {
		to.lacks = tooManyFields
		return true
	}
	to.field, n.taken[field.lowerColumn] = field, true
	return true
}

var tooManyFields = fmt.Sprintf("the record has more than %d fields", maxRecordColumns)

// field returns the same pointer for the same arguments, as long as the cache has room.
func (n *namer) field(column, kind string, schema *typed.Schema) *followedField {
	key := cachedField{column, kind, schema}
	if field := n.fields[key]; field != nil {
		return field
	}
	if len(n.fields) == maxCachedFields || n.parts > maxCachedParts {
		n.parts = 0
		clear(n.fields)
		clear(n.byKind)
	}
	field := newFollowedField(column, n.types[strings.ToLower(column)])
	switch {
	case field.typ != nil:
	case schema != nil:
		field.typ, field.schema = parquet.TypeOfField(kind, &schema.Shape, n.rules), schema
	default:
		if n.byKind[kind] == nil {
			n.byKind[kind] = parquet.TypeOfField(kind, nil, n.rules)
		}
		field.typ, field.untyped = n.byKind[kind], kind == ""
	}
	n.fields[key], n.parts = field, n.parts+field.typ.Size()
	return field
}

// refusal is the reason to refuse a record that has no rest column for this field.
func (n *naming) refusal() error {
	return fmt.Errorf(`cannot create a column for field %s, because %s: set rest = "_rest" in the mapping to keep such fields`,
		record.Private(fmt.Sprintf("%.40q", n.name)), n.lacks)
}
