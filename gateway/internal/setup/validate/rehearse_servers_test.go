package validate_test

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"forebay/internal/test/testserver"
)

func TestRehearsalInOpenSearch(t *testing.T) {
	t.Parallel()
	server := testserver.OpenSearch(t)
	sink := func(index, more string) string {
		return fmt.Sprintf("mapping = { fields = \"json\", columns = [{ name = \"meta.id\", value = \"key\" }] }\nopensearch = { url = \"http://%s\", index = %q%s }", server.Addr, index, more)
	}
	const byKey = `, key = ["meta.id"], deleteOnNil = true`
	p := newPredecessor(t)
	p.consumed(`a|{"click":1,"price":20.5}`, `a|{"click":2,"price":20}`, `b|{"click":3}`, `b|`, `c|{"click":4}`)
	p.finds(sink("keyed", byKey), "the destination has no data yet")

	server.Call(t, "PUT", "/keyed", `{"settings":{"refresh_interval":-1}}`)
	server.Call(t, "PUT", "/keyed/_doc/a", `{"price":20,"click":2}`)
	server.Call(t, "PUT", "/keyed/_doc/c", `{"click":4}`)
	p.finds(sink("keyed", byKey), same(3))
	server.Call(t, "PUT", "/keyed/_doc/a", `{"price":20.0,"click":2}`)
	server.Call(t, "PUT", "/keyed/_doc/c", `{"click":4,"score":9}`)
	p.finds(sink("keyed", byKey), differs(2), "has 20.0, but the sink would write 20", "has 9, but the sink would write nothing")
	p.finds(sink("keyed", byKey+`, absent = "keep"`), differs(1), "has 20.0")

	for _, document := range []string{`{"click":1,"price":20.5}`, `{"click":2,"price":20}`, `{"click":3}`, `{"click":4}`} {
		server.Call(t, "POST", "/generated/_doc?refresh=true", document)
	}
	p.finds(sink("generated", byKey), differs(2), `"generated" has nothing under the key that the sink would use for 2 records`)
	p.finds("refused = \"park\"\n"+sink("generated", byKey), differs(2), "has nothing under the key")
	p.finds(fmt.Sprintf("mapping = { fields = \"json\", when = \"value != nil\" }\nopensearch = { url = \"http://%s\", index = \"generated\" }", server.Addr), same(4))
	byOffset := strings.Replace(sink("generated", `, key = ["meta.id"]`), `"key" }]`, `"string(offset)" }], when = "value != nil"`, 1)
	p.finds(byOffset, same(4))
}

// icebergWriter appends each row of a JSON list to a table in one commit, and creates the table if necessary.
const icebergWriter = `import json, sys, pyarrow as pa
from pyiceberg.catalog.rest import RestCatalog
catalog = RestCatalog("c", uri=sys.argv[1])
catalog.create_namespace_if_not_exists("db")
schema = pa.schema([pa.field("id", pa.int64(), False), ("name", pa.string()), ("sizes", pa.map_(pa.string(), pa.int64()))])
for name, rows, summary in json.loads(sys.argv[2]):
    table = catalog.create_table_if_not_exists("db." + name, schema)
    table.append(pa.Table.from_pylist(rows, schema), snapshot_properties=summary)
`

func TestRehearsalInIceberg(t *testing.T) {
	t.Parallel()
	catalog := "http://" + testserver.Iceberg(t, testserver.Options{}).Addr
	p := newPredecessor(t)
	p.consumed(`{"id":1,"name":"Ann","sizes":{"x":1,"y":2}}`, `{"id":2,"name":"Bo"}`, `{"id":3,"name":"Cy"}`, `{"id":2,"name":"Bob"}`, `{"id":4,"name":"Di"}`)
	commits := fmt.Sprintf(`[
  ["behind", [{"id": 1, "name": "Ann", "sizes": {"y": 2, "x": 1}}], {}], ["behind", [{"id": 2, "name": "Bo"}, {"id": 3, "name": "Cy"}], {}],
  ["other", [{"id": 1, "name": "ANN", "sizes": {"y": 2, "x": 1}}, {"id": 3, "name": "CY"}], {"kafka.connect.valid-through-ts": %q}]
]`, time.Now().UTC().Format(time.RFC3339))
	writer := exec.CommandContext(t.Context(), testserver.Python(t), "-c", icebergWriter, catalog, commits)
	writer.Env = append(os.Environ(), "PYTHONPATH="+testserver.Installed("readers"))
	if out, err := writer.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	sink := func(table, more string) string {
		return fmt.Sprintf("mapping.fields = \"json\"\niceberg = { catalog = %q, table = %q%s }\n", catalog, table, more)
	}
	const byKey = `, mode = "upsert", key = ["id"]`
	p.finds(sink("db.missing", ""), "the destination has no data yet")
	p.finds(sink("db.behind", ""), same(3)+"; left out 2 records (they could not be paired")
	p.finds(sink(`db.{json(value).id > 0 ? "behind" : "none"}`, ""), same(3))
	p.finds(sink("db.behind", byKey), "left out 2 records (they seem to differ, but the connector may not have committed them")
	p.finds(sink("db.other", ", addColumns = true")+`mapping.columns = [{ name = "added", value = "1" }]`, differs(1),
		`the destination has "ANN", but the sink would write "Ann"`, `column "added" of "db.other" differs`)
	p.finds(sink("db.other", byKey), differs(4), `the destination has "CY", but the sink would write "Cy"`, "has nothing under the key that the sink would use for 2 records")

	// The sink would add _op and _offset for change events, which is no difference.
	events := newPredecessor(t)
	events.consumed(numbered(`{"before":null,"after":{"id":%[1]d,"name":"Cy"},"source":{"table":"users"},"op":"c"}`, 2, 3)...)
	events.finds(strings.Replace(sink("db.behind", ", addColumns = true"), `fields = "json"`, `unwrap = "debezium"`, 1), differs(1), `has "Bo", but the sink would write "Cy"`)
}
