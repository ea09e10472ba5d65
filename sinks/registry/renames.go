package registry

import (
	"fmt"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// member is a field of a record or message. The type has its full name.
type member struct{ typeName, field string }

// renames has the names that each field of a schema has in its other versions, the newest first.
type renames map[member][]string

// maxOtherNames bounds the names that are kept for one field.
const maxOtherNames = 16

// outline is what identifies the fields of one version of a schema.
type outline []typeOutline

type typeOutline struct {
	fullName string
	// names are those under which an earlier version may have the type. They have no namespace,
	// which Avro ignores when it resolves schemas.
	names  []string
	fields []fieldOutline
}

type fieldOutline struct {
	name    string
	aliases []string
	// tag is Protobuf's number and encoding. It is "" for Avro.
	tag string
}

func (s *Schema) outline() outline {
	switch c := s.codec.(type) {
	case *avroCodec:
		return c.outline()
	case *protobufCodec:
		var o outline
		o.addMessages(c.file.Messages(), map[protoreflect.FullName]bool{})
		return o
	}
	return nil
}

func (c *avroCodec) outline() (o outline) {
	for _, record := range c.records {
		t := typeOutline{fullName: record.fullName, names: slices.Concat([]string{record.fullName, record.name}, record.aliases)}
		for _, f := range record.fields {
			t.fields = append(t.fields, fieldOutline{name: f.name, aliases: f.ids[1:]})
		}
		o = append(o, t)
	}
	return o
}

func (o *outline) addMessages(messages protoreflect.MessageDescriptors, seen map[protoreflect.FullName]bool) {
	for i := range messages.Len() {
		o.addMessage(messages.Get(i), seen)
		o.addMessages(messages.Get(i).Messages(), seen)
	}
}

// addMessage also adds the messages of its fields, which may be imported.
func (o *outline) addMessage(m protoreflect.MessageDescriptor, seen map[protoreflect.FullName]bool) {
	if m == nil || seen[m.FullName()] {
		return
	}
	seen[m.FullName()] = true
	t := typeOutline{fullName: string(m.FullName()), names: []string{string(m.FullName())}}
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		tag := fmt.Sprint(f.Number(), wireType(f.Kind()), f.Message() != nil)
		t.fields = append(t.fields, fieldOutline{name: string(f.Name()), tag: tag})
		o.addMessage(f.Message(), seen)
	}
	*o = append(*o, t)
}

// aliases returns the renames that one version states by itself.
func (o outline) aliases() renames { return renamesIn([]outline{o}, 0) }

// identity is one field across the versions of its type.
type identity struct{ names []string }

// lineage follows the fields of one type from version to version.
type lineage struct {
	// byName has the latest field of each name. previous has those of the version before, by tag for
	// Protobuf and by name for Avro.
	byName, previous map[string]*identity
	// version is the last one that has continued the lineage.
	version int
}

// renamesIn follows the fields through the versions of a subject, oldest first, and returns the
// renames of the version at the given index.
func renamesIn(versions []outline, index int) renames {
	lineages, own := map[string]*lineage{}, map[member]*identity{}
	for version, o := range versions {
		for _, t := range o {
			for i, field := range lineageOf(lineages, t, version).advance(t.fields) {
				if version == index {
					own[member{t.fullName, t.fields[i].name}] = field
				}
			}
		}
	}
	found := renames{}
	for m, field := range own {
		for _, name := range slices.Backward(field.names) {
			if own[member{m.typeName, name}] == nil && len(found[m]) < maxOtherNames {
				found[m] = append(found[m], name)
			}
		}
	}
	return found
}

// lineageOf finds the lineage that a type continues, or begins one. Two types of one version never
// share a lineage.
func lineageOf(lineages map[string]*lineage, t typeOutline, version int) *lineage {
	l := &lineage{byName: map[string]*identity{}}
	if i := slices.IndexFunc(t.names, func(name string) bool { return lineages[name] != nil && lineages[name].version < version }); i >= 0 {
		l = lineages[t.names[i]]
	}
	l.version = version
	for _, name := range t.names {
		lineages[name] = l
	}
	return l
}

// advance returns the identity of each field of the next version. A Protobuf number that an earlier
// version has dropped begins a new field.
func (l *lineage) advance(fields []fieldOutline) []*identity {
	found, next, claimed := make([]*identity, len(fields)), map[string]*identity{}, map[*identity]bool{}
	for i, f := range fields {
		found[i] = l.previous[f.id()]
		claimed[found[i]] = true
	}
	for i, f := range fields {
		for _, name := range slices.Concat(f.aliases, []string{f.name}) {
			if earlier := l.byName[name]; found[i] == nil && f.tag == "" && earlier != nil && !claimed[earlier] {
				found[i], claimed[earlier] = earlier, true
			}
		}
		if found[i] == nil {
			found[i] = new(identity)
		}
		for _, name := range slices.Concat(f.aliases, []string{f.name}) {
			if !slices.Contains(found[i].names, name) {
				found[i].names = append(found[i].names, name)
			}
		}
		next[f.id()] = found[i]
	}
	for i, f := range fields {
		l.byName[f.name] = found[i]
	}
	l.previous = next
	return found
}

// id identifies a field in the next version, unless that renames it by an alias.
func (f fieldOutline) id() string {
	if f.tag != "" {
		return f.tag
	}
	return f.name
}

// merge adds the names of other that r lacks.
func (r renames) merge(other renames) {
	for m, names := range other {
		for _, name := range names {
			if !slices.Contains(r[m], name) && len(r[m]) < maxOtherNames {
				r[m] = append(r[m], name)
			}
		}
	}
}
