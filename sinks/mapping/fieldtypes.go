package mapping

import (
	"cmp"
	"errors"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/sinks"
	"forebay/sinks/internal/envelope"
)

const fieldTypeName = "fieldType"

// typeNames has the results of fieldType. They omit sizes, so that an expression can compare them.
var typeNames = map[colkind.Kind]string{
	colkind.Bool: "bool", colkind.Int32: "int", colkind.Int: "int", colkind.Uint: "int", colkind.Float: "float",
	colkind.Decimal: "decimal", colkind.SizedDecimal: "decimal", colkind.String: "string", colkind.UUID: "string",
	colkind.Bytes: "bytes", colkind.JSON: "json", colkind.Array: "json",
	colkind.Date: "date", colkind.Clock: "time", colkind.Interval: "interval",
	colkind.Local: "datetime", colkind.Millis: "timestamp", colkind.Micros: "timestamp", colkind.RecordTime: "timestamp",
	colkind.Any: "json", colkind.Unknown: "json",
}

// fieldType returns the type that the record's schema gives the field of "row" at a path, or nil.
func (r *evaluation) fieldType(path ...any) (any, error) {
	var schema *typed.Schema
	for i, part := range path {
		name, err := r.asText(fieldTypeName, part)
		if err != nil {
			return nil, err
		}
		if i > 0 {
			schema = schema.Member(0, []byte(name))
		} else if f := envelope.Find(r.event.fields, name); f != nil {
			schema = f.Schema
		}
	}
	if schema == nil {
		return nil, nil
	}
	return typeNames[colkind.Of(cmp.Or(*typed.CountedTimeOf(&schema.Shape), schema.Column))], nil
}

func (r *evaluation) refuse(args ...any) (any, error) {
	why, err := r.asText("refuse", args[0])
	if err != nil {
		return nil, err
	}
	return nil, errors.New(why)
}

func countsDays(s *typed.Schema) bool {
	return s != nil && *typed.CountedTimeOf(&s.Shape) == sinks.KindDate
}

// millisSchema describes a date under logicalTypes = "millis".
var millisSchema = typed.NewSchema(typed.Shape{Kind: colkind.Int.Name()})

// asMillis returns the same result for each record of a schema, because sinks cache their plans by it.
func (f *filler) asMillis(days *typed.Schema) *typed.Schema {
	if f.millis[days] == nil {
		if f.millis == nil || len(f.millis) == maxLayouts {
			f.millis = map[*typed.Schema]*typed.Schema{}
		}
		f.millis[days] = millisSchema.Renamed(days.Name, days.Aliases)
	}
	return f.millis[days]
}

// withDatesAsMillis implements logicalTypes = "millis". It returns a copy, because expressions still see the days.
func (f *filler) withDatesAsMillis(fields []typed.Field) []typed.Field {
	const millisPerDay = 24 * 60 * 60 * 1000
	f.dated = append(f.dated[:0], fields...)
	for i := range f.dated {
		field := &f.dated[i]
		if !countsDays(field.Schema) || field.Masked || field.Hashed {
			continue
		}
		field.Kind, field.Schema = millisSchema.Kind, f.asMillis(field.Schema)
		if field.Class == typed.Int {
			field.Int *= millisPerDay
		}
	}
	return f.dated
}
