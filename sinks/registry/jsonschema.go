package registry

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"forebay/sinks"
)

// jsonCodec reads JSON. The schema serves only for columns: a document is not validated.
type jsonCodec struct {
	// documents are the schema, under "", and its references by name.
	documents map[string]json.RawMessage
}

// maxHops bounds a chain of $ref and oneOf.
const maxHops = 16

func compileJSON(sources []source) *jsonCodec {
	c := &jsonCodec{documents: map[string]json.RawMessage{}}
	for _, s := range sources {
		c.documents[s.name] = json.RawMessage(s.Schema)
	}
	return c
}

func (*jsonCodec) decode(payload string, host Host) (Decoded, error) {
	v, err := host.JSON(payload)
	return Decoded{Value: v}, err
}

// jsonNode is what columns need to know of a schema.
type jsonNode struct {
	Ref        string `json:"$ref"`
	Type       any
	Format     string
	OneOf      []json.RawMessage
	AnyOf      []json.RawMessage
	Properties json.RawMessage
	Required   []string
	// document is the name of the document that the node stands in.
	document string
}

// resolve follows $ref, and the choice between null and one other schema. Anything that it does
// not understand gives an empty node, whose column holds JSON.
func (c *jsonCodec) resolve(document string, raw json.RawMessage) jsonNode {
	for range maxHops {
		n := jsonNode{document: document}
		_ = json.Unmarshal(raw, &n)
		choices := slices.DeleteFunc(slices.Concat(n.OneOf, n.AnyOf), func(choice json.RawMessage) bool {
			var n jsonNode
			return json.Unmarshal(choice, &n) == nil && n.Type == "null"
		})
		switch {
		case n.Ref != "":
			name, pointer, _ := strings.Cut(n.Ref, "#")
			if name != "" {
				document = name
			}
			raw = c.documents[document]
			for _, step := range strings.Split(pointer, "/")[1:] {
				var members map[string]json.RawMessage
				_ = json.Unmarshal(raw, &members)
				raw = members[strings.NewReplacer("~1", "/", "~0", "~").Replace(step)]
			}
		case len(choices) == 1 && n.Type == nil:
			raw = choices[0]
		default:
			return n
		}
	}
	return jsonNode{}
}

func (n *jsonNode) columnKind() string {
	typ, _ := n.Type.(string)
	if list, ok := n.Type.([]any); ok {
		if list = slices.DeleteFunc(list, func(t any) bool { return t == "null" }); len(list) == 1 {
			typ, _ = list[0].(string)
		}
	}
	formats := map[string]string{"date-time": sinks.KindMicros, "date": sinks.KindDate, "uuid": sinks.KindUUID}
	if kind, ok := formats[n.Format]; ok && typ == "string" {
		return kind
	}
	if kind, ok := map[string]string{"string": kindString, "integer": kindInt, "number": kindFloat, "boolean": kindBool}[typ]; ok {
		return kind
	}
	return kindJSON
}

func (c *jsonCodec) shape(message string) (*shape, error) {
	if message != "" {
		return nil, errOnlyProtobuf
	}
	root, s := c.resolve("", c.documents[""]), new(shape)
	properties := json.NewDecoder(bytes.NewReader(root.Properties)) // a map would lose their order
	if open, _ := properties.Token(); open != json.Delim('{') {
		return nil, errors.New(`it has no "properties"`)
	}
	for properties.More() {
		key, err := properties.Token()
		var raw json.RawMessage
		if err = errors.Join(err, properties.Decode(&raw)); err != nil {
			return nil, err
		}
		name, _ := key.(string)
		n := c.resolve(root.document, raw)
		s.fields = append(s.fields, field{name: name, kind: n.columnKind(), optional: !slices.Contains(root.Required, name)})
	}
	return s, nil
}
