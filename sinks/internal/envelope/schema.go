package envelope

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/dialect"
)

// Schema is a schema of Kafka Connect, as its JsonConverter writes it. It does not change after
// Prepare.
type Schema struct {
	Type string `json:"type"`
	// Name is that of a logical type.
	Name       string            `json:"name"`
	Parameters map[string]string `json:"parameters"`
	// Field is the schema's name within a struct.
	Field  string   `json:"field"`
	Fields []Schema `json:"fields"`
	Items  *Schema  `json:"items"`
	Keys   *Schema  `json:"keys"`
	Values *Schema  `json:"values"`
	// IsNameImplied is true if Name stands for a logical type of Avro, and no connector has stated it.
	IsNameImplied bool `json:"-"`

	meaning
	// size is the scale of a decimal, or the count of bits.
	size int
	// rewritten is true if the value reads differently within a document, or one of its parts
	// does.
	rewritten bool
	byName    map[string]*Schema
	// isOpen is true for a struct whose other members stay as they are.
	isOpen bool
	// holdsBytes is true if there are bytes at any depth below.
	holdsBytes bool
	// described is the schema in the form that is common to all formats.
	described *typed.Schema
}

// form says how a value is written.
type form uint8

const (
	asIs form = iota
	asFloat
	asBase64
	asNested
	// The forms below are logical types.
	asDecimal
	asVariableDecimal
	asCount
	asISO
	asDocument
	asBits
	asUnknownTime
)

type meaning struct {
	form form
	kind string
	// class and unit are those of a time.
	class typed.Class
	unit  typed.Unit
}

// Prefixes of the names of logical types.
const (
	ConnectData  = "org.apache.kafka.connect.data."
	DebeziumData = "io.debezium.data."
	DebeziumTime = "io.debezium.time."
	// Moment is for Avro's moments that are finer than Connect's. A unit follows it.
	Moment = "avro.timestamp."
)

var plainTypes = map[string]meaning{
	"boolean": {kind: colkind.Bool.Name()},
	"string":  {kind: colkind.String.Name()},
	"bytes":   {form: asBase64, kind: colkind.Bytes.Name()},
	"int8":    {kind: colkind.Int32.Name()},
	"int16":   {kind: colkind.Int32.Name()},
	"int32":   {kind: colkind.Int32.Name()},
	"int64":   {kind: colkind.Int.Name()},
	"float":   {form: asFloat, kind: colkind.Float.Name()},
	"double":  {form: asFloat, kind: colkind.Float.Name()},
	"struct":  {form: asNested, kind: colkind.JSON.Name()},
	"array":   {form: asNested, kind: colkind.JSON.Name()},
	"map":     {form: asNested, kind: colkind.JSON.Name()},
}

// logicalTypes lacks those that their plain type says all about, such as Enum, Xml and Geometry.
var logicalTypes = map[string]meaning{
	ConnectData + "Decimal":   {form: asDecimal, kind: sinks.KindDecimal},
	ConnectData + "Date":      {asCount, sinks.KindDate, typed.Date, typed.Days},
	ConnectData + "Time":      {asCount, sinks.KindClock, typed.Clock, typed.Millis},
	ConnectData + "Timestamp": {asCount, sinks.KindMillis, typed.Time, typed.Millis},
	Moment + "us":             {asCount, sinks.KindMicros, typed.Time, typed.Micros},
	Moment + "ns":             {asCount, sinks.KindMicros, typed.Time, typed.Nanos},

	DebeziumData + "VariableScaleDecimal": {form: asVariableDecimal, kind: sinks.KindDecimal},
	DebeziumData + "Json":                 {form: asDocument, kind: colkind.JSON.Name()},
	DebeziumData + "Bits":                 {form: asBits, kind: colkind.String.Name()},
	DebeziumData + "Uuid":                 {kind: sinks.KindUUID},

	DebeziumTime + "Date":           {asCount, sinks.KindDate, typed.Date, typed.Days},
	DebeziumTime + "Time":           {asCount, sinks.KindClock, typed.Clock, typed.Millis},
	DebeziumTime + "MicroTime":      {asCount, sinks.KindClock, typed.Clock, typed.Micros},
	DebeziumTime + "NanoTime":       {asCount, sinks.KindClock, typed.Clock, typed.Nanos},
	DebeziumTime + "Timestamp":      {asCount, sinks.KindLocal, typed.Local, typed.Millis},
	DebeziumTime + "MicroTimestamp": {asCount, sinks.KindLocal, typed.Local, typed.Micros},
	DebeziumTime + "NanoTimestamp":  {asCount, sinks.KindLocal, typed.Local, typed.Nanos},
	DebeziumTime + "MicroDuration":  {asCount, sinks.KindInterval, typed.Interval, typed.Micros},
	DebeziumTime + "NanoDuration":   {asCount, sinks.KindInterval, typed.Interval, typed.Nanos},
	DebeziumTime + "IsoDate":        {form: asISO, kind: sinks.KindDate, class: typed.Date},
	DebeziumTime + "IsoTime":        {form: asISO, kind: sinks.KindClock, class: typed.Clock},
	DebeziumTime + "IsoTimestamp":   {form: asISO, kind: sinks.KindLocal, class: typed.Local},
	DebeziumTime + "ZonedTimestamp": {kind: sinks.KindMicros},
	DebeziumTime + "ZonedTime":      {kind: colkind.String.Name()},
	DebeziumTime + "Interval":       {kind: sinks.KindInterval},
	DebeziumTime + "Year":           {kind: colkind.Int32.Name()},
}

// MaxDepth bounds the nesting of a schema. A value is read once for each level.
const MaxDepth = 32

// Prepare checks a schema, and makes it ready for a [Reader].
func (s *Schema) Prepare() error { return PrepareFor(s, dialect.AllTypes) }

// PrepareFor is [Schema.Prepare] for a dialect. A logical type that the dialect does not decode has its plain type.
func PrepareFor(s *Schema, types dialect.Types) error {
	if err := s.prepare(types, 0); err != nil {
		return err
	}
	s.describe(typed.NewSchema(s.shape()))
	return nil
}

func (s *Schema) prepare(types dialect.Types, depth int) error {
	if depth > MaxDepth {
		return fmt.Errorf("the schema is nested more than %d levels deep", MaxDepth)
	}
	if err := s.interpret(types); err != nil {
		return inField(s.Field, err)
	}
	parts := []*Schema{s.Items, s.Keys, s.Values}
	if len(s.Fields) > 0 {
		s.byName = make(map[string]*Schema, len(s.Fields))
	}
	for i := range s.Fields {
		parts, s.byName[s.Fields[i].Field] = append(parts, &s.Fields[i]), &s.Fields[i]
	}
	s.rewritten = s.form > asNested
	for _, part := range parts {
		if part == nil {
			continue
		}
		if err := part.prepare(types, depth+1); err != nil {
			return err
		}
		s.rewritten = s.rewritten || part.rewritten
		s.holdsBytes = s.holdsBytes || part.holdsBytes || part.form == asBase64
	}
	if s.Type == "array" && s.Items.form != asNested {
		s.kind = colkind.ArrayOf(s.Items.kind)
	}
	return nil
}

func (s *Schema) interpret(types dialect.Types) (err error) {
	var known bool
	if s.meaning, known = plainTypes[s.Type]; !known {
		return fmt.Errorf("the schema uses %s, which is not a Kafka Connect type", quote(s.Type))
	}
	if (s.Type == "array" && s.Items == nil) || (s.Type == "map" && (s.Keys == nil || s.Values == nil)) {
		return fmt.Errorf("the schema does not specify the element type of the %s", s.Type)
	}
	if IsLogicalType(s.Name, types) {
		s.meaning = logicalTypes[s.Name]
	} else if types == dialect.AllTypes && strings.HasPrefix(s.Name, DebeziumTime) {
		s.form = asUnknownTime
	}
	switch s.form {
	case asDecimal:
		if s.size, err = strconv.Atoi(s.Parameters["scale"]); err != nil {
			return errors.New("the schema does not specify the decimal's scale")
		}
		stated, _ := strconv.Atoi(s.Parameters["connect.decimal.precision"])
		if digits := dialect.DecimalDigits(types, stated); s.size >= 0 && digits >= max(1, s.size) {
			s.kind = sinks.DecimalKind(digits, s.size)
		}
	case asBits:
		s.size, _ = strconv.Atoi(s.Parameters["length"])
	}
	return nil
}

// member returns the schema of a struct's field, or nil. at is the likely position.
func (s *Schema) member(at int, name []byte) *Schema {
	if at < len(s.Fields) && s.Fields[at].Field == string(name) {
		return &s.Fields[at]
	}
	return s.byName[string(name)]
}

// Bounds for the text of one schema, and of all that a Reader keeps.
const maxSchemaBytes, maxCacheBytes = 1 << 20, 4 << 20

// cache holds parsed schemas, sorted by their text. It starts anew when it is full.
type cache struct {
	entries []cached
	bytes   int
}

type cached struct {
	text   []byte
	schema *Schema
}

// find looks for the schema that doc begins with. No JSON object is the beginning of another, so
// the schema's end need not be known.
func (c *cache) find(doc []byte) (at int, found bool) {
	for end := len(c.entries); at < end; {
		middle := (at + end) / 2
		text := c.entries[middle].text
		switch bytes.Compare(text, doc[:min(len(doc), len(text))]) {
		case 0:
			return middle, true
		case -1:
			at = middle + 1
		default:
			end = middle
		}
	}
	return at, false
}

func (c *cache) parse(text []byte, types dialect.Types) (*Schema, error) {
	at, found := c.find(text)
	if found {
		return c.entries[at].schema, nil
	}
	if len(text) > maxSchemaBytes {
		return nil, fmt.Errorf("the schema is larger than %d bytes", maxSchemaBytes)
	}
	s := new(Schema)
	if json.Unmarshal(text, s) != nil {
		return nil, errors.New(`the "schema" field is not a valid Kafka Connect schema`)
	}
	if err := PrepareFor(s, types); err != nil {
		return nil, err
	}
	if c.bytes+len(text) > maxCacheBytes {
		*c, at = cache{}, 0
	}
	c.entries, c.bytes = slices.Insert(c.entries, at, cached{bytes.Clone(text), s}), c.bytes+len(text)
	return s, nil
}

func (s *Schema) misfit() error {
	return fmt.Errorf("the value does not match its schema type %s", quote(cmp.Or(s.Name, s.Type)))
}
