package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/gateway/internal/setup/validate"
	"forebay/sinks/kinds"
)

func TestEachKindsExampleCanBePasted(t *testing.T) {
	const before = `[node]
dataDir = "data"
[receiver.kafka]
brokers = ["127.0.0.1:1"]
topics = ["clicks"]
`
	for _, kind := range kinds.All() {
		var out, stderr strings.Builder
		p := &program{out: &out, err: &stderr}
		if code := p.run(t.Context(), []string{"config", "example", kind.Name}); code != exitOK {
			t.Fatalf("%s: exit code %d: %s", kind.Name, code, &stderr)
		}
		path := filepath.Join(t.TempDir(), "forebay.toml")
		if err := os.WriteFile(path, []byte(before+out.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		f, err := validate.Load(path, builtInKinds())
		if err != nil {
			t.Errorf("%s: %v", kind.Name, err)
			continue
		}
		for name, sink := range f.Sinks {
			if sink.Kind() != kind.Name {
				t.Errorf("the example of %s has the %s sink %s", kind.Name, sink.Kind(), name)
			}
		}
		for _, alias := range kind.Aliases {
			if _, found := kinds.Find(alias); !found {
				t.Errorf("%s is not found as %s", kind.Name, alias)
			}
		}
	}
}
