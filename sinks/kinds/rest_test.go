package kinds

import (
	"slices"
	"strings"
	"testing"

	"forebay/sinks"
)

// The kinds that write files have the format jsonl by default.
func TestOnlyKindsWithColumnsTakeRest(t *testing.T) {
	tables := []string{"sqlite", "postgres", "mysql", "iceberg", "clickhouse"}
	for _, kind := range All() {
		refuses := false
		kind.Defaults().Validate(sinks.Setup{Mapping: sinks.Mapping{Fields: "json", Rest: "_rest"}}, func(_, text string, _ ...any) {
			refuses = refuses || strings.Contains(text, "mapping.rest")
		})
		if refuses == slices.Contains(tables, kind.Name) {
			t.Errorf("%s refuses rest: %v", kind.Name, refuses)
		}
	}
}
