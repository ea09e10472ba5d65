package registry

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/avro"

	"forebay/sinks/registry/internal/avrofile"
)

// describe gives each record below n its shape. All types must be built, because a default may be
// of any of them.
func (names avroNames) describe(n *avro.SchemaNode) {
	if n.Type == "record" || n.Type == "error" {
		t := names[avrofile.FullName(n.Name, n.Namespace)]
		t.shape = recordShape(n, t)
	}
	for _, child := range avroChildren(n) {
		names.describe(child)
	}
}

func recordShape(n *avro.SchemaNode, record *avroType) *shape {
	s := &shape{name: avrofile.ShortName(n.Name), fullName: record.name, level: record.describe}
	for _, alias := range n.Aliases {
		s.aliases = append(s.aliases, avrofile.ShortName(alias))
	}
	for i := range n.Fields {
		s.fields = append(s.fields, avroField(&n.Fields[i], record.parts[i]))
	}
	return s
}

func avroField(f *avro.SchemaField, typ *avroType) field {
	t, nullable := typ.withoutNull()
	column := field{name: f.Name, ids: append([]string{f.Name}, f.Aliases...), kind: t.columnKind(), logical: t.logical}
	column.absent, column.optional = avroDefault(f, typ)
	column.optional = column.optional || nullable
	for t.kind == "array" {
		t, _ = t.parts[0].withoutNull()
		column.listsBytes = t.columnKind() == kindBytes
	}
	return column.withType(typ.level)
}

// branches returns those of a union, or else the type itself.
func (t *avroType) branches() []*avroType {
	if t.kind == "union" {
		return t.parts
	}
	return []*avroType{t}
}

// shape takes the record at the top, which may be a branch of a union.
func (c *avroCodec) shape(message string) (*shape, error) {
	var names []string
	var found []*shape
	for _, t := range c.root.branches() {
		if t.shape == nil {
			continue
		}
		names = append(names, t.name)
		if message == "" || message == t.name || message == t.shape.name {
			found = append(found, t.shape)
		}
	}
	switch {
	case len(names) == 0:
		return nil, fmt.Errorf("the schema's type is %q, but only a record has fields", c.root.kind)
	case len(found) != 1:
		return nil, fmt.Errorf("set schema.message to one of the schema's records: %s", strings.Join(names, ", "))
	}
	return found[0], nil
}

// avroFills has the fields that a nested record lacks, and for which another version of the schema
// has a default.
type avroFills map[*avroType][]*field

// fillsFrom compares the nested records with those of the version that gives the columns.
func (c *avroCodec) fillsFrom(columns *avroCodec) avroFills {
	fills, seen := avroFills{}, map[*avroType]bool{}
	var compare func(written, wanted *avroType, nested bool)
	compare = func(written, wanted *avroType, nested bool) {
		for _, w := range written.branches() {
			switch r := wanted.counterpart(w); {
			case r == nil || seen[w]:
			case w.kind == "array" || w.kind == "map":
				compare(w.parts[0], r.parts[0], true)
			case w.kind == "record":
				seen[w] = nested
				for i := range r.shape.fields {
					f := &r.shape.fields[i]
					if at := w.shape.find(r.shape, i); at >= 0 {
						compare(w.parts[at], r.parts[i], true)
					} else if nested && f.optional {
						fills[w] = append(fills[w], f)
					}
				}
			}
		}
	}
	compare(c.root, columns.root, false)
	return fills
}

// counterpart returns the branch of t that stands for a type of another version, or nil.
func (t *avroType) counterpart(other *avroType) *avroType {
	branches := t.branches()
	i := slices.IndexFunc(branches, func(b *avroType) bool { return b.kind == other.kind && b.name == other.name })
	if i < 0 && other.shape != nil {
		i = slices.IndexFunc(branches, func(b *avroType) bool { return b.shape != nil && b.shape.takes(other.shape) })
	}
	if i < 0 {
		return nil
	}
	return branches[i]
}
