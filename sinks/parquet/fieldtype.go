package parquet

import (
	"fmt"
	"slices"
	"strings"

	"forebay/internal/typed"
)

// maxNestedParts bounds the parts of a type that a record's schema gives. A larger one is JSON.
const maxNestedParts = 2000

// FieldType is the type that a record, or the configuration, gives one field. A [Union] combines
// the types that a field has in different records. A FieldType is safe for concurrent use.
type FieldType struct {
	// schema has a single column.
	schema *Schema
	// stated is true if the configuration gives the type, so that it is the same in every record.
	stated bool
	size   int
	// parts lists the column and its parts, depth first. The pointer keeps a FieldType comparable.
	parts *[]*column
}

func newFieldType(c column, stated bool) *FieldType {
	c.Name = "value"
	t := &FieldType{schema: &Schema{columns: []column{c}}, stated: stated, size: c.countParts()}
	t.schema.complete("field")
	t.parts = new([]*column)
	walk(t.schema.columns, "", func(c *column, _ string) { *t.parts = append(*t.parts, c) })
	return t
}

// TypeOfField returns the type for a field of some kind. With a shape, a nested field is a Struct,
// List or Map. A field is JSON if it has no kind, or if Parquet has no type for it.
func TypeOfField(kind string, shape *typed.Shape, rules typed.Rules) *FieldType {
	f := fieldOfKind(kind)
	if shape != nil && len(shape.Parts) > 0 {
		f = fieldOfShape(*shape)
	}
	if f = f.storable(0); f.countParts() > maxNestedParts {
		f = Field{Type: JSON}
	}
	f.Rules = rules
	return newFieldType(newColumn(f), false)
}

// StatedType returns the type for an entry of the key "types". Its error is that of [ParseType].
func StatedType(text string, rules typed.Rules) (*FieldType, error) {
	f, err := ParseType(text)
	if err != nil {
		return nil, err
	}
	f.Rules = rules
	return newFieldType(newColumn(f), true), nil
}

// TypeOfColumn returns the type of one of the schema's columns.
func (s *Schema) TypeOfColumn(column int) *FieldType {
	return newFieldType(s.columns[column].clone(), true)
}

// storable replaces each part that a file cannot have by JSON. It also makes every Int32 an Int64,
// because not all readers combine the two after a schema has promoted an int to a long.
func (f Field) storable(depth int) Field {
	if f.Type == Int32 {
		f.Type = Int64
	}
	f.Fields = slices.Clone(f.Fields)
	for i := range f.Fields {
		f.Fields[i] = f.Fields[i].storable(depth + 1)
	}
	unnamed := slices.ContainsFunc(f.Fields, func(part Field) bool { return part.Name == "" })
	if unnamed || f.check(depth) != nil {
		return Field{Name: f.Name, Type: JSON}
	}
	return f
}

// countParts counts a field and its parts at every depth.
func (f *Field) countParts() int {
	n := 1
	for i := range f.Fields {
		n += f.Fields[i].countParts()
	}
	return n
}

// clone returns a copy that another schema can place.
func (c *column) clone() column {
	own := *c
	own.parts = nil
	for i := range c.parts {
		own.parts = append(own.parts, c.parts[i].clone())
	}
	return own
}

func (t *FieldType) column() *column { return &t.schema.columns[0] }

// Size counts the type and its parts at every depth.
func (t *FieldType) Size() int { return t.size }

// NewChecker returns a Checker whose column 0 has this type.
func (t *FieldType) NewChecker() *Checker { return t.schema.NewChecker() }

// Pack appends the cell for a value. An error is the reason to refuse the record, and has the
// given name of the column.
func (t *FieldType) Pack(dst []byte, name string, v *typed.Value) (cell []byte, err error) {
	c := t.column()
	if c.nested() {
		cell, err = t.schema.appendNested(dst, c, v)
	} else {
		cell, err = c.appendCell(dst, v)
	}
	if err != nil {
		return dst, fmt.Errorf("column %q is %s: %w", name, c.typeName(), err)
	}
	return cell, nil
}

// Show appends a cell from Pack as [Schema.Show] does.
func (t *FieldType) Show(dst, cell []byte) []byte {
	dst, _ = t.schema.showCell(dst, cell, t.column())
	return dst
}

// Fit says how a column of a file relates to the type of a field.
type Fit uint8

const (
	// Narrower means that the column is missing, or cannot hold the field's values.
	Narrower Fit = iota
	// Same means that the column has the field's type.
	Same
	// Wider means that the column accepts what [FieldType.Widen] makes of the field's values.
	Wider
)

// Find returns the position of a field's column, whose name may differ in case.
func (s *Schema) Find(name string, t *FieldType) (position int, fit Fit) {
	position, found := s.positions()[strings.ToLower(name)]
	if !found {
		return 0, Narrower
	}
	switch c := &s.columns[position].Field; {
	case c.sameType(t.column().Field):
		return position, Same
	case c.holds(&t.column().Field):
		return position, Wider
	}
	return 0, Narrower
}

func (f *Field) sameType(other Field) bool {
	samePart := func(a, b Field) bool { return a.Name == b.Name && a.sameType(b) }
	return f.Type == other.Type && f.Digits == other.Digits && f.Places == other.Places &&
		slices.EqualFunc(f.Fields, other.Fields, samePart)
}

// holds tells whether f can store the values of another type. It agrees with usage.field.
func (f *Field) holds(other *Field) bool {
	switch f.Type {
	case Bytes:
		return true
	case String:
		return other.Type != Bytes
	case Double:
		return other.Type == Double || other.Type == Int64
	case TimestampMicros:
		return other.Type == TimestampMicros || other.Type == Timestamp
	case Decimal:
		whole, places, exact := other.exactDigits()
		return exact && whole <= f.Digits-f.Places && places <= f.Places
	}
	lacks := func(part Field) bool {
		i := slices.IndexFunc(f.Fields, func(own Field) bool { return own.Name == part.Name })
		return i < 0 || !f.Fields[i].holds(&part)
	}
	return f.Type == other.Type && !slices.ContainsFunc(other.Fields, lacks)
}

// exactDigits returns the digits that an integer or a decimal may have before and after the point.
func (f *Field) exactDigits() (whole, places int, exact bool) {
	const int64Digits, uint64Digits = 19, 20
	switch f.Type {
	case Int64:
		return int64Digits, 0, true
	case Uint64:
		return uint64Digits, 0, true
	}
	return f.Digits - f.Places, f.Places, f.Type == Decimal
}

// Widen turns a cell from Pack into a value for a Wider column of s. It appends the value's bytes to
// text. fits is false if the column has a Double for an integer that a Double may round.
func (t *FieldType) Widen(text, cell []byte, s *Schema, position int) (v typed.Value, longer []byte, fits bool) {
	if cell[0] == cellNull {
		return v, text, true
	}
	to, w := &s.columns[position], speller{text: text}
	if to.nested() {
		w.document(cell, t.column(), to)
		v = typed.Value{Class: typed.JSON, Checked: true, Base64: true}
	} else {
		w.plain(cell, t.column(), to)
		v = typed.Value{Class: typed.Text}
	}
	if v.Bytes = w.text[len(text):]; v.Bytes == nil { // nil bytes would be NULL
		v.Bytes = []byte{}
	}
	return v, w.text, !w.rounds
}
