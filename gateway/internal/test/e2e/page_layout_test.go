package e2e_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"forebay/gateway/internal/server/admin"
	"forebay/gateway/internal/server/page/pagetest"
	"forebay/internal/api"
	"forebay/internal/record"
)

// longName returns a name of the given length that has no place for a line break.
func longName(prefix string, length int) string {
	return (prefix + strings.Repeat("_customer_order_events", 12))[:length]
}

var (
	longSink  = longName("warehouse", 64)
	longTopic = longName("shop", 249)
	longError = "cannot write to " + longName("https://db.example.com:8443/", 240) + ": " + strings.Repeat("the server closed the connection ", 8)
)

const (
	longNumber = 9_876_543_210_123
	// oddJSON has values that a round trip through JSON.parse would change.
	oddJSON = `{"b":12345678901234567890,"2":1.10,"b":"\u00e9\/\"{,","1":[1e3,-0,{},[ ]],"m":"` + markup + `"}`
	// indentedJSON is oddJSON as the web UI must show it.
	indentedJSON = `{
  "b": 12345678901234567890,
  "2": 1.10,
  "b": "\u00e9\/\"{,",
  "1": [
    1e3,
    -0,
    {},
    []
  ],
  "m": "` + markup + `"
}`
)

// crowdedStatus gives a status the longest valid names, large numbers and long errors. Three of its
// receivers cannot reach one Kafka cluster, and a fourth has an unrelated problem.
func crowdedStatus(s *api.Status) {
	const unreachable = "cannot reach any Kafka broker in [kafka:9092], and will keep retrying: kafka:9092: connect: connection refused"
	now := time.Now().Add(-50 * time.Hour)
	s.Gateway = longName("gateway", 64)
	for k := range s.Lanes {
		l := &s.Lanes[k]
		l.Leader, l.Preferred = longName("node0", 64), longName("node1", 64)
		l.Log = api.Log{First: longNumber, Floor: longNumber, Last: longNumber, Bytes: longNumber}
		l.Receivers = []api.Receiver{
			{Name: "de", Kind: api.ReceiverKafka, Problem: unreachable},
			{Name: "es", Kind: api.ReceiverKafka, Problem: unreachable},
			{Name: longName("fr", 32), Kind: api.ReceiverKafka, Problem: unreachable},
			{Name: "us", Kind: api.ReceiverKafka, Problem: `topic "clicks" does not exist`},
		}
		for _, name := range []string{longSink, longName("archive", 64)} {
			l.Sinks = append(l.Sinks, api.Sink{
				Name: name, Cursor: "0-1234567", State: "blocked", Configured: true, LastError: longError, LastSuccess: &now,
				Behind: 123_456, BehindSeconds: 170_000, Retries: 12_345, Dropped: 1_234_567,
				Counts:   &api.SinkCounts{Written: longNumber, LeftOut: longNumber, Since: now},
				Obstacle: &api.Obstacle{Topic: longTopic, Offset: longNumber},
			})
		}
		l.Sinks = append(l.Sinks, api.Sink{Name: "adopted", State: "idle", Configured: true, AheadOfLog: longNumber})
		l.Partitions = append(l.Partitions, api.Partition{Topic: longTopic, Partition: int32(k), Next: longNumber, End: 2 * longNumber, State: "consuming"})
	}
}

// crowdedResponses returns responses for the routes that package pagetest does not simulate.
func crowdedResponses() map[string]any {
	at := time.Now().Add(-50 * time.Hour)
	seen := func(value string, clipped bool) object {
		return object{
			"topic": longTopic, "partition": 0, "offset": longNumber, "timestamp": at.UnixMilli(), "bytes": len(value), "clipped": clipped,
			"key": []byte(longName("key", 100)), "value": []byte(value), "headers": [][][]byte{{[]byte("trace"), []byte(longName("id", 64))}},
		}
	}
	records := object{"records": []object{seen(oddJSON, false), seen(`{"cut":"`+longName("", 250), true), seen(`{"a":1,}`, false)}}
	summary := api.SinkSummary{
		Name: longSink, Kind: "postgres", Host: longName("db", 100) + ":5432", Database: "shop", Destination: longName("table", 63), Topics: []string{longTopic},
	}
	tables := filled[api.TableRows]()
	tables.Rows = append(tables.Rows, api.TableRow{Sink: longSink, Table: longName("table", 255), Written: longNumber, Refused: longNumber, LastRecord: at})
	return map[string]any{
		"page/sinks":                       api.SinkSummaries{Sinks: []api.SinkSummary{summary, filled[api.SinkSummary]()}},
		"page/sinks/" + filler:             filled[api.SinkSetup](),
		"page/tables":                      tables,
		"batches/0-1/records":              records,
		"topics/" + longTopic + "/records": records,
		"parked/0/1":                       seen(oddJSON, false),
		"trace/" + longTopic + "/0/1": object{"detail": "The record is in the log.", "passages": []object{{
			"batch": "0-1", "cutAt": at, "record": seen(oddJSON, false),
			"sinks": []api.SinkFate{{Sink: longSink, Fate: api.FateParked, Detail: longError}},
		}}},
		"page/batches/0-1": api.Batch{
			ID: "0-1", Seq: 1, CutAt: at, Records: longNumber, Ranges: []record.Range{{Topic: longTopic, First: longNumber, Last: 2 * longNumber}},
			Sinks: []api.BatchSink{{Name: longSink, State: "done", Attempts: 12_345, StartedAt: &at, DoneAt: &at, Error: longError}},
		},
		"page/sinks/" + longSink: api.SinkSetup{
			SinkSummary: summary, Delivery: "exactly-once", Refused: "block",
			Settings: []api.Setting{{Key: "dsn", Value: `"[redacted]"`}}, Mapping: []api.Setting{{Key: "when", Value: longName("key", 200)}},
			Columns: []api.Column{{Name: longName("column", 63), Value: longName("json(value).", 200), Type: "timestamp", Unit: "ms"}},
		},
		"parked": object{"parked": []api.Parked{{ID: 1, Sink: longSink, Batch: "0-1234567", Topic: longTopic, Offset: longNumber, Reason: longError, At: at}}},
		"gaps":   object{"gaps": []api.Gap{{Topic: longTopic, First: longNumber, Last: 2 * longNumber, Reason: "expired", At: &at, Sink: longSink}}},
	}
}

// serveCrowded serves the real web UI for a simulated cluster of five nodes.
func serveCrowded(t *testing.T, prepare func(*pagetest.Node)) (url string) {
	t.Helper()
	n := pagetest.Since(time.Hour)
	n.Cluster = &api.Cluster{}
	prepare(n)
	for i := range 5 {
		m := api.Member{Node: longName(fmt.Sprint("node", i), 64), Address: longName("host", 100) + ":8421", Wanted: true, Reachable: true, Release: "0.6.0"}
		for _, l := range n.Lanes {
			m.Lanes = append(m.Lanes, api.MemberLane{Lane: l.Lane, Role: api.RoleFollower, Voter: true, Behind: 1_234_567})
		}
		n.Cluster.Members = append(n.Cluster.Members, m)
	}
	server, stop := n.Start(admin.Tokens{})
	responses := crowdedResponses()
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if response, ok := responses[strings.TrimPrefix(r.URL.Path, "/api/v1/")]; ok {
			_ = json.NewEncoder(w).Encode(response)
			return
		}
		server.Handler.ServeHTTP(w, r)
	}))
	t.Cleanup(func() {
		stop()
		site.Close()
	})
	return site.URL
}

func TestThePageWithLongNamesAndOddRecords(t *testing.T) {
	if os.Getenv("FOREBAY_E2E") == "" {
		t.Skip("needs Chromium: set FOREBAY_E2E=1")
	}
	url := serveCrowded(t, func(n *pagetest.Node) { n.Change = crowdedStatus })
	p := &pageTrial{browser: newBrowser(t)}
	for _, view := range []struct{ name, path, text string }{
		{"overview", "", "Timelines"},
		{"ingestion", "intake", longTopic},
		{"topics", "topics", "Not being consumed"},
		{"topic", "topics/" + longTopic + "/0/1", "The record is in the log"},
		{"batches", "batches", "Newest first"},
		{"batch", "batches/0-1", "First records"},
		{"sinks", "sinks", "All sinks"},
		{"sink", "sinks/" + longSink, `Host\s+db_\w+:5432\s+Database\s+shop`},
		{"log", "log", "Retained for"},
		{"gaps", "gaps", "skipped these offsets"},
		{"cluster", "cluster", "Clock skew"},
		{"parked", "parked", "Parked at"},
	} {
		p.open(url + "/#/" + view.path)
		p.shows("#view", view.text)
		p.inspect("long-" + view.name)
	}
	p.showsOneBannerPerCode()
	p.indentsAParkedRecord()
	p.indentsOnlyCompleteJSON()
	p.quiet()
}

func (p *pageTrial) showsOneBannerPerCode() {
	p.shows(".problems li", `Receiver de: cannot reach any Kafka broker.*\s+Also affects receivers es, fr_\w+\.\s+Receiver us: topic`)
	p.shows(".problems li", `Sink archive_\w+ is blocked.*\s+Also affects sink warehouse_\w+\.`)
	p.until("document.querySelectorAll('.problems li').length === 2 && document.title.startsWith('6 problems')")
}

func (p *pageTrial) indentsAParkedRecord() {
	p.confirm("Show parked record 0-1", "Show")
	p.until("document.querySelector('dialog pre.json').textContent === %q", indentedJSON)
	p.eval("document.querySelector('dialog summary').focus()")
	p.press("Enter")
	p.until("document.querySelector('dialog .raw[open] pre').textContent === %q", oddJSON)
	p.inspect("long-record")
	p.press("Escape")
}

// indentsOnlyCompleteJSON passes values to the function that renders them in every view.
func (p *pageTrial) indentsOnlyCompleteJSON() {
	const shown = `import('./assets/records.js').then(({ formatted }) => [formatted(%q, %t)].flat()[0].children.join(''))`
	deep := strings.Repeat("[", 2000) + strings.Repeat("]", 2000)
	for _, c := range []struct {
		value   string
		clipped bool
		want    string
	}{
		{" [1,\r\n\t2] ", false, "[\n  1,\n  2\n]"},
		{"[\"\u202e\"]", false, "[\n  \"\\u202e\"\n]"},
		{`{"a":1}`, true, `{"a":1}`},
		{`{"a":"cut`, true, `{"a":"cut`},
		{`{"a":1,}`, false, `{"a":1,}`},
		{`{"a":1}{"a":2}`, false, `{"a":1}{"a":2}`},
		{"\ufeff[1]", false, `\ufeff[1]`},
		{"1.10", false, "1.10"},
		{deep, false, deep},
	} {
		if got := p.eval(shown, base64.StdEncoding.EncodeToString([]byte(c.value)), c.clipped); got != c.want {
			p.t.Errorf("the value %.40q is shown as %.80q, want %.80q", c.value, got, c.want)
		}
	}
}
