package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	rt "forebay/sinks/registry/registrytest"
)

const (
	orderKeySchema   = `{"type":"record","name":"Key","fields":[{"name":"id","type":"long"}]}`
	orderValueSchema = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"note","type":"string"}]}`
	// orderNote has a control character, and the characters with which the server marks quotes.
	orderNote = "\x1b[2J‹sic›"
	// decodedOrder is order 4711 as the commands print it.
	decodedOrder = `key={"id":4711}  {"id":4711,"note":"\u001b[2J\u2039sic\u203a"}`
)

// ordersHarness runs a node whose topic has the Avro orders 4710 to 4712, and then a truncated order
// 4713. The sink "db" receives them and hides the note, and three sinks do not receive them.
type ordersHarness struct {
	*harness
	registry       *rt.Registry
	keyID, valueID int
}

func newOrdersHarness(t *testing.T) ordersHarness {
	t.Helper()
	d := ordersHarness{harness: newHarness(t), registry: new(rt.Registry)}
	server := httptest.NewServer(d.registry)
	t.Cleanup(server.Close)
	d.keyID = d.registry.Add("clicks-key", rt.Schema{Text: orderKeySchema})
	d.valueID = d.registry.Add("clicks-value", rt.Schema{Text: orderValueSchema})
	for id := 4710; id <= 4712; id++ {
		d.produceOrder(id, d.orderValue(id))
	}
	d.produceOrder(4713, d.orderValue(4713)[:8])
	settings := fmt.Sprintf(`[registries.main]
urls = [%q]
[sinks.db]
refused = "park"
mapping = { fields = "registry", exclude = ["note"] }
sqlite = { path = %q, table = "orders" }
`, server.URL, d.path("db"))
	for i := range 3 {
		settings += fmt.Sprintf("[sinks.other%d]\ntopics = [\"other\"]\nfile.dir = %q\n", i, d.path(fmt.Sprint("other", i)))
	}
	d.configure(settings)
	change(t, d.path("forebay.toml"), func(text []byte) []byte {
		return []byte(strings.Replace(string(text), `topics = ["clicks"]`, `topics = ["clicks", "other"]`, 1))
	})
	if err := d.kafka.CreateTopic("other", 1, nil); err != nil {
		t.Fatal(err)
	}
	d.start()
	d.await("the last order to be parked", func() bool {
		out, _, _ := d.command("trace clicks 0 3")
		return strings.Contains(out, "parked")
	})
	d.await("the delivery", func() bool {
		out, _, _ := d.command("trace clicks 0 2")
		return strings.Contains(out, "written")
	})
	return d
}

func (d ordersHarness) orderValue(id int) []byte {
	return rt.Avro(d.t, d.valueID, map[string]any{"id": id, "note": orderNote}, orderValueSchema)
}

func (d ordersHarness) produceOrder(id int, value []byte) {
	d.t.Helper()
	r := &kgo.Record{Topic: "clicks", Key: rt.Avro(d.t, d.keyID, map[string]any{"id": id}, orderKeySchema), Value: value}
	if err := d.cl.ProduceSync(d.t.Context(), r).FirstErr(); err != nil {
		d.t.Fatal(err)
	}
}

// expect runs a command, and compares its exit code and its whole output with a regular expression.
func (d ordersHarness) expect(line string, wantCode int, pattern string) {
	d.t.Helper()
	out, errs, code := d.command(line)
	if code != wantCode || !regexp.MustCompile("(?s)"+pattern).MatchString(out+errs) {
		d.t.Errorf("%s: exit code %d, want %d and %s:\n%s%s", line, code, wantCode, pattern, out, errs)
	}
}

func TestTraceFindsAvroRecordsByKeyAndByExpression(t *testing.T) {
	t.Parallel()
	d := newOrdersHarness(t)
	d.expect("trace --key 4711", exitOK, `^clicks/0@1: The record is in the log.\n\nbatch   0-\d, cut at \S+\nrecord  `+regexp.QuoteMeta(decodedOrder)+
		`\nSINK +FATE +DETAIL\ndb +written [^\n]*\nNot shown: 3 sinks to which this topic is not routed.\n\nSearched 4 records and found 1.\n$`)
	d.expect("trace --key 4713", exitOK, `key=\{"id":4713\}  "\\x00.*" \(not decoded: .*schema ID 2.*db +parked`)
	d.expect("trace --key 4711 --raw", exitOK, `record  key="\\x00`)
	d.expect("trace --where row.id>4710 --topic clicks", exitOK, `^clicks/0@2.*clicks/0@1.*Searched 4 records and found 2.*warning: 1 record could not be checked, such as clicks/0@3: `)
	d.expect("trace --where offset<3 --limit 2", exitOK, `^clicks/0@2.*clicks/0@1.*found 2.*warning: the search stopped at --limit 2`)
	d.expect("trace --key 4711 --since 30d --until 29d", exitOK, `^Searched 0 records and found 0.\nwarning: the log goes back only to`)

	d.expect("trace --where row.id=", exitFailure, `^forebay: invalid expression: unexpected token`)
	d.expect("trace --key 1 --topic nope", exitFailure, `does not contain topic "nope"`)
	for _, flags := range []string{"", "clicks --key 1", "clicks 0 1 --since 1h", "--key 1 --limit 0", "--key 1 --since 1h --until 2h", "--key 1 --since x", "--key 1 --raw --decode"} {
		d.expect("trace "+flags, exitUsage, "")
	}

	out, _, _ := d.command("trace --key 4711 --decode -o json")
	var found api.Search
	var order struct{ Note string }
	if err := json.Unmarshal([]byte(out), &found); err != nil || len(found.Matches) != 1 || len(found.Matches[0].Passages[0].Sinks) != 4 {
		t.Fatalf("%v in %s", err, out)
	}
	if err := json.Unmarshal([]byte(found.Matches[0].Passages[0].Record.Decoded.Value.Text), &order); err != nil || order.Note != orderNote {
		t.Errorf("the decoded note is %q (%v)", order.Note, err)
	}
}

func TestAPipeReceivesRawRecordsUnlessItAsksForDecoding(t *testing.T) {
	t.Parallel()
	d := newOrdersHarness(t)
	d.expect("trace clicks 0 1", exitOK, `record  key="\\x00.*other0 +not routed`)
	d.expect("trace clicks 0 1 --decode", exitOK, regexp.QuoteMeta(decodedOrder)+`.*other0 +not routed`)
	for _, line := range []string{"trace clicks 0 1 -o json", "trace --key 4711 -o json"} {
		if out, _, _ := d.command(line); !strings.Contains(out, `"value"`) || strings.Contains(out, "decoded") {
			t.Errorf("%s prints %s", line, out)
		}
	}
	d.expect("parked show 1", exitOK, `key +"\\x00`)
	d.expect("parked show 1 --decode", exitOK, `key +\{"id":4713\}\nvalue +"\\x00.*not decoded`)

	raw, decoded := d.tail("-n 2"), d.tail("-n 2 --decode")
	d.produceOrder(4711, d.orderValue(4711))
	d.registry.Status.Store(http.StatusServiceUnavailable)
	d.produceOrder(4714, rt.Frame(77, 'x'))
	if got := raw(); strings.Count(got, `key="\x00`) != 2 || strings.Contains(got, "decoded") {
		t.Errorf("tail prints %s", got)
	}
	if got := decoded(); !strings.Contains(got, decodedOrder) || !regexp.MustCompile(`"\\x00\\x00\\x00\\x00Mx" \(not decoded: schema registry main .*503`).MatchString(got) {
		t.Errorf("tail --decode prints %s", got)
	}
}

func TestAnOlderNodeDoesNotIgnoreDecodingOrASearch(t *testing.T) {
	t.Parallel()
	seen := api.SeenRecord{Record: api.Record{Topic: "clicks", Value: []byte("v")}}
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var body any = api.Problem{Error: "no resource exists at this path"}
		switch r.URL.Path {
		case "/api/v1/tail":
			body = api.Tail{Records: []api.SeenRecord{seen}}
		case "/api/v1/trace/clicks/0/0":
			body = api.Trace{Passages: []api.Passage{{Record: &seen}}}
		default:
			w.WriteHeader(http.StatusNotFound)
		}
		_ = json.NewEncoder(w).Encode(body)
	}))
	defer old.Close()
	for _, line := range []string{"tail -n 1 --decode", "trace clicks 0 0 --decode", "trace --key 1"} {
		if code, out, errs := forebay(t, "", strings.Fields(line+" --addr "+old.URL)...); code != exitFailure || !strings.Contains(errs, "older than version 0.7") {
			t.Errorf("%s: exit code %d:\n%s%s", line, code, out, errs)
		}
	}
}
