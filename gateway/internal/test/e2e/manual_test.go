package e2e_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pelletier/go-toml/v2"

	"forebay/internal/base/certs"
	"forebay/internal/test/releaselist"
	"forebay/sinks"
	"forebay/sinks/kinds"
)

// manualRoot is the directory whose manual and samples the tests follow.
func manualRoot() string { return cmp.Or(os.Getenv("FOREBAY_MANUAL"), "../../../..") }

// documented returns a page or a sample, such as "docs/quickstart.md".
func documented(t *testing.T, name string) string {
	t.Helper()
	return read(t, filepath.Join(manualRoot(), name))
}

// This version must load each example that the last release loads, and agree on every setting that
// the release shows, including the defaults. Neither program connects to anything.
func TestExamplesOfTheLastReleaseKeepTheirSettings(t *testing.T) {
	if os.Getenv("FOREBAY_MANUAL") == "" {
		t.Skip("skipped: requires the sources of the last release; run it with `make last-manual`")
	}
	old := releaselist.Last().Program(t)
	examples := fencedBlocks(t, "toml", "README.md", "docs/*.md", "docs/*/*.md", "docs/*/*/*.md")
	if len(examples) == 0 {
		t.Fatal("the manual has no examples")
	}
	for _, kind := range kinds.All() {
		if example, err := exec.CommandContext(t.Context(), old, "config", "example", kind.Name).Output(); err == nil {
			examples = append(examples, string(example))
		}
	}
	examples = append(examples, documented(t, "ops/forebay.toml")) // the runbook's tests run ops/cluster.toml
	file, compared := filepath.Join(t.TempDir(), "forebay.toml"), 0
	must(t, certs.Make(filepath.Dir(file), []string{"n1", "client"}, time.Hour))
	for _, example := range examples {
		write(t, file, completeExample(t, example))
		before, err := shownSettings(t.Context(), old, file)
		if err != nil {
			t.Logf("not compared, because the release needs more context, such as a keytab: %v", err)
			continue
		}
		compared++
		after, err := shownSettings(t.Context(), program(t), file)
		if err != nil {
			t.Errorf("%v\nin this example:\n%s", err, example)
		} else if changed := changedSettings(before, after); len(changed) > 0 {
			t.Errorf("%s\nin this example:\n%s", lines(changed), example)
		}
	}
	t.Logf("compared %d of %d examples", compared, len(examples))
	if compared < len(examples)*9/10 {
		t.Error("too few examples were compared: extend completeExample")
	}
}

// tomlTable is a table whose keys differ between releases.
type tomlTable = map[string]any

// exampleContext has what most examples leave out.
const exampleContext = `
node.dataDir         = "/data/log"
receiver.kafka       = { brokers = ["127.0.0.1:1"], topicsPattern = ".*" }
registries.main.urls = ["http://127.0.0.1:1"]
sinks.context.sqlite = { path = "/srv/context.db", table = "t" }
`

// completeExample turns a fragment into a configuration, and replaces its references with a value.
func completeExample(t *testing.T, example string) string {
	t.Helper()
	n := 0
	example = regexp.MustCompile(`\$\{(env|file):[^}]+\}`).ReplaceAllStringFunc(example, func(string) string {
		n++
		return fmt.Sprintf("secret%026d", n)
	})
	var file tomlTable
	must(t, toml.Unmarshal([]byte(example), &file))
	var missing tomlTable
	must(t, toml.Unmarshal([]byte(exampleContext), &missing))
	if tableAt(file, "receiver", "kafka")["topics"] != nil {
		delete(tableAt(missing, "receiver", "kafka"), "topicsPattern")
	}
	isKind := func(key string) bool {
		return slices.ContainsFunc(kinds.All(), func(kind sinks.Kind) bool { return kind.Name == key })
	}
	for name := range tableAt(file, "sinks") {
		if sink := tableAt(file, "sinks", name); !slices.ContainsFunc(slices.Collect(maps.Keys(sink)), isKind) {
			sink["sqlite"] = tomlTable{"path": "/srv/example.db", "table": name}
		}
	}
	addMissing(file, missing)
	text, err := toml.Marshal(file)
	must(t, err)
	return string(text)
}

// tableAt returns nil if there is no table at the path.
func tableAt(table tomlTable, path ...string) tomlTable {
	for _, key := range path {
		table, _ = table[key].(tomlTable)
	}
	return table
}

func addMissing(to, from tomlTable) {
	for key, value := range from {
		if to[key] == nil {
			to[key] = value
		} else if inner := tableAt(to, key); inner != nil {
			addMissing(inner, tableAt(from, key))
		}
	}
}

func shownSettings(ctx context.Context, program, file string) (shown tomlTable, _ error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, program, "config", "show", "-c", file)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, &stderr)
	}
	err = toml.Unmarshal(out, &shown)
	return shown, err
}

// changedSettings ignores the keys that only after has.
func changedSettings(before, after tomlTable) (changed []string) {
	for key, value := range before {
		if inner := tableAt(before, key); inner != nil {
			for _, change := range changedSettings(inner, tableAt(after, key)) {
				changed = append(changed, key+"."+change)
			}
		} else if !reflect.DeepEqual(value, after[key]) {
			changed = append(changed, fmt.Sprintf("%s has changed from %v to %v", key, value, after[key]))
		}
	}
	return changed
}
