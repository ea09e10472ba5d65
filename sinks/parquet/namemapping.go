package parquet

import (
	"slices"

	pq "github.com/parquet-go/parquet-go"
)

// NameMapping gives ids to the fields of a file that has none. It has the JSON form of Iceberg's table
// property schema.name-mapping.default.
type NameMapping []struct {
	Names []string `json:"names"`
	// ID is 0 for a field that the table does not have.
	ID     int         `json:"field-id"`
	Fields NameMapping `json:"fields"`
}

// fieldIDs finds the ids of one group's fields. The zero value takes them from the file.
type fieldIDs struct {
	isMapped bool
	mapping  NameMapping
	// isRepeated is true inside a list or a map, whose parts writers name in different ways.
	isRepeated bool
}

// idsOf uses the mapping only if no field of the file has an id, as Iceberg's own reader does.
func (m NameMapping) idsOf(root pq.Node) fieldIDs {
	return fieldIDs{isMapped: m != nil && !hasIDs(root), mapping: m}
}

func hasIDs(group pq.Node) bool {
	return slices.ContainsFunc(group.Fields(), func(f pq.Field) bool { return f.ID() != 0 || (!f.Leaf() && hasIDs(f)) })
}

// of returns the id of a group's field, which is 0 if it has none, and the ids of that field's parts.
func (ids fieldIDs) of(group pq.Node, index int) (id int, inner fieldIDs) {
	fields := group.Fields()
	field := fields[index]
	if !ids.isMapped {
		return field.ID(), ids
	}
	if field.Repeated() && !field.Leaf() && len(fields) == 1 {
		return 0, ids.elements()
	}
	name := field.Name()
	switch {
	case ids.isRepeated && len(fields) == 1:
		name = "element"
	case ids.isRepeated && len(fields) == 2:
		name = []string{"key", "value"}[index]
	}
	for _, mapped := range ids.mapping {
		if slices.Contains(mapped.Names, name) {
			return mapped.ID, fieldIDs{isMapped: true, mapping: mapped.Fields}
		}
	}
	return 0, fieldIDs{isMapped: true}
}

// elements returns the ids within the repeated group of a list or a map.
func (ids fieldIDs) elements() fieldIDs {
	ids.isRepeated = true
	return ids
}
