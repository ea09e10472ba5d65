package cli

import (
	"fmt"
	"strings"
	"testing"
)

func TestValidateWarnsOfAWhenThatLosesDeletes(t *testing.T) {
	e := newExtended(t)
	const upsert, fields = `mode = "upsert", key = ["id"], deleteOnNil = true`, `fields = "json"`
	text := ""
	for name, sink := range map[string]struct{ mapping, table string }{
		"sqlite":     {fields, fmt.Sprintf(`path = %q, table = "t", %s`, t.TempDir()+"/out.db", upsert)},
		"iceberg":    {fields, `catalog = "http://127.0.0.1:1", table = "a.t", ` + upsert},
		"opensearch": {fields, `url = "http://127.0.0.1:1", index = "t", key = ["id"], deleteOnNil = true`},
		"http":       {fields, `url = "http://127.0.0.1:1/a", deleteURL = "http://127.0.0.1:1/a/{key}", deleteOnNil = true`},
		"clickhouse": {`unwrap = "debezium-flat"`, `url = "http://127.0.0.1:1", table = "t"`},
	} {
		text += fmt.Sprintf("[sinks.%s]\nmapping = { when = 'value != nil', %s }\n%[1]s = { %[3]s }\n", name, sink.mapping, sink.table)
	}
	e.configure(text)
	if said := e.says("validate -c FILE", exitOK, "is valid"); strings.Count(said, "filters out tombstones") != 5 {
		t.Errorf("want a warning for each sink:\n%s", said)
	}
}
