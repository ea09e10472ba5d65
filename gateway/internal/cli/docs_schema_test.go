package cli

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/pelletier/go-toml/v2"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"forebay/sinks/kinds"
)

// object is a JSON object.
type object = map[string]any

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
	files := []string{"gateway/internal/config/testdata/whole.toml", "gateway/internal/config/testdata/whole.txt", "gateway/internal/config/testdata/defaults.txt"}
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
	names, _ := filepath.Glob(projectRoot + "/gateway/internal/config/testdata/*.bad.txt")
	mistake, tried := regexp.MustCompile(`unknown key|: expected (a string|a list|a table|a whole number|true or false), but found`), 0
	for _, name := range names {
		name = strings.TrimPrefix(name, projectRoot+"/")
		if mistake.MatchString(projectFile(t, name)) {
			tried++
			if part.Validate(parseTOML(t, projectFile(t, strings.TrimSuffix(name, "txt")+"toml"))) == nil {
				t.Errorf("it takes the file of %s", name)
			}
		}
	}
	if tried < 5 {
		t.Errorf("only %d files were tried", tried)
	}
}

func TestDocsSchemaTakesBothSpellings(t *testing.T) {
	const registry = "[registries.r]\nurls = ['http://a']\noauth.tokenURL = 'http://b'\noauth.clientSecret = 's'\n"
	const kafka = "[receiver.kafka]\nbrokers = ['h:1']\ntopics = ['t']\n"
	schema := printedSchema(t, false)
	for text, valid := range map[string]bool{
		registry + "oauth.clientID = 'c'":     true,
		registry + "oauth.clientId = 'c'":     true,
		registry:                              false,
		kafka + "offsetOutOfRange = 'newest'": true,
		kafka + "startFrom = '2026-03-01'":    true,
	} {
		if err := schema.Validate(parseTOML(t, text)); (err == nil) != valid {
			t.Errorf("%s gives %v", text, err)
		}
	}
}
