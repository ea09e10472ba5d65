package sinks

import (
	"context"
)

// Row is the data that a sink writes for one record. Its content is valid only while its record is
// valid, and only until the Row is filled again.
type Row struct {
	// Record is the original record. It provides the topic, partition, offset, timestamp, key and
	// headers, which a mapping cannot change.
	Record *Record
	// Value is the value that the mapping produced, or otherwise the record's value. A nil value is
	// distinct from an empty one.
	Value []byte
	// Columns contains one value for each column of the mapping, in order. Each value is nil or has
	// the type bool, int64, float64, string or []byte.
	Columns []any

	// Cells replaces Columns in a row that [ApplyAll] produces. ApplyAll also sets the fields
	// below.
	Cells []Value
	// Fields contains the record's fields that did not fill a column of the mapping, in their
	// original order.
	Fields []Field
	// Taken contains, for each cell, the record's field with the same name, including the field's
	// Kind and Key. It may be shorter than Cells.
	Taken []Field
	// ReadKinds contains the kind of each cell whose expression does nothing but read a nested
	// field that a schema describes, and "" for every other cell. It may be shorter than Cells.
	ReadKinds []string
	Op        Op
	// Delete is true if the sink should delete the row with this key. In that case, only the values
	// of the key columns are reliable.
	Delete bool
}

// Mapping is the [sinks.NAME.mapping] table, from which a [Mapper] is compiled. Its expressions are
// written in the expr language. An empty expression is the same as an omitted one.
type Mapping struct {
	// When is a condition that a record must satisfy to be delivered. If it is omitted, every
	// record is delivered.
	When string `toml:"when"`
	// Value computes the value to write, which must be text, bytes or nil. If it is omitted, the
	// record's value is written unchanged.
	Value string `toml:"value"`
	// Columns are evaluated in order.
	Columns []Column `toml:"columns"`
	// Fields is the format in which the value is decoded, so that each field fills the column with
	// the same name. It is [FieldsJSON], [FieldsRegistry], [FieldsAvro] or [FieldsProtobuf].
	Fields string `toml:"fields,omitempty" since:"0.4"`
	// SchemaFile is the file that contains the schema of the values when Fields is FieldsAvro or
	// FieldsProtobuf. Message selects one of the file's messages or named types. KeySchemaFile and
	// KeyMessage are the equivalent settings for keys.
	SchemaFile    string `toml:"schemaFile,omitempty" since:"0.6"`
	Message       string `toml:"message,omitempty" since:"0.6"`
	KeySchemaFile string `toml:"keySchemaFile,omitempty" since:"0.6"`
	KeyMessage    string `toml:"keyMessage,omitempty" since:"0.6"`
	// SchemaTexts and KeySchemaTexts contain the content of those files and of their imports,
	// ordered so that each file follows the files that it imports. The configuration package sets
	// them.
	SchemaTexts    []SchemaText `toml:"-" json:"-"`
	KeySchemaTexts []SchemaText `toml:"-" json:"-"`
	// Unions is "tagged" if the value of an Avro union should name its branch, or "plain" if it should
	// not. With "connect", a union or a Protobuf oneof is a struct with a member for each branch, as in
	// Kafka Connect. If it is omitted, values are plain, and the mapping warns of branches that look alike.
	Unions string `toml:"unions,omitempty" since:"0.7"`
	// LogicalTypes is "all", which is the default, or "connect" to decode only Kafka Connect's Timestamp,
	// Date, Time and Decimal. "debezium" also decodes Debezium's types, and "numbers" only Decimal.
	// "millis" is like "numbers", but stores a date as milliseconds instead of days.
	LogicalTypes string `toml:"logicalTypes,omitempty" since:"0.7"`
	// MatchFields is "history", which is the default and follows renamed fields through the versions of
	// a schema, or "name" to identify a field only by its name.
	MatchFields string `toml:"matchFields,omitempty" since:"0.7"`
	// Unwrap extracts the fields from an envelope, and is "connect", "debezium" or "debezium-flat".
	// It implies Fields.
	Unwrap string `toml:"unwrap,omitempty" since:"0.4"`
	// AcceptUndecoded suppresses the warning that Fields is reading Debezium events as plain JSON.
	AcceptUndecoded bool `toml:"acceptUndecoded,omitempty" since:"0.6"`
	// Rest is the name of a column that receives a JSON object with the fields that match no other
	// column, and with the values that do not fit their column.
	Rest string `toml:"rest,omitempty" since:"0.5"`
	// Each is an expression that returns a list. Each element of the list produces one row.
	Each string `toml:"each,omitempty" since:"0.4"`
	// Nils is "pass" if conversion functions should return nil for a nil argument.
	Nils string `toml:"nils,omitempty" since:"0.4"`
	// TimeZone is the time zone of times that do not specify one. The default is UTC.
	TimeZone string `toml:"timeZone,omitempty" since:"0.4"`
	// TimeOffsets is "drop" if a column without a time zone should ignore the offset in a text,
	// instead of converting the time to TimeZone.
	TimeOffsets string `toml:"timeOffsets,omitempty" since:"0.7"`
	// JSONText is "document" if text for a JSON column should be parsed, or "string" if it should
	// not. If it is omitted, text is a string, and the sink warns of text that is a document.
	JSONText string `toml:"jsonText,omitempty" since:"0.7"`
	// Fractions is "keep" if a floating-point number such as 20.0 should keep its point in JSON.
	Fractions string `toml:"fractions,omitempty" since:"0.7"`
	// RecordKey is "override" if the fields of the record's key should replace those of the value,
	// or "ignore" if the key should not be read. If it is omitted, the key only adds the fields
	// that the value lacks.
	RecordKey string `toml:"recordKey,omitempty" since:"0.7"`

	// Include lists the fields to keep, and Exclude lists the fields to remove. Include, Exclude,
	// Mask, Hash and Rename all identify a field by its dotted path in the decoded record.
	Include []string `toml:"include,omitempty" since:"0.6"`
	Exclude []string `toml:"exclude,omitempty" since:"0.6"`
	// Mask replaces the value of each listed field with a fixed text.
	Mask FieldTexts `toml:"mask,omitempty" since:"0.6"`
	// Hash replaces the value of each listed field with its hex-encoded HMAC-SHA256, using HashKey
	// as the key.
	Hash    []string `toml:"hash,omitempty" since:"0.6"`
	HashKey Secret   `toml:"hashKey,omitempty" since:"0.6"`
	// Rename assigns each listed field a new name within the object that contains it.
	Rename FieldTexts `toml:"rename,omitempty" since:"0.6"`
	// Flatten is the separator that joins the names of nested fields. If it is omitted, nested
	// objects are not flattened.
	Flatten string `toml:"flatten,omitempty" since:"0.6"`
	// Convert replaces the value and the type of each listed field, if the row has that field after
	// the other transforms.
	Convert []Column `toml:"convert,omitempty" since:"0.7"`

	// Registry is the name of the schema registry. It may be omitted if only one registry is
	// configured.
	Registry string `toml:"registry,omitempty"`
	// Schema adds a column for each field of a schema.
	Schema *SchemaColumns `toml:"schema,omitempty"`
	// RefuseIDs lists schema IDs and ranges of IDs. Records with those IDs are refused without
	// querying the registry.
	RefuseIDs []string `toml:"refuseIDs,omitempty"`
	// Registries contains the configured schema registries if the mapping decodes records.
	Registries map[string]Registry `toml:"-" json:"-"`
}

// These are the values of [Mapping.Fields].
const (
	FieldsJSON = "json"
	// FieldsRegistry decodes each record with the registry schema that the record identifies.
	FieldsRegistry = "registry"
	// FieldsAvro and FieldsProtobuf decode messages that have no schema ID, using
	// [Mapping.SchemaFile].
	FieldsAvro     = "avro"
	FieldsProtobuf = "protobuf"
)

// FieldTexts maps the dotted path of a field to a string.
type FieldTexts map[string]string

// Column defines one column of a mapping by its name and the expression that computes its value.
type Column struct {
	Name string `toml:"name"`
	// Value may be empty if Mapping.Fields is set. The field with the same name then fills the
	// column.
	Value string `toml:"value"`
	// Type declares the column's type independently of the sink, such as "timestamp" or
	// "decimal(12,2)".
	Type string `toml:"type,omitempty" since:"0.4"`
	Unit Unit   `toml:"unit,omitempty" since:"0.4"`
}

// HasFields reports whether each field of a record fills the column with the same name.
func (m *Mapping) HasFields() bool { return m.Fields != "" || m.Unwrap != "" }

// DecodesFields reports whether the value is decoded with a schema and has no envelope.
func (m *Mapping) DecodesFields() bool {
	return m.Unwrap == "" && (m.Fields == FieldsRegistry || m.Fields == FieldsAvro || m.Fields == FieldsProtobuf)
}

// HasEvents reports whether the fields are accompanied by the record's key, and usually by a
// schema. That is the case if Unwrap is set or [Mapping.DecodesFields] is true.
func (m *Mapping) HasEvents() bool { return m.Unwrap != "" || m.DecodesFields() }

// Transforms reports whether the mapping removes, replaces, renames, flattens or converts fields.
func (m *Mapping) Transforms() bool {
	return m.Hides() || len(m.Rename)+len(m.Convert) > 0 || m.Flatten != ""
}

// Hides reports whether the mapping prevents the values of some fields from reaching the
// destination.
func (m *Mapping) Hides() bool { return len(m.Include)+len(m.Exclude)+len(m.Mask)+len(m.Hash) > 0 }

// KindOf returns the kind that a schema declares for a cell, or "" if there is none. The computed
// argument must be true if the cell's column has an expression.
func (r *Row) KindOf(cell int, computed bool) string {
	switch {
	case computed && cell < len(r.ReadKinds):
		return r.ReadKinds[cell]
	case !computed && cell < len(r.Taken):
		return r.Taken[cell].Kind
	}
	return ""
}

// Mapper transforms records according to a sink's mapping. It is deterministic, and has no effect
// on anything but its arguments. It is not safe for concurrent use.
type Mapper interface {
	// Columns returns the names of the columns that Map fills, in order, or an empty list if the
	// mapping has no columns. The result never changes.
	Columns() []string
	// Map fills every field of row from rec, and may reuse the slices in row. If keep is false, the
	// mapping's "when" condition has filtered the record out, which is not a refusal. A returned
	// error is the reason to refuse the record, unless the error is a [Missing].
	Map(rec *Record, row *Row) (keep bool, err error)
}

// Map fills row by calling m. If m is nil, the row contains the record unchanged. Sinks should call
// [Apply] instead, because Apply also handles [Missing] errors.
func Map(m Mapper, rec *Record, row *Row) (keep bool, err error) {
	if m != nil {
		return m.Map(rec, row)
	}
	row.Record, row.Value, row.Columns = rec, rec.Value, row.Columns[:0]
	return true, nil
}

// Columns returns the names of the columns of m, or nil if m is nil.
func Columns(m Mapper) []string {
	if m == nil {
		return nil
	}
	return m.Columns()
}

// Preview renders what a sink would write, without accessing the destination.
type Preview struct {
	// Mapper is the sink's mapper, or nil if the sink has none.
	Mapper Mapper
	// Header is printed before the first line. Most formats have no header.
	Header []byte
	// Line appends the line for a row to dst. A returned error is the reason why the sink would
	// refuse the record.
	Line func(dst []byte, row *Row) ([]byte, error)
	// Caveat explains why the destination may receive something different from what the lines show.
	// It may be empty.
	Caveat string
	// Types maps each column name to its type, if the sink writes files that store column types.
	// Tools that read a whole folder require the same type in every file, so a reload that changes
	// a type produces a warning.
	Types map[string]string
	// Close releases the resources of the Preview. It may be nil.
	Close func()
	// Rows must be set, with the sink's options, if Line expects rows from [ApplyAll]. If Rows is
	// nil, Line receives the row from [Apply].
	Rows *Rows
}

// Append appends the lines for all rows of a record to dst, and returns the number of rows. It
// appends nothing if the record is filtered out or refused. The two errors have the same meaning as
// in [Apply].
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
