package node

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/api"
	"forebay/internal/test/await"
)

// sinkMetric asks for a sample as a viewer does. It then returns a sink's value, or -1.
func (r *running) sinkMetric(name, sink string) float64 {
	r.t.Helper()
	_, _, _ = r.Page().Next(r.t.Context(), 0) // after a failure, the caller asks again
	families, err := r.services.metrics.Gatherer().Gather()
	if err != nil {
		r.t.Fatal(err)
	}
	for _, family := range families {
		for _, series := range family.GetMetric() {
			if labels := series.GetLabel(); family.GetName() == name && labels[len(labels)-1].GetValue() == sink {
				return series.GetGauge().GetValue() + series.GetCounter().GetValue()
			}
		}
	}
	return -1
}

func (r *running) awaitSinkMetric(name, sink string, want float64) {
	r.t.Helper()
	var got float64
	await.That(r.t, fmt.Sprintf("%s of %s to be %v", name, sink, want), func() bool {
		got = r.sinkMetric(name, sink)
		return got == want
	}, func() string { return fmt.Sprint(got) })
}

func TestASinkCountsItsOwnRecordsOnEveryNode(t *testing.T) {
	t.Parallel()
	const own, last = "forebay_sink_own_records_total", "forebay_sink_last_record_timestamp_seconds"
	b := newBroker(t, 3, "clicks", "orders")
	c := newTrio(t, b, "clicks", "orders")
	for _, p := range c.places {
		for name, keys := range map[string]string{
			"orders": `topics = ["orders"]` + "\nrefused = \"sink:dead\"\nmapping.when = 'int(value) > 0'",
			"slow":   `topics = ["orders"]` + "\ngather.time = \"1h\"",
			"dead":   "",
		} {
			p.sinks += fmt.Sprintf("[sinks.%s]\n%s\nfile = { dir = %q, shared = true }\n", name, keys, c.shared+"-"+name)
		}
	}
	c.start()
	c.awaitReady()
	began := float64(time.Now().Unix())
	for partition := range int32(3) {
		b.produce("orders", partition, "1", "0", "refused")
		b.produce("clicks", partition, "a", "b")
	}
	for sink, want := range map[string]float64{"files": 15, "orders": 9, "slow": 9, "dead": 3} {
		c.nodes[0].awaitSinkMetric(own, sink, want)
	}
	var ordered float64
	await.That(t, "the time of the last order", func() bool {
		ordered = c.nodes[0].sinkMetric(last, "orders")
		return ordered >= began
	})
	b.produce("clicks", 0, "c")
	c.nodes[0].awaitSinkMetric(own, "files", 16)

	lane, _ := c.nodes[0].view()
	kept, _ := lane.TopicCounts(1)
	if read, err := lane.ReadTopicCounts(t.Context(), 1); err != nil || len(read) == 0 || !slices.Equal(read, kept) {
		t.Errorf("the blocks of a batch have %v, and the state has %v: %v", read, kept, err)
	}

	c.nodes[0].stop()
	c.nodes[1].awaitSinkMetric(last, "orders", ordered)
	c.start(0)
	await.That(t, "the restarted node to know the time", func() bool {
		got := c.nodes[0].sinkMetric(last, "orders")
		if got != ordered && got != -1 {
			t.Fatalf("the last order was cut at %f, and not at %f", ordered, got)
		}
		return got == ordered
	})
}

func (r *running) sinkSetup(name string) api.SinkSetup {
	r.t.Helper()
	setup, err := r.Page().Sink(r.t.Context(), name)
	if err != nil {
		r.t.Fatal(err)
	}
	return setup
}

func TestASinkIsDescribedWithoutSecrets(t *testing.T) {
	t.Parallel()
	p := newPlace(t, newBroker(t, 1, "clicks"), "clicks")
	// The server stands for every destination. It hangs up, because a database's client would wait.
	server := httptest.NewUnstartedServer(nil)
	server.Config.ConnState = func(c net.Conn, _ http.ConnState) { _ = c.Close() }
	server.Start()
	t.Cleanup(server.Close)
	if err := os.WriteFile(p.path("key"), []byte("s3cret-in-a-file"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, port, _ := strings.Cut(server.Listener.Addr().String(), ":")
	p.sinks = strings.NewReplacer("KEY", p.path("key"), "PORT", port).Replace(`
[sinks.pg]
topics = ["clicks"]
mapping.when = 'key != "${file:KEY}"'
mapping.columns = [{ name = "v", value = "string(value)" }]
postgres = { host = "127.0.0.1", port = PORT, user = "ada", password = "s3cret", database = "shop", table = "clicks", sslmode = "disable" }
[sinks.dsn]
mapping.columns = [{ name = "v", value = "string(value)" }]
postgres = { dsn = "postgres://ada:s3cret@127.0.0.1:PORT/shop", table = "others" }
[sinks.hook.http]
url = "http://127.0.0.1:PORT/hooks/s3cret?key=s3cret"
headers = { X-Key = "s3cret", X-Other = "${file:KEY}" }
[sinks.bucket.s3]
bucket = "lake"
region = "us-east-1"
endpoint = "http://127.0.0.1:PORT"
accessKey = "ada"
secretKey = "a-${file:KEY}"
`)
	r := p.start()
	r.awaitLead()
	for name, want := range map[string]string{"pg": "postgres clicks", "dsn": "postgres others", "hook": "http " + server.URL, "bucket": "s3 lake"} {
		setup := r.sinkSetup(name)
		text, err := json.Marshal(setup)
		if err != nil || strings.Contains(string(text), "s3cret") || !strings.HasPrefix(setup.Kind+" "+setup.Destination, want) {
			t.Errorf("want %s without a secret, got %s: %v", want, text, err)
		}
	}
	pg := r.sinkSetup("pg")
	for _, want := range []api.Setting{{Key: "host", Value: `"127.0.0.1"`}, {Key: "database", Value: `"shop"`}, {Key: "password", Value: `"[redacted]"`}} {
		if !slices.Contains(pg.Settings, want) {
			t.Errorf("%v lacks %v", pg.Settings, want)
		}
	}
	if !slices.Equal(pg.Topics, []string{"clicks"}) || len(pg.Mapping) != 1 || !strings.Contains(pg.Mapping[0].Value, "${file:") {
		t.Errorf("the topics are %q, and the mapping is %v", pg.Topics, pg.Mapping)
	}
}

func TestASinkIsDescribedWithTheColumnsInForce(t *testing.T) {
	t.Parallel()
	b := newBroker(t, 1, "clicks")
	p := reloadablePlace(t, b, "clicks")
	p.execute("CREATE TABLE rows (v TEXT, page TEXT)")
	p.sinks = fmt.Sprintf(`[sinks.rows]
mapping = { fields = "json", columns = [{ name = "v", value = "'old'" }] }
sqlite = { path = %q, table = "rows" }
`, p.path("rows.db"))
	p.save()
	r := p.up()
	p.save("'old'", "'new'")
	r.resumeRewound("rows", "")
	want := []api.Column{{Name: "v", From: api.ColumnFromMapping, Value: "'new'"}, {Name: "page", From: api.ColumnFromDestination}}
	b.produce("clicks", 0, `{"page":"/"}`)
	difference := func() string { return cmp.Diff(want, r.sinkSetup("rows").Columns) }
	await.That(t, "the columns", func() bool { return difference() == "" }, difference)
}

func TestASinkIsDescribedWithTheColumnsOfItsSchema(t *testing.T) {
	t.Parallel()
	const schema = `{"type":"record","name":"Click","fields":[{"name":"page","type":"string"}]}`
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, `{"subject":"clicks-value","version":1,"id":1,"schema":%q}`, schema)
	}))
	t.Cleanup(registry.Close)
	p := newPlace(t, newBroker(t, 1, "clicks"), "clicks")
	p.sinks = p.fileSink("files", `mapping.schema = { subject = "clicks-value", version = 1 }`)
	p.sinks = strings.Replace(p.sinks, `encoding = "utf8"`, "", 1) + fmt.Sprintf("format = \"csv\"\n[registries.main]\nurls = [%q]\n", registry.URL)
	r := p.up()
	want := []api.Column{{Name: "page", From: api.ColumnFromSchema}}
	difference := func() string { return cmp.Diff(want, r.sinkSetup("files").Columns) }
	await.That(t, "the columns", func() bool { return difference() == "" }, difference)
}
