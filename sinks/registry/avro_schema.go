package registry

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/avro"

	"forebay/sinks"
	"forebay/sinks/internal/dialect"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/registry/internal/avrofile"
)

// unstatedDigits is the precision that Confluent's converter writes for a decimal that has none.
const unstatedDigits = 64

// avroType is a node of a schema. References are resolved, so it may be a part of a cycle.
type avroType struct {
	kind, logical string
	// undecoded is a logical type that Kafka Connect knows, but that the dialect leaves a number.
	undecoded string
	// name is the full name of a named type, or else its kind.
	name string
	// shape is that of a record.
	shape *shape
	// size is that of a fixed. digits and places are those of a decimal.
	size, digits, places int
	// names are the fields of a record, or the symbols of an enum.
	names []string
	// parts are the types of the fields, the branches of a union, or the one type of the items.
	parts []*avroType
	// props has the attributes that Avro does not define, such as connect.name.
	props map[string]any
	// meaning is set for a scalar that has a type in Kafka Connect. isEncoded is true if that gives it
	// another value than Avro's plain type does.
	meaning   *envelope.Schema
	isEncoded bool
	// asStruct is set for a union in Kafka Connect's form, and for the records that have replaced its
	// branches. It describes their values.
	asStruct *avroType
}

type avroCodec struct {
	root *avroType
	// records has every record type, at any depth.
	records []*shape
	// connect gives the schema as Kafka Connect has it.
	connect func() (*envelope.Schema, error)
	// sources and message are what the codec was compiled from.
	sources []source
	message string
	// text is the schema together with the types that it refers to.
	text string
}

// compileAvro lets the library parse and check the schema. The values are read by avroReader,
// because the library cannot charge their memory to a budget.
func compileAvro(sources []source, message string, v variant) (*avroCodec, error) {
	schema, err := parseAvro(sources, func(text string) string { return text })
	// Java accepts defaults that do not fit their types, so registries have such schemas. Mostly
	// they are null, and then the others are kept. It also accepts a decimal without a precision.
	for _, onlyNull := range []bool{true, false} {
		if schema == nil {
			schema, _ = parseAvro(sources, func(text string) string { return repaired(text, onlyNull) })
		}
	}
	if schema == nil {
		return nil, err
	}
	c := &avroCodec{sources: sources, message: message, text: schema.String()}
	c.connect = sync.OnceValues(func() (*envelope.Schema, error) { return c.connectSchema(v.Types) })
	return c, c.build(schema.Root(), v)
}

// build makes the named type of the codec's message the root, unless that is "".
func (c *avroCodec) build(root *avro.SchemaNode, v variant) (err error) {
	named := avroNames{}
	named.declare(root)
	if c.root, err = named.build(root, "", v.Types); err != nil {
		return err
	}
	if c.root, err = named.choose(c.root, c.message); err != nil {
		return err
	}
	var records []*avroType
	for _, name := range slices.Sorted(maps.Keys(named)) {
		if t := named[name]; t.kind == "record" {
			t.interpret(v.Types) // a record may stand for a decimal
			records = append(records, t)
		}
	}
	var tagged taggedRecords
	switch v.Unions {
	case dialect.PlainUnions:
	case dialect.TaggedUnions:
		tagged = tagBranches(c.root, v.isKey)
	case dialect.ConnectUnions:
		c.root.eachUnion(func(union *avroType, _ string) { union.becomeStruct() })
	}
	named.describe(root)
	tagged.describe()
	for _, t := range records {
		c.records = append(c.records, t.shape)
	}
	return nil
}

func parseAvro(sources []source, prepare func(string) string) (schema *avro.Schema, err error) {
	var cache avro.SchemaCache
	for _, s := range sources {
		if schema, err = cache.Parse(prepare(s.Schema), avro.WithLaxNames(nil)); err != nil {
			return nil, err
		}
	}
	return schema, nil
}

// repaired returns a schema without its defaults, and with a precision for each decimal.
func repaired(text string, onlyNull bool) string {
	var tree any
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if d.Decode(&tree) != nil {
		return text
	}
	var strip func(node any)
	strip = func(node any) {
		switch node := node.(type) {
		case map[string]any:
			if !onlyNull || node["default"] == nil {
				delete(node, "default")
			}
			if node["logicalType"] == "decimal" && node["precision"] == nil {
				node["precision"] = unstatedDigits
			}
			for _, child := range node {
				strip(child)
			}
		case []any:
			for _, child := range node {
				strip(child)
			}
		}
	}
	strip(tree)
	stripped, _ := json.Marshal(tree) // it came from JSON
	return string(stripped)
}

// avroDefault returns a field's default as a decoded value. It lets the library encode it.
func avroDefault(f *avro.SchemaField, t *avroType) (value any, ok bool) {
	if !f.HasDefault || f.Default == nil {
		return nil, f.HasDefault
	}
	schema, err := f.Type.Schema(avro.WithLaxNames(nil))
	if err != nil {
		return nil, false
	}
	encoded, err := schema.Encode(f.Default)
	if err != nil {
		return nil, false
	}
	r := avroReader{data: string(encoded), host: &defaultsHost{}}
	value, err = r.value(t, 0)
	return value, err == nil
}

// defaultsHost is the host for reading one default.
type defaultsHost struct {
	Host
	paid int
}

func (h *defaultsHost) Pay(bytes int) error {
	h.paid += bytes
	if h.paid > maxText {
		return errors.New("the default value is too large")
	}
	return nil
}

// avroNames holds the named types by their full names.
type avroNames map[string]*avroType

// declare makes the named types first, because a reference may stand before its definition.
func (names avroNames) declare(n *avro.SchemaNode) {
	if avrofile.IsNamed(n.Type) {
		names[avrofile.FullName(n.Name, n.Namespace)] = new(avroType)
	}
	for _, child := range avroChildren(n) {
		names.declare(child)
	}
}

func avroChildren(n *avro.SchemaNode) (children []*avro.SchemaNode) {
	switch n.Type {
	case "record", "error":
		for i := range n.Fields {
			children = append(children, &n.Fields[i].Type)
		}
	case "union":
		for i := range n.Branches {
			children = append(children, &n.Branches[i])
		}
	case "array":
		children = append(children, n.Items)
	case "map":
		children = append(children, n.Values)
	}
	return children
}

func (names avroNames) build(n *avro.SchemaNode, namespace string, types dialect.Types) (*avroType, error) {
	t, full := new(avroType), n.Type
	switch n.Type {
	case "null", "boolean", "int", "long", "float", "double", "bytes", "string", "array", "map", "union":
	case "record", "error", "enum", "fixed":
		full = avrofile.FullName(n.Name, n.Namespace)
		t, namespace = names[full], avrofile.NamespaceOf(full)
	default:
		for _, name := range []string{avrofile.FullName(n.Type, namespace), n.Type} {
			if named := names[name]; named != nil {
				return named, nil
			}
		}
		return nil, fmt.Errorf("type %q is not defined", n.Type)
	}
	*t = avroType{kind: n.Type, name: full, size: n.Size, digits: n.Precision, places: n.Scale, names: n.Symbols, props: n.Props}
	if n.OkLogicalType() && decodesLogical(types, n.LogicalType) { // Avro says that an invalid one is ignored
		t.logical = n.LogicalType
	} else if n.OkLogicalType() && decodesLogical(dialect.ConnectTypes, n.LogicalType) {
		t.undecoded = n.LogicalType
	}
	if t.digits == unstatedDigits && types != dialect.AllTypes && t.places <= dialect.DecimalDigits(types, 0) {
		t.digits = dialect.DecimalDigits(types, 0)
	}
	if n.Type == "record" || n.Type == "error" {
		t.kind, t.names = "record", nil
		for _, f := range n.Fields {
			t.names = append(t.names, f.Name)
		}
	}
	for _, child := range avroChildren(n) {
		part, err := names.build(child, namespace, types)
		if err != nil {
			return nil, err
		}
		t.parts = append(t.parts, part)
	}
	if t.kind != "record" && len(t.parts) == 0 {
		t.interpret(types)
	}
	return t, nil
}

// withoutNull returns T for the union of null and T.
func (t *avroType) withoutNull() (_ *avroType, nullable bool) {
	if t.kind != "union" {
		return t, t.kind == "null"
	}
	others := slices.DeleteFunc(slices.Clone(t.parts), func(b *avroType) bool { return b.kind == "null" })
	if len(others) == 1 {
		return others[0], len(t.parts) > 1
	}
	return t, len(others) < len(t.parts)
}

func (t *avroType) columnKind() string {
	switch t.logical {
	case "decimal":
		return sinks.DecimalKind(t.digits, t.places)
	case "big-decimal":
		return sinks.KindDecimal
	case "uuid":
		return sinks.KindUUID
	case "date":
		return sinks.KindDate
	case "timestamp-millis":
		return sinks.KindMillis
	case "timestamp-micros", "timestamp-nanos":
		return sinks.KindMicros
	case "time-millis", "time-micros", "local-timestamp-millis", "local-timestamp-micros", "local-timestamp-nanos":
		return kindString
	case "duration":
		return kindJSON
	}
	switch t.kind {
	case "boolean":
		return kindBool
	case "int":
		return kindInt32
	case "long":
		return kindInt
	case "float", "double":
		return kindFloat
	case "string", "enum", kindTag:
		return kindString
	case "bytes", "fixed":
		return kindBytes
	}
	return kindJSON
}
