package cli

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/sinks"
	"forebay/sinks/kinds"
)

// The table of kinds says what the sink of each kind's example can do.
func TestDocsSayWhatEachKindSupports(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/sinks.md")
	if err != nil {
		t.Fatal(err)
	}
	const head = "node.dataDir = \"/var/lib/forebay\"\nreceiver.kafka = { brokers = [\"localhost:1\"], topics = [\"t\"] }\n"
	for _, kind := range kinds.All() {
		f, err := config.Parse("forebay.toml", []byte(head+kind.Example), builtInKinds())
		if err != nil {
			t.Fatalf("%s: %v", kind.Name, err)
		}
		sink, err := sinkbuild.Quiet(f, slices.Sorted(maps.Keys(f.Sinks))[0])
		if err != nil {
			t.Fatalf("%s: %v", kind.Name, err)
		}
		want := "| " + strings.ReplaceAll(kind.Guarantee.String(), "-", " ") + " |"
		for _, supports := range []bool{
			sink.Rewindable(kind.Guarantee == sinks.ExactlyOnce), sink.Ownership.Adoptable != nil, sink.ReadBack.Rows != nil, kind.TypedRows, sink.Delivery.Overlaps,
		} {
			want += map[bool]string{true: " yes |", false: " no |"}[supports]
		}
		row := regexp.MustCompile(`(?m)^\| \[.` + kind.Name + `.\].*$`).Find(page)
		if !strings.HasSuffix(string(row), want) {
			t.Errorf("the row of %s must end with %s", kind.Name, want)
		}
	}
}
