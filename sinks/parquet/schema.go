// Package parquet writes rows to Parquet files.
// A [Schema] is derived either from the sink's settings or from the [Union] of the fields of a set
// of records, and is fixed before a file is started. If a value does not fit its column, the record
// is refused.
// Rows are validated and buffered in [Columns]. Any goroutine can then seal the columns into
// [Pages], which a [Writer] writes to a file. Rows that must first be sorted into separate files
// are serialized with [Schema.Append].
package parquet

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"

	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/spare"
)

// column is a Field with all that writing it needs. One without parts is a leaf.
type column struct {
	Field
	parts []column
	// advice ends the reason to refuse a part of a record.
	advice string
	// The column has leafCount of Schema.leaves, from firstLeaf on.
	firstLeaf, leafCount int
	// defined is the definition level of a value that is not nil. repeated counts the lists and
	// maps around it.
	defined, repeated byte

	// takes is what a value is converted to. One of the class ready needs no conversion.
	takes typed.Type
	ready typed.Class

	path []string
	// physical is how the file stores the type. width is its size in bytes, or 0 if that varies.
	physical pq.Kind
	width    int
}

func newColumn(f Field) column {
	switch f.Type {
	case List:
		f.Fields = listOf(f.Fields[0]).Fields
	case Map:
		f.Fields = mapOf(f.Fields[0], f.Fields[1]).Fields
	case Decimal:
		f.Length = wideBytes // as in the files of version 0.3
	}
	c := column{Field: f}
	for _, part := range f.Fields {
		part.Rules = cmp.Or(part.Rules, f.Rules)
		c.parts = append(c.parts, newColumn(part))
	}
	return c
}

// walk visits columns and their parts, with names such as "items.element.sku".
func walk(columns []column, prefix string, visit func(c *column, name string)) {
	for i := range columns {
		c := &columns[i]
		visit(c, prefix+c.Name)
		walk(c.parts, prefix+c.Name+".", visit)
	}
}

func namesOf(columns []column) (names []string) {
	for i := range columns {
		names = append(names, columns[i].Name)
	}
	return names
}

// Schema describes the files of a sink. It is immutable, and safe for concurrent use.
type Schema struct {
	columns []column
	leaves  []*column
	// ofRecord is true if a row is the record itself.
	ofRecord bool
	guessed  []string
	root     *pq.Schema
	footer   func() (format.FileMetaData, error)
	// positions finds a column by its name in lower case.
	positions func() map[string]int

	idleColumns  spare.Pool[Columns]
	idlePages    spare.Pool[Pages]
	idleEncoders spare.Pool[encoder]
	idlePackers  sync.Pool
}

// OfRecord returns the schema of a record as it is. Key, value and header values have the given
// types: Bytes, String or JSON.
func OfRecord(key, value, header Type) *Schema {
	required := func(name string, typ Type, parts ...Field) Field {
		return Field{Name: name, Type: typ, Required: true, Fields: parts}
	}
	s := &Schema{ofRecord: true}
	for _, f := range []Field{
		required("topic", String), required("partition", Int32), required("offset", Int64), required("timestamp", Timestamp),
		{Name: "key", Type: key},
		{Name: "value", Type: value},
		required("headers", List, required("element", Struct, required("key", String), Field{Name: "value", Type: header})),
	} {
		s.columns = append(s.columns, newColumn(f))
	}
	settings := map[string]string{"key": "keyEncoding", "value": "valueEncoding", "headers.element.value": "headerEncoding"}
	walk(s.columns, "", func(c *column, name string) {
		if setting := settings[name]; setting != "" {
			c.advice = fmt.Sprintf(`; set %s = "base64" to store arbitrary bytes`, setting)
		}
	})
	s.complete("record")
	return s
}

// OfFields returns the schema for rows whose cells are in the order of fields. The cell of a
// nested field is JSON. A decimal of more than 18 digits takes as few bytes as hold it, as Iceberg
// asks.
func OfFields(fields []Field) (*Schema, error) {
	if len(fields) == 0 {
		return nil, errors.New("a Parquet file requires at least one column")
	}
	if err := checkNames(fields, strings.Clone); err != nil {
		return nil, err
	}
	var s Schema
	for _, f := range fields {
		if err := f.check(0); err != nil {
			return nil, fmt.Errorf("column %q: %w", f.Name, err)
		}
		s.columns = append(s.columns, newColumn(f))
	}
	walk(s.columns, "", func(c *column, _ string) {
		if c.Type == Decimal {
			c.Length = int(math.Ceil((float64(c.Digits)*math.Log2(10) + 1) / 8))
		}
	})
	s.complete("table")
	return &s, nil
}

// complete tells each column how it is converted and stored.
func (s *Schema) complete(name string) {
	s.root, s.footer = pq.NewSchema(name, groupOf(s.columns)), sync.OnceValues(s.emptyFooter)
	s.positions = sync.OnceValue(func() map[string]int {
		positions := make(map[string]int, len(s.columns))
		for i := range s.columns {
			positions[strings.ToLower(s.columns[i].Name)] = i
		}
		return positions
	})
	s.place(s.columns, 0, 0)
	for i, path := range s.root.Columns() {
		c := s.leaves[i]
		stored := c.valueNode().Type()
		c.path, c.physical = path, stored.Kind()
		c.width = map[pq.Kind]int{
			pq.Boolean: 1, pq.Int32: 4, pq.Float: 4, pq.Int64: 8, pq.Double: 8, pq.FixedLenByteArray: stored.Length(),
		}[c.physical]
		if c.takes.Class == typed.Null {
			c.chooseConversion(len(path) > 1 && !s.ofRecord)
		}
	}
}

// place gives columns their levels and their leaves.
func (s *Schema) place(columns []column, defined, repeated byte) {
	for i := range columns {
		c := &columns[i]
		c.firstLeaf, c.defined, c.repeated = len(s.leaves), defined, repeated
		if !c.Required {
			c.defined++
		}
		switch c.Type {
		case Struct:
			s.place(c.parts, c.defined, repeated)
		case List, Map:
			s.place(c.parts, c.defined+1, repeated+1)
		default:
			s.leaves = append(s.leaves, c)
		}
		c.leafCount = len(s.leaves) - c.firstLeaf
		if c.nested() {
			c.takes.Class = typed.JSON
		}
	}
}

func (c *column) chooseConversion(inDocument bool) {
	c.takes = sinks.TypeOf(kindOfPlainType(c.Type))
	switch c.Type {
	case Decimal:
		c.takes = sinks.TypeOf(sinks.DecimalKind(c.Digits, c.Places))
	case Float:
		c.takes = sinks.TypeOf(colkind.Float.Name())
		c.takes.Bits = 32
	case UUID:
		c.takes = sinks.TypeOf(sinks.KindUUID)
	case Fixed:
		c.takes = sinks.TypeOf(colkind.Bytes.Name())
	case Boolean, Int64, String, JSON:
		c.ready = c.takes.Class
	}
	// Readers fail on a whole file that has one infinite time.
	c.takes.NonFinite = c.isFloat()
	// Version 0.3 has taken far years. With a unit they mean that the unit is wrong.
	c.takes.AnyYear = !c.Rules.Strict && c.Rules.Unit == "" && !inDocument
	// Text within a document is a string. A Float must not round a whole number.
	c.Rules.Strict = c.Rules.Strict || (inDocument && c.Type == JSON) || c.Type == Float
	if inDocument {
		typed.TextRulesOf(&c.Rules).JSON = typed.TextIsString
	}
}

// Class returns the class that the values of a mapping's column are converted to.
func (s *Schema) Class(column int) sinks.Class { return s.columns[column].takes.Class }

// Width counts the columns.
func (s *Schema) Width() int { return len(s.columns) }

// Guessed names the columns that are String because nothing says their type.
func (s *Schema) Guessed() []string { return s.guessed }

func (c *column) node() pq.Node {
	node := c.valueNode()
	if !c.Required {
		node = pq.Optional(node)
	}
	return pq.FieldID(node, c.ID)
}

func (c *column) valueNode() pq.Node {
	switch c.Type {
	case Struct:
		return groupOf(c.parts)
	case List:
		return pq.List(c.parts[0].node())
	case Map:
		return pq.Map(c.parts[0].node(), c.parts[1].node())
	case Float:
		return pq.Leaf(pq.FloatType)
	case UUID:
		return pq.UUID()
	case Fixed:
		return pq.Leaf(pq.FixedLenByteArrayType(c.Length))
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
	case TimestampLocal:
		return pq.TimestampAdjusted(pq.Microsecond, false)
	case Time:
		return pq.TimeAdjusted(pq.Microsecond, false)
	case Uint64:
		return pq.Uint(64)
	case Date:
		return pq.Date()
	case Decimal:
		stored := pq.FixedLenByteArrayType(c.Length)
		if c.Digits <= digitsIn4 {
			stored = pq.Int32Type
		} else if c.Digits <= digitsIn8 {
			stored = pq.Int64Type
		}
		return pq.Decimal(c.Places, c.Digits, stored)
	}
	return pq.Leaf(pq.ByteArrayType)
}

// ordered is a group that keeps the order of its columns. pq.Group sorts them by name.
type ordered struct {
	pq.Group
	names []string
}

// groupOf makes the group of some columns.
func groupOf(columns []column) ordered {
	g := ordered{Group: pq.Group{}, names: namesOf(columns)}
	for i := range columns {
		g.Group[columns[i].Name] = columns[i].node()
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
