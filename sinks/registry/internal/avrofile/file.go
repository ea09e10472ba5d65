package avrofile

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// avroFile is the JSON of a schema file, in which each named type is replaced by an [avroReference].
type avroFile struct {
	path  string
	root  any
	types map[string]avroDefinition
}

// avroReference is the name of a type. It means the type without a namespace if there is none of the
// full name.
type avroReference struct{ full, written string }

// avroDefinition is a named type. Its node states the namespace, so it can be moved into another type.
type avroDefinition struct {
	name string
	node any
	file *avroFile
}

// checkSame rejects two definitions of one name, unless they read the same data into the same fields. d
// may be the zero value.
func (d avroDefinition) checkSame(other avroDefinition) error {
	if d.file == nil || reflect.DeepEqual(essenceOf(d.node), essenceOf(other.node)) {
		return nil
	}
	return fmt.Errorf("%s and %s define the type %s differently: remove or rename one of the definitions", d.file.path, other.file.path, d.name)
}

// essenceOf returns a node without its documentation, and without the spelling of its references.
func essenceOf(node any) any {
	switch node := node.(type) {
	case avroReference:
		return node.full
	case []any:
		var items []any
		for _, item := range node {
			items = append(items, essenceOf(item))
		}
		return items
	case map[string]any:
		members := map[string]any{}
		for name, member := range node {
			members[name] = essenceOf(member)
		}
		delete(members, "doc")
		return members
	}
	return node
}

// errSeveralValues rejects a file of which the library would silently read only the first type.
var errSeveralValues = errors.New("contains several JSON values: enclose the types in [ ] with commas between them, and set mapping.message")

func parseAvroFile(path, content string) (*avroFile, error) {
	text := replaceComments(content, func(comment string) string { return " " + strings.Repeat("\n", strings.Count(comment, "\n")) })
	var tree any
	name, d := filepath.Base(path), json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if err := d.Decode(&tree); err != nil {
		return nil, explainSyntax(name, text, err)
	}
	object, _ := tree.(map[string]any)
	switch {
	case strings.Contains(text[d.InputOffset():], `"type"`):
		return nil, fmt.Errorf("%s %w", name, errSeveralValues)
	case object["type"] == nil && object["protocol"] != nil:
		return nil, fmt.Errorf(`%s is an Avro protocol instead of a schema: save its list of "types" as an .avsc file, and set mapping.message`, name)
	case object["type"] == nil && object["schema"] != nil:
		return nil, fmt.Errorf("%s is a schema registry's response instead of a schema: extract the schema with jq -r .schema", name)
	}
	f := &avroFile{path: path, types: map[string]avroDefinition{}}
	var err error
	f.root, err = f.flatten(tree, "")
	return f, err
}

var stringOrComment = regexp.MustCompile(`(?s)"(?:[^"\\]|\\.)*"|//[^\r\n]*|/\*.*?\*/`)

// replaceComments finds the comments that Avro's Java library accepts in a schema's JSON.
func replaceComments(schema string, replace func(comment string) string) string {
	return stringOrComment.ReplaceAllStringFunc(schema, func(match string) string {
		if match[0] == '"' {
			return match
		}
		return replace(match)
	})
}

var avroIDL = regexp.MustCompile(`(?m)^\s*(protocol|record)\s+\w+\s*\{`)

func explainSyntax(name, text string, err error) error {
	switch {
	case strings.HasPrefix(text, "Obj\x01"):
		return fmt.Errorf("%s is an Avro data file instead of a schema: extract its schema with avro-tools getschema", name)
	case avroIDL.MatchString(text):
		return fmt.Errorf("%s is Avro IDL instead of JSON: convert it to .avsc files with avro-tools idl2schemata", name)
	}
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		text = text[:min(len(text), int(syntax.Offset))]
	}
	return fmt.Errorf("%s is not valid JSON in line %d: %w", name, 1+strings.Count(strings.TrimRight(text, "\n"), "\n"), err)
}

// flatten moves the named types within a type to f.types.
func (f *avroFile) flatten(node any, namespace string) (any, error) {
	if name, isName := node.(string); isName && !slices.Contains(keywords, name) {
		return avroReference{FullName(name, namespace), strings.TrimPrefix(name, ".")}, nil
	}
	object, _ := node.(map[string]any)
	kind, _ := object["type"].(string)
	name, _ := object["name"].(string)
	switch {
	case kind != "" && !slices.Contains(keywords, kind):
		return f.flatten(kind, namespace)
	case !IsNamed(kind):
		return mapAvroParts(node, func(part any) (any, error) { return f.flatten(part, namespace) })
	}
	if own, isStated := object["namespace"].(string); isStated {
		namespace = own
	}
	name = FullName(name, namespace)
	object["name"], object["namespace"] = ShortName(name), NamespaceOf(name)
	flat, err := mapAvroParts(object, func(part any) (any, error) { return f.flatten(part, NamespaceOf(name)) })
	if err != nil {
		return nil, err
	}
	earlier := f.types[name]
	f.types[name] = avroDefinition{name, flat, f}
	return avroReference{name, name}, earlier.checkSame(f.types[name])
}

// mapAvroParts returns a copy of a type in which change has replaced each type directly within it. It
// passes over what is malformed, which the compiler reports.
func mapAvroParts(node any, change func(part any) (any, error)) (_ any, err error) {
	switch node := node.(type) {
	case []any:
		branches := slices.Clone(node)
		for i := 0; i < len(branches) && err == nil; i++ {
			branches[i], err = change(branches[i])
		}
		return branches, err
	case map[string]any:
		object := maps.Clone(node)
		switch object["type"] {
		case "array":
			object["items"], err = change(object["items"])
		case "map":
			object["values"], err = change(object["values"])
		case "record", "error":
			object["fields"], err = mapAvroParts(object["fields"], func(field any) (any, error) { return mapFieldType(field, change) })
		}
		return object, err
	}
	return node, nil
}

func mapFieldType(node any, change func(part any) (any, error)) (_ any, err error) {
	field, isObject := node.(map[string]any)
	if !isObject {
		return node, nil
	}
	field = maps.Clone(field)
	field["type"], err = change(field["type"])
	return field, err
}
