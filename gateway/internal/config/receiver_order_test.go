package config

import (
	"fmt"
	"strings"
	"testing"

	"forebay/sinks/kinds"
)

func TestUnorderedPostsThatFeedAnUpsert(t *testing.T) {
	const text = `node = { id = "a", dataDir = "/data" }
cluster = { lanes = 0, peers = { a = "127.0.0.1:7001", b = "127.0.0.1:7002", c = "127.0.0.1:7003" } }
receivers.web.http = { listen = "127.0.0.1:8421", order = "none" }
receivers.other.http = { listen = "127.0.0.1:8422", order = "key" }
[sinks.all.stdout]
[sinks.rows]
receivers = ["web"]
mapping.columns = [{ name = "id", value = "key" }, { name = "v", value = "int(value)" }]
sqlite = { path = "/out/rows.db", shared = true, table = "t", mode = "upsert", key = ["id"] }
`
	for _, c := range []struct {
		old, fresh string
		warns      bool
	}{
		{`, order = "none"`, "", true},
		{`"none"`, `"key"`, false},
		{"lanes = 0", "lanes = 1", false},
		{"cluster =", "#", false},
		{`["web"]`, `["other"]`, false},
		{`"upsert", key = ["id"]`, `"insert"`, false},
		{`"upsert"`, `"upsert", version = "v"`, false},
	} {
		f, err := Parse("forebay.toml", []byte(strings.Replace(text, c.old, c.fresh, 1)), BuiltIn(kinds.All()...))
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(f.Warnings()); strings.Contains(got, `set order = "key"`) != c.warns {
			t.Errorf("with %q for %q, the warnings are %s", c.fresh, c.old, got)
		}
	}
}
