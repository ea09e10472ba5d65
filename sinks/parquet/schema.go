// Package parquet writes rows as Parquet files, with parquet-go.
//
// The schema depends only on the settings, never on the records. So all files of a sink have the
// same one. A value that does not fit its column refuses its record. No value is rounded or cut.
//
// Writing has two steps. [Schema.Append] checks a row and packs it into the caller's buffer. A
// [Writer] takes packed rows later, and cannot refuse them.
package parquet

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	pq "github.com/parquet-go/parquet-go"

	"forebay/sinks"
)

// Type is the type of a column, as the key "types" names it.
type Type string

// The types. A decimal is written with its digits and places, as in DECIMAL(12,2).
const (
	Boolean   Type = "BOOLEAN"
	Int32     Type = "INT32"
	Int64     Type = "INT64"
	Double    Type = "DOUBLE"
	String    Type = "STRING"
	Bytes     Type = "BYTES"
	JSON      Type = "JSON"
	Timestamp Type = "TIMESTAMP"
	Date      Type = "DATE"
	decimal   Type = "DECIMAL"
	// TimestampMicros takes the same values as Timestamp, and text with microseconds too.
	TimestampMicros Type = "TIMESTAMP_MICROS"
)

// The most digits of a decimal that fit 4, 8 and 16 bytes.
const digitsIn4, digitsIn8, digitsIn16 = 9, 18, 38

// column is one leaf of a schema.
type column struct {
	name     string
	typ      Type
	required bool
	// digits and places are those of a decimal.
	digits, places int
	// physical is how the file stores the type.
	physical pq.Kind
	// advice ends the reason of a refusal.
	advice string
}

// Schema describes the files of a sink. It is immutable, and safe for concurrent use.
type Schema struct {
	columns []column
	// header holds the leaves of a header's key and value. It is nil for the columns of a mapping.
	header  []column
	guessed []string
	root    *pq.Schema
}

// OfRecord returns the schema of a record as it is. Key, value and header values have the given
// types: Bytes, String or JSON.
func OfRecord(key, value, header Type) *Schema {
	part := func(name string, typ Type, setting string) column {
		return column{name: name, typ: typ, advice: fmt.Sprintf(`; %s = "base64" keeps any bytes`, setting)}
	}
	s := &Schema{
		columns: []column{
			{name: "topic", typ: String, required: true},
			{name: "partition", typ: Int32, required: true},
			{name: "offset", typ: Int64, required: true},
			{name: "timestamp", typ: Timestamp, required: true},
			part("key", key, "keyEncoding"),
			part("value", value, "valueEncoding"),
		},
		header: []column{{name: "key", typ: String, required: true}, part("value", header, "headerEncoding")},
	}
	root := groupOf(s.columns)
	root.Group["topic"] = pq.Encoded(root.Group["topic"], &pq.RLEDictionary)
	root.Group["headers"] = pq.List(groupOf(s.header))
	root.names = append(root.names, "headers")
	s.root = pq.NewSchema("record", root)
	return s
}

// OfColumns returns the schema of a mapping's columns. A column has the type that types names.
// Otherwise it has the type of its expression, or String if that depends on the record. A wrong
// entry of types gives a [sinks.SettingError].
func OfColumns(m sinks.Mapper, types map[string]string) (*Schema, error) {
	var (
		s     Schema
		errs  []error
		kinds []string
	)
	if typed, ok := m.(interface{ Kinds() []string }); ok {
		kinds = typed.Kinds()
	}
	for i, name := range m.Columns() {
		c := column{name: name, advice: "; change the mapping, or the column's entry in types"}
		if i < len(kinds) {
			c.takeKind(kinds[i])
		}
		if stated, ok := types[name]; ok {
			if err := c.parseType(stated); err != nil {
				errs = append(errs, &sinks.SettingError{Key: "types." + name, Err: err})
			}
		} else if c.typ == "" {
			c.typ, s.guessed = String, append(s.guessed, name)
		}
		if !utf8.ValidString(name) {
			errs = append(errs, fmt.Errorf("the name of column %q is not valid UTF-8", name))
		}
		s.columns = append(s.columns, c)
	}
	for _, name := range slices.Sorted(maps.Keys(types)) {
		if !slices.Contains(m.Columns(), name) {
			errs = append(errs, &sinks.SettingError{Key: "types." + name, Err: fmt.Errorf("%q is not a column of the mapping", name)})
		}
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	s.root = pq.NewSchema("row", groupOf(s.columns))
	return &s, nil
}

// takeKind gives a column the type for a kind of value. The kind "any" has none.
func (c *column) takeKind(kind string) {
	c.typ = map[string]Type{
		"bool": Boolean, "int32": Int32, "int": Int64, "float": Double, "string": String, "bytes": Bytes, "json": JSON,
		sinks.KindMillis: Timestamp, sinks.KindMicros: TimestampMicros, sinks.KindDate: Date,
		sinks.KindUUID: String, sinks.KindDecimal: String,
	}[kind]
	if digits, places, ok := sinks.ParseDecimalKind(kind); ok && digits <= digitsIn16 {
		c.typ, c.digits, c.places = decimal, digits, places
	} else if ok {
		c.typ = String
	}
}

// Guessed names the columns that are String because nothing says their type.
func (s *Schema) Guessed() []string { return s.guessed }

var decimalType = regexp.MustCompile(`^DECIMAL\( *(\d\d?) *, *(\d\d?) *\)$`)

func (c *column) parseType(text string) error {
	c.typ = Type(strings.ToUpper(text))
	if slices.Contains([]Type{Boolean, Int32, Int64, Double, String, Bytes, JSON, Timestamp, TimestampMicros, Date}, c.typ) {
		return nil
	}
	parts := decimalType.FindStringSubmatch(string(c.typ))
	if parts == nil {
		return fmt.Errorf("is %q: want BOOLEAN, INT32, INT64, DOUBLE, DECIMAL(digits,places), STRING, BYTES, JSON, TIMESTAMP, TIMESTAMP_MICROS or DATE", text)
	}
	c.typ = decimal
	c.digits, _ = strconv.Atoi(parts[1])
	c.places, _ = strconv.Atoi(parts[2])
	if c.digits < 1 || c.digits > digitsIn16 || c.places > c.digits {
		return fmt.Errorf("is %q: want 1 to %d digits, and no more places than digits", text, digitsIn16)
	}
	return nil
}

func (c *column) node() pq.Node {
	switch c.typ {
	case Boolean:
		return pq.Leaf(pq.BooleanType)
	case Int32:
		return pq.Int(32)
	case Int64:
		return pq.Int(64)
	case Double:
		return pq.Leaf(pq.DoubleType)
	case String:
		return pq.String()
	case JSON:
		return pq.JSON()
	case Timestamp:
		return pq.Timestamp(pq.Millisecond)
	case TimestampMicros:
		return pq.Timestamp(pq.Microsecond)
	case Date:
		return pq.Date()
	case decimal:
		stored := pq.FixedLenByteArrayType(16)
		if c.digits <= digitsIn4 {
			stored = pq.Int32Type
		} else if c.digits <= digitsIn8 {
			stored = pq.Int64Type
		}
		return pq.Decimal(c.places, c.digits, stored)
	}
	return pq.Leaf(pq.ByteArrayType)
}

// ordered is a group that keeps the order of its columns. pq.Group sorts them by name.
type ordered struct {
	pq.Group
	names []string
}

// groupOf makes the group of some columns, and notes their physical types.
func groupOf(columns []column) ordered {
	g := ordered{Group: pq.Group{}}
	for i := range columns {
		c := &columns[i]
		node := c.node()
		c.physical = node.Type().Kind()
		if !c.required {
			node = pq.Optional(node)
		}
		g.Group[c.name], g.names = node, append(g.names, c.name)
	}
	return g
}

// Fields implements pq.Node.
func (g ordered) Fields() []pq.Field {
	byName := map[string]pq.Field{}
	for _, field := range g.Group.Fields() {
		byName[field.Name()] = field
	}
	fields := make([]pq.Field, len(g.names))
	for i, name := range g.names {
		fields[i] = byName[name]
	}
	return fields
}
