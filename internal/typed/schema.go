package typed

import "forebay/internal/typed/colkind"

// Schema is a [Shape] that is prepared for reading records. It never changes, and its methods accept
// a nil Schema, which describes nothing.
type Schema struct {
	Shape
	// Column is the kind of a column for the whole value: a scalar's own kind, that kind followed by
	// "[]" for a list of scalars, and otherwise "json".
	Column string
	// HoldsBytes is true if a list, struct or map contains bytes at any depth.
	HoldsBytes bool

	// around is the schema of which this one is a part, or nil.
	around    *Schema
	parts     []*Schema
	byName    map[string]*Schema
	hasFloats bool
}

// NewSchema prepares a shape and all its parts.
func NewSchema(shape Shape) *Schema {
	s := &Schema{Shape: shape, Column: shape.Kind, hasFloats: shape.Kind == colkind.Float.Name()}
	for _, inner := range shape.Parts {
		part := NewSchema(inner)
		part.around = s
		s.parts = append(s.parts, part)
		s.hasFloats = s.hasFloats || part.hasFloats
		s.HoldsBytes = s.HoldsBytes || part.HoldsBytes || part.Kind == colkind.Bytes.Name()
	}
	switch shape.Kind {
	case KindStruct:
		s.Column = colkind.JSON.Name()
		s.byName = make(map[string]*Schema, len(s.parts))
		for _, part := range s.parts {
			s.byName[part.Name] = part
		}
	case KindMap:
		s.Column = colkind.JSON.Name()
	case KindList:
		s.Column = colkind.JSON.Name()
		if element := s.parts[0]; len(element.parts) == 0 && element.Kind != colkind.JSON.Name() {
			s.Column = colkind.ArrayOf(element.Kind)
		}
	}
	return s
}

// StructOf returns the schema of a struct that has these members. Its Shape has no parts.
func StructOf(members []*Schema) *Schema {
	s := &Schema{
		Shape: Shape{Kind: KindStruct}, Column: colkind.JSON.Name(),
		parts: members, byName: make(map[string]*Schema, len(members)),
	}
	for _, member := range members {
		s.byName[member.Name] = member
	}
	return s
}

// HasFloats reports whether a value is a float, or contains one at any depth.
func HasFloats(s *Schema) bool { return s != nil && s.hasFloats }

// StructAround returns the struct of which s is a member, or nil.
func StructAround(s *Schema) *Schema {
	if s == nil || len(s.around.Members()) == 0 {
		return nil
	}
	return s.around
}

// Members returns the members of a struct in their order, or nil for any other value.
func (s *Schema) Members() []*Schema {
	if s == nil || s.Kind != KindStruct {
		return nil
	}
	return s.parts
}

// Member returns the schema of a struct's member or of a map's value, or nil. likely is the position
// at which a struct probably has the member.
func (s *Schema) Member(likely int, name []byte) *Schema {
	switch {
	case s == nil:
		return nil
	case s.Kind == KindMap:
		return s.parts[1]
	case s.Kind == KindStruct && likely < len(s.parts) && s.parts[likely].Name == string(name):
		return s.parts[likely]
	}
	return s.byName[string(name)]
}

// Element returns the schema of a list's elements, or nil.
func (s *Schema) Element() *Schema {
	if s == nil || s.Kind != KindList {
		return nil
	}
	return s.parts[0]
}

// Renamed returns the schema of the same value under other names.
func (s *Schema) Renamed(name string, aliases []string) *Schema {
	renamed := *s
	renamed.Name, renamed.Aliases = name, aliases
	return &renamed
}

// OtherNames returns the names that a member has in other versions of its schema.
func (s *Schema) OtherNames() []string {
	if s == nil {
		return nil
	}
	return s.Aliases
}
