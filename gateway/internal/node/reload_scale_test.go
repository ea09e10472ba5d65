package node

import (
	"fmt"
	"strings"
	"testing"

	"forebay/gateway/internal/cluster/reload"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/setup/validate"
)

// connectorShapes has the tables of one connector. %[1]d is its number.
var connectorShapes = map[string]string{
	"imported": `[receivers.c%[1]d.kafka]
brokers = ["127.0.0.1:1"]
topics = ["t%[1]d"]
group = "g%[1]d"
[sinks.c%[1]d]
receivers = ["c%[1]d"]
topics = ["t%[1]d"]
mapping = { unwrap = "connect", when = "value != nil" }
sqlite = { path = "t%[1]d.db", table = "t%[1]d", create = true }
`,
	"patterns": `[receivers.c%[1]d.kafka]
brokers = ["127.0.0.1:1"]
topicsPattern = "t%[1]d-.*"
group = "g%[1]d"
[sinks.c%[1]d]
topics = ["t%[1]d-a"]
sqlite = { path = "all.db", table = "{topic}", create = true }
`,
	"unrouted": `[receivers.c%[1]d.kafka]
brokers = ["127.0.0.1:1"]
topics = ["t%[1]d"]
group = "g%[1]d"
[sinks.c%[1]d.kafka]
brokers = ["127.0.0.1:1"]
topic = "out%[1]d"
`,
}

// checkConnectors returns the checks that validate, a start and a reload make of a file.
func checkConnectors(tb testing.TB, shape string, connectors int) func() {
	var text strings.Builder
	fmt.Fprintf(&text, "node.dataDir = %q\n", tb.TempDir())
	for i := range connectors {
		fmt.Fprintf(&text, connectorShapes[shape], i)
	}
	return func() {
		f, err := validate.Check(config.Parse("f.toml", []byte(text.String()), builtInKinds()))
		if err == nil {
			err = validate.Places(tb.Context(), f)
		}
		if err != nil {
			tb.Fatal(err)
		}
		validate.Warnings(tb.Context(), f)
		validate.Change{Now: f, Next: f}.UnlistedTopics()
		s := reload.NewSnapshot(f)
		reload.Compare(s, s)
		for name := range f.Sinks {
			s.KindFingerprint(name)
		}
	}
}

// Allocations are the measure of work here, so the test must not run in parallel with others.
func TestCheckingAFileIsLinearInItsConnectors(t *testing.T) {
	t.Chdir(t.TempDir())
	for shape := range connectorShapes {
		few, many := testing.AllocsPerRun(1, checkConnectors(t, shape, 10)), testing.AllocsPerRun(1, checkConnectors(t, shape, 50))
		if many > 5.5*few {
			t.Errorf("%s: 10 connectors need %.0f allocations, and 50 need %.0f", shape, few, many)
		}
	}
}

func BenchmarkCheckingAFile(b *testing.B) {
	b.Chdir(b.TempDir())
	for shape := range connectorShapes {
		for _, connectors := range []int{100, 300, 900} {
			b.Run(fmt.Sprint(shape, "/", connectors), func(b *testing.B) {
				check := checkConnectors(b, shape, connectors)
				for b.Loop() {
					check()
				}
			})
		}
	}
}
