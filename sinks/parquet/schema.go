// Package parquet writes rows as Parquet files.
//
// The schema depends only on the settings, never on the records. So all files of a sink have the
// same one. A value that does not fit its column refuses its record.
//
// Rows are checked and collected in [Columns]. Any goroutine can seal those into [Pages], and a
// [Writer] puts the pages into a file. Rows that must first be sorted into files are packed into
// bytes by [Schema.Append].
package parquet

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	pq "github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/format"

	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/internal/spare"
	"forebay/sinks/internal/textform"
)

// Type is the type of a column, as the key "types" names it.
type Type string

// The types. A decimal is written with its digits and places, as in DECIMAL(12,2). A type with
// "[]" after it is a list.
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
	// TimestampLocal is a date and time without a zone, and Time a time of day, in microseconds.
	TimestampLocal Type = "TIMESTAMP_LOCAL"
	Time           Type = "TIME"
	Uint64         Type = "UINT64"
)

// kinds gives the kind of value that each type holds. A decimal's depends on its digits.
func kinds() map[Type]string {
	return map[Type]string{
		Boolean: "bool", Int32: "int32", Int64: "int", Uint64: sinks.KindUint, Double: "float",
		String: "string", Bytes: "bytes", JSON: "json", Date: sinks.KindDate, Time: sinks.KindClock,
		Timestamp: sinks.KindMillis, TimestampMicros: sinks.KindMicros, TimestampLocal: sinks.KindLocal,
	}
}

// The most digits of a decimal that fit 4, 8 and 16 bytes.
const digitsIn4, digitsIn8, digitsIn16 = 9, 18, 38

// column is one leaf of a schema.
type column struct {
	name     string
	typ      Type
	required bool
	// digits and places are those of a decimal.
	digits, places int
	// list is true if the column has lists of typ. dictionary is true for a record's topic.
	list, dictionary bool
	// advice ends the reason to refuse a part of a record.
	advice string

	// takes and rules convert a value. One of the class ready needs no conversion.
	takes typed.Type
	rules typed.Rules
	ready typed.Class

	path []string
	// physical is how the file stores the type. width is its size in bytes, or 0 if that varies.
	physical pq.Kind
	width    int
	// defined is the definition level of a value that is not nil.
	defined byte
}

// Schema describes the files of a sink. It is immutable, and safe for concurrent use.
type Schema struct {
	columns []column
	// header holds the leaves of a header's key and value. It is nil for the columns of a mapping.
	header  []column
	guessed []string
	root    *pq.Schema
	// leaves lists columns and header.
	leaves []*column
	footer func() (format.FileMetaData, error)

	idleColumns spare.Pool[Columns]
	idlePages   spare.Pool[Pages]
	idleLists   sync.Pool
}

// OfRecord returns the schema of a record as it is. Key, value and header values have the given
// types: Bytes, String or JSON.
func OfRecord(key, value, header Type) *Schema {
	part := func(name string, typ Type, setting string) column {
		return column{name: name, typ: typ, advice: fmt.Sprintf(`; %s = "base64" keeps any bytes`, setting)}
	}
	s := &Schema{
		columns: []column{
			{name: "topic", typ: String, required: true, dictionary: true},
			{name: "partition", typ: Int32, required: true},
			{name: "offset", typ: Int64, required: true},
			{name: "timestamp", typ: Timestamp, required: true},
			part("key", key, "keyEncoding"),
			part("value", value, "valueEncoding"),
		},
		header: []column{{name: "key", typ: String, required: true}, part("value", header, "headerEncoding")},
	}
	root := groupOf(s.columns)
	root.Group["headers"] = pq.List(groupOf(s.header))
	root.names = append(root.names, "headers")
	s.complete(pq.NewSchema("record", root))
	return s
}

// OfColumns returns the schema of a mapping's columns. A column has the type that types names.
// Otherwise it has the type of its kind, or String if that depends on the record. A wrong
// entry of types gives a [sinks.SettingError].
func OfColumns(m sinks.Mapper, types map[string]string) (*Schema, error) {
	var (
		s    Schema
		errs []error
	)
	for _, mapped := range textform.Of(m) {
		name := mapped.Name
		c := column{name: name, rules: mapped.Rules}
		if stated, ok := types[name]; ok {
			if err := c.parseType(stated); err != nil {
				errs = append(errs, &sinks.SettingError{Key: "types." + name, Err: err})
			}
		} else if c.takeKind(mapped.Kind, mapped.Stated); c.typ == "" {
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
	s.complete(pq.NewSchema("row", groupOf(s.columns)))
	return &s, nil
}

// takeKind gives a column the type for a kind of value. The kind "any" has none.
func (c *column) takeKind(kind string, stated bool) {
	if kind, c.list = strings.CutSuffix(kind, "[]"); strings.HasSuffix(kind, "[]") {
		kind = "json" // the inner lists
	}
	for typ, its := range kinds() {
		if its == kind {
			c.typ = typ
		}
	}
	switch digits, places, sized := sinks.ParseDecimalKind(kind); {
	case sized && digits <= digitsIn16:
		c.typ, c.digits, c.places = decimal, digits, places
	case sized, kind == sinks.KindDecimal, kind == sinks.KindUUID, kind == sinks.KindInterval:
		if c.typ, c.rules.Strict = String, true; stated { // a number keeps its spelling
			c.takes = sinks.TypeOf(kind)
		}
	}
}

// complete tells each leaf how it is converted and stored.
func (s *Schema) complete(root *pq.Schema) {
	s.root, s.footer = root, sync.OnceValues(s.emptyFooter)
	widths := map[pq.Kind]int{pq.Boolean: 1, pq.Int32: 4, pq.Int64: 8, pq.Double: 8, pq.FixedLenByteArray: wideBytes}
	for _, columns := range [][]column{s.columns, s.header} {
		for i := range columns {
			s.leaves = append(s.leaves, &columns[i])
		}
	}
	for i, path := range root.Columns() {
		leaf, _ := root.Lookup(path...)
		c := s.leaves[i]
		c.path, c.physical, c.defined = path, leaf.Node.Type().Kind(), byte(leaf.MaxDefinitionLevel)
		if c.width = widths[c.physical]; c.takes.Class == typed.Null {
			c.chooseConversion()
		}
	}
}

func (c *column) chooseConversion() {
	switch c.takes = sinks.TypeOf(kinds()[c.typ]); c.typ {
	case decimal:
		c.takes = sinks.TypeOf(sinks.DecimalKind(c.digits, c.places))
	case Boolean, Int64, String, JSON:
		c.ready = c.takes.Class
	}
	// Readers fail on a whole file that has one infinite time.
	c.takes.NonFinite = c.typ == Double
	// Version 0.3 has taken far years. With a unit they mean that the unit is wrong.
	c.takes.AnyYear = !c.rules.Strict && c.rules.Unit == ""
	if c.list && c.typ == JSON { // text in a list is a string, and never a document
		c.rules.Strict = true
	}
}

// Class returns the class that the values of a mapping's column are converted to.
func (s *Schema) Class(column int) sinks.Class { return s.columns[column].takes.Class }

// Guessed names the columns that are String because nothing says their type.
func (s *Schema) Guessed() []string { return s.guessed }

var decimalType = regexp.MustCompile(`^DECIMAL\( *(\d\d?) *, *(\d\d?) *\)$`)

func (c *column) parseType(text string) error {
	name, list := strings.CutSuffix(strings.ToUpper(text), "[]")
	if c.typ, c.list = Type(name), list; kinds()[c.typ] != "" {
		return nil
	}
	parts := decimalType.FindStringSubmatch(string(c.typ))
	if parts == nil {
		return fmt.Errorf("is %q: want BOOLEAN, INT32, INT64, UINT64, DOUBLE, DECIMAL(digits,places), STRING, BYTES, JSON, "+
			"TIMESTAMP, TIMESTAMP_MICROS, TIMESTAMP_LOCAL, DATE or TIME, with [] after it for a list", text)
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
	case TimestampLocal:
		return pq.TimestampAdjusted(pq.Microsecond, false)
	case Time:
		return pq.TimeAdjusted(pq.Microsecond, false)
	case Uint64:
		return pq.Uint(64)
	case Date:
		return pq.Date()
	case decimal:
		stored := pq.FixedLenByteArrayType(wideBytes)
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

// groupOf makes the group of some columns.
func groupOf(columns []column) ordered {
	g := ordered{Group: pq.Group{}}
	for i := range columns {
		c := &columns[i]
		node := c.node()
		if c.list {
			node = pq.List(pq.Optional(node))
		}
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
