package e2e_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/internal/test/icebergrows"
	"forebay/internal/test/testserver"
)

const repairedSink = `
[sinks.lake]
refused = "park"
gather  = { time = "200ms" }
mapping = { fields = "json", columns = [
  { name = "id", type = "int", value = %q }, { name = "n", type = "int", value = %q },
  { name = "p", value = "partition" }, { name = "o", value = "offset" },
] }
iceberg = { catalog = %q, table = %q, mode = "upsert", key = ["id"], absent = "reset", deleteOnNil = true%s }
`

// A rewind or a backfill of an upsert ends with the right rows, or is refused.
func TestLakeUpsertsAreRepaired(t *testing.T) {
	sharedKafka(t)
	catalog := "http://" + testserver.Iceberg(t, testserver.Options{}).Addr
	t.Run("table", func(t *testing.T) { repairUpserts(t, catalog, "") })
	t.Run("pattern", func(t *testing.T) { repairUpserts(t, catalog, "_{partition}") })
	t.Run("partitions", func(t *testing.T) {
		r := newLakeRepair(t, catalog, "", "")
		r.start(lakeID, lakeN)
		r.send(1, "1=1")
		r.send(0, "1=2")
		r.says("sinks backfill lake --from oldest", 1, "several partitions")
		r.has("1=2")
	})
}

// lakeID and lakeN are the right expressions of the two columns.
const lakeID, lakeN = "int(string(key))", "json(value).n"

// repairUpserts uses only partition 0. suffix ends the setting table.
func repairUpserts(t *testing.T, catalog, suffix string) {
	const (
		id, n    = lakeID, lakeN
		rewind   = "sinks rewind lake --to oldest"
		backfill = "sinks backfill lake --from oldest"
	)
	t.Run("value", func(t *testing.T) {
		r := newLakeRepair(t, catalog, suffix, "")
		r.start(id, n+" * 10")
		r.send(0, "1=1", "2=2", "1=", "1=3", "3=4", "3=")
		r.remap(id, n)
		r.says("audit -c "+r.g.path("forebay.toml"), 1, "--apply")
		r.says(rewind+" --apply", 0, "forebay audit")
		r.has("1=3", "2=2")
		r.remap(id, n+" + 1")
		r.says(backfill+" --apply", 0, "forebay audit")
		r.has("1=4", "2=3")
	})
	t.Run("dropped", func(t *testing.T) {
		r := newLakeRepair(t, catalog, suffix, "")
		r.start(id, n)
		r.send(0, "3=", "1=1", "2=2", "1=3", "2=")
		for _, command := range []string{rewind, backfill} {
			dropTable(t, r.catalog, r.table)
			r.says(command+" --apply", 0, "forebay audit")
			r.has("1=3")
		}
	})
	t.Run("key", func(t *testing.T) {
		r := newLakeRepair(t, catalog, suffix, "")
		r.start(id+" + 100", n)
		r.send(0, "1=1", "2=2")
		r.remap(id, n)
		r.says(rewind+" --apply", 1, "would not be replaced")
		r.says(backfill+" --apply", 1, "would not be replaced")
		r.says(rewind, 0, "would not be replaced")
		r.says("sinks resume lake", 1, "would not be replaced")
		r.says(rewind+" --apply --accept-missing", 0, "would not be replaced")
		r.g.auditsWith("--from-kafka=false", "lake", "2 unknown")
	})
	t.Run("version", func(t *testing.T) {
		r := newLakeRepair(t, catalog, suffix, `, version = "n"`)
		r.start(id, n+" * 1000")
		r.send(0, "1=256", "1=1", "1=-1")
		r.has("1=256000")
		r.remap(id, n)
		r.g.audits("lake", "1 ahead")
		r.says(rewind+" --apply", 1, "(id=1)")
	})
	t.Run("parked", func(t *testing.T) {
		r := newLakeRepair(t, catalog, suffix, "")
		r.start(id, n)
		r.send(0, "1=1", "1=2.5", "2=3.5", "2=4")
		r.remap(id, "int("+n+")")
		r.says(backfill+" --apply", 1, "2 parked records")
		r.says(rewind+" --apply --with-refused", 0, "forebay audit")
		r.has("1=2", "2=4")
	})
}

// lakeRepair is a node with an Iceberg upsert. Its records and rows are written as "ID=N".
type lakeRepair struct {
	*producer
	g             *gateway
	catalog, keys string
	// setting may have a placeholder, and table is what it gives for partition 0.
	setting, table string
}

func newLakeRepair(t *testing.T, catalog, suffix, keys string) *lakeRepair {
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 2)
	_, name, _ := strings.Cut(t.Name(), "/")
	setting := "db." + strings.ReplaceAll(name, "/", "_") + suffix
	return &lakeRepair{
		producer: b.producer(topic, 1), g: newNode(t, b.settings(topic)), catalog: catalog, keys: keys,
		setting: setting, table: strings.Replace(setting, "{partition}", "0", 1),
	}
}

// remap writes the expressions of both columns into the file.
func (r *lakeRepair) remap(id, n string) {
	r.g.settings.sinks = fmt.Sprintf(repairedSink, id, n, r.catalog, r.setting, r.keys)
	r.g.configure()
}

func (r *lakeRepair) start(id, n string) {
	r.remap(id, n)
	r.g.up()
}

// produce sends a record without N as a tombstone.
func (r *lakeRepair) produce(partition int32, records ...string) {
	client := r.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for _, text := range records {
		id, n, _ := strings.Cut(text, "=")
		record := &kgo.Record{Partition: partition, Key: []byte(id)}
		if n != "" {
			record.Value = fmt.Appendf(nil, `{"n":%s}`, n)
		}
		must(r.t, client.ProduceSync(r.t.Context(), record).FirstErr())
	}
}

// send returns once the records are delivered.
func (r *lakeRepair) send(partition int32, records ...string) {
	r.produce(partition, records...)
	end := r.b.ends(r.topic)[partitionID{r.topic, partition}]
	await.That(r.t, "the intake", func() bool { return r.g.partition(r.topic, partition).Next >= end }, r.g.show)
	await.That(r.t, "the delivery", func() bool { // a real drain would object to parked records
		left, err := r.g.client.Drain(r.t.Context(), api.DrainOrder{DryRun: true})
		return err == nil && left.Uncut == 0 && len(left.Sinks) == 0
	}, r.g.show)
}

func dropTable(t *testing.T, catalog, table string) {
	t.Helper()
	url := catalog + "/v1/namespaces/" + strings.Replace(table, ".", "/tables/", 1)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodDelete, url, nil)
	must(t, err)
	response, err := http.DefaultClient.Do(request)
	must(t, err)
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		t.Fatalf("dropping the table: %s", response.Status)
	}
}

func (r *lakeRepair) says(command string, wantCode int, words string) {
	r.t.Helper()
	out, said, code := r.g.command(strings.Fields(command)...)
	r.t.Logf("%s\n%s%s", command, out, said)
	unwrapped := strings.Join(strings.Fields(out+said), " ")
	if code != wantCode || !strings.Contains(unwrapped, words) {
		r.t.Fatalf("it exits with %d, want %d and the words %q", code, wantCode, words)
	}
}

// has expects the rows, and an audit that agrees.
func (r *lakeRepair) has(want ...string) {
	r.t.Helper()
	var got []string
	for row := range icebergrows.Load(r.t, r.catalog, r.table).Rows(r.t) {
		got = append(got, fmt.Sprintf("%s=%s", row.Get("id"), row.Get("n")))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		r.t.Fatalf("the table has %q, want %q", got, want)
	}
	r.g.auditsWith("--from-kafka", "lake", "equal")
}
