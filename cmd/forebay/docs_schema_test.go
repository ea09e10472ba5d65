package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/pelletier/go-toml/v2"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"forebay/internal/config"
	"forebay/internal/setting"
	"forebay/sinks/kinds"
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

func keyRows(t *testing.T) map[string]keyRow {
	t.Helper()
	row := regexp.MustCompile("(?m)^\\| `([\\w.]+)` \\| [^|]+ \\| ([^|]+) \\| (.*) \\|$")
	link := regexp.MustCompile(`\[([^\]]+)\]\([^)]+\)`)
	rows := map[string]keyRow{}
	for _, page := range markdownPages(t) {
		for _, table := range regexp.MustCompile(`(?m)^\| *key *\|.*\n(\|.*\n?)*`).FindAllString(page.prose, -1) {
			for _, cells := range row.FindAllStringSubmatch(table, -1) {
				rows[cells[1]] = keyRow{strings.ReplaceAll(link.ReplaceAllString(cells[3], "$1"), `\|`, "|"), cells[2] == "required"}
			}
		}
	}
	return rows
}

func deriveConfigSchema(t *testing.T) object {
	t.Helper()
	rows, root := keyRows(t), tableSchema()
	root["$schema"], root["title"] = "http://json-schema.org/draft-07/schema#", "Forebay's configuration"
	root["definitions"] = object{
		"reference": object{"type": "string", "pattern": referencePattern},
		"duration":  object{"anyOf": []object{{"type": "string", "pattern": durationPattern + "|" + referencePattern}, {"const": 0}}},
		"size":      object{"anyOf": []object{{"type": "string", "pattern": sizePattern + "|" + referencePattern}, {"const": 0}}},
	}
	for _, key := range config.Keys() {
		path := strings.Split(key.Name, ".")
		table, name := tableAt(root, path[:len(path)-1]), path[len(path)-1]
		schema := valueSchema(t, key.Type)
		if words := allowedWords(key); words != nil {
			// An empty string often stands for the default.
			schema = object{"anyOf": []object{{"enum": words}, {"type": "string", "pattern": "^$|" + referencePattern}}}
		}
		documented := strings.ReplaceAll(key.Name, "[]", "")
		if hasShortForm(documented) {
			documented = strings.Replace(documented, "receivers.NAME", "receiver", 1)
		}
		row := rows[documented] // TestDocsReferenceIsComplete finds a missing one
		schema["description"] = row.meaning
		if key.Default != "" {
			schema["default"] = parseTOML(t, "v = "+key.Default)["v"]
		}
		if row.required {
			required, _ := table["required"].([]string)
			table["required"] = append(required, name)
		}
		table["properties"].(object)[name] = schema
	}
	return root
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

// valueSchema returns the schema for a [config.Key]'s type.
func valueSchema(t *testing.T, kind string) object {
	t.Helper()
	orReference := func(schema object) object {
		return object{"anyOf": []object{schema, {"$ref": "#/definitions/reference"}}}
	}
	if of, ok := strings.CutPrefix(kind, "table of "); ok {
		return object{"type": "object", "additionalProperties": valueSchema(t, strings.TrimSuffix(of, "s"))}
	}
	switch of, list := strings.CutPrefix(kind, "list of "); {
	case list && of == "strings":
		return orReference(object{"type": "array", "items": object{"type": "string"}})
	case list:
		return object{"type": "array", "items": valueSchema(t, strings.TrimSuffix(of, "s"))}
	case kind == "table":
		return tableSchema()
	case kind == "string", kind == "secret":
		return object{"type": "string"}
	case kind == "duration", kind == "size":
		return object{"allOf": []object{{"$ref": "#/definitions/" + kind}}}
	case kind == "integer", kind == "boolean":
		return orReference(object{"type": kind})
	case kind == "float":
		return orReference(object{"type": "number"})
	}
	t.Fatalf("the type %q has no schema", kind)
	return nil
}

// allowedWords asks the configuration's own rules which words a key takes. It is nil unless they
// name a closed list. The list may depend on the key "format" of the same table.
func allowedWords(key config.Key) []string {
	if key.Type != "string" || strings.Contains(key.Name, "[]") {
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

// refusedFor gives a key a wrong word, and returns the words that the message offers.
// The word has a digit, so that a key which also takes a time gives another message.
func refusedFor(key, beside string) []string {
	_, err := config.Parse("forebay.toml", fmt.Appendf(nil, "%s = \"?1\"\n%s", key, beside))
	var problems config.Problems
	errors.As(err, &problems)
	for _, problem := range problems {
		list := closedList.FindStringSubmatch(problem.Message)
		if problem.Key == key && list != nil {
			return strings.Split(list[1], ", ")
		}
	}
	return nil
}

var closedList = regexp.MustCompile(`^"\?1" is none of ([\w-]+(, [\w-]+)+)$`)

// parseTOML reads a document as an editor passes it to a schema.
func parseTOML(t *testing.T, text string) (document object) {
	t.Helper()
	if err := toml.Unmarshal([]byte(text), &document); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	encoded, err := json.Marshal(document)
	if document = nil; err != nil || json.Unmarshal(encoded, &document) != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return document
}

// eachObject calls visit for every object in a JSON value.
func eachObject(value any, visit func(object)) {
	switch value := value.(type) {
	case object:
		visit(value)
		for _, inner := range value {
			eachObject(inner, visit)
		}
	case []any:
		for _, inner := range value {
			eachObject(inner, visit)
		}
	}
}

// printedSchema compiles what `config schema` prints. For parts of a file, no key is required.
func printedSchema(t *testing.T, forParts bool) *jsonschema.Schema {
	t.Helper()
	code, out, say := forebay(t, "", "config", "schema")
	document, err := jsonschema.UnmarshalJSON(strings.NewReader(out))
	if code != exitOK || err != nil {
		t.Fatalf("exit code %d, %v: %s", code, err, say)
	}
	eachObject(document, func(o object) {
		if _, list := o["required"].([]any); list && forParts {
			delete(o, "required")
		}
	})
	compiler := jsonschema.NewCompiler()
	if err := compiler.AddResource("urn:schema", document); err != nil {
		t.Fatal(err)
	}
	schema, err := compiler.Compile("urn:schema")
	if err != nil {
		t.Fatal(err)
	}
	return schema
}

func TestDocsSchemaTakesEveryExample(t *testing.T) {
	whole, part := printedSchema(t, false), printedSchema(t, true)
	check := func(schema *jsonschema.Schema, name, text string) {
		if err := schema.Validate(parseTOML(t, text)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	files := []string{"internal/config/testdata/whole.toml", "internal/config/testdata/whole.txt", "internal/config/testdata/defaults.txt"}
	for _, name := range append(projectFiles(t, ".toml"), files...) {
		// A file with "{{" is a template.
		if text := projectFile(t, name); strings.Contains(text, "dataDir") && !strings.Contains(text, "{{") {
			check(whole, name, text)
		}
	}
	for _, kind := range kinds.All() {
		check(whole, "config example "+kind.Name, kind.Example)
	}
	for _, page := range markdownPages(t) {
		for _, block := range page.blocks {
			if block.language == "toml" && strings.Contains(block.text, "dataDir") {
				check(whole, page.path, block.text)
			} else if block.language == "toml" {
				check(part, page.path, block.text)
			}
		}
	}
	check(part, "references", `node = { memory = "${env:M}", insecure = "${env:I}", logLevel = "${file:l}" }
receiver = { maxRate = "${env:R}", maxBytesRate = 0, kafka.brokers = "${env:B}", kafka.startFrom = "2026-03-01T12:00:00Z" }
sinks.a.file = { format = "parquet", compression = "snappy" }`)
}

func TestDocsSchemaRefusesMistakes(t *testing.T) {
	whole, part := printedSchema(t, false), printedSchema(t, true)
	for _, text := range []string{
		`node.datadir = "d"`, `node.logLevel = "loud"`, `node.memory = "1 gallon"`, `batch.interval = 5`, `receiver.maxRate = "many"`,
		`sinks.a.file.compression = "rar"`, `sinks.a.mapping.columns = [{ nmae = "a" }]`, `receivers.a.kafka.topics = "clicks"`,
	} {
		if part.Validate(parseTOML(t, text)) == nil {
			t.Errorf("it takes %s", text)
		}
	}
	if whole.Validate(parseTOML(t, "[sinks.a.file]")) == nil {
		t.Error("it takes a file sink without dir")
	}
	// The schema agrees with the program on each wrong key and type that the program has a test
	// for.
	names, _ := filepath.Glob(projectRoot + "/internal/config/testdata/*.bad.txt")
	mistake, tried := regexp.MustCompile(`unknown key|: wants (a string|a list|a table|a whole number|true or false), not`), 0
	for _, name := range names {
		name = strings.TrimPrefix(name, projectRoot+"/")
		if mistake.MatchString(projectFile(t, name)) {
			if tried++; part.Validate(parseTOML(t, projectFile(t, strings.TrimSuffix(name, "txt")+"toml"))) == nil {
				t.Errorf("it takes the file of %s", name)
			}
		}
	}
	if tried < 5 {
		t.Errorf("only %d files were tried", tried)
	}
	for _, text := range strings.Split("0,5,5s,1.5h,.5s,1h30m,7d,1.5d,-1s,1µs,,s,64MiB,64 MiB,64mib,1.5GiB,1kB,1KB,1kiB,7B,B", ",") {
		_, noDuration := setting.ParseDuration(text)
		_, noSize := setting.ParseSize(text)
		if regexp.MustCompile(durationPattern).MatchString(text) != (noDuration == nil) || regexp.MustCompile(sizePattern).MatchString(text) != (noSize == nil) {
			t.Errorf("the patterns and the program disagree on %q", text)
		}
	}
}
