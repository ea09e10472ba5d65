package format

import (
	"fmt"
	"slices"

	"forebay/internal/typed"
	"forebay/internal/typed/colkind"
	"forebay/internal/typed/jsonscan"
	"forebay/sinks/internal/byname"
)

// Bounds for what an extender keeps from one record to the next, because records choose the names and
// the number of their members.
const maxExtended, keepMembers = 32, 16 << 10

// extender adds to the schema of a nested value the members that only the value has. A JSON Schema
// allows those unless it says otherwise. One goroutine uses it at a time.
type extender struct {
	scanner jsonscan.Scanner
	// members and elements are stacks, with a part for each level of nesting.
	members  []typed.Field
	elements []typed.Value
	matchers map[*typed.Schema]*typed.Matcher
	// found has the undeclared members of the current value. lacksNames is true if a struct cannot
	// have one of them, or all of them.
	found      map[undeclaredMember]bool
	lacksNames bool
	// extended has the earlier results, so that values with the same members get the same pointer.
	extended map[string]*typed.Schema
}

type undeclaredMember struct {
	of   *typed.Schema
	name string
}

func newExtender() *extender {
	return &extender{
		matchers: map[*typed.Schema]*typed.Matcher{}, found: map[undeclaredMember]bool{}, extended: map[string]*typed.Schema{},
	}
}

// schemaOf returns a schema that has all members of v. The added ones have the kind "json". It returns
// nil if v can only be stored as JSON.
func (e *extender) schemaOf(declared *typed.Schema, v *typed.Value) *typed.Schema {
	e.reset()
	e.visit(declared, v)
	switch {
	case e.lacksNames:
		return nil
	case len(e.found) == 0:
		return declared
	}
	added := map[*typed.Schema][]string{}
	for m := range e.found {
		added[m.of] = append(added[m.of], m.name)
	}
	var parts []string
	for of, names := range added {
		slices.Sort(names)
		parts = append(parts, fmt.Sprintf("%p%q", of, names))
	}
	key := fmt.Sprintf("%p%s", declared, slices.Sorted(slices.Values(parts)))
	if e.extended[key] == nil {
		e.extended[key] = typed.NewSchema(extendedShape(declared, added))
	}
	return e.extended[key]
}

func (e *extender) reset() {
	e.scanner.Reset()
	clear(e.found)
	e.lacksNames = false
	if cap(e.members)+cap(e.elements) > keepMembers {
		e.members, e.elements = nil, nil
	}
	if len(e.extended) >= maxExtended || len(e.matchers) >= maxCachedFields {
		clear(e.extended)
		clear(e.matchers)
	}
}

func (e *extender) visit(schema *typed.Schema, v *typed.Value) {
	if v.Class != typed.JSON || !holdsStruct(schema) {
		return
	}
	members, elements := len(e.members), len(e.elements)
	var err error // a value of another structure is refused when it is packed
	if schema.Kind == typed.KindList {
		e.elements, err = e.scanner.List(e.elements, v.Bytes)
	} else {
		e.members, err = e.scanner.Members(e.members, v)
	}
	switch {
	case err != nil:
	case schema.Kind == typed.KindList:
		for i, end := elements, len(e.elements); i < end; i++ {
			e.visit(schema.Element(), &e.elements[i])
		}
	case schema.Kind == typed.KindMap:
		for i, end := members, len(e.members); i < end; i++ {
			e.visit(schema.Member(0, nil), &e.members[i].Value)
		}
	default:
		e.visitStruct(schema, e.members[members:])
	}
	e.members, e.elements = e.members[:members], e.elements[:elements]
}

// visitStruct matches the members as package parquet does.
func (e *extender) visitStruct(schema *typed.Schema, members []typed.Field) {
	if e.matchers[schema] == nil {
		var names []string
		for _, member := range schema.Members() {
			names = append(names, member.Name)
		}
		e.matchers[schema] = typed.NewMatcher(names)
	}
	places, err := e.matchers[schema].Match(members)
	e.lacksNames = e.lacksNames || err != nil
	for i, place := range places {
		switch m := &members[i]; {
		case place >= 0:
			e.visit(schema.Members()[place], &m.Value)
		case m.IsNil():
		case len(e.found) == maxRecordColumns || byname.CheckName(string(m.Name)) != nil:
			e.lacksNames = true
		default:
			e.found[undeclaredMember{schema, string(m.Name)}] = true
		}
	}
}

func holdsStruct(schema *typed.Schema) bool {
	switch schema.Kind {
	case typed.KindList:
		return holdsStruct(schema.Element())
	case typed.KindMap:
		return holdsStruct(schema.Member(0, nil))
	}
	return schema.Kind == typed.KindStruct
}

func extendedShape(schema *typed.Schema, added map[*typed.Schema][]string) typed.Shape {
	shape := schema.Shape
	switch schema.Kind {
	case typed.KindList:
		shape.Parts = []typed.Shape{extendedShape(schema.Element(), added)}
	case typed.KindMap:
		shape.Parts = []typed.Shape{shape.Parts[0], extendedShape(schema.Member(0, nil), added)}
	case typed.KindStruct:
		shape.Parts = nil
		for _, member := range schema.Members() {
			shape.Parts = append(shape.Parts, extendedShape(member, added))
		}
		for _, name := range added[schema] {
			shape.Parts = append(shape.Parts, typed.Shape{Name: name, Kind: colkind.JSON.Name()})
		}
	}
	return shape
}
