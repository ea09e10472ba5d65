package e2e_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/pelletier/go-toml/v2"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/kinds"
	"forebay/sinks/registry/registrytest"
	"forebay/sinks/sinktest"
)

// sparseValue gives folders of NULL, on which pandas fails by default.
const sparseValue = `{"id":2}`

// fullValue has the fields that the manual's examples name.
const fullValue = `{"id":1,"shop":7,"at":1772332200,"price":19.99,"tags":["a"],` +
	`"items":[{"sku":"x","price":1.5}],"labels":{"k":"v"}}`

// jsonSchema and connectSchema describe those fields, for the examples that follow a schema.
const (
	jsonSchema    = `{"type":"object","properties":{"id":{"type":"integer"},"tags":{"type":"array","items":{"type":"string"}}}}`
	connectSchema = `{"type":"struct","fields":[{"field":"id","type":"int64"},{"field":"shop","type":"int32"},
		{"field":"at","type":"int64","name":"org.apache.kafka.connect.data.Timestamp"},{"field":"price","type":"double"},
		{"field":"tags","type":"array","items":{"type":"string"}},
		{"field":"items","type":"array","items":{"type":"struct","fields":[{"field":"sku","type":"string"},{"field":"price","type":"double"}]}},
		{"field":"labels","type":"map","keys":{"type":"string"},"values":{"type":"string"}}]}`
)

// readFolders runs each line of its first argument on each folder, and counts the rows.
const readFolders = `import sys, duckdb, pandas, polars, pyarrow.dataset, pyspark.sql
duckdb.sql("set autoinstall_known_extensions = false")
spark = pyspark.sql.SparkSession.builder.master("local[1]").config("spark.ui.enabled", False).getOrCreate()
for folder in sys.argv[2:]:
    print("rows:", [len(eval(line)) for line in sys.argv[1].splitlines()])`

func TestLakeReadersReadEachExample(t *testing.T) {
	testserver.Needed(t, "pandas, Polars, DuckDB and Spark")
	examples := fencedBlocks(t, "toml", "README.md", "docs/*.md", "docs/*/*.md", "docs/*/*/*.md")
	for _, kind := range kinds.All() {
		examples = append(examples, kind.Example)
	}
	var folders []string
	for _, example := range examples {
		if strings.Contains(example, `= "parquet"`) {
			folders = append(folders, writeExample(t, example, fullValue, sparseValue)...)
		}
	}
	out := runReaders(t, append([]string{"-c", readFolders, fencedBlocks(t, "python", "docs/formats.md")[0]}, folders...)...)
	if len(folders) < 8 || strings.Count(out, "rows: [2, 2, 2, 2]") != len(folders) {
		t.Errorf("reading %d folders:\n%s", len(folders), out)
	}
}

func TestLakeFiltersOfReadersLoseNoRow(t *testing.T) {
	testserver.Needed(t, "pyarrow, Polars, DuckDB and Spark")
	script, err := filepath.Abs("testdata/lake_filters.py")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(runReaders(t, script)), "\n")
	runReaders(t, script, writeExample(t, lines[0], lines[1:]...)[0])
}

// runReaders runs Python with the packages of .ci/install-readers, and returns its stdout.
func runReaders(t *testing.T, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), testserver.Python(t), args...)
	cmd.Env = append(os.Environ(), "PYTHONPATH="+testserver.Installed("readers"), "SPARK_LOCAL_IP=127.0.0.1", "PYSPARK_PYTHON="+cmd.Path,
		"JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1")
	cmd.Dir, cmd.Stderr = t.TempDir(), &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v\n%s%s", err, out, &stderr)
	}
	return string(out)
}

func fencedBlocks(t *testing.T, language string, patterns ...string) (blocks []string) {
	t.Helper()
	fenced := regexp.MustCompile("(?s)```" + language + "\n(.*?)```")
	for _, pattern := range patterns {
		pages, _ := filepath.Glob(filepath.Join(manualRoot(), pattern))
		for _, page := range pages {
			text, err := os.ReadFile(page)
			if err != nil {
				t.Fatal(err)
			}
			for _, found := range fenced.FindAllStringSubmatch(string(text), -1) {
				blocks = append(blocks, found[1])
			}
		}
	}
	return blocks
}

// writeExample delivers some values by each Parquet sink of an example. A directory stands in for
// a store, because both get the same files.
func writeExample(t *testing.T, example string, values ...string) (folders []string) {
	t.Helper()
	type table = map[string]any
	var file struct{ Sinks map[string]table }
	if err := toml.Unmarshal([]byte(example), &file); err != nil {
		t.Fatal(err)
	}
	var registry registrytest.Registry
	schemaID, server := registry.Add("clicks-value", registrytest.Schema{Type: "JSON", Text: jsonSchema}), httptest.NewServer(&registry)
	defer server.Close()
	common := []string{"format", "compression", "encoding", "path", "timeZone", "timeColumn", "types"}
	for _, sink := range file.Sinks {
		for kind, value := range sink {
			keys, _ := value.(table)
			if keys["format"] != "parquet" {
				continue
			}
			if kind != "file" {
				maps.DeleteFunc(keys, func(key string, _ any) bool { return !slices.Contains(common, key) })
				keys["hideState"] = true
			}
			folders = append(folders, t.TempDir())
			keys["dir"] = folders[len(folders)-1]
			text, err := toml.Marshal(table{
				"node":       table{"dataDir": t.TempDir()},
				"receiver":   table{"kafka": table{"brokers": []string{"127.0.0.1:1"}, "topics": []string{"clicks"}, "group": "g"}},
				"registries": table{"main": table{"urls": []string{server.URL}}},
				"sinks":      table{"lake": table{"file": keys, "mapping": sink["mapping"]}},
			})
			mapping, _ := sink["mapping"].(table)
			encoded := slices.Clone(values)
			for i, value := range values {
				switch {
				case mapping["fields"] == sinks.FieldsRegistry:
					encoded[i] = string(registrytest.Frame(schemaID, []byte(value)...))
				case mapping["unwrap"] == "connect":
					encoded[i] = `{"schema":` + connectSchema + `,"payload":` + value + `}`
				}
			}
			if err = cmp.Or(err, deliverValues(t.Context(), text, encoded)); err != nil {
				t.Fatalf("%v\n%s", err, example)
			}
		}
	}
	return folders
}

func deliverValues(ctx context.Context, text []byte, values []string) error {
	f, err := config.Parse("example.toml", text, config.BuiltIn(kinds.All()...))
	if err != nil {
		return err
	}
	sink, err := sinkbuild.Quiet(f, "lake")
	if err != nil {
		return err
	}
	defer func() { _ = sink.Close() }()
	var records []sinks.Record
	for i := range int64(len(values)) {
		records = append(records, sinks.Record{Topic: "clicks", Offset: i, Timestamp: i << 40, Value: []byte(values[i])})
	}
	b := sinktest.NewBatch(1, 1, records)
	if err := sink.Open(ctx, sinks.Identity{Gateway: b.Gateway, LogID: b.LogID, Sink: "lake", Node: "n1", Term: 1, Next: b.ID}); err != nil {
		return err
	}
	return sink.Deliver(ctx, b, func(_ context.Context, refused []sinks.Refusal) error {
		if len(refused) > 0 {
			return fmt.Errorf("refused: %v", refused)
		}
		return nil
	})
}
