package connect

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/internal/notice"
	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/registry"
)

// shapeReader describes the keys or the values of records.
type shapeReader struct {
	converter
	// client and program are set if the converter uses a registry. The program gives a value's fields, or a key as JSON.
	client  *registry.Client
	program *mapping.Program
}

// asConverters returns a mapping that gives the fields which Connect's transforms receive.
func asConverters() sinks.Mapping {
	return sinks.Mapping{Fields: sinks.FieldsRegistry, LogicalTypes: string(connectTypes), Unions: "connect", MatchFields: "name"}
}

func newShapeReader(c converter, f *config.File) shapeReader {
	r := shapeReader{converter: c}
	settings, isConfigured := f.Registries[c.registryName()]
	if !c.usesRegistry() || !isConfigured {
		return r
	}
	m := asConverters()
	if c.role == "key" {
		m = sinks.Mapping{Value: "toJSON(decode(key))"}
	}
	m.Registries, m.Registry = f.Registries, c.registryName()
	if program, err := mapping.Compile(m); err == nil {
		r.client, r.program = registry.New(c.registryName(), settings), program
	}
	return r
}

func (r shapeReader) hasSeenEncryption() bool {
	return r.program != nil && len(r.program.NoticeSet().Lasting(notice.EncryptedFields)) > 0
}

// read returns nil for a key or value that is missing or cannot be decoded. Its error is that of the registry.
func (r shapeReader) read(ctx context.Context, rec *record.Record) (*shape, error) {
	data := rec.Value
	if r.role == "key" {
		data = rec.Key
	}
	switch {
	case data == nil:
	case r.format == plainJSON:
		return shapeOfJSON("", data), nil
	case r.format == schemaJSON:
		var document struct{ Schema *connectSchema }
		if json.Unmarshal(data, &document) == nil && document.Schema != nil {
			return document.Schema.shape(), nil
		}
	case r.program != nil:
		return r.decode(ctx, rec)
	}
	return nil, nil //nolint:nilnil // the sample has other records
}

func (r shapeReader) decode(ctx context.Context, rec *record.Record) (found *shape, _ error) {
	rows := sinks.Rows{ColumnsOnly: r.role == "value"}
	if _, err := sinks.ApplyAll(ctx, r.program, rec, &rows); err != nil || len(rows.List) == 0 {
		return nil, err
	}
	if r.role == "key" {
		return shapeOfJSON("", rows.List[0].Value), nil
	}
	if id, payload, err := registry.Split(string(rec.Value)); err == nil && r.format == avro {
		return r.decodeAvro(ctx, registry.Ref{ID: id}, payload)
	}
	found = &shape{kind: structKind}
	for i := range rows.List[0].Fields {
		found.parts = append(found.parts, shapeOfField(&rows.List[0].Fields[i]))
	}
	return found, nil
}

// decodeAvro needs the names of the logical types, which a mapping's rows do not have.
func (r shapeReader) decodeAvro(ctx context.Context, ref registry.Ref, payload string) (found *shape, _ error) {
	if r.client.CachedRef(ref) == nil {
		if err := r.client.FetchRef(ctx, ref); err != nil {
			return nil, err
		}
	}
	_, schema, refused := r.client.CachedRef(ref).As(new(asConverters()), false).AppendConnect(nil, payload)
	var own connectSchema
	if text, _ := json.Marshal(schema); refused == nil && json.Unmarshal(text, &own) == nil {
		found = own.shape()
	}
	return found, nil
}

// schemaKinds has the type that the transforms see for each kind of column.
var schemaKinds = map[colkind.Kind]kind{
	colkind.String: textKind, colkind.UUID: textKind, colkind.Bool: boolKind, colkind.Bytes: bytesKind,
	colkind.Int32: integerKind, colkind.Int: integerKind, colkind.Uint: integerKind,
	colkind.Float: floatKind, colkind.Decimal: decimalKind, colkind.SizedDecimal: decimalKind,
	colkind.Millis: timestampKind, colkind.Micros: timestampKind,
	colkind.Date: dateKind, colkind.Clock: clockKind,

	colkind.Unknown: unknownKind, colkind.Any: unknownKind, colkind.JSON: unknownKind,
	colkind.Interval: unknownKind, colkind.Local: unknownKind, colkind.RecordTime: unknownKind,
	colkind.Array: unknownKind,
}

func shapeOfField(f *typed.Field) *shape {
	column := colkind.Of(f.Kind)
	s := &shape{name: string(f.Name), kind: schemaKinds[column], isNarrow: column == colkind.Int32}
	switch {
	case column == colkind.Array:
		s.kind = collectionKind
	case f.Class == typed.JSON && json.Valid(f.Bytes):
		return shapeOfJSON(s.name, f.Bytes)
	}
	return s
}

// connectSchema is a schema as the JsonConverter writes it.
type connectSchema struct {
	Type, Name, Field string
	Optional          bool
	Default           json.RawMessage
	Fields            []connectSchema
	Items, Values     *connectSchema
}

var connectKinds = map[string]kind{
	"string": textKind, "int8": integerKind, "int16": integerKind, "int32": integerKind, "int64": integerKind,
	"float": floatKind, "double": floatKind, "float32": floatKind, "float64": floatKind, "boolean": boolKind, "bytes": bytesKind,
	"struct": structKind, "array": collectionKind, "map": collectionKind,
}

var logicalKinds = map[string]kind{
	"org.apache.kafka.connect.data.Timestamp": timestampKind, "org.apache.kafka.connect.data.Date": dateKind,
	"org.apache.kafka.connect.data.Time": clockKind, "org.apache.kafka.connect.data.Decimal": decimalKind,
}

func (c *connectSchema) shape() *shape {
	s := &shape{
		name: c.Field, kind: cmp.Or(logicalKinds[c.Name], connectKinds[c.Type]),
		isNarrow:    slices.Contains([]string{"int8", "int16", "int32", "float", "float32"}, c.Type),
		isDebeziums: strings.HasPrefix(c.Name, "io.debezium.time.") || c.Name == "io.debezium.data.Json",
		hasDefault:  c.Optional && len(c.Default) > 0 && string(c.Default) != "null",
	}
	for i := range c.Fields {
		s.parts = append(s.parts, c.Fields[i].shape())
	}
	if element := cmp.Or(c.Items, c.Values); element != nil {
		s.parts = append(s.parts, element.shape())
	}
	return s
}
