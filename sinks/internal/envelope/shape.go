package envelope

import (
	"strings"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
)

// shape describes the values of a prepared schema as they are after decoding.
func (s *Schema) shape() typed.Shape {
	shape := typed.Shape{Name: s.Field, Kind: s.kind}
	switch {
	case s.form != asNested:
		*typed.NarrowOf(&shape), *typed.CountedTimeOf(&shape) = s.narrowKind(), CountedTime(s)
	case s.Type == "array":
		shape.Kind, shape.Parts = typed.KindList, []typed.Shape{s.Items.shape()}
	case s.Type == "map" && s.Keys.Type == "string": // any other map is a list of pairs
		shape.Kind, shape.Parts = typed.KindMap, []typed.Shape{{Kind: colkind.String.Name()}, s.Values.shape()}
	case s.Type == "struct" && len(s.Fields) > 0:
		shape.Kind = typed.KindStruct
		for i := range s.Fields {
			shape.Parts = append(shape.Parts, s.Fields[i].shape())
		}
	}
	return shape
}

// CountedTime returns [typed.CountedTimeOf] for a prepared schema.
func CountedTime(s *Schema) string {
	if s.form == asIs && strings.HasPrefix(s.Name, ConnectData) {
		return logicalTypes[s.Name].kind
	}
	return ""
}

// connectDigits is the precision that Kafka Connect's Avro converter gives a decimal that has none.
const connectDigits = 64

// narrowKind returns [typed.NarrowOf] for a scalar.
func (s *Schema) narrowKind() string {
	switch {
	case s.form == asFloat && s.Type == "float":
		return typed.NarrowFloat
	case s.class == typed.Clock && s.unit == typed.Millis:
		return typed.NarrowClock
	case s.form == asDecimal && s.size >= 0 && s.size <= connectDigits:
		return colkind.DecimalOf(connectDigits, s.size)
	}
	return ""
}

// describe gives a schema and the fields of its structs their descriptions.
func (s *Schema) describe(described *typed.Schema) {
	s.described = described
	for i, member := range described.Members() {
		s.Fields[i].describe(member)
	}
}
