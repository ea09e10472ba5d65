package datafile

import (
	"slices"

	"github.com/apache/iceberg-go"

	"forebay/internal/typed"
	"forebay/sinks/internal/byname"
)

// typeOfShape returns the type for a field of a registry's schema.
func typeOfShape(s typed.Shape) iceberg.Type {
	switch s.Kind {
	case typed.KindList:
		return &iceberg.ListType{Element: typeOfShape(s.Parts[0])}
	case typed.KindMap:
		return &iceberg.MapType{KeyType: typeOfShape(s.Parts[0]), ValueType: typeOfShape(s.Parts[1])}
	case typed.KindStruct:
		t := new(iceberg.StructType)
		for _, member := range s.Parts {
			t.FieldList = append(t.FieldList, iceberg.NestedField{Name: member.Name, Type: typeOfShape(member)})
		}
		return t
	}
	t, _ := typeOfKind(s.Kind)
	return t
}

// grown returns the nested type have, extended by the additional members and wider types in want.
// New fields are numbered after last.
func (t *Table) grown(have, want iceberg.Type, last *int) iceberg.Type {
	part := func(id int, have, want iceberg.Type) iceberg.Type {
		if wider(have, want) != nil && !t.pinsType(iceberg.NestedField{ID: id, Type: have}, false) {
			return want
		}
		return t.grown(have, want, last)
	}
	switch have := have.(type) {
	case *iceberg.ListType:
		if want, ok := want.(*iceberg.ListType); ok {
			list := *have
			list.Element = part(have.ElementID, have.Element, want.Element)
			return &list
		}
	case *iceberg.MapType:
		if want, ok := want.(*iceberg.MapType); ok {
			entries := *have
			entries.ValueType = part(have.ValueID, have.ValueType, want.ValueType)
			return &entries
		}
	case *iceberg.StructType:
		if want, ok := want.(*iceberg.StructType); ok {
			members, names := slices.Clone(have.FieldList), namesOf(have.FieldList)
			for _, m := range want.FieldList {
				if i := byname.LookUp(names, m.Name); i >= 0 {
					members[i].Type = part(members[i].ID, members[i].Type, m.Type)
				} else {
					members = append(members, numberedFields([]iceberg.NestedField{m}, last)...)
				}
			}
			return &iceberg.StructType{FieldList: members}
		}
	}
	return have
}

// pinsType reports whether the sink must not widen a field. A partition source may only be widened
// from int, because an int and a long with the same value have the same partition under every
// transform that accepts both. isKey is true for a column in the key of an upsert.
func (t *Table) pinsType(f iceberg.NestedField, isKey bool) bool {
	partitions := len(t.Spec.FieldsBySourceID(f.ID)) > 0
	isIdentifier := slices.Contains(t.Schema.IdentifierFieldIDs, f.ID)
	wouldChangePartition := partitions && f.Type != iceberg.Int32Type{}
	return wouldChangePartition || (isIdentifier && !isKey)
}

// identifiesBy reports whether a field is an identifier field or the source of a partition field.
func (t *Table) identifiesBy(id int) bool {
	return len(t.Spec.FieldsBySourceID(id)) > 0 || slices.Contains(t.Schema.IdentifierFieldIDs, id)
}

// grownNested returns the new types of nested columns, by field id.
func (b *binding) grownNested(last *int) map[int]iceberg.Type {
	types := map[int]iceberg.Type{}
	for _, c := range b.columns {
		if t := b.table.grown(c.field.Type, c.from.typ, last); !t.Equals(c.field.Type) {
			types[c.field.ID] = t
		}
	}
	return types
}

// partsOf returns a struct's members, a list's element, or a map's key and value. The caller must
// not change them.
func partsOf(t iceberg.Type) []iceberg.NestedField {
	if nested, ok := t.(iceberg.NestedType); ok {
		return nested.Fields()
	}
	return nil
}

// withParts returns a copy of t with its parts replaced. parts must be in the order of partsOf.
func withParts(t iceberg.Type, parts []iceberg.NestedField) iceberg.Type {
	switch t := t.(type) {
	case *iceberg.StructType:
		return &iceberg.StructType{FieldList: parts}
	case *iceberg.ListType:
		list := *t
		list.Element = parts[0].Type
		return &list
	case *iceberg.MapType:
		entries := *t
		entries.KeyType, entries.ValueType = parts[0].Type, parts[1].Type
		return &entries
	}
	return t
}
