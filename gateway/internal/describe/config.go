package main

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"

	"forebay/gateway/internal/config"
)

// The schema is of draft 7, which all editors read. Any value may come from a reference.
const (
	referencePattern = `\$\{(env|file):[^}]+\}`
	durationPattern  = `^\+?(0|[0-9]+d|(([0-9]+\.?[0-9]*|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))+)$`
	sizePattern      = `^(0| *\+?[0-9]+ *([KMGT]i|[kKMGT])?B)$`
)

// keyRow is what the documents say of a key.
type keyRow struct {
	meaning  string
	required bool
}

var (
	keyTable     = regexp.MustCompile(`(?m)^\| *key *\|.*\n(\|.*\n?)*`)
	keyTableRow  = regexp.MustCompile("(?m)^\\| `([\\w.]+)` \\| [^|]+ \\| ([^|]+) \\| (.*) \\|$")
	markdownLink = regexp.MustCompile(`\[([^\]]+)\]\([^)]+\)`)
)

// keyRows reads the tables of keys in docs/.
func keyRows(project fs.FS) (map[string]keyRow, error) {
	rows := map[string]keyRow{}
	err := fs.WalkDir(project, "docs", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".md") {
			return err
		}
		page, err := fs.ReadFile(project, name)
		for _, table := range keyTable.FindAllString(string(page), -1) {
			for _, cells := range keyTableRow.FindAllStringSubmatch(table, -1) {
				meaning := strings.ReplaceAll(markdownLink.ReplaceAllString(cells[3], "$1"), `\|`, "|")
				rows[cells[1]] = keyRow{meaning, cells[2] == "required"}
			}
		}
		return err
	})
	return rows, err
}

// rowName returns the name under which the documents list a key. The keys of a named Kafka
// receiver share the rows of [receiver.kafka].
func rowName(key config.Key) string {
	return strings.NewReplacer("[]", "", "receivers.NAME.kafka.", "receiver.kafka.").Replace(key.Name)
}

// configSchema describes every key of the configuration.
func configSchema(project fs.FS) (object, error) {
	rows, err := keyRows(project)
	if err != nil {
		return nil, err
	}
	root := tableSchema()
	root["$schema"], root["title"] = "http://json-schema.org/draft-07/schema#", "Forebay's configuration"
	root["definitions"] = object{
		"reference": object{"type": "string", "pattern": referencePattern},
		"duration":  object{"anyOf": []object{{"type": "string", "pattern": durationPattern + "|" + referencePattern}, {"const": 0}}},
		"size":      object{"anyOf": []object{{"type": "string", "pattern": sizePattern + "|" + referencePattern}, {"const": 0}}},
	}
	for _, key := range config.Keys() {
		path := strings.Split(key.Name, ".")
		table, name := tableAt(root, path[:len(path)-1]), path[len(path)-1]
		schema := valueSchema(key.Type)
		if words := allowedWords(key); words != nil {
			// An empty string often stands for the default.
			schema = object{"anyOf": []object{{"enum": words}, {"type": "string", "pattern": "^$|" + referencePattern}}}
		}
		row := rows[rowName(key)] // TestDocsReferenceIsComplete finds a missing one
		schema["description"] = row.meaning
		if key.Default != "" {
			var parsed object
			if err := toml.Unmarshal([]byte("v = "+key.Default), &parsed); err != nil {
				return nil, fmt.Errorf("the default of %s: %w", key.Name, err)
			}
			schema["default"] = parsed["v"]
		}
		if row.required {
			required, _ := table["required"].([]string)
			table["required"] = append(required, name)
		}
		table["properties"].(object)[name] = schema
	}
	return root, nil
}

func tableSchema() object {
	return object{"type": "object", "properties": object{}, "additionalProperties": false}
}

// tableAt returns the schema of a table, and makes it if it is missing.
func tableAt(table object, path []string) object {
	for _, name := range path {
		holder := table["properties"].(object)
		if list, ok := strings.CutSuffix(name, "[]"); ok {
			holder, name = holder[list].(object), "items"
		} else if name == "NAME" {
			holder, name = table, "additionalProperties"
		}
		inner, ok := holder[name].(object)
		if !ok {
			inner = tableSchema()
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
		return tableSchema()
	case "string", "secret":
		return object{"type": "string"}
	case "duration", "size":
		return object{"allOf": []object{{"$ref": "#/definitions/" + t.Kind}}}
	case "integer", "boolean":
		return orReference(object{"type": t.Kind})
	case "float":
		return orReference(object{"type": "number"})
	}
	panic("describe: valueSchema lacks the kind " + t.Kind + " of config.Type")
}

// allowedWords asks the configuration's own rules which words a key takes. It is nil unless they
// name a closed list. The list may depend on the key "format" of the same table.
func allowedWords(key config.Key) []string {
	if key.Type.Kind != "string" || strings.Contains(key.Name, "[]") {
		return nil
	}
	words := refusedFor(key.Name, "")
	if format := key.Name[:strings.LastIndex(key.Name, ".")] + ".format"; words != nil && format != key.Name {
		for _, value := range refusedFor(format, "") {
			words = append(words, refusedFor(key.Name, fmt.Sprintf("%s = %q", format, value))...)
		}
	}
	slices.Sort(words)
	return slices.Compact(words)
}

// refusedFor gives a key a wrong word, and returns the words that the problem allows.
// The word has a digit, so that a key which also takes a time reports no fixed list.
func refusedFor(key, beside string) []string {
	_, err := config.Parse("forebay.toml", fmt.Appendf(nil, "%s = \"?1\"\n%s", key, beside))
	var problems config.Problems
	errors.As(err, &problems)
	for _, problem := range problems {
		if problem.Key == key && problem.Allowed != nil {
			return problem.Allowed
		}
	}
	return nil
}
