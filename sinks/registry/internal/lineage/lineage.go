// Package lineage follows the fields of Avro records and Protobuf messages through the versions of a
// schema, in order to find the fields that were renamed. It performs no I/O.
package lineage

import "slices"

// Member is a field of a record or message. The type has its full name.
type Member struct{ Type, Field string }

// Renames has the names that each field of a schema has in its other versions, the newest first.
type Renames map[Member][]string

// maxOtherNames bounds the names that are kept for one field.
const maxOtherNames = 16

// Outline is what identifies the fields of one version of a schema.
type Outline []Type

// Type is a record or a message.
type Type struct {
	FullName string
	// Names are those under which an earlier version may have the type. They have no namespace,
	// which Avro ignores when it resolves schemas.
	Names  []string
	Fields []Field
}

// Field is a field of a Type.
type Field struct {
	Name    string
	Aliases []string
	// Tag is Protobuf's number and encoding. It is "" for Avro.
	Tag string
}

// Aliases returns the renames that one version states by itself.
func (o Outline) Aliases() Renames { return RenamesIn([]Outline{o}, 0) }

// identity is one field across the versions of its type.
type identity struct {
	names []string
	// latest is its name in the last version that had it.
	latest string
}

// lineage follows the fields of one type from version to version.
type lineage struct {
	// byName has the latest field of each name. previous has those of the version before, by tag for
	// Protobuf and by name for Avro.
	byName, previous map[string]*identity
	// version is the last one that has continued the lineage.
	version int
}

// RenamesIn follows the fields through the versions of a subject, oldest first, and returns the
// renames of the version at the given index.
func RenamesIn(versions []Outline, index int) Renames {
	lineages, own := map[string]*lineage{}, map[Member]*identity{}
	for version, o := range versions {
		for _, t := range o {
			for i, field := range lineageOf(lineages, t, version).advance(t.Fields) {
				if version == index {
					own[Member{t.FullName, t.Fields[i].Name}] = field
				}
			}
		}
	}
	found := Renames{}
	for m, field := range own {
		for _, name := range slices.Backward(field.names) {
			if own[Member{m.Type, name}] == nil && len(found[m]) < maxOtherNames {
				found[m] = append(found[m], name)
			}
		}
	}
	return found
}

// lineageOf finds the lineage that a type continues, or begins one. Two types of one version never
// share a lineage.
func lineageOf(lineages map[string]*lineage, t Type, version int) *lineage {
	l := &lineage{byName: map[string]*identity{}}
	if i := slices.IndexFunc(t.Names, func(name string) bool { return lineages[name] != nil && lineages[name].version < version }); i >= 0 {
		l = lineages[t.Names[i]]
	}
	l.version = version
	for _, name := range t.Names {
		lineages[name] = l
	}
	return l
}

// advance returns the identity of each field of the next version. A field that keeps its name is the same
// field, even under a new Protobuf number. A number that an earlier version has dropped begins a new field.
func (l *lineage) advance(fields []Field) []*identity {
	found, next, claimed := make([]*identity, len(fields)), map[string]*identity{}, map[*identity]bool{}
	for i, f := range fields {
		if earlier := l.byName[f.Name]; f.Tag != "" && earlier != nil && earlier.latest == f.Name {
			found[i], claimed[earlier] = earlier, true
		}
	}
	for i, f := range fields {
		if earlier := l.previous[f.id()]; found[i] == nil && !claimed[earlier] && earlier != nil {
			found[i], claimed[earlier] = earlier, true
		}
	}
	for i, f := range fields {
		for _, name := range slices.Concat(f.Aliases, []string{f.Name}) {
			if earlier := l.byName[name]; found[i] == nil && f.Tag == "" && earlier != nil && !claimed[earlier] {
				found[i], claimed[earlier] = earlier, true
			}
		}
		if found[i] == nil {
			found[i] = new(identity)
		}
		for _, name := range slices.Concat(f.Aliases, []string{f.Name}) {
			if !slices.Contains(found[i].names, name) {
				found[i].names = append(found[i].names, name)
			}
		}
		next[f.id()] = found[i]
	}
	for i, f := range fields {
		l.byName[f.Name], found[i].latest = found[i], f.Name
	}
	l.previous = next
	return found
}

// id identifies a field in the next version, unless that renames it by an alias.
func (f Field) id() string {
	if f.Tag != "" {
		return f.Tag
	}
	return f.Name
}

// Merge adds the names of other that r lacks.
func (r Renames) Merge(other Renames) {
	for m, names := range other {
		for _, name := range names {
			if !slices.Contains(r[m], name) && len(r[m]) < maxOtherNames {
				r[m] = append(r[m], name)
			}
		}
	}
}
