package sinks

import (
	"context"
)

// Row is what a sink writes for one record. Its content is valid until the Row is filled again,
// and no longer than its record.
type Row struct {
	// Record is the record as it was read. Topic, partition, offset, timestamp, key and headers
	// come from here. A mapping cannot change them.
	Record *Record
	// Value is the record's value or the mapping's. Nil differs from empty.
	Value []byte
	// Columns holds one value for each column of the mapping, in order. A value is nil, bool,
	// int64, float64, string or []byte.
	Columns []any

	// Cells takes the place of Columns in a row from [ApplyAll], which also sets the fields below.
	Cells []Value
	// Fields holds the record's fields that no column of the mapping has taken, in their order.
	Fields []Field
	// Taken has for each cell the field of its name, with its Kind and Key. It may be shorter.
	Taken []Field
	// ReadKinds has a kind for each cell whose expression only reads a nested field that a schema
	// describes, and "" for the others. It may be shorter than Cells.
	ReadKinds []string
	Op        Op
	// Delete removes the row with this key. Only the values of the key can be relied on.
	Delete bool
}

// Mapping is the table [sinks.NAME.mapping]: the source of a [Mapper], in the language expr.
// An empty expression counts as absent.
type Mapping struct {
	// When keeps a record if it is true. Without it, every record is kept.
	When string `toml:"when"`
	// Value gives the value to write: text, bytes or nil. Without it, the record keeps its value.
	Value string `toml:"value"`
	// Columns are evaluated in order.
	Columns []Column `toml:"columns"`
	// Fields is the format of a value whose fields fill the columns of their names: [FieldsJSON],
	// [FieldsRegistry], [FieldsAvro] or [FieldsProtobuf].
	Fields string `toml:"fields,omitempty" since:"0.4"`
	// SchemaFile is the schema of the values under FieldsAvro and FieldsProtobuf. Message names one
	// of its Protobuf messages. KeySchemaFile and KeyMessage are the same for the keys.
	SchemaFile    string `toml:"schemaFile,omitempty" since:"0.6"`
	Message       string `toml:"message,omitempty" since:"0.6"`
	KeySchemaFile string `toml:"keySchemaFile,omitempty" since:"0.6"`
	KeyMessage    string `toml:"keyMessage,omitempty" since:"0.6"`
	// SchemaTexts and KeySchemaTexts hold the content of those files, each after the files that it
	// imports. The configuration fills them.
	SchemaTexts    []SchemaText `toml:"-" json:"-"`
	KeySchemaTexts []SchemaText `toml:"-" json:"-"`
	// Unwrap takes the fields out of an envelope: "connect", "debezium" or "debezium-flat". It
	// implies Fields.
	Unwrap string `toml:"unwrap,omitempty" since:"0.4"`
	// AcceptUndecoded ends the warning that Fields reads Debezium's events as plain JSON.
	AcceptUndecoded bool `toml:"acceptUndecoded,omitempty" since:"0.6"`
	// Rest names a column for the fields that no other takes, and for the values that their column
	// cannot hold. It gets a JSON object.
	Rest string `toml:"rest,omitempty" since:"0.5"`
	// Each gives a list. Each element makes one row.
	Each string `toml:"each,omitempty" since:"0.4"`
	// Nils is "pass" if nil passes through the functions that convert a value.
	Nils string `toml:"nils,omitempty" since:"0.4"`
	// TimeZone is the zone of times that name none. The default is UTC.
	TimeZone string `toml:"timeZone,omitempty" since:"0.4"`

	// Include and Exclude list the fields to keep and to remove. These keys, Mask, Hash and Rename
	// name a field by its dotted path in the decoded record.
	Include []string `toml:"include,omitempty" since:"0.6"`
	Exclude []string `toml:"exclude,omitempty" since:"0.6"`
	// Mask replaces the value of each field with a text.
	Mask FieldTexts `toml:"mask,omitempty" since:"0.6"`
	// Hash replaces the value of each field with its HMAC-SHA256 under HashKey, in hex.
	Hash    []string `toml:"hash,omitempty" since:"0.6"`
	HashKey Secret   `toml:"hashKey,omitempty" since:"0.6"`
	// Rename gives each field a new name within its object.
	Rename FieldTexts `toml:"rename,omitempty" since:"0.6"`
	// Flatten is the separator with which the names of nested fields are joined. Without it, nested
	// objects stay whole.
	Flatten string `toml:"flatten,omitempty" since:"0.6"`

	// Registry names the schema registry. It may be left out if there is only one.
	Registry string `toml:"registry,omitempty"`
	// Schema adds a column for each field of a schema.
	Schema *SchemaColumns `toml:"schema,omitempty"`
	// RefuseIDs lists schema ids and ranges of them, whose records are refused without a lookup.
	RefuseIDs []string `toml:"refuseIDs,omitempty"`
	// Registries holds the configured schema registries, if the mapping decodes records.
	Registries map[string]Registry `toml:"-" json:"-"`
}

// The values of [Mapping.Fields].
const (
	FieldsJSON = "json"
	// FieldsRegistry reads each record by the schema that it names in a schema registry.
	FieldsRegistry = "registry"
	// FieldsAvro and FieldsProtobuf read bare messages by [Mapping.SchemaFile].
	FieldsAvro     = "avro"
	FieldsProtobuf = "protobuf"
)

// FieldTexts has a text for each dotted path of a field.
type FieldTexts map[string]string

// Column is one column of a mapping: its name and the expression that gives it.
type Column struct {
	Name string `toml:"name"`
	// Value may be empty under Mapping.Fields. The field of this name then fills the column.
	Value string `toml:"value"`
	// Type states the column's kind for any sink, such as "timestamp" or "decimal(12,2)".
	Type string `toml:"type,omitempty" since:"0.4"`
	Unit Unit   `toml:"unit,omitempty" since:"0.4"`
}

// HasFields tells whether the record's fields fill the columns of their names.
func (m *Mapping) HasFields() bool { return m.Fields != "" || m.Unwrap != "" }

// DecodesFields tells whether the value is decoded by a schema, and has no envelope.
func (m *Mapping) DecodesFields() bool {
	return m.Unwrap == "" && (m.Fields == FieldsRegistry || m.Fields == FieldsAvro || m.Fields == FieldsProtobuf)
}

// HasEvents tells whether the fields come with the record's key, and usually with a schema. That is
// so under Unwrap, and if [Mapping.DecodesFields].
func (m *Mapping) HasEvents() bool { return m.Unwrap != "" || m.DecodesFields() }

// Transforms tells whether the mapping removes, replaces, renames or flattens fields.
func (m *Mapping) Transforms() bool { return m.Hides() || len(m.Rename) > 0 || m.Flatten != "" }

// Hides tells whether the mapping keeps the values of some fields out of the destination.
func (m *Mapping) Hides() bool { return len(m.Include)+len(m.Exclude)+len(m.Mask)+len(m.Hash) > 0 }

// KindOf returns what a schema says about a cell, or "". computed is true if its column has an
// expression.
func (r *Row) KindOf(cell int, computed bool) string {
	switch {
	case computed && cell < len(r.ReadKinds):
		return r.ReadKinds[cell]
	case !computed && cell < len(r.Taken):
		return r.Taken[cell].Kind
	}
	return ""
}

// Mapper transforms one record as the operator wants. It is deterministic and touches nothing
// outside its arguments. One goroutine uses it at a time.
type Mapper interface {
	// Columns names the columns that Map fills, in order. It is empty if the mapping has none. It
	// never changes.
	Columns() []string
	// Map fills every field of row for rec. It may reuse the slices of row. If keep is false, the
	// mapping's "when" leaves the record out. That is not a refusal. An error is the reason to
	// refuse the record, unless it is a [Missing].
	Map(rec *Record, row *Row) (keep bool, err error)
}

// Map fills row through m. A nil m keeps the record as it is. Sinks call [Apply].
func Map(m Mapper, rec *Record, row *Row) (keep bool, err error) {
	if m != nil {
		return m.Map(rec, row)
	}
	row.Record, row.Value, row.Columns = rec, rec.Value, row.Columns[:0]
	return true, nil
}

// Columns names the columns of m. A nil m has none.
func Columns(m Mapper) []string {
	if m == nil {
		return nil
	}
	return m.Columns()
}

// Preview shows what a sink would write. It touches no destination.
type Preview struct {
	// Mapper is the sink's mapper, or nil.
	Mapper Mapper
	// Header stands before the first line. Most formats have none.
	Header []byte
	// Line appends the line for a row. An error is the reason why the sink would refuse it.
	Line func(dst []byte, row *Row) ([]byte, error)
	// Caveat says why the destination may get something else than the lines show, or is "".
	Caveat string
	// Types has the type of each column, by name, if files store it. Readers of a whole folder
	// need the same type in every file, so a reload that changes one warns.
	Types map[string]string
	// Close releases the resources of the Preview. It may be nil.
	Close func()
	// Rows is set if Line takes the rows of [ApplyAll], and has the sink's options. If it is nil,
	// Line takes the row of [Apply].
	Rows *Rows
}

// Append appends the lines of all rows of a record, and counts them. It appends nothing if the
// record is left out or refused. The errors are those of [Apply].
func (p *Preview) Append(ctx context.Context, dst []byte, rec *Record) (out []byte, rows int, refused, err error) {
	var list []Row
	if p.Rows != nil {
		refused, err = ApplyAll(ctx, p.Mapper, rec, p.Rows)
		list = p.Rows.List
	} else {
		var row Row
		var keep bool
		if keep, refused, err = Apply(ctx, p.Mapper, rec, &row); keep {
			list = []Row{row}
		}
	}
	out = dst
	for i := range list {
		if out, refused = p.Line(out, &list[i]); refused != nil {
			return dst, 0, InRow(refused, i, len(list)), nil
		}
	}
	return out, len(list), refused, err
}
