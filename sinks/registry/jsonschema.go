package registry

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"sync"

	"forebay/sinks"
	"forebay/sinks/internal/dialect"
	"forebay/sinks/internal/envelope"
	"forebay/sinks/registry/internal/jsonwalk"
)

// jsonCodec reads JSON. The schema serves only for columns: a document is not validated.
type jsonCodec struct {
	// sources are the schema, which is the last, and its references.
	sources []source
	types   dialect.Types
	// root describes the documents. It gives nil if the schema has no usable properties.
	root func() *shape
}

func newJSONCodec(sources []source, types dialect.Types) *jsonCodec {
	c := &jsonCodec{sources: sources, types: types}
	c.root = sync.OnceValue(func() *shape {
		s, _ := c.shape("") // its documents are then read as plain JSON
		return s
	})
	return c
}

func (*jsonCodec) decode(payload string, host Host) (Decoded, error) {
	v, err := host.JSON(payload)
	return Decoded{Value: v}, err
}

// jsonWalk describes the types of a JSON Schema.
type jsonWalk struct {
	*jsonwalk.Walk
	types dialect.Types
}

func newJSONWalk(sources []source, types dialect.Types) jsonWalk {
	texts := make([]jsonwalk.Source, len(sources))
	for i, s := range sources {
		texts[i] = jsonwalk.Source{Name: s.name, Text: s.Schema}
	}
	return jsonWalk{jsonwalk.New(texts), types}
}

func (w jsonWalk) fresh() jsonWalk { return jsonWalk{w.Fresh(), w.types} }

// kindsOf lists the kinds of the values that a node allows beside null, if it says so.
func kindsOf(n *jsonwalk.Node) (kinds []string) {
	types, isList := n.Type.([]any)
	if !isList {
		types = []any{n.Type}
	}
	known := map[string]string{"string": kindString, "integer": kindInt, "number": kindFloat, "boolean": kindBool}
	for _, t := range types {
		if name, ok := t.(string); ok && name != "null" {
			kinds = append(kinds, cmp.Or(known[name], kindJSON))
		}
	}
	if kinds != nil {
		return kinds
	}
	number := kindInt
	values := append([]any{n.Const}, n.Enum...)
	if slices.ContainsFunc(values, func(v any) bool { f, _ := v.(float64); return f != math.Trunc(f) }) {
		number = kindFloat
	}
	for _, v := range values {
		switch v.(type) {
		case nil:
		case string:
			kinds = append(kinds, kindString)
		case bool:
			kinds = append(kinds, kindBool)
		case float64:
			kinds = append(kinds, number)
		default:
			kinds = append(kinds, kindJSON)
		}
	}
	return slices.Compact(kinds)
}

// columnKind gives the kind of a property. All its parts hold, so the first that has one kind
// decides. What is not understood is JSON.
func (w jsonWalk) columnKind(parts []jsonwalk.Part) (kind string, wasJSON bool) {
	var format string
	for _, part := range parts {
		nodes, _ := w.Flatten(part)
		wasJSON = wasJSON || slices.ContainsFunc(nodes, w.IsRelative)
		for _, n := range nodes {
			if kinds := kindsOf(n); len(kinds) == 1 && kind == "" {
				kind, wasJSON = kinds[0], wasJSON || n.Type == nil
			}
			wasJSON = wasJSON || (kind == "" && n.AllOf != nil)
			format = cmp.Or(format, n.Format)
		}
	}
	if kind == kindString && w.types == dialect.AllTypes {
		return cmp.Or(map[string]string{"date-time": sinks.KindMicros, "date": sinks.KindDate, "uuid": sinks.KindUUID}[format], kind), wasJSON
	}
	return cmp.Or(kind, kindJSON), false
}

func (c *jsonCodec) shape(message string) (*shape, error) {
	if message != "" {
		return nil, errors.New("a JSON Schema has no messages: remove schema.message")
	}
	w := newJSONWalk(c.sources, c.types)
	nodes, err := w.Flatten(w.Root())
	if err != nil {
		return nil, err
	}
	s, parts, required := new(shape), map[string][]jsonwalk.Part{}, map[string]bool{}
	for _, n := range nodes {
		for name, part := range n.EachProperty {
			if parts[name] == nil {
				s.fields = append(s.fields, field{name: name})
			}
			parts[name] = append(parts[name], part)
		}
		s.fullName = cmp.Or(n.Title, s.fullName)
		for _, name := range n.Required {
			required[name] = true
		}
	}
	for i := range s.fields {
		f := &s.fields[i]
		f.kind, f.wasJSON = w.columnKind(parts[f.name])
		f.optional, f.open = !required[f.name], w.opener(parts[f.name])
	}
	switch {
	case len(s.fields) == 0:
		return nil, errors.New(`the schema has no "properties"`)
	case w.IsExhausted():
		return nil, errors.New("the schema's properties use too many $ref and allOf keywords")
	}
	s.level = func(describer) level { return s.jsonLevel() }
	w = w.fresh() // this second walk is no longer than the first
	s.meanings = map[string]*envelope.Schema{}
	for _, f := range s.fields {
		if meaning := w.connectMeaning(parts[f.name]); meaning != nil {
			s.meanings[f.name] = meaning
		}
	}
	return s, nil
}
