package parquet

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/internal/typed/widening"
)

// emptyColumn is the only column of a file whose rows have no fields. It is always nil.
const emptyColumn = "_empty"

// Union collects the fields of records, and chooses columns that hold all their values. The result
// does not depend on the order in which fields are added or unions are merged. Names that differ
// only in case share a column. The zero value is empty, and one goroutine uses it at a time.
type Union struct {
	root usage
	size int
}

// usage is all that the records have said about a column, or about a part of one.
type usage struct {
	// name is the least of the spellings, and position the greatest position in a record or struct.
	name     string
	position int
	rules    typed.Rules
	// stated is set instead of the fields below if the configuration gives the type.
	stated *FieldType
	types  map[Type]bool
	// whole and places are the most digits of the integers and decimals.
	whole, places int
	// exceedsDouble is true if an Int64 has had a value that a Double may round.
	exceedsDouble bool
	parts         map[partName]*usage
}

// partName names a part within a nested type. A column has no type, and its name is in lower case.
type partName struct {
	of   Type
	name string
}

// Size counts the columns and their parts. It never shrinks.
func (u *Union) Size() int { return u.size }

// Add adds a field, with its position in its record.
func (u *Union) Add(name string, position int, t *FieldType) {
	column := u.part(&u.root, partName{name: strings.ToLower(name)}, name, position)
	if t.stated && column.stated == nil {
		column.stated, u.size = t, u.size+t.size-1
	} else if !t.stated {
		column.rules = t.column().Rules
		u.addType(column, &t.column().Field)
	}
}

// part returns a part of parent, which it adds if necessary.
func (u *Union) part(parent *usage, key partName, name string, position int) *usage {
	part := parent.parts[key]
	if part == nil {
		if parent.parts == nil {
			parent.parts = map[partName]*usage{}
		}
		part = &usage{name: name, types: map[Type]bool{}}
		parent.parts[key] = part
		u.size++
	}
	part.name, part.position = min(part.name, name), max(part.position, position)
	return part
}

func (u *Union) addType(to *usage, f *Field) {
	whole, places, _ := f.exactDigits()
	to.types[f.Type], to.whole, to.places = true, max(to.whole, whole), max(to.places, places)
	for i := range f.Fields {
		part := &f.Fields[i]
		u.addType(u.part(to, partName{f.Type, part.Name}, part.Name, i), part)
	}
}

// Observe looks at a cell from [FieldType.Pack], after its field was added. Only a cell whose column
// is not the Same as its type can change the result.
func (u *Union) Observe(name string, t *FieldType, cell []byte) {
	if !t.stated {
		u.root.parts[partName{name: strings.ToLower(name)}].observe(cell, t.column())
	}
}

func (s *usage) observe(packed []byte, c *column) (rest []byte) {
	if packed[0] == cellNull || !c.nested() {
		if packed[0] != cellNull && c.Type == Int64 && exceedsDouble(integerOf(packed[1:][:c.width])) {
			s.exceedsDouble = true
		}
		return c.skipCell(packed)
	}
	count, rest := 1, packed[1:]
	if c.Type != Struct {
		count, rest = c.cutCount(packed)
	}
	for range count {
		for i := range c.parts {
			rest = s.parts[partName{c.Type, c.parts[i].Name}].observe(rest, &c.parts[i])
		}
	}
	return rest
}

// Merge adds all of other, and shares no memory with it that can change.
func (u *Union) Merge(other *Union) { u.merge(&u.root, &other.root) }

func (u *Union) merge(to, from *usage) {
	for key, theirs := range from.parts {
		ours := u.part(to, key, theirs.name, theirs.position)
		if theirs.stated != nil && ours.stated == nil {
			ours.stated, u.size = theirs.stated, u.size+theirs.stated.size-1
		}
		maps.Copy(ours.types, theirs.types)
		ours.rules, ours.whole, ours.places = theirs.rules, max(ours.whole, theirs.whole), max(ours.places, theirs.places)
		ours.exceedsDouble = ours.exceedsDouble || theirs.exceedsDouble
		u.merge(ours, theirs)
	}
}

// SizeWith returns the Size that u would have after merging other.
func (u *Union) SizeWith(other *Union) int { return u.size + other.root.countBeyond(&u.root) }

// countBeyond counts the parts of s that known lacks.
func (s *usage) countBeyond(known *usage) (n int) {
	for key, part := range s.parts {
		switch there := known.parts[key]; {
		case there != nil:
			n += part.countBeyond(there)
		case part.stated != nil:
			n += part.stated.size
		default:
			n += 1 + part.countBeyond(&usage{})
		}
	}
	return n
}

// Equal tells whether two unions give the same schema, and have the same Size.
func (u *Union) Equal(other *Union) bool {
	return u.size == other.size && slices.EqualFunc(u.root.ordered(), other.root.ordered(), func(a, b *usage) bool {
		ours, theirs := a.field(), b.field()
		return a.name == b.name && ours.sameType(theirs)
	})
}

// Schema returns the schema that holds the values of all fields.
func (u *Union) Schema() *Schema {
	var s Schema
	for _, used := range u.root.ordered() {
		c := newColumn(used.field())
		if used.stated != nil {
			c = used.stated.column().clone()
		}
		c.Name = used.name
		s.columns = append(s.columns, c)
	}
	if len(s.columns) == 0 {
		s.columns = []column{newColumn(Field{Name: emptyColumn, Type: Boolean})}
	}
	s.complete("row")
	return &s
}

// ordered returns the parts in the order of the file.
func (s *usage) ordered() []*usage {
	return slices.SortedFunc(maps.Values(s.parts), func(a, b *usage) int {
		return cmp.Or(cmp.Compare(a.position, b.position), cmp.Compare(a.name, b.name))
	})
}

// only tells whether s has had no other types than these.
func (s *usage) only(types ...Type) bool {
	n := 0
	for _, t := range types {
		if s.types[t] {
			n++
		}
	}
	return n == len(s.types)
}

// field returns the narrowest type that stores all values.
func (s *usage) field() Field {
	if s.stated != nil {
		return s.stated.column().Field
	}
	var f Field
	if hasOneType := len(s.types) == 1 && !s.types[Decimal] && !s.hasCaseClash(); hasOneType {
		f.Type = slices.Collect(maps.Keys(s.types))[0]
		for _, part := range s.ordered() {
			f.Fields = append(f.Fields, part.field())
		}
	} else {
		all := s.summary()
		f = fieldOfKind(widening.Common(widening.ParquetFile, all, all))
	}
	f.Name = s.name
	f.Rules = s.rules
	return f
}

// summary describes all the types that the records have had, for the table of widenings.
func (s *usage) summary() widening.Type {
	widenable := map[Type]colkind.Kind{
		Int64: colkind.Int, Uint64: colkind.Uint, Decimal: colkind.SizedDecimal, Double: colkind.Float,
		Timestamp: colkind.Millis, TimestampMicros: colkind.Micros, Bytes: colkind.Bytes,
	}
	all := widening.Type{Whole: s.whole, Places: s.places, ExceedsFloat: s.exceedsDouble}
	for t := range s.types {
		all.Kinds |= colkind.SetOf(widenable[t])
	}
	return all
}

// hasCaseClash tells whether two versions of a struct spell a member differently.
func (s *usage) hasCaseClash() bool {
	names := map[string]bool{}
	for key := range s.parts {
		names[strings.ToLower(key.name)] = true
	}
	return len(names) < len(s.parts)
}

// Conflict is a column, or a part of one, whose types readers do not combine reliably.
type Conflict struct {
	// Name is such as "items.element.price".
	Name  string
	Types []string
}

// Conflicts lists them in the order of the columns.
func (u *Union) Conflicts() []Conflict { return u.root.appendConflicts(nil, "") }

func (s *usage) appendConflicts(dst []Conflict, prefix string) []Conflict {
	for _, part := range s.ordered() {
		promoted := (part.only(Int64, Double) && !part.exceedsDouble) || part.only(Timestamp, TimestampMicros) || part.only(String, Bytes)
		becomesText := part.field().Type == String && !part.only(String)
		if promoted || (len(part.types) == 1 && !becomesText) {
			dst = part.appendConflicts(dst, prefix+part.name+".")
			continue
		}
		conflict := Conflict{Name: prefix + part.name}
		for _, t := range slices.Sorted(maps.Keys(part.types)) {
			conflict.Types = append(conflict.Types, string(t))
		}
		dst = append(dst, conflict)
	}
	return dst
}
