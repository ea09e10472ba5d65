package e2e_test

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/icebergrows"
	"forebay/internal/test/testserver"
)

// shortRuns ends a run by its time, or after an outage by its size.
const shortRuns = `gather = { time = "2s", bytes = "1MiB" }`

// gathering returns the store with one of its sinks gathering.
func (st store) gathering(t *testing.T, sink string) store {
	table := "[sinks." + sink + "]\n"
	if !strings.Contains(st.sinks, table) {
		t.Fatalf("%s has no sink %s", st.name, sink)
	}
	st.sinks = strings.Replace(st.sinks, table, table+shortRuns+"\n", 1)
	return st
}

// s3RunsStore is another MinIO, whose sink gathers.
func s3RunsStore(t *testing.T) store {
	st := s3Store(t)
	st.name, st.sinks = "runs", strings.NewReplacer("[sinks.s3", "[sinks.runs", "concurrency = 3", "").Replace(st.sinks)
	return st.gathering(t, st.name)
}

// hdfsStore gets runs as Parquet files. The kills take turns: both servers, the NameNode, the
// DataNode.
func hdfsStore(t *testing.T, h *testserver.HDFS) store {
	sinks := fmt.Sprintf(`
[sinks.hdfs]
%s
%s
[sinks.hdfs.hdfs]
nameNodes = [%q]
dir       = "/data/views"
user      = "forebay"
format    = "parquet"
path      = "p={partition}"
`, shortRuns, quickRetries, h.URL)
	kills := []func(){h.Kill9, h.NameNode.Kill9, h.DataNode.Kill9}
	kill := func() {
		kills[0]()
		kills = append(kills[1:], kills[0])
	}
	return store{name: "hdfs", sinks: sinks, kill: kill, boot: h.Boot, read: func() ledger { return readHDFS(t, h, "/data/views") }}
}

func readHDFS(t *testing.T, server *testserver.HDFS, dir string) ledger {
	got := ledger{}
	for _, file := range server.Files(dir) {
		if strings.Contains(file, "/_") {
			continue
		}
		got.addFile(t, file, server.Call(http.MethodGet, file, "op=OPEN"))
	}
	return got
}

// icebergStore is a partitioned table on the file system. The server is its catalog.
func icebergStore(t *testing.T) store {
	return icebergStoreOn(t, testserver.Iceberg(t, testserver.Options{}))
}

func icebergStoreOn(t *testing.T, server *testserver.Server) store {
	sinks := fmt.Sprintf(`
[sinks.iceberg]
%s
%s
[sinks.iceberg.mapping]
columns = [
  { name = "t", value = "topic" }, { name = "p", value = "partition" },
  { name = "o", value = "offset" }, { name = "ms", value = "timestamp" },
  { name = "k", value = "string(key)" }, { name = "v", value = "string(value)" },
]
[sinks.iceberg.iceberg]
catalog     = "http://%s"
table       = "db.views"
partitionBy = ["p"]
`, shortRuns, quickRetries, server.Addr)
	read := func() ledger {
		got, h := ledger{}, newHasher()
		for row := range icebergrows.Load(t, "http://"+server.Addr, "db.views").Rows(t) {
			r := kgo.Record{Key: row.Get("k").ByteArray(), Value: row.Get("v").ByteArray(), Timestamp: millis(row.Get("ms").Int64())}
			got.add(partitionID{row.Get("t").String(), row.Get("p").Int32()}, entry{row.Get("o").Int64(), h.record(&r)})
		}
		return got
	}
	return store{name: "iceberg", sinks: sinks, kill: server.Kill9, boot: server.Boot, read: read}
}

// icebergUpsertStore has a second sink, which keeps the last record of every 50 offsets.
func icebergUpsertStore(t *testing.T) store {
	server := testserver.Iceberg(t, testserver.Options{})
	st, catalog := icebergStoreOn(t, server), "http://"+server.Addr
	st.sinks += fmt.Sprintf(`
[sinks.iceberg-last]
%s
%s
mapping.columns = [
  { name = "p", value = "partition" }, { name = "slot", value = "offset - offset %% 50" },
  { name = "o", value = "offset" }, { name = "v", value = "string(value)" },
]
iceberg = { catalog = %q, table = "db.lasts", mode = "upsert", key = ["p", "slot"] }
`, shortRuns, quickRetries, catalog)
	text := func(row icebergrows.Row) string {
		return fmt.Sprintf("%s/%020d %s", row.Get("p"), row.Get("o").Int64(), row.Get("v"))
	}
	readInserts := st.read
	st.read = func() ledger {
		want := map[string]string{}
		for row := range icebergrows.Load(t, catalog, "db.views").Rows(t) {
			key := fmt.Sprint(row.Get("p").Int32(), "/", row.Get("o").Int64()/50)
			want[key] = max(want[key], text(row))
		}
		var got []string
		for row := range icebergrows.Load(t, catalog, "db.lasts").Rows(t) {
			got = append(got, text(row))
		}
		slices.Sort(got)
		sameText(t, slices.Sorted(maps.Values(want)), got)
		return readInserts()
	}
	return st
}

// The lake's sinks go on after a lost disk. HDFS is also audited, and replayed into.
func TestTheLakeIsAdopted(t *testing.T) {
	if !soak() {
		t.Skip("skipped: `make soak-sinks` runs it")
	}
	b, hadoop := newBroker(t, sharedKafka(t)), testserver.Hadoop(t)
	files, objects, table, topic := hdfsStore(t, hadoop), s3RunsStore(t), icebergStore(t), b.topic("t", 3)
	s := b.settings(topic)
	s.sinks = files.sinks + objects.sinks + table.sinks
	g, p, source := newNode(t, s), b.producer(topic, 100), b.view(topic)
	feed := func() {
		p.send(t.Context(), 100, pageView)
		g.awaitDeliveryOf(b.ends(topic))
		source.update()
	}
	g.up()
	feed()
	feed()
	out, said, code := g.command("audit", "-c", g.path("forebay.toml"), "--sink", "hdfs")
	t.Log(out, said)
	if code != 0 {
		t.Errorf("the audit exits with %d", code)
	}
	g.ask(&struct{}{}, g.replayArgs("hdfs", strings.Replace(files.sinks, "/views", "/again", 1))...)
	store{name: "the replay", read: func() ledger { return readHDFS(t, hadoop, "/data/again") }}.holds(t, source.got)

	g.kill9()
	must(t, os.RemoveAll(g.dataDir()))
	g.ask(&struct{}{}, "operator", "adopt", "-c", g.path("forebay.toml"))
	g.up()
	feed()
	g.stop()
	for _, st := range []store{files, objects, table} {
		st.holds(t, source.got)
	}
}
