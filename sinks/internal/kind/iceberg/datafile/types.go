package datafile

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/internal/typed/infer"
	"forebay/internal/typed/widening"
	"forebay/sinks"
	"forebay/sinks/parquet"
)

const (
	maxDigits = widening.LakeDigits
	// usualPlaces is the scale of a guessed decimal. It leaves enough digits for any 64-bit
	// integer.
	usualPlaces = 18
	// floatPlaces is the largest number of decimal places that does not suggest a float's rounding
	// error.
	floatPlaces = 12
)

// primitive is a type without arguments.
type primitive struct {
	typ    iceberg.Type
	stored parquet.Type
	// spark is Spark's name for the type, if that differs.
	spark string
}

func primitives() []primitive {
	return []primitive{
		{iceberg.BooleanType{}, parquet.Boolean, ""},
		{iceberg.Int32Type{}, parquet.Int32, "integer"},
		{iceberg.Int64Type{}, parquet.Int64, "bigint"},
		{iceberg.Float32Type{}, parquet.Float, ""},
		{iceberg.Float64Type{}, parquet.Double, ""},
		{iceberg.DateType{}, parquet.Date, ""},
		{iceberg.TimeType{}, parquet.Time, ""},
		{iceberg.TimestampType{}, parquet.TimestampLocal, "timestamp_ntz"},
		{iceberg.TimestampTzType{}, parquet.TimestampMicros, ""},
		{iceberg.StringType{}, parquet.String, ""},
		{iceberg.UUIDType{}, parquet.UUID, ""},
		{iceberg.BinaryType{}, parquet.Bytes, ""},
	}
}

// typeOfKind returns the type of a new column. spelled is true if the type is a string only because
// the sink has no suitable Iceberg type for the kind.
func typeOfKind(kind string) (t iceberg.Type, spelled bool) {
	switch colkind.Of(kind) {
	case colkind.Array:
		of, _ := colkind.ElementOf(kind)
		if element, spelled := typeOfKind(of); !spelled {
			return &iceberg.ListType{Element: element}, false
		}
	case colkind.SizedDecimal:
		if digits, places, ok := colkind.DigitsOf(kind); ok && isDecimal(digits, places) {
			return iceberg.DecimalTypeOf(digits, places), false
		}
	case colkind.Bool:
		return iceberg.BooleanType{}, false
	case colkind.Int32:
		return iceberg.Int32Type{}, false
	case colkind.Int:
		return iceberg.Int64Type{}, false
	case colkind.Uint:
		return iceberg.DecimalTypeOf(20, 0), false
	case colkind.Float:
		return iceberg.Float64Type{}, false
	case colkind.Date:
		return iceberg.DateType{}, false
	case colkind.Local:
		return iceberg.TimestampType{}, false
	case colkind.Millis, colkind.Micros, colkind.RecordTime:
		return iceberg.TimestampTzType{}, false
	case colkind.String, colkind.UUID:
		return iceberg.StringType{}, false
	case colkind.Bytes:
		return iceberg.BinaryType{}, false
	case colkind.Clock: // Iceberg has the type time, but Spark cannot open a table that uses it
		return iceberg.StringType{}, true
	case colkind.Unknown, colkind.Any, colkind.Decimal, colkind.JSON, colkind.Interval:
		return iceberg.StringType{}, true
	}
	return iceberg.StringType{}, true // for an array or a decimal that Iceberg cannot store
}

func isDecimal(digits, places int) bool {
	isValidPrecision := digits >= 1 && digits <= maxDigits
	return isValidPrecision && places >= 0 && places <= digits
}

// typeOfValues returns a type that stores all the values that were seen.
func typeOfValues(seen infer.Values) iceberg.Type {
	if seen.Kind == sinks.KindDecimal {
		fits := seen.Places <= usualPlaces && seen.Whole <= maxDigits-usualPlaces
		// The digits look like those of a float, so later values will have even more.
		looksLikeFloat := !seen.Exact && (!fits || seen.Places > floatPlaces)
		if looksLikeFloat {
			return iceberg.Float64Type{}
		}
		if fits {
			return iceberg.DecimalTypeOf(maxDigits, usualPlaces)
		}
	}
	t, _ := typeOfKind(seen.Kind)
	return t
}

// storedField returns the Parquet field that stores an Iceberg field.
func storedField(f iceberg.NestedField, rules typed.Rules) (parquet.Field, error) {
	out := parquet.Field{Name: f.Name, ID: f.ID, Required: f.Required, Rules: rules}
	switch t := f.Type.(type) {
	case iceberg.DecimalType:
		out.Type, out.Digits, out.Places = parquet.Decimal, t.Precision(), t.Scale()
	case iceberg.FixedType:
		out.Type, out.Length = parquet.Fixed, t.Len()
	case iceberg.NestedType:
		out.Type = map[string]parquet.Type{"struct": parquet.Struct, "list": parquet.List, "map": parquet.Map}[t.Type()]
		for _, member := range t.Fields() {
			inner, err := storedField(member, rules)
			if err != nil {
				return out, err
			}
			inner.Name = spelling(member) // package parquet matches by name, and readers use the ID
			out.Fields = append(out.Fields, inner)
		}
	default:
		all := primitives()
		i := slices.IndexFunc(all, func(p primitive) bool { return p.typ.Equals(t) })
		if i < 0 {
			return out, fmt.Errorf("column %q has type %v, which is not a type of Iceberg format version 2", f.Name, t)
		}
		out.Type = all[i].stored
	}
	return out, nil
}

// storedAlone returns a schema that converts single values to a type.
func storedAlone(name string, t iceberg.Type, rules typed.Rules) (*parquet.Schema, error) {
	f, err := storedField(iceberg.NestedField{ID: 1, Name: name, Type: t}, rules)
	if err != nil {
		return nil, err
	}
	return parquet.OfFields([]parquet.Field{f})
}

// numbered returns a copy of a type whose fields are numbered after last, in the same order as
// Iceberg's Java library uses.
func numbered(t iceberg.Type, last *int) iceberg.Type {
	id := *last + 1
	switch t := t.(type) {
	case *iceberg.StructType:
		return &iceberg.StructType{FieldList: numberedFields(t.FieldList, last)}
	case *iceberg.ListType:
		*last++
		return &iceberg.ListType{ElementID: id, Element: numbered(t.Element, last)}
	case *iceberg.MapType:
		*last += 2
		return &iceberg.MapType{KeyID: id, KeyType: t.KeyType, ValueID: id + 1, ValueType: numbered(t.ValueType, last)}
	}
	return t
}

func numberedFields(fields []iceberg.NestedField, last *int) []iceberg.NestedField {
	fields, id := slices.Clone(fields), *last+1
	*last += len(fields)
	for i := range fields {
		fields[i].ID, fields[i].Type = id+i, numbered(fields[i].Type, last)
	}
	return fields
}

var errType = errors.New("expected boolean, int, long, float, double, decimal(digits,places) with up to 38 digits, date, time, timestamp, timestamptz, string, " +
	"uuid, fixed[length], binary, list<TYPE>, map<TYPE,TYPE> or struct<NAME:TYPE,…>")

// parseType parses a value of the types setting. The fields of the result have no IDs.
func parseType(text string) (iceberg.Type, error) {
	head, body, nested := strings.Cut(strings.TrimSpace(text), "<")
	name := strings.ToLower(strings.Join(strings.Fields(head), ""))
	if body, closed := strings.CutSuffix(body, ">"); closed {
		return parseNested(name, splitMembers(body))
	}
	if nested || name == "" {
		return nil, errType
	}
	for _, p := range primitives() {
		if name == p.typ.String() || name == p.spark {
			return p.typ, nil
		}
	}
	if digits, places, _ := sinks.ParseDecimalKind(name); isDecimal(digits, places) && name == sinks.DecimalKind(digits, places) {
		return iceberg.DecimalTypeOf(digits, places), nil
	}
	var length uint16
	if _, err := fmt.Sscanf(name, "fixed[%d]", &length); err == nil && length > 0 && name == fmt.Sprintf("fixed[%d]", length) {
		return iceberg.FixedTypeOf(int(length)), nil
	}
	return nil, errType
}

func parseNested(name string, members []string) (_ iceberg.Type, err error) {
	fields := make([]iceberg.NestedField, len(members))
	for i, text := range members {
		f := &fields[i]
		if name == "struct" {
			f.Name, text, _ = strings.Cut(text, ":")
			f.Name = unquote(f.Name)
			if f.Name == "" || slices.ContainsFunc(fields[:i], func(o iceberg.NestedField) bool { return strings.EqualFold(o.Name, f.Name) }) {
				return nil, errors.New("each member of a struct must have a unique name")
			}
		}
		if f.Type, err = parseType(text); err != nil {
			return nil, err
		}
	}
	switch _, nestedKey := fields[0].Type.(iceberg.NestedType); {
	case name == "struct":
		return &iceberg.StructType{FieldList: fields}, nil
	case (name == "list" || name == "array") && len(fields) == 1:
		return &iceberg.ListType{Element: fields[0].Type}, nil
	case name == "map" && len(fields) == 2 && !nestedKey:
		return &iceberg.MapType{KeyType: fields[0].Type, ValueType: fields[1].Type}, nil
	}
	return nil, errType
}

// splitMembers splits at the commas outside brackets.
func splitMembers(text string) (members []string) {
	depth, start := 0, 0
	for i, c := range text {
		switch {
		case c == '<' || c == '(':
			depth++
		case c == '>' || c == ')':
			depth--
		case c == ',' && depth == 0:
			members, start = append(members, text[start:i]), i+1
		}
	}
	return append(members, text[start:])
}

func unquote(name string) string { return strings.Trim(strings.TrimSpace(name), "`") }
