package main

import (
	"io/fs"
	"regexp"
	"strings"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/config/editors"
	"forebay/sinks/kinds"
)

// The schema is of draft 7, which all editors read. Any value may come from a reference.
const (
	durationPattern = `^\+?(0|[0-9]+d|(([0-9]+\.?[0-9]*|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))+)$`
	sizePattern     = `^(0| *\+?[0-9]+ *([KMGT]i|[kKMGT])?B)$`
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

// configSchema describes every key of the configuration.
func configSchema(project fs.FS) (object, error) {
	rows, err := keyRows(project)
	if err != nil {
		return nil, err
	}
	root := editors.Table()
	root["$schema"], root["title"] = "http://json-schema.org/draft-07/schema#", "Forebay configuration"
	root["definitions"] = object{
		"reference": object{"type": "string", "pattern": editors.ReferencePattern},
		"duration":  object{"anyOf": []object{{"type": "string", "pattern": durationPattern + "|" + editors.ReferencePattern}, {"const": 0}}},
		"size":      object{"anyOf": []object{{"type": "string", "pattern": sizePattern + "|" + editors.ReferencePattern}, {"const": 0}}},
	}
	builtIn := config.BuiltIn(kinds.All()...)
	for _, key := range config.Keys(builtIn) {
		name := strings.ReplaceAll(key.Name, "[]", "")
		row := rows[editors.RowName(name)] // TestDocsReferenceIsComplete finds a missing one
		editors.Add(root, editors.Key{Key: key, Meaning: row.meaning, Required: row.required}, builtIn)
	}
	return root, nil
}
