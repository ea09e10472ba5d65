package registry

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"

	"forebay/internal/typed"
	"forebay/sinks/internal/dialect"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/registry/internal/jsonwalk"
	"forebay/sinks/registry/internal/lineage"
)

// Bounds of a column's shape. A small schema that uses its types many times has millions of parts.
const maxShapeDepth, maxShapeParts = 32, 2000

// level is one level of a type in any format. The next is made on demand, because types may hold
// themselves.
type level struct {
	kind string
	// places is [typed.Shape.Places].
	places int
	// narrow is [typed.NarrowOf].
	narrow string
	// countedTime is [typed.CountedTimeOf].
	countedTime string
	// meaning is the type that Kafka Connect gives a scalar, or nil.
	meaning *envelope.Schema
	// id identifies a type that may hold itself. It is "" for others.
	id string
	// parts of the kind "json" are what the value may hold.
	parts []part
}

type part struct {
	name    string
	open    func() level
	aliases []string
	// isOfUnion marks a part that exists only because a union or a oneof has Kafka Connect's form.
	isOfUnion bool
}

// describer says how types are described. Its zero value gives the kinds of mapping.schema.
type describer struct {
	// logical gives each of Connect's logical types its own kind, also a time of day.
	logical bool
	renames lineage.Renames
	dialect dialect.Dialect
}

func flatPart(kind string) part { return part{open: func() level { return level{kind: kind} }} }

func levelOf(meaning *envelope.Schema) level {
	return level{kind: meaning.Kind(), countedTime: envelope.CountedTime(meaning), meaning: meaning}
}

// Shape describes a column of the kind "json" at every depth. What has no fixed shape keeps that
// kind: a union, a type within itself, and a type that is too large.
func (c *Column) Shape() typed.Shape {
	if c.field.kind == kindJSON {
		room := maxShapeParts
		s := (part{open: c.field.open}).shape(nil, &room)
		if room >= 0 {
			return s
		}
	}
	return typed.Shape{Kind: c.Kind}
}

// shape takes one from room for each part. around has the ids of the levels above.
func (p part) shape(around []string, room *int) typed.Shape {
	s := typed.Shape{Name: p.name, Aliases: p.aliases, Kind: kindJSON}
	*room--
	if *room < 0 || len(around) == maxShapeDepth {
		return s
	}
	l := p.open()
	if l.kind == kindJSON || (l.id != "" && slices.Contains(around, l.id)) || (l.kind == typed.KindStruct && !l.hasUsableNames()) {
		return s
	}
	s.Kind, s.Places, *typed.NarrowOf(&s), *typed.CountedTimeOf(&s) = l.kind, l.places, l.narrow, l.countedTime
	for _, inner := range l.parts {
		s.Parts = append(s.Parts, inner.shape(append(around, l.id), room))
	}
	return s
}

// hasUsableNames tells whether there are members, and whether SQL can tell them apart.
func (l level) hasUsableNames() bool {
	names := map[string]bool{}
	for _, p := range l.parts {
		names[strings.ToLower(p.name)] = true
	}
	return len(names) > 0 && len(names) == len(l.parts) && !names[""]
}

func (l level) holdsBytes(seen map[string]bool) bool {
	if seen[l.id] {
		return false
	}
	seen[l.id] = l.id != ""
	return l.kind == kindBytes || slices.ContainsFunc(l.parts, func(p part) bool { return p.open().holdsBytes(seen) })
}

// withType gives a field of Avro or Protobuf its type.
func (f field) withType(open func() level) field {
	if f.kind == kindJSON {
		f.open, f.holdsBytes = open, sync.OnceValue(func() bool { return open().holdsBytes(map[string]bool{}) })
	}
	return f
}

// secondPlaces has the digits after the second, by the last word of a logical type.
var secondPlaces = map[string]int{"millis": 3, "micros": 6, "nanos": 9}

func (t *avroType) level() level { return t.describe(describer{}) }

func (t *avroType) describe(d describer) level {
	t = t.describedType()
	if d.logical && t.meaning != nil {
		l := levelOf(t.meaning)
		l.places = secondPlaces[t.logical[strings.LastIndexByte(t.logical, '-')+1:]]
		return l
	}
	l := level{kind: t.columnKind()}
	for _, inner := range t.parts {
		l.parts = append(l.parts, part{open: func() level { return inner.describe(d) }})
	}
	switch t.kind {
	case "array":
		l.kind = typed.KindList
	case "map":
		l.kind, l.parts = typed.KindMap, []part{flatPart(kindString), l.parts[0]}
	case "record":
		if l.kind = typed.KindStruct; t.name != connectUnion {
			l.id = t.name
		}
		for i, name := range t.names {
			l.parts[i].name, l.parts[i].aliases = name, d.renames[lineage.Member{Type: t.name, Field: name}]
			l.parts[i].isOfUnion = t.name == connectUnion
		}
	}
	return l
}

func (d describer) message(m protoreflect.MessageDescriptor) level {
	l := level{kind: typed.KindStruct, id: string(m.FullName())}
	oneofs, fields := membersOf(m, d.dialect)
	for _, oneof := range oneofs {
		open := func() level { return level{kind: typed.KindStruct, parts: d.protobufParts(oneof.fields)} }
		l.parts = append(l.parts, part{name: oneof.name, open: open, isOfUnion: true})
	}
	l.parts = append(l.parts, d.protobufParts(fields)...)
	return l
}

func (d describer) protobufParts(fields []protoreflect.FieldDescriptor) (parts []part) {
	for _, f := range fields {
		parts = append(parts, d.protobufPart(f))
	}
	return parts
}

func (d describer) protobufPart(f protoreflect.FieldDescriptor) part {
	single := func() level {
		if m := f.Message(); m != nil && wellKnown(m, d.dialect.Types) == knownNot {
			return d.message(m)
		}
		if f.Kind() == protoreflect.FloatKind {
			return level{kind: kindFloat, narrow: typed.NarrowFloat}
		}
		l := level{kind: singleKind(f, d.dialect.Types)}
		if m := f.Message(); m != nil && d.dialect.Types == dialect.ConnectNumbers && connectTimes[m.FullName()] != nil {
			l.countedTime = connectTimes[m.FullName()].kind
		}
		return l
	}
	name := string(f.Name())
	return part{name: name, aliases: d.renames[lineage.Member{Type: string(f.ContainingMessage().FullName()), Field: name}], open: func() level {
		switch {
		case f.IsMap():
			return level{kind: typed.KindMap, parts: []part{d.protobufPart(f.MapKey()), d.protobufPart(f.MapValue())}}
		case f.IsList():
			return level{kind: typed.KindList, parts: []part{{open: single}}}
		}
		return single()
	}}
}

// opener returns the type of a property. Each call walks anew, so that it has the same result.
func (w jsonWalk) opener(schemas []jsonwalk.Part) func() level {
	w = w.fresh() // so that the result does not keep what this walk has parsed
	return func() level { return w.fresh().level(schemas) }
}

func (w jsonWalk) part(name string, schemas []jsonwalk.Part) part {
	return part{name: name, open: func() level { return w.level(schemas) }}
}

// level describes a value for which all the schemas hold.
func (w jsonWalk) level(schemas []jsonwalk.Part) level {
	if w.types != dialect.AllTypes { // the default has always left nested values encoded
		if meaning := w.connectMeaning(schemas); meaning != nil {
			return levelOf(meaning)
		}
	}
	if kind, _ := w.columnKind(schemas); kind != kindJSON {
		return level{kind: kind}
	}
	var all jsonContainer
	for _, schema := range schemas {
		nodes, err := w.Flatten(schema)
		all.loose = all.loose || err != nil
		for _, n := range nodes {
			all.add(n)
		}
	}
	l := level{kind: kindJSON, id: all.id}
	switch isObject := all.names != nil || all.others != nil; {
	case all.loose, isObject == (all.items != nil):
	case !isObject:
		l.kind, l.parts = typed.KindList, []part{w.part("", all.items)}
	case all.names == nil:
		l.kind, l.parts = typed.KindMap, []part{flatPart(kindString), w.part("", all.others)}
	case all.others == nil:
		l.kind = typed.KindStruct
		for _, name := range all.names {
			l.parts = append(l.parts, w.part(name, all.members[name]))
		}
	}
	return l
}

// jsonContainer collects what some schemas say about one list or object.
type jsonContainer struct {
	id      string
	names   []string
	members map[string][]jsonwalk.Part
	// items are the schemas of the elements, and others those of members that have no name here.
	items, others []jsonwalk.Part
	// loose is true if a schema expressly allows more than one shape.
	loose bool
}

func (c *jsonContainer) add(n *jsonwalk.Node) {
	c.id = cmp.Or(c.id, n.RefID())
	for name, member := range n.EachProperty {
		if c.members == nil {
			c.members = map[string][]jsonwalk.Part{}
		}
		if c.members[name] == nil {
			c.names = append(c.names, name)
		}
		c.members[name] = append(c.members[name], member)
	}
	if len(n.Items) > 0 && n.Items[0] == '{' {
		c.items = append(c.items, n.Within(n.Items))
	}
	if n.AdditionalProperties != nil && string(n.AdditionalProperties) != "false" {
		c.others = append(c.others, n.Within(n.AdditionalProperties))
	}
	chooses := n.HasChoices()
	c.loose = c.loose || chooses || len(kindsOf(n)) > 1 || n.PatternProperties != nil || n.PrefixItems != nil
}
