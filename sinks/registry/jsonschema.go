package registry

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"

	"forebay/sinks"
	"forebay/sinks/internal/dialect"
	"forebay/sinks/internal/envelope"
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

const (
	// maxHops bounds a chain of $ref, allOf and oneOf.
	maxHops = 32
	// maxWalked bounds the bytes that are parsed for the columns of one schema. A part counts each
	// time that something refers to it.
	maxWalked = 32 * maxText
)

func (*jsonCodec) decode(payload string, host Host) (Decoded, error) {
	v, err := host.JSON(payload)
	return Decoded{Value: v}, err
}

// jsonPart is a schema within a document.
type jsonPart struct {
	document *jsonDocument
	raw      json.RawMessage
}

type jsonDocument struct {
	// base is the document's $id, or else its name as a reference.
	base *url.URL
	raw  json.RawMessage
}

// jsonNode is what columns need to know of a schema.
type jsonNode struct {
	Ref                 string `json:"$ref"`
	Type, Const         any
	Enum                []any
	Format              string
	AllOf, OneOf, AnyOf []json.RawMessage
	Properties          json.RawMessage
	Required            []string

	// Kafka Connect's converter names a logical type in the title.
	Title             string
	ConnectType       string            `json:"connect.type"`
	ConnectParameters map[string]string `json:"connect.parameters"`

	Items, PrefixItems, AdditionalProperties, PatternProperties json.RawMessage

	document *jsonDocument
}

// jsonWalk follows the references of one schema.
type jsonWalk struct {
	// documents has each one under its name and under its base.
	documents map[string]*jsonDocument
	// members has the parsed objects and lists, by their first byte.
	members map[*byte]map[string]json.RawMessage
	walked  int
	types   dialect.Types
}

func newJSONWalk(sources []source, types dialect.Types) *jsonWalk {
	w := &jsonWalk{types: types, documents: map[string]*jsonDocument{}, members: map[*byte]map[string]json.RawMessage{}}
	for _, s := range sources {
		d, id := &jsonDocument{base: &url.URL{Path: "/"}, raw: json.RawMessage(s.Schema)}, s.name
		_ = json.Unmarshal(w.member(d.raw, "$id"), &id)
		if base, err := d.base.Parse(id); err == nil {
			d.base, w.documents[base.String()] = base, cmp.Or(w.documents[base.String()], d)
		}
		w.documents[s.name] = d
	}
	return w
}

// member takes one step of a JSON pointer.
func (w *jsonWalk) member(raw json.RawMessage, name string) json.RawMessage {
	if len(raw) == 0 || w.walked > maxWalked {
		return nil
	}
	members := w.members[&raw[0]]
	if members == nil {
		members = map[string]json.RawMessage{}
		var list []json.RawMessage
		if json.Unmarshal(raw, &members) != nil && json.Unmarshal(raw, &list) == nil {
			for i, item := range list {
				members[strconv.Itoa(i)] = item
			}
		}
		w.members[&raw[0]], w.walked = members, w.walked+len(raw)
	}
	return members[name]
}

// follow returns the target of a $ref. Its raw is nil if there is none.
func (w *jsonWalk) follow(from *jsonDocument, ref string) jsonPart {
	name, pointer, _ := strings.Cut(ref, "#")
	to := from
	if name != "" {
		to = w.documents[name]
		if address, err := from.base.Parse(name); to == nil && err == nil {
			to = w.documents[address.String()]
		}
	}
	if to == nil || (pointer != "" && pointer[0] != '/') {
		return jsonPart{}
	}
	raw := to.raw
	for _, step := range strings.Split(pointer, "/")[1:] {
		if plain, err := url.PathUnescape(step); err == nil {
			step = plain
		}
		raw = w.member(raw, strings.ReplaceAll(strings.ReplaceAll(step, "~1", "/"), "~0", "~"))
	}
	return jsonPart{to, raw}
}

// flatten returns all schemas that hold for a value: the target of the part's $ref, the part, its
// only choice beside null, and its allOf.
func (w *jsonWalk) flatten(part jsonPart, hops int) (nodes []*jsonNode, err error) {
	w.walked += mapBytes + len(part.raw)
	if hops > maxHops || w.walked > maxWalked {
		return nil, errors.New("the schema's $ref and allOf keywords are circular or too numerous")
	}
	n := &jsonNode{document: part.document}
	_ = json.Unmarshal(part.raw, n) // a keyword of another type says nothing
	if n.Ref != "" {
		target := w.follow(n.document, n.Ref)
		if target.raw == nil {
			return nil, fmt.Errorf("a $ref or allOf refers to %q, which is neither in the schema nor among its references", n.Ref)
		}
		if nodes, err = w.flatten(target, hops+1); err != nil {
			return nil, err
		}
		n.Format = "" // the target alone says what a string is
	}
	nodes = append(nodes, n)
	for _, raw := range append(n.settleChoices(), n.AllOf...) {
		more, err := w.flatten(jsonPart{n.document, raw}, hops+1)
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, more...)
	}
	return nodes, nil
}

// settleChoices returns the only choice of oneOf or anyOf beside null. A choice between constants
// becomes the node's enum.
func (n *jsonNode) settleChoices() (only []json.RawMessage) {
	var constants []any
	for _, raw := range slices.Concat(n.OneOf, n.AnyOf) {
		var choice jsonNode
		_ = json.Unmarshal(raw, &choice)
		if choice.Type != "null" {
			only, constants = append(only, raw), append(constants, choice.Const)
		}
	}
	if len(only) == 1 && n.Type == nil {
		return only
	}
	if !slices.Contains(constants, nil) {
		n.Enum = append(n.Enum, constants...)
	}
	return nil
}

// kinds lists those of the values that the node allows beside null, if it says so.
func (n *jsonNode) kinds() (kinds []string) {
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
func (w *jsonWalk) columnKind(parts []jsonPart) (kind string, wasJSON bool) {
	var format string
	for _, part := range parts {
		nodes, _ := w.flatten(part, 0)
		wasJSON = wasJSON || slices.ContainsFunc(nodes, w.isRelative)
		for _, n := range nodes {
			if kinds := n.kinds(); len(kinds) == 1 && kind == "" {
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

// isRelative tells whether a node's $ref names its document only through a base.
func (w *jsonWalk) isRelative(n *jsonNode) bool {
	name, _, _ := strings.Cut(n.Ref, "#")
	return w.documents[name] == nil
}

// properties yields the node's properties in their order, which a map would lose.
func (n *jsonNode) properties(yield func(string, jsonPart) bool) {
	d := json.NewDecoder(bytes.NewReader(n.Properties))
	for open, _ := d.Token(); open == json.Delim('{') && d.More(); {
		key, _ := d.Token()
		name, _ := key.(string)
		part := jsonPart{document: n.document}
		if d.Decode(&part.raw) != nil || !yield(name, part) {
			return
		}
	}
}

func (c *jsonCodec) shape(message string) (*shape, error) {
	if message != "" {
		return nil, errors.New("a JSON Schema has no messages: remove schema.message")
	}
	w := newJSONWalk(c.sources, c.types)
	nodes, err := w.flatten(w.follow(w.documents[""], "#"), 0)
	if err != nil {
		return nil, err
	}
	s, parts, required := new(shape), map[string][]jsonPart{}, map[string]bool{}
	for _, n := range nodes {
		for name, part := range n.properties {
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
	case w.walked > maxWalked:
		return nil, errors.New("the schema's properties use too many $ref and allOf keywords")
	}
	s.level = func(describer) level { return s.jsonLevel() }
	w.walked = 0 // this second walk is no longer than the first
	s.meanings = map[string]*envelope.Schema{}
	for _, f := range s.fields {
		if meaning := w.connectMeaning(parts[f.name]); meaning != nil {
			s.meanings[f.name] = meaning
		}
	}
	return s, nil
}
