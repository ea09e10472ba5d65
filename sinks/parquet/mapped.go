package parquet

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/mapped"
	"forebay/sinks/internal/textform"
)

// Options are the keys of a sink that describe its columns.
type Options struct {
	// Types states the types of some columns, as [ParseType] reads them.
	Types map[string]string
	// Nested gives the other columns their [NestedType], if they have one.
	Nested bool
	// FieldIDs is empty, or has an id for each column and part, under names such as
	// "tags.element".
	FieldIDs map[string]int
}

// OfColumns is [OfMapping] with types alone.
func OfColumns(m sinks.Mapper, types map[string]string) (*Schema, error) {
	return OfMapping(m, Options{Types: types})
}

// OfMapping returns the schema of a mapping's columns. A column has the type that the options give
// it. Otherwise it has the type of its kind, or String if that depends on the record. A wrong
// option gives a [sinks.SettingError].
func OfMapping(m sinks.Mapper, o Options) (*Schema, error) {
	var (
		s    Schema
		errs []error
	)
	for i, mapped := range textform.Of(m) {
		name, f, spelled := mapped.Name, fieldOfKind(mapped.Kind), false
		if stated, ok := o.Types[name]; ok {
			var err error
			if f, err = ParseType(stated); err != nil {
				errs = append(errs, &sinks.SettingError{Key: "types." + name, Err: err})
				continue
			}
		} else if nested, ok := o.nestedType(m, i); ok {
			f = nested
		} else {
			spelled = isSpelled(colkind.InnermostOf(mapped.Kind))
			if f.Type == "" {
				f.Type, s.guessed = String, append(s.guessed, name)
			}
		}
		f.Name, f.Rules = name, mapped.Rules
		if err := f.check(0); err != nil {
			errs = append(errs, fmt.Errorf("column %q: %w", name, err))
			continue
		}
		s.columns = append(s.columns, newColumn(f))
		if spelled {
			s.columns[len(s.columns)-1].keepSpelling(&mapped)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(o.Types)) {
		if !slices.Contains(m.Columns(), name) {
			errs = append(errs, &sinks.SettingError{Key: "types." + name, Err: fmt.Errorf("%q is not a column of the mapping", name)})
		}
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	if err := giveIDs(s.columns, o.FieldIDs); err != nil {
		return nil, &sinks.SettingError{Key: "fieldIDs", Err: err}
	}
	s.complete("row")
	return &s, nil
}

func (o *Options) nestedType(m sinks.Mapper, column int) (f Field, ok bool) {
	if !o.Nested {
		return f, false
	}
	return NestedType(m, column)
}

// NestedType returns the Struct, List or Map that a registry's schema has for a column of a
// mapping. ok is false for any other column. A part without one fixed shape is JSON.
func NestedType(m sinks.Mapper, column int) (f Field, ok bool) {
	shape := mapped.ShapeOf(m, column)
	if shape.Kind == "" {
		return f, false
	}
	f = fieldOfShape(shape)
	f.Name, f.Rules = m.Columns()[column], sinks.RulesOf(m, column)
	return f, f.nested()
}

func fieldOfShape(s typed.Shape) (f Field) {
	switch s.Kind {
	case typed.KindList:
		f = listOf(fieldOfShape(s.Parts[0]))
	case typed.KindMap:
		f = mapOf(fieldOfShape(s.Parts[0]), fieldOfShape(s.Parts[1]))
	case typed.KindStruct:
		f.Type = Struct
		for _, member := range s.Parts {
			f.Fields = append(f.Fields, fieldOfShape(member))
		}
	default:
		f = fieldOfKind(s.Kind)
	}
	f.Name = s.Name
	return f
}

// plainTypes returns the type that stores each kind, if the type stores no other kind and has no
// parameters.
func plainTypes() map[colkind.Kind]Type {
	return map[colkind.Kind]Type{
		colkind.Bool: Boolean, colkind.Int32: Int32, colkind.Int: Int64, colkind.Uint: Uint64,
		colkind.Float: Double, colkind.String: String, colkind.Bytes: Bytes, colkind.JSON: JSON,
		colkind.Date: Date, colkind.Clock: Time, colkind.Local: TimestampLocal,
		colkind.Millis: Timestamp, colkind.Micros: TimestampMicros,

		// fieldOfKind chooses the types of these kinds.
		colkind.Decimal: "", colkind.SizedDecimal: "", colkind.UUID: "", colkind.Interval: "",
		colkind.Array: "",

		// These kinds have no type.
		colkind.Unknown: "", colkind.Any: "", colkind.RecordTime: "",
	}
}

// kindOfPlainType is the inverse of [plainTypes]. It returns "" for any other type.
func kindOfPlainType(typ Type) string {
	for kind, plain := range plainTypes() {
		if plain != "" && plain == typ {
			return kind.Name()
		}
	}
	return ""
}

// fieldOfKind returns the type for a kind of value. The kind "any" has none.
func fieldOfKind(kind string) Field {
	if element, isList := colkind.ElementOf(kind); isList {
		return listOf(fieldOfKind(element))
	}
	if isSpelled(kind) {
		return Field{Type: String}
	}
	if digits, places, sized := colkind.DigitsOf(kind); sized {
		return Field{Type: Decimal, Digits: digits, Places: places}
	}
	return Field{Type: plainTypes()[colkind.Of(kind)]}
}

// isSpelled reports whether values of a kind other than "string" are stored as text.
func isSpelled(kind string) bool {
	switch colkind.Of(kind) {
	case colkind.Decimal, colkind.UUID, colkind.Interval:
		return true
	case colkind.SizedDecimal:
		digits, _, ok := colkind.DigitsOf(kind)
		return ok && digits > digitsIn16
	case colkind.Unknown, colkind.Any, colkind.Bool, colkind.Int32, colkind.Int, colkind.Uint,
		colkind.Float, colkind.String, colkind.Bytes, colkind.JSON, colkind.Date, colkind.Clock,
		colkind.Local, colkind.Millis, colkind.Micros, colkind.RecordTime, colkind.Array:
		return false
	}
	return false
}

// keepSpelling lets a number in a column of text keep its digits, and checks a stated kind.
func (c *column) keepSpelling(mapped *textform.Column) {
	for c.Type == List {
		c = &c.parts[0]
	}
	c.Rules.Strict = true
	if mapped.Stated {
		c.takes = sinks.TypeOf(colkind.InnermostOf(mapped.Kind))
	}
}

// giveIDs wants an id for every field or for none. A reader that goes by ids would show no values
// for a field without one.
func giveIDs(columns []column, ids map[string]int) error {
	if len(ids) == 0 {
		return nil
	}
	var lacking []string
	var errs []error
	unused, owners := maps.Clone(ids), map[int]string{}
	walk(columns, "", func(c *column, name string) {
		switch id, ok := ids[name]; {
		case !ok:
			lacking = append(lacking, name)
		case id < 1 || id > math.MaxInt32:
			errs = append(errs, fmt.Errorf("assigns %q the ID %d, but IDs must be between 1 and %d", name, id, math.MaxInt32))
		case owners[id] != "":
			errs = append(errs, fmt.Errorf("assigns the same ID to %q and %q", owners[id], name))
		default:
			c.ID, owners[id] = id, name
		}
		delete(unused, name)
	})
	if len(lacking) > 0 {
		errs = append(errs, fmt.Errorf("is missing %q: every column and every nested field needs an ID", lacking))
	}
	if len(unused) > 0 {
		errs = append(errs, fmt.Errorf("lists %q, but there are no such columns or nested fields", slices.Sorted(maps.Keys(unused))))
	}
	return errors.Join(errs...)
}
