package e2e_test

import (
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/avro/ocf"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/await"
	rt "forebay/sinks/registry/registrytest"
)

// Two versions of a schema take turns, so each delivery has several files.
func TestAvroFilesAreBackfilledAdoptedAndReplayed(t *testing.T) {
	const perRound = 200
	schemas := []string{
		`{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}`,
		`{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"note","type":"string","default":""}]}`,
	}
	b := newBroker(t, sharedKafka(t))
	var registry rt.Registry
	server, dir, topic := httptest.NewServer(&registry), t.TempDir(), b.topic("t", 2)
	t.Cleanup(server.Close)
	for _, schema := range schemas {
		registry.Add("orders", rt.Schema{Text: schema})
	}
	var want []int64
	produce := func() {
		var records []*kgo.Record
		for i := range perRound {
			id, schema := int64(len(want)), schemas[i%2]
			value := rt.Avro(t, 1+i%2, map[string]any{"id": id, "note": "n"}, schema)
			records, want = append(records, &kgo.Record{Topic: topic, Partition: int32(i / 2 % 2), Value: value}), append(want, id)
		}
		must(t, b.client.ProduceSync(t.Context(), records...).FirstErr())
	}
	sink := func(name, folder, keys string) string {
		return fmt.Sprintf("[sinks.%s]\n%s\nmapping.fields = 'registry'\nfile = { dir = %q, format = 'avro' }\n", name, keys, filepath.Join(dir, folder))
	}
	registries := fmt.Sprintf("[registries.main]\nurls = [%q]\n", server.URL)
	s := b.settings(topic)
	s.wal, s.sinks = `retention = "1s"`, registries+sink("live", "live", "")
	g := newNode(t, s)
	awaitAll := func(folder string) {
		await.That(t, "the records in "+folder, func() bool { return len(orderIDs(t, filepath.Join(dir, folder))) >= len(want) }, g.show)
	}

	g.up()
	produce()
	awaitAll("live")
	written := time.Now()
	produce()
	await.That(t, "the log to release records", func() bool { reach := g.lane().Log.Reach; return reach != nil && reach.Since.After(written) }, g.show)
	g.settings.sinks += sink("late", "late", "backfill = 'oldest'\n"+shortRuns)
	g.configure()
	g.reload()
	awaitAll("late")

	produce()
	g.kill9()
	must(t, os.RemoveAll(g.dataDir()))
	g.settings.wal = ""
	g.configure()
	g.adoptThroughAKill(newRandom(t))
	g.up()
	produce()
	for _, name := range []string{"live", "late"} {
		awaitAll(name)
		g.awaitDeliveryOf(b.ends(topic))
		if diff := cmp.Diff(want, orderIDs(t, filepath.Join(dir, name))); diff != "" {
			t.Errorf("the files of %s differ (-want +got):\n%s", name, diff)
		}
		g.auditsWith("--from-kafka", name, "equal")
	}

	g.ask(&struct{}{}, append(g.replayArgs("live", registries+sink("live", "again", "")), "--as-delivered")...)
	again := avroFiles(t, filepath.Join(dir, "again"))
	if len(again) < len(schemas) {
		t.Fatalf("the replay has written only %v", again)
	}
	for _, name := range again {
		if diff := cmp.Diff(idsInFile(t, filepath.Join(dir, "live", filepath.Base(name))), idsInFile(t, name)); diff != "" {
			t.Errorf("the replay's %s differs (-delivered +replayed):\n%s", filepath.Base(name), diff)
		}
	}
}

func avroFiles(t *testing.T, dir string) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, "batch-*.avro"))
	must(t, err)
	return names
}

func orderIDs(t *testing.T, dir string) (ids []int64) {
	t.Helper()
	for _, name := range avroFiles(t, dir) {
		ids = append(ids, idsInFile(t, name)...)
	}
	slices.Sort(ids)
	return ids
}

func idsInFile(t *testing.T, name string) (ids []int64) {
	t.Helper()
	file, err := os.Open(name)
	must(t, err)
	defer func() { must(t, file.Close()) }()
	reader, err := ocf.NewReader(file)
	must(t, err)
	for {
		var order map[string]any
		if err = reader.Decode(&order); errors.Is(err, io.EOF) {
			return ids
		}
		must(t, err)
		ids = append(ids, order["id"].(int64))
	}
}
