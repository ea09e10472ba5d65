package datafile

import (
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/sinks/internal/byname"
)

// growth extends types so that they can store the values that a record's own schema describes.
type growth struct {
	// table is nil for a column that does not exist yet.
	table *Table
	// last is the highest field ID in use. New members are numbered after it.
	last *int
}

// typeOfSchemas returns the type of a new column for several versions of a field's schema.
func typeOfSchemas(schemas []*typed.Schema) iceberg.Type {
	f, g := iceberg.NestedField{Type: typeOfShape(schemas[0].Shape)}, growth{last: new(int)}
	for _, schema := range schemas[1:] {
		f.Type = g.typeFor(f, schema, nil)
	}
	return f.Type
}

// typeFor returns the type of f, extended by the new members and wider types in schema. stated is
// the type that the settings specify for f, or nil. A part with a specified type keeps that type.
func (g growth) typeFor(f iceberg.NestedField, schema *typed.Schema, stated iceberg.Type) iceberg.Type {
	parts := slices.Clone(partsOf(f.Type))
	places, fits := matchParts(f.Type, schema)
	if !fits {
		if stated != nil {
			return f.Type
		}
		return g.widened(f, typeOfShape(schema.Shape))
	}
	for i, inner := range innerSchemas(schema) {
		if at := places[i]; at >= 0 {
			parts[at].Type = g.typeFor(parts[at], inner, statedPart(stated, parts[at]))
		} else if len(parts) < byname.MaxColumns {
			member := iceberg.NestedField{Name: inner.Name, Type: typeOfShape(inner.Shape)}
			parts = append(parts, numberedFields([]iceberg.NestedField{member}, g.last)...)
		}
	}
	return withParts(f.Type, parts)
}

// widened returns the type that f should have to store values of type want. An existing field is
// subject to Iceberg's promotion rules, whereas a new field can still get any type.
func (g growth) widened(f iceberg.NestedField, want iceberg.Type) iceberg.Type {
	switch {
	case g.table == nil || f.ID > g.table.LastColumnID:
		return commonType(f.Type, want)
	case wider(f.Type, want) != nil && !g.table.pinsType(f, false):
		return want
	}
	return f.Type
}

// innerSchemas returns the schemas of a struct's members, a list's element or a map's value.
func innerSchemas(schema *typed.Schema) []*typed.Schema {
	switch schema.Kind {
	case typed.KindList:
		return []*typed.Schema{schema.Element()}
	case typed.KindMap:
		return []*typed.Schema{schema.Member(0, nil)}
	}
	return schema.Members()
}

// matchParts returns, for each of the [innerSchemas], the index of the matching element of
// [partsOf], or -1. fits is false unless the type and the schema are nested in the same way.
func matchParts(t iceberg.Type, schema *typed.Schema) (places []int, fits bool) {
	switch t := t.(type) {
	case *iceberg.ListType:
		return []int{0}, schema.Kind == typed.KindList
	case *iceberg.MapType:
		return []int{1}, schema.Kind == typed.KindMap
	case *iceberg.StructType:
		members := make([]typed.Field, len(schema.Members()))
		for i, member := range schema.Members() {
			members[i] = typed.Field{Name: []byte(member.Name), Schema: member}
		}
		places, ambiguous := typed.NewMatcher(namesOf(t.FieldList)).Match(members)
		return places, schema.Kind == typed.KindStruct && ambiguous == nil
	}
	return nil, false
}

// statedPart returns the type that a type from the settings specifies for one of its parts, or nil.
func statedPart(stated iceberg.Type, part iceberg.NestedField) iceberg.Type {
	parts := partsOf(stated)
	if i := byname.LookUp(namesOf(parts), spelling(part)); i >= 0 {
		return parts[i].Type
	}
	return nil
}
