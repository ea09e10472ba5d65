// Package jsonwalk follows the references of a JSON Schema, with limits on their depth and on the bytes that it parses.
package jsonwalk

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

const (
	// maxHops bounds a chain of $ref, allOf and oneOf.
	maxHops = 32
	// maxWalked bounds the bytes that one walk parses. A part counts each time that something refers
	// to it, with nodeBytes for its result.
	maxWalked, nodeBytes = 64 << 20, 320
)

// Part is a schema within a document.
type Part struct {
	document *document
	raw      json.RawMessage
}

type document struct {
	// base is the document's $id, or else its name as a reference.
	base *url.URL
	raw  json.RawMessage
}

// Node is what columns need to know of a schema.
type Node struct {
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

	document *document
}

// Walk follows the references of one schema.
type Walk struct {
	// documents has each one under its name and under its base.
	documents map[string]*document
	// members has the parsed objects and lists, by their first byte.
	members map[*byte]map[string]json.RawMessage
	walked  int
}

// Source is the text of a schema, with the name by which others refer to it. The schema itself has no name.
type Source struct{ Name, Text string }

// New returns a walk of a schema and its references.
func New(sources []Source) *Walk {
	w := &Walk{documents: map[string]*document{}, members: map[*byte]map[string]json.RawMessage{}}
	for _, s := range sources {
		d, id := &document{base: &url.URL{Path: "/"}, raw: json.RawMessage(s.Text)}, s.Name
		_ = json.Unmarshal(w.member(d.raw, "$id"), &id)
		if base, err := d.base.Parse(id); err == nil {
			d.base, w.documents[base.String()] = base, cmp.Or(w.documents[base.String()], d)
		}
		w.documents[s.Name] = d
	}
	return w
}

// Fresh returns another walk of the same schema, which has not yet used any of its limit. It may be
// called from any goroutine.
func (w *Walk) Fresh() *Walk {
	return &Walk{documents: w.documents, members: map[*byte]map[string]json.RawMessage{}}
}

// IsExhausted reports whether the walk has parsed too much to follow further references.
func (w *Walk) IsExhausted() bool { return w.walked > maxWalked }

// Root returns the whole schema.
func (w *Walk) Root() Part { return w.follow(w.documents[""], "#") }

// member takes one step of a JSON pointer.
func (w *Walk) member(raw json.RawMessage, name string) json.RawMessage {
	if len(raw) == 0 || w.IsExhausted() {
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
func (w *Walk) follow(from *document, ref string) Part {
	name, pointer, _ := strings.Cut(ref, "#")
	to := from
	if name != "" {
		to = w.documents[name]
		if address, err := from.base.Parse(name); to == nil && err == nil {
			to = w.documents[address.String()]
		}
	}
	if to == nil || (pointer != "" && pointer[0] != '/') {
		return Part{}
	}
	raw := to.raw
	for _, step := range strings.Split(pointer, "/")[1:] {
		if plain, err := url.PathUnescape(step); err == nil {
			step = plain
		}
		raw = w.member(raw, strings.ReplaceAll(strings.ReplaceAll(step, "~1", "/"), "~0", "~"))
	}
	return Part{to, raw}
}

// Flatten returns all schemas that hold for a value: the target of the part's $ref, the part, its
// only choice beside null, and its allOf.
func (w *Walk) Flatten(part Part) ([]*Node, error) { return w.flatten(part, 0) }

func (w *Walk) flatten(part Part, hops int) (nodes []*Node, err error) {
	w.walked += nodeBytes + len(part.raw)
	if hops > maxHops || w.IsExhausted() {
		return nil, errors.New("the schema's $ref and allOf keywords are circular or too numerous")
	}
	n := &Node{document: part.document}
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
		more, err := w.flatten(Part{n.document, raw}, hops+1)
		if err != nil {
			return nil, err
		}
		nodes = append(nodes, more...)
	}
	return nodes, nil
}

// settleChoices returns the only choice of oneOf or anyOf beside null. A choice between constants
// becomes the node's enum.
func (n *Node) settleChoices() (only []json.RawMessage) {
	var constants []any
	for _, raw := range slices.Concat(n.OneOf, n.AnyOf) {
		var choice Node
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

// IsRelative tells whether a node's $ref names its document only through a base.
func (w *Walk) IsRelative(n *Node) bool {
	name, _, _ := strings.Cut(n.Ref, "#")
	return w.documents[name] == nil
}

// EachProperty yields the node's properties in their order, which a map would lose.
func (n *Node) EachProperty(yield func(string, Part) bool) {
	d := json.NewDecoder(bytes.NewReader(n.Properties))
	for open, _ := d.Token(); open == json.Delim('{') && d.More(); {
		key, _ := d.Token()
		name, _ := key.(string)
		part := Part{document: n.document}
		if d.Decode(&part.raw) != nil || !yield(name, part) {
			return
		}
	}
}

// Within returns a schema that the node contains.
func (n *Node) Within(raw json.RawMessage) Part { return Part{n.document, raw} }

// RefID identifies the target of the node's $ref. It is "" if there is none.
func (n *Node) RefID() string {
	if n.Ref == "" {
		return ""
	}
	return fmt.Sprintf("%p %s", n.document, n.Ref)
}

// HasChoices reports whether oneOf or anyOf allows several schemas beside null.
func (n *Node) HasChoices() bool { return len(n.OneOf)+len(n.AnyOf) > 0 && n.settleChoices() == nil }
