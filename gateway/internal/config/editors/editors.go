// Package editors describes configuration keys in JSON Schema, for use by text editors. The
// describe command uses it to generate config.Schema, and the program uses it at run time to add
// the kinds of sink that other modules provide.
package editors

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"forebay/gateway/internal/config"
	"forebay/internal/base/setting"
)

// ReferencePattern matches ${env:…} and ${file:…}.
const ReferencePattern = `\$\{(env|file):[^}]+\}`

// object is a JSON object.
type object = map[string]any

// Key is a key with what the documents say of it.
type Key struct {
	config.Key
	Meaning  string
	Required bool
}

// SchemaWith returns config.Schema with the tables of the added kinds. No document describes their
// keys, so none has a meaning or is required.
func SchemaWith(kinds config.Kinds) (string, error) {
	added := kinds.Added()
	if len(added) == 0 {
		return config.Schema, nil
	}
	var root object
	if err := json.Unmarshal([]byte(config.Schema), &root); err != nil {
		return "", err
	}
	for _, kind := range added {
		tableAt(root, []string{"sinks", "NAME", kind.Name}) // it may have no keys
		for _, key := range config.KeysOfKind(kind) {
			Add(root, Key{Key: key}, kinds)
		}
	}
	text, err := json.MarshalIndent(root, "", "  ")
	return string(text) + "\n", err
}

// Add puts a key into the schema of the whole file. A key of a sink must belong to one of kinds.
func Add(root object, key Key, kinds config.Kinds) {
	path := strings.Split(key.Name, ".")
	table, name := tableAt(root, path[:len(path)-1]), path[len(path)-1]
	schema := valueSchema(key.Type)
	var synonyms []string
	for _, word := range key.Words {
		synonyms = append(synonyms, setting.Synonym(word))
	}
	if words := allowedWords(key.Key, kinds); words != nil {
		// An empty string often stands for the default.
		schema = object{"anyOf": []object{{"enum": slices.Concat(words, synonyms)}, {"type": "string", "pattern": "^$|" + ReferencePattern}}}
	} else if key.Words != nil { // the key also takes a time
		schema = object{"anyOf": []object{{"enum": slices.Concat(key.Words, synonyms)}, schema}}
	}
	schema["description"] = key.Meaning
	// An empty default is no TOML, and neither is that of a list of tables.
	var parsed object
	if toml.Unmarshal([]byte("v = "+key.Default), &parsed) == nil {
		schema["default"] = parsed["v"]
	}
	properties, other := table["properties"].(object), config.OtherSpelling(name)
	properties[name] = schema
	if other != "" && properties[other] == nil {
		alias := valueSchema(key.Type)
		alias["description"] = "An alternative spelling of `" + name + "`."
		properties[other] = alias
	}
	switch {
	case key.Required && other != "":
		rules, _ := table["allOf"].([]object)
		table["allOf"] = append(rules, object{"anyOf": []object{{"required": []string{name}}, {"required": []string{other}}}})
	case key.Required:
		required, _ := table["required"].([]string)
		table["required"] = append(required, name)
	}
}

// Table returns the schema of a table that has no keys yet.
func Table() object {
	return object{"type": "object", "properties": object{}, "additionalProperties": false}
}

// tableAt returns the schema of a table, and makes it if it is missing.
func tableAt(table object, path []string) object {
	for _, name := range path {
		holder, _ := table["properties"].(object) // a map has none
		if list, ok := strings.CutSuffix(name, "[]"); ok {
			holder, name = holder[list].(object), "items"
		} else if name == "NAME" {
			holder, name = table, "additionalProperties"
		}
		inner, ok := holder[name].(object)
		if !ok {
			inner = Table()
			holder[name] = inner
		}
		table = inner
	}
	return table
}

// valueSchema returns the schema for the values of a key.
func valueSchema(t config.Type) object {
	orReference := func(schema object) object {
		return object{"anyOf": []object{schema, {"$ref": "#/definitions/reference"}}}
	}
	switch t.Kind {
	case "map":
		return object{"type": "object", "additionalProperties": valueSchema(*t.Element)}
	case "list":
		list := object{"type": "array", "items": valueSchema(*t.Element)}
		if t.Element.Kind == "string" {
			return orReference(list)
		}
		return list
	case "table":
		return Table()
	case "string", "secret":
		return object{"type": "string"}
	case "duration", "size":
		return object{"allOf": []object{{"$ref": "#/definitions/" + t.Kind}}}
	case "integer", "boolean":
		return orReference(object{"type": t.Kind})
	case "float":
		return orReference(object{"type": "number"})
	}
	panic("editors: valueSchema does not handle the kind " + t.Kind + " of config.Type")
}

// allowedWords asks the configuration's own rules which words a key takes. It is nil unless they
// name a closed list. The list may depend on the key "format" of the same table.
func allowedWords(key config.Key, kinds config.Kinds) []string {
	if key.Type.Kind != "string" || strings.Contains(key.Name, "[]") {
		return nil
	}
	words := refusedFor(key.Name, "", kinds)
	if format := key.Name[:strings.LastIndex(key.Name, ".")] + ".format"; words != nil && format != key.Name {
		for _, value := range refusedFor(format, "", kinds) {
			words = append(words, refusedFor(key.Name, fmt.Sprintf("%s = %q", format, value), kinds)...)
		}
	}
	slices.Sort(words)
	return slices.Compact(words)
}

// refusedFor gives a key a wrong word, and returns the words that the problem allows.
// The word has a digit, so that a key which also takes a time reports no fixed list.
func refusedFor(key, beside string, kinds config.Kinds) []string {
	_, err := config.Parse("forebay.toml", fmt.Appendf(nil, "%s = \"?1\"\n%s", key, beside), kinds)
	var problems config.Problems
	errors.As(err, &problems)
	for _, problem := range problems {
		if problem.Key == key && problem.Allowed != nil {
			return problem.Allowed
		}
	}
	return nil
}
