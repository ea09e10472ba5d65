package avrorows

import (
	"errors"
	"fmt"
	"slices"

	"forebay/internal/typed"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/internal/provenance"
	"forebay/sinks/parquet"
)

// write appends a value, given its bytes in the original record and its value after the transforms. An
// error is the reason to refuse the record.
type write func(dst, original []byte, v *typed.Value) ([]byte, error)

// output is a type of the file, and the way to write its values.
type output struct {
	typ   *node
	write write
}

func copyOriginal(dst, original []byte, _ *typed.Value) ([]byte, error) {
	return append(dst, original...), nil
}

// errDiffers cannot happen, because the transforms keep the length of a list and the kind of a value.
var errDiffers = errors.New("the transformed value differs from its schema: please report this bug")

// planner builds the outputs for the fields of one record type.
type planner struct {
	*Encoder
	// namespace is that of the types that the original schema lacks.
	namespace string
}

// originalField returns the field for a value that comes from a record, and a function that takes the bytes
// of the record's field at some position. The position is -1 if the record does not have the value.
func (p *planner) originalField(record *node, name string, f *provenance.Field) (m member, position int, _ write) {
	route, found := findRoute(record, f.Path)
	if !found { // such as the tag of a union
		out := p.described(name, f.Schema, true)
		return newMember(name, out.typ), -1, out.write
	}
	last := route[len(route)-1]
	original := last.record.Fields[last.position]
	out := p.transformed(name, last.record.parts[last.position], f, f.Schema)
	if len(route) > 1 {
		out = flattened(route, out)
	}
	m = newMember(name, out.typ)
	m.hasOwnName = name == original.Name
	// The default and the description of a changed field may show what the transform hides.
	if f.Change == provenance.Untouched {
		m.Doc, m.Order, m.Props = original.Doc, original.Order, original.Props
		if out.typ == last.record.parts[last.position] {
			m.Default, m.HasDefault = original.Default, original.HasDefault
		}
	}
	if m.hasOwnName && len(route) == 1 {
		m.Aliases = original.Aliases
	}
	return m, route[0].position, out.write
}

// transformed copies the original bytes only where no rule applies. stored describes the value after the
// transforms. It differs from f.Schema for the elements of a list.
func (p *planner) transformed(name string, from *node, f *provenance.Field, stored *typed.Schema) output {
	inner := from
	if branch := from.valueBranch(); branch >= 0 {
		inner = from.parts[branch]
	}
	switch {
	case f.Change == provenance.Untouched:
		return output{from, copyOriginal}
	case f.Change == provenance.Replaced:
		return p.described(name, stored, from.Type == "null" || from.nullBranch() >= 0)
	case inner.isRecord() && stored.Kind == typed.KindStruct:
		return withinUnion(from, p.record(inner, f.Members))
	case inner.Type == "array" && stored.Kind == typed.KindList:
		return withinUnion(from, p.array(inner, p.transformed(name, inner.parts[0], f, stored.Element())))
	}
	return p.described(name, stored, true)
}

// described writes a value from the row, with the type that its schema gives it.
func (p *planner) described(name string, stored *typed.Schema, nullable bool) output {
	c := newConverted(p.namespace, name, parquet.TypeOfField(stored.Column, &stored.Shape, p.rules), stored)
	c.nullable = nullable
	return output{c.node(), func(dst, _ []byte, v *typed.Value) ([]byte, error) {
		value := *v
		p.logical.Restore(stored, &value)
		return p.appendConverted(dst, name, c, &value)
	}}
}

// withinUnion puts a changed type into the union that its original was in, if any.
func withinUnion(from *node, inner output) output {
	branch := from.valueBranch()
	if branch < 0 {
		return inner
	}
	union := plain("union", slices.Clone(from.parts)...)
	union.parts[branch] = inner.typ
	return output{union, func(dst, original []byte, v *typed.Value) ([]byte, error) {
		c := cursor{data: original}
		i := c.branch(from)
		if dst = appendIndex(dst, i); i != branch || c.err != nil {
			return dst, c.err
		}
		return inner.write(dst, c.data, v)
	}}
}

// renewed returns a record with the names of another. It lacks the description and the properties, because
// those may have a default with the values of hidden fields.
func renewed(from *node) *node {
	n := plain("record")
	n.Name, n.Namespace, n.Aliases = from.Name, from.Namespace, from.Aliases
	return n
}

func (p *planner) record(from *node, fields []provenance.Field) output {
	members, positions, writes := make([]member, len(fields)), make([]int, len(fields)), make([]write, len(fields))
	for i := range fields {
		members[i], positions[i], writes[i] = p.originalField(from, fields[i].Schema.Name, &fields[i])
	}
	typ := renewed(from)
	typ.setMembers(members)
	// A type that contains itself has one output for each level, so these buffers are not shared.
	var originals [][]byte
	var values []typed.Field
	return output{typ, func(dst, original []byte, v *typed.Value) (_ []byte, err error) {
		if originals, err = split(originals[:0], from, original); err != nil {
			return nil, err
		}
		if values, err = p.scanner.Object(values[:0], v.Bytes); err != nil {
			return nil, errDiffers
		}
		for i := 0; i < len(fields) && err == nil; i++ {
			dst, err = writes[i](dst, at(originals, positions[i]), valueOf(values, i, fields[i].Schema.Name))
		}
		clear(originals) // they would keep the record in memory
		clear(values)
		return dst, err
	}}
}

// valueOf returns the value of a member, or nil. likely is its probable position.
func valueOf(members []typed.Field, likely int, name string) *typed.Value {
	if likely < len(members) && string(members[likely].Name) == name {
		return &members[likely].Value
	}
	if f := envelope.Find(members, name); f != nil {
		return &f.Value
	}
	return new(typed.Value)
}

// split appends the bytes of each field of a record.
func split(dst [][]byte, record *node, datum []byte) ([][]byte, error) {
	c := cursor{data: datum}
	for _, field := range record.parts {
		dst = append(dst, c.cut(field))
	}
	return dst, c.err
}

func at(originals [][]byte, position int) []byte {
	if position < 0 {
		return nil
	}
	return originals[position]
}

func (p *planner) array(from *node, item output) output {
	return output{plain("array", item.typ), func(dst, original []byte, v *typed.Value) ([]byte, error) {
		values, err := p.scanner.List(nil, v.Bytes)
		if len(values) > 0 {
			dst = appendIndex(dst, len(values))
		}
		c, next := cursor{data: original}, 0
		c.items(func() {
			if bytes := c.cut(from.parts[0]); err == nil && next < len(values) {
				dst, err = item.write(dst, bytes, &values[next])
			}
			next++
		})
		if err == nil && (c.err != nil || next != len(values)) {
			err = errDiffers
		}
		return append(dst, 0), err
	}}
}

// step is a field on the way to a member that was flattened.
type step struct {
	record   *node
	position int
}

func (s step) typ() *node { return s.record.parts[s.position] }

func findRoute(record *node, path []string) (route []step, found bool) {
	for _, name := range path {
		if branch := record.valueBranch(); branch >= 0 {
			record = record.parts[branch]
		}
		s := step{record, record.field(name)}
		if !record.isRecord() || s.position < 0 {
			return nil, false
		}
		route, record = append(route, s), s.typ()
	}
	return route, true
}

// flattened takes the bytes of the outermost field of a route. The value is null if a record on the route is.
func flattened(route []step, leaf output) output {
	typ, prefix := leaf.typ, []byte(nil)
	mayBeAbsent := slices.ContainsFunc(route[:len(route)-1], func(s step) bool { return s.typ().nullBranch() >= 0 })
	switch {
	case !mayBeAbsent || typ.Type == "null" || typ.nullBranch() >= 0:
	case typ.Type == "union": // the other branches keep their indexes
		typ = plain("union", append(slices.Clone(typ.parts), plain("null"))...)
	default:
		typ, prefix = orNull(typ), appendIndex(nil, 1)
	}
	var null []byte
	if branch := typ.nullBranch(); branch >= 0 {
		null = appendIndex(nil, branch)
	}
	return output{typ, func(dst, original []byte, v *typed.Value) ([]byte, error) {
		c := cursor{data: original}
		for i, s := range route[1:] {
			if outer := route[i].typ(); outer.Type == "union" && c.branch(outer) == outer.nullBranch() {
				return append(dst, null...), c.err
			}
			for _, earlier := range s.record.parts[:s.position] {
				c.skip(earlier, 0)
			}
		}
		if original = c.cut(route[len(route)-1].typ()); c.err != nil {
			return nil, fmt.Errorf("flattening a record: %w", c.err)
		}
		return leaf.write(append(dst, prefix...), original, v)
	}}
}
