package connect

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// maxValues and maxDepth bound a tree, because YAML's aliases can repeat a value without end.
const maxValues, maxDepth = 1 << 20, 100

var errTooComplex = fmt.Errorf("it has more than %d values or %d levels, so it cannot be a configuration", maxValues, maxDepth)

// tree is a value of JSON or YAML. Its methods accept nil, which is null or a missing value.
type tree struct {
	// fields is not nil for an object, and items for a list.
	fields map[string]*tree
	items  []*tree
	// scalar is the text as it is written. If isPlain, it has no quotes, and can mean a number or a boolean.
	scalar  string
	isPlain bool
}

func (t *tree) isScalar() bool { return t != nil && t.fields == nil && t.items == nil }

func (t *tree) at(path ...string) *tree {
	for _, key := range path {
		if t == nil {
			return nil
		}
		t = t.fields[key]
	}
	return t
}

func (t *tree) text() string {
	if t == nil {
		return ""
	}
	return t.scalar
}

func (t *tree) keys() []string {
	if t == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(t.fields))
}

// list treats a single value as a list of one.
func (t *tree) list() []*tree {
	switch {
	case t == nil:
		return nil
	case t.items == nil:
		return []*tree{t}
	}
	return t.items
}

// settings returns the fields that are not null, each as textOf writes it.
func (t *tree) settings(textOf func(*tree) string) (map[string]string, error) {
	settings := map[string]string{}
	for _, key := range t.keys() {
		if value := t.at(key); value.isScalar() {
			settings[key] = textOf(value)
		} else if value != nil {
			return nil, fmt.Errorf("the setting %s is an object or a list, but Connect accepts only text", key)
		}
	}
	return settings, nil
}

const jsonString = `"(?:[^"\\\n]|\\.)*"`

var (
	jsonComment   = regexp.MustCompile(jsonString + `|(?://|#).*|/\*(?s:.*?)\*/`)
	trailingComma = regexp.MustCompile(jsonString + `|,\s*[}\]]`)
)

// standardJSON removes comments and trailing commas, and keeps the numbers of the lines.
func standardJSON(text []byte) []byte {
	text = jsonComment.ReplaceAllFunc(text, func(match []byte) []byte {
		if match[0] == '"' {
			return match
		}
		return []byte(" " + strings.Repeat("\n", bytes.Count(match, []byte("\n"))))
	})
	return trailingComma.ReplaceAllFunc(text, func(match []byte) []byte { return bytes.TrimPrefix(match, []byte(",")) })
}

// decodeJSON returns the values that follow each other in a text.
func decodeJSON(text []byte) (documents []*tree, _ error) {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	for {
		var value any
		err := decoder.Decode(&value)
		if errors.Is(err, io.EOF) {
			return documents, nil
		}
		if err != nil {
			end := len(bytes.TrimRight(text, " \n"))
			if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
				end = min(int(syntax.Offset), end)
			}
			return nil, fmt.Errorf("invalid JSON in line %d: %w", 1+bytes.Count(text[:end], []byte("\n")), err)
		}
		documents = append(documents, treeOfJSON(value))
	}
}

func treeOfJSON(value any) *tree {
	switch value := value.(type) {
	case nil:
		return nil
	case string:
		return &tree{scalar: value}
	case []any:
		t := &tree{items: []*tree{}}
		for _, item := range value {
			t.items = append(t.items, treeOfJSON(item))
		}
		return t
	case map[string]any:
		t := &tree{fields: map[string]*tree{}}
		for key, field := range value {
			t.fields[key] = treeOfJSON(field)
		}
		return t
	}
	return &tree{scalar: fmt.Sprint(value), isPlain: true}
}

// anchorName matches the part of the library's error that quotes a password which starts with an asterisk.
var anchorName = regexp.MustCompile(`anchor '.*'`)

func decodeYAML(text []byte) (documents []*tree, _ error) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	var builder treeBuilder
	for {
		var node yaml.Node
		err := decoder.Decode(&node)
		if errors.Is(err, io.EOF) {
			return documents, nil
		}
		if err != nil {
			return nil, fmt.Errorf("invalid YAML: %s; indent with spaces, and quote a value that starts with a symbol such as * or contains a colon and a space",
				anchorName.ReplaceAllString(strings.TrimPrefix(err.Error(), "yaml: "), "anchor"))
		}
		documents = append(documents, builder.build(node.Content[0], 0))
		if builder.values > maxValues {
			return nil, errTooComplex
		}
	}
}

// treeBuilder lets the last of two equal keys win, as in JSON and in properties. The library would reject the file.
type treeBuilder struct{ values int }

func (b *treeBuilder) build(node *yaml.Node, depth int) *tree {
	if b.values++; b.values > maxValues || depth > maxDepth {
		b.values = maxValues + 1
		return nil
	}
	switch {
	case node.Kind == yaml.AliasNode:
		return b.build(node.Alias, depth+1)
	case node.ShortTag() == "!!null":
		return nil
	case isUnquotedPlaceholder(node):
		return &tree{scalar: "{{ … }}"}
	case node.Kind == yaml.MappingNode:
		return b.object(node.Content, depth)
	case node.Kind == yaml.SequenceNode:
		t := &tree{items: []*tree{}}
		for _, item := range node.Content {
			t.items = append(t.items, b.build(item, depth+1))
		}
		return t
	}
	return &tree{scalar: node.Value, isPlain: node.Style == 0}
}

func (b *treeBuilder) object(pairs []*yaml.Node, depth int) *tree {
	t := &tree{fields: map[string]*tree{}}
	for pair := range slices.Chunk(pairs, 2) {
		value := b.build(pair[1], depth+1)
		if pair[0].ShortTag() != "!!merge" {
			t.fields[b.build(pair[0], depth+1).text()] = value
			continue
		}
		for _, merged := range value.list() {
			for _, key := range merged.keys() {
				if _, isSet := t.fields[key]; !isSet {
					t.fields[key] = merged.at(key)
				}
			}
		}
	}
	return t
}

// isUnquotedPlaceholder recognizes {{ name }} and [hidden], which are collections in YAML, and tags such as !vault.
func isUnquotedPlaceholder(node *yaml.Node) bool {
	switch node.Kind {
	case yaml.MappingNode:
		return len(node.Content) == 2 && node.Content[0].Kind == yaml.MappingNode
	case yaml.SequenceNode:
		return node.Style == yaml.FlowStyle && len(node.Content) == 1 && placeholder.MatchString("["+node.Content[0].Value+"]")
	}
	return !strings.HasPrefix(node.ShortTag(), "!!")
}
