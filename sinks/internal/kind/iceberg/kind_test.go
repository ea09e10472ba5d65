package iceberg

import (
	"fmt"
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/state"
)

func TestIcebergSettings(t *testing.T) {
	for want, change := range map[string]func(*Settings){
		"table: expected a namespace":                             func(s *Settings) { s.Table = "events" },
		"table: an opening {":                                     func(s *Settings) { s.Table = "db.{topic" },
		"table: expected a namespace and":                         func(s *Settings) { s.Table = "{source.table}" },
		"ledger: requires a placeholder":                          func(s *Settings) { s.Ledger = "db.ledger" },
		"ledger: must be a single table":                          func(s *Settings) { s.Table, s.Ledger = "db.{topic}", "db.{topic}" },
		"location: expected the table's full":                     func(s *Settings) { s.Location = "lake/events" },
		`properties: "format-version" is set by the sink`:         func(s *Settings) { s.Properties = map[string]string{"format-version": "3"} },
		`properties: "` + state.OwnerKey + `" is set by the sink`: func(s *Settings) { s.Properties = map[string]string{state.OwnerKey: ""} },
		"warnSnapshots: ":                                         func(s *Settings) { s.WarnSnapshots = 0 },
	} {
		s := defaults()
		s.Catalog, s.Table = "http://127.0.0.1:8181", "db.events"
		change(s)
		var got []string
		s.Validate(sinks.Setup{}, func(key, text string, args ...any) { got = append(got, key+": "+fmt.Sprintf(text, args...)) })
		if len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
