package e2e_test

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	rt "forebay/sinks/registry/registrytest"
)

// avroSinks has the mapping and the further keys of each file sink. testdata/avro_files.py knows them.
var avroSinks = map[string][2]string{
	"none":    {`fields = "registry"`, ""},
	"deflate": {`fields = "registry"`, `compression = "deflate"`},
	"snappy":  {`fields = "registry"`, `compression = "snappy"`},
	"zstd":    {`fields = "registry"`, `compression = "zstd"`},
	"flat":    {"fields = 'registry'\nflatten = '.'", ""},
	"hidden": {`fields = "registry"
exclude = ["checksum", "visits.pin"]
mask    = { "home.pin" = "*" }
hash    = ["token"]
hashKey = "0123456789abcdef0123456789abcdef"
rename  = { "visits.city" = "town" }
columns = [{ name = "at" }, { name = "_offset" }]`, "addColumns = true\npath = 'dt={day}'\ntimeColumn = 'at'"},
	"columns": {
		`fields = "registry"
columns = [
  { name = "id", type = "int32" }, { name = "price", type = "decimal(20,3)" }, { name = "at", type = "timestamp" },
  { name = "day", type = "date" }, { name = "visits" }, { name = "labels" },
]`, `types = { visits = "ARRAY<STRUCT<city: STRING, pin: INT>>", labels = "MAP<STRING, DOUBLE>" }`,
	},
	"records": {`when = "true"`, ""},
}

// fastavro encodes the records, and judges the files. The two versions of the schema take turns.
func TestLakeReadersReadAvroFiles(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	script, err := filepath.Abs("testdata/avro_files.py")
	must(t, err)
	var drawn struct{ Schemas, Payloads []string }
	must(t, json.Unmarshal([]byte(runReaders(t, script)), &drawn))
	var registry rt.Registry
	server, dir, topic := httptest.NewServer(&registry), t.TempDir(), b.topic("t", 1)
	t.Cleanup(server.Close)
	for _, schema := range drawn.Schemas {
		registry.Add("orders", rt.Schema{Text: schema})
	}
	var records []*kgo.Record
	for i, text := range drawn.Payloads {
		payload, err := hex.DecodeString(text)
		must(t, err)
		records = append(records, &kgo.Record{Topic: topic, Value: rt.Frame(1+i%2, payload...)})
	}
	must(t, b.client.ProduceSync(t.Context(), records...).FirstErr())

	s := b.settings(topic)
	s.sinks = strings.NewReplacer(`"parquet"`, `"avro"`, "concurrency = 3", shortRuns+"\nmapping.fields = 'registry'").Replace(s3Store(t).sinks)
	s.sinks += fmt.Sprintf("[registries.main]\nurls = [%q]\n", server.URL)
	for name, keys := range avroSinks {
		s.sinks += fmt.Sprintf("[sinks.%[1]s.mapping]\n%[2]s\n[sinks.%[1]s.file]\n%[3]s\n", name, keys[0], keys[1]) +
			fmt.Sprintf("dir = %q\nformat = 'avro'\nhideState = true\nshared = true\n", filepath.Join(dir, name))
	}
	g := newNode(t, s)
	g.up()
	g.awaitDeliveryOf(b.ends(topic))
	for _, name := range []string{"s3", "zstd", "hidden", "columns", "records"} {
		g.audits(name, "equal")
	}
	runReaders(t, script, dir, fencedBlocks(t, "python", "docs/formats.md")[1])
}
