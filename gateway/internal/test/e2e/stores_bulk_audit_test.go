package e2e_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"forebay/internal/api"
	"forebay/internal/api/apiclient"
	"forebay/internal/test/testserver"
)

// audits expects a sink's verdict, or differences such as "1 absent, 1 changed". The log and Kafka
// must give the same.
func (g *gateway) audits(sink, want string) {
	g.t.Helper()
	g.auditsWith("--from-kafka=false", sink, want)
	g.auditsWith("--from-kafka", sink, want)
}

func (g *gateway) auditsWith(flag, sink, want string) {
	g.t.Helper()
	out, said, _ := g.command("audit", flag, "-c", g.path("forebay.toml"), "--sink", sink, "-o", "json")
	var report struct {
		Checks []struct {
			Sink, Verdict string
			Differences   []struct {
				Kind  string
				Count int
			}
		}
	}
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		g.t.Fatalf("the audit of %s: %v\n%s", sink, err, said)
	}
	var got []string
	for _, c := range report.Checks {
		if c.Sink == sink && len(c.Differences) == 0 {
			got = append(got, c.Verdict)
		}
		for _, d := range c.Differences {
			got = append(got, fmt.Sprint(d.Count, " ", d.Kind))
		}
	}
	slices.Sort(got)
	if strings.Join(got, ", ") != want {
		g.t.Errorf("the audit of %s gives %q, want %q:\n%s", sink, got, want, out)
	}
}

func (g *gateway) previewRewind(sink string) api.SinkRewound {
	g.t.Helper()
	r, err := apiclient.New(g.http, "").RewindSink(g.t.Context(), sink, api.RewindOrder{To: "oldest", DryRun: true})
	must(g.t, err)
	return r
}

// All three sinks gather, and both servers reject the offset 7.
func TestBulkIsAudited(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	search, house, topic := testserver.OpenSearch(t), testserver.ChDB(t), b.topic("t", 1)
	index, table := openSearchStore(t, search, "views").gathering(t, "opensearch"), clickHouseStore(t, house, "views").gathering(t, "clickhouse")
	house.Call(t, http.MethodPost, "/", "ALTER TABLE views ADD CONSTRAINT c CHECK o != 7")
	search.Call(t, http.MethodPut, "/_index_template/views",
		`{"index_patterns":["views*"],"template":{"settings":{"gc_deletes":"0s"},"mappings":{"properties":{"ms":{"type":"long"}}}}}`)
	s := b.settings(topic)
	s.sinks = strings.Replace(index.sinks, `"timestamp"`, `'offset == 7 ? "x" : timestamp'`, 2) + table.sinks
	s.sinks = strings.ReplaceAll(s.sinks, quickRetries, quickRetries+"\n"+`refused = "drop"`)
	g, p := newNode(t, s), b.producer(topic, 100)
	auditAll := func(want string) {
		t.Helper()
		for _, sink := range []string{"opensearch", "opensearch-last", "clickhouse"} {
			g.audits(sink, want)
		}
	}
	g.up()
	p.send(t.Context(), 100, pageView)
	g.awaitDeliveryOf(b.ends(topic))
	whileSending(t, func() { p.send(t.Context(), 5, pageView) }, func() {
		for range 5 {
			auditAll("equal")
		}
	})
	g.awaitDeliveryOf(b.ends(topic))
	auditAll("equal")

	last := documents(t, search, "views-last")
	deleted, changed := last[0].O, last[1].O
	byQuery := func(verb string, offset int64, more string) {
		search.Call(t, http.MethodPost, "/views*/"+verb+"?refresh", fmt.Sprintf(`{"query":{"term":{"o":%d}}%s}`, offset, more))
	}
	byQuery("_delete_by_query", deleted, "")
	byQuery("_update_by_query", changed, `,"script":"ctx._source.v = 'x'"`)
	house.Call(t, http.MethodPost, "/", fmt.Sprint("DELETE FROM views WHERE o = ", deleted))
	house.Call(t, http.MethodPost, "/", fmt.Sprintf("ALTER TABLE views UPDATE v = 'x' WHERE o = %d SETTINGS mutations_sync = 1", changed))
	auditAll("1 absent, 1 changed")

	byQuery("_delete_by_query", changed, "")
	statements := g.previewRewind("clickhouse").Statements
	house.Call(t, http.MethodPost, "/", "INSERT INTO views SELECT * FROM views WHERE o < 5")
	if more := g.previewRewind("clickhouse"); len(statements) != 1 || len(more.Statements) > 0 {
		t.Fatalf("the rewind gives %q, and beside further rows %+v", statements, more)
	}
	house.Call(t, http.MethodPost, "/", statements[0])
	for _, resume := range [][]string{{"clickhouse", "--accept-repeats"}, {"opensearch"}, {"opensearch-last"}} {
		g.sinks("rewind", resume[0], "--to", "oldest")
		g.sinks(append([]string{"resume"}, resume...)...)
		g.awaitDeliveryOf(b.ends(topic))
	}
	auditAll("equal")

	house.Call(t, http.MethodPost, "/", "ALTER TABLE views MODIFY TTL toDate('2100-01-01') + p")
	g.audits("clickhouse", "equal")
	house.Call(t, http.MethodPost, "/", "DELETE FROM views WHERE o = 1")
	g.audits("clickhouse", "not checkable")
	g.stop()
}

// whileSending calls send ten times a second, until work returns.
func whileSending(t *testing.T, send, work func()) {
	whileSendingEvery(t, 100*time.Millisecond, send, work)
}

func whileSendingEvery(t *testing.T, interval time.Duration, send, work func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var sending sync.WaitGroup
	defer sending.Wait()
	defer cancel()
	sending.Go(func() {
		for pace := time.Tick(interval); ctx.Err() == nil; <-pace {
			send()
		}
	})
	work()
}
