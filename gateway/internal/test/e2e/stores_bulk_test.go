package e2e_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/realkafka"
	"forebay/internal/test/testserver"
)

// As TestStoresThroughKills, into OpenSearch, a table that heeds tokens, and a second Forebay.
func TestBulkThroughKills(t *testing.T) {
	sharedKafka(t)
	throughKills(t, 200, openSearchStore(t, testserver.OpenSearch(t), "views"),
		clickHouseStore(t, testserver.ChDB(t), "views"), secondForebay(t))
}

// HARD-CASES 129 and 166. Each rewind must arrive, though the servers have seen the same bodies.
func TestBulkIsRewoundAndReplayedInto(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	search, house, topic := testserver.OpenSearch(t), testserver.ChDB(t), b.topic("t", 3)
	index, table, second := openSearchStore(t, search, "views"), clickHouseStore(t, house, "views"), secondForebay(t)
	s := b.settings(topic)
	s.sinks = strings.ReplaceAll(index.sinks, "string(value)", "upper(value)") + table.sinks + second.sinks
	g, p, source := newNode(t, s), b.producer(topic, 100), b.view(topic)
	g.up()
	for range 3 {
		p.send(t.Context(), 100, pageView)
		g.awaitDeliveryOf(b.ends(topic))
	}
	source.update()

	g.settings.sinks = index.sinks + table.sinks + second.sinks
	g.configure()
	repeated := source.got
	for range 2 {
		for _, resume := range [][]string{{"opensearch"}, {"opensearch-last"}, {"clickhouse", "--accept-repeats"}, {"http", "--accept-repeats"}} {
			g.sinks("rewind", resume[0], "--to", "oldest")
			g.sinks(append([]string{"resume"}, resume...)...)
		}
		g.kill9()
		g.up()
		g.awaitDeliveryOf(b.ends(topic))
		repeated = joinLedgers(repeated, source.got)
		index.holds(t, source.got)
		table.holds(t, repeated)
		second.holds(t, repeated)
	}

	g.refusesReplay("opensearch", index.sinks, "opensearch")
	for _, st := range []store{openSearchStore(t, search, "again"), clickHouseStore(t, house, "again"), secondForebay(t)} {
		for range 2 {
			g.ask(&struct{}{}, g.replayArgs(st.name, st.sinks)...)
		}
		if st.name == "opensearch" {
			g.ask(&struct{}{}, g.replayArgs("opensearch-last", st.sinks)...)
		}
		st.holds(t, source.got)
	}
	g.stop()
}

// pageRow is a record as bulkSink writes it.
type pageRow struct {
	T, K, V string
	P       int32
	O, Ms   int64
}

// bulkSink has small requests, so that a kill falls within a batch.
func bulkSink(name, kind, url, more string) string {
	return fmt.Sprintf(`
[sinks.%[1]s]
%[2]s
mapping.columns = [
  { name = "t", value = "topic" }, { name = "p", value = "partition" },
  { name = "o", value = "offset" }, { name = "ms", value = "timestamp" },
  { name = "k", value = "string(key)" }, { name = "v", value = "string(value)" },
]
[sinks.%[1]s.%[3]s]
url = "http://%[4]s"
maxRecords = 20
%[5]s
`, name, quickRetries, kind, url, more)
}

func ledgerOf(rows []pageRow) ledger {
	got, h := ledger{}, newHasher()
	for _, r := range rows {
		got.add(partitionID{r.T, r.P}, entry{r.O, h.record(&kgo.Record{Key: []byte(r.K), Value: []byte(r.V), Timestamp: millis(r.Ms)})})
	}
	return got
}

func pageRows(t *testing.T, text []byte) (rows []pageRow) {
	for line := range bytes.Lines(text) {
		var r pageRow
		must(t, json.Unmarshal(line, &r))
		rows = append(rows, r)
	}
	return rows
}

// openSearchStore has two sinks. One adds each record. The other gathers, and keeps the last
// record of each key and partition.
func openSearchStore(t *testing.T, server *testserver.Server, index string) store {
	last := bulkSink("opensearch-last", "opensearch", server.Addr, `index = "`+index+`-last"`+"\n"+`key = ["t", "p", "k"]`)
	sinks := bulkSink("opensearch", "opensearch", server.Addr, `index = "`+index+`"`+"\ninFlight = 2") +
		strings.Replace(last, quickRetries, quickRetries+"\n"+`gather.time = "2s"`, 1)
	return store{name: "opensearch", sinks: sinks, kill: server.Kill9, boot: server.Boot, heavy: true, read: func() ledger {
		all, newest := documents(t, server, index), map[pageRow]pageRow{}
		keyOf := func(r pageRow) pageRow { return pageRow{T: r.T, P: r.P, K: r.K} }
		for _, r := range all {
			if r.O >= newest[keyOf(r)].O {
				newest[keyOf(r)] = r
			}
		}
		for _, r := range documents(t, server, index+"-last") {
			if r != newest[keyOf(r)] {
				t.Errorf("a key has %+v, want %+v", r, newest[keyOf(r)])
			}
			delete(newest, keyOf(r))
		}
		if len(newest) > 0 {
			t.Errorf("%d keys have no document", len(newest))
		}
		return ledgerOf(all)
	}}
}

func documents(t *testing.T, server *testserver.Server, index string) (rows []pageRow) {
	server.Call(t, http.MethodPost, "/"+index+"/_refresh", "")
	for path := "/" + index + "/_search?scroll=5m&size=10000"; ; {
		var page struct {
			Scroll string `json:"_scroll_id"`
			Hits   struct {
				Hits []struct {
					Source pageRow `json:"_source"`
				}
			}
		}
		must(t, json.Unmarshal(server.Call(t, http.MethodGet, path, ""), &page))
		if len(page.Hits.Hits) == 0 {
			return rows
		}
		for _, hit := range page.Hits.Hits {
			rows = append(rows, hit.Source)
		}
		path = "/_search/scroll/" + page.Scroll + "?scroll=5m"
	}
}

// clickHouseStore cuts the connections in place of a kill. A MergeTree stores a token apart from
// its rows, so a crash of the server is outside the guarantee.
func clickHouseStore(t *testing.T, server *testserver.Server, table string) store {
	server.Call(t, http.MethodPost, "/", "CREATE TABLE "+table+" (t String, p Int32, o Int64, ms Int64, k String, v String) "+
		"ENGINE = MergeTree ORDER BY o SETTINGS non_replicated_deduplication_window = 1000")
	proxy := testserver.NewProxy(t, server.Addr)
	return store{
		name: "clickhouse", sinks: bulkSink("clickhouse", "clickhouse", proxy.Addr, `table = "`+table+`"`),
		kill: func() { proxy.Refuse(true) }, boot: func() { proxy.Judge(nil); proxy.Refuse(false) },
		loseResponses: func() { proxy.Judge(loseResponsesTo("query=INSERT+INTO")) },
		read: func() ledger {
			query := "SELECT * FROM " + table + " SETTINGS output_format_json_quote_64bit_integers = 0 FORMAT JSONEachRow"
			return ledgerOf(pageRows(t, server.Call(t, http.MethodPost, "/", query)))
		},
	}
}

func loseResponsesTo(request string) testserver.Rule {
	return func(_ context.Context, sent []byte) testserver.Verdict {
		if bytes.Contains(sent, []byte(request)) {
			return testserver.LoseAnswers
		}
		return testserver.Pass
	}
}

func secondForebay(t *testing.T) store {
	g, address := newNode(t, settings{}), fmt.Sprint("127.0.0.1:", realkafka.FreePort(t))
	must(t, os.WriteFile(g.path("forebay.toml"), fmt.Appendf(nil, `
node = { dataDir = %q, http = %q }
wal.minFree = "64MiB"
receivers.views.http = { listen = %q, bodies = "declared", tokens = ["a-token-for-this-test"] }
sinks.files.file = { dir = %q, format = "raw" }
`, g.dataDir(), g.http, address, g.files()), 0o600))
	g.up()
	proxy := testserver.NewProxy(t, address)
	sinks := bulkSink("http", "http", proxy.Addr+"/topics/views", `token = "a-token-for-this-test"`+"\n"+`compression = "zstd"`)
	boot := func() { proxy.Judge(nil); g.up() }
	lose := func() { proxy.Judge(loseResponsesTo("POST /topics/views")) }
	return store{name: "http", sinks: sinks, kill: g.kill9, boot: boot, loseResponses: lose, read: func() ledger {
		g.awaitDeliveryOf(nil)
		names, err := filepath.Glob(g.files() + "/batch-*")
		must(t, err)
		var rows []pageRow
		for _, name := range names {
			text, err := os.ReadFile(name)
			must(t, err)
			rows = append(rows, pageRows(t, text)...)
		}
		return ledgerOf(rows)
	}}
}
