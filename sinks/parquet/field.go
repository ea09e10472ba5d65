package parquet

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"unicode/utf8"

	"forebay/internal/typed"
)

// Type is the type of a column, as the key "types" names it.
type Type string

// The types. [Field] has the arguments of those that need some.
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
	Decimal   Type = "DECIMAL"
	// TimestampMicros takes the same values as Timestamp, and text with microseconds too.
	TimestampMicros Type = "TIMESTAMP_MICROS"
	// TimestampLocal is a date and time without a zone, and Time a time of day, in microseconds.
	TimestampLocal Type = "TIMESTAMP_LOCAL"
	Time           Type = "TIME"
	Uint64         Type = "UINT64"
	// Float has 32 bits.
	Float Type = "FLOAT"
	// UUID is stored as 16 bytes, and Fixed as Field.Length bytes.
	UUID  Type = "UUID"
	Fixed Type = "FIXED"
	// A Struct and a Map take an object of JSON, and a List takes a list.
	Struct Type = "STRUCT"
	List   Type = "LIST"
	Map    Type = "MAP"
)

const (
	// The most digits of a decimal that fit 4, 8 and 16 bytes.
	digitsIn4, digitsIn8, digitsIn16 = 9, 18, 38
	// maxDepth bounds the nesting of a type, so that its levels fit a byte.
	maxDepth = 100
)

var errTooDeep = fmt.Errorf("at most %d levels of nesting are supported", maxDepth)

// Field describes a column, or a part of one.
type Field struct {
	// Name is ignored for the parts of a List or a Map.
	Name string
	// ID is written into the file, unless it is 0.
	ID int
	// Required refuses nil. The key of a Map is always required.
	Required bool
	Type     Type
	// Digits and Places are those of a Decimal. Length is that of a Fixed, in bytes.
	Digits, Places, Length int
	// Fields are a Struct's members, a List's element, or a Map's key and value.
	Fields []Field
	// Rules convert the values. A part without any has those of its parent.
	Rules typed.Rules
}

func listOf(element Field) Field {
	element.Name = "element"
	return Field{Type: List, Fields: []Field{element}}
}

func mapOf(key, value Field) Field {
	key.Name, key.Required, value.Name = "key", true, "value"
	return Field{Type: Map, Fields: []Field{key, value}}
}

func (f *Field) nested() bool { return len(f.Fields) > 0 }

// typeName names the type in messages. It leaves out the members, which may be many.
func (f *Field) typeName() string {
	switch f.Type {
	case Decimal:
		return fmt.Sprintf("DECIMAL(%d,%d)", f.Digits, f.Places)
	case Fixed:
		return fmt.Sprintf("FIXED(%d)", f.Length)
	case List:
		return f.Fields[0].typeName() + "[]"
	case Map:
		return fmt.Sprintf("MAP<%s,%s>", f.Fields[0].typeName(), f.Fields[1].typeName())
	}
	return string(f.Type)
}

// check says why a file cannot have the field.
func (f *Field) check(depth int) error {
	parts := map[Type]int{Struct: max(len(f.Fields), 1), List: 1, Map: 2}[f.Type]
	switch {
	case depth > maxDepth:
		return errTooDeep
	case (parts == 0 && typeNamed(string(f.Type)) != f.Type) || f.Type == "":
		return fmt.Errorf("unknown type %q", f.Type)
	case len(f.Fields) != parts:
		return fmt.Errorf("a %s cannot have %d fields", f.Type, len(f.Fields))
	case f.Type == Decimal && (f.Digits < 1 || f.Digits > digitsIn16 || f.Places < 0 || f.Places > f.Digits):
		return fmt.Errorf("the precision must be between 1 and %d digits, and the scale must not exceed the precision", digitsIn16)
	case f.Type == Fixed && (f.Length < 1 || f.Length > math.MaxInt16):
		return fmt.Errorf("the length must be between 1 and %d", math.MaxInt16)
	case f.ID < 0 || f.ID > math.MaxInt32:
		return fmt.Errorf("field ID %d is out of range", f.ID)
	case !utf8.ValidString(f.Name):
		return errors.New("the name is not valid UTF-8")
	}
	for i := range f.Fields {
		if err := f.Fields[i].check(depth + 1); err != nil {
			return err
		}
	}
	if f.Type == Struct {
		return checkNames(f.Fields, strings.ToLower) // Spark and DuckDB ignore the case
	}
	return nil
}

// checkNames wants names that differ after fold.
func checkNames(fields []Field, fold func(string) string) error {
	seen := map[string]bool{}
	for _, f := range fields {
		if seen[fold(f.Name)] {
			return fmt.Errorf("the name %q is used twice", f.Name)
		}
		seen[fold(f.Name)] = true
	}
	return nil
}
