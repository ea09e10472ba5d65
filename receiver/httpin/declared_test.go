package httpin

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// desk is a handler that keeps its last post and its log.
type desk struct {
	*Handler
	last *Post
	log  strings.Builder
}

func newDesk(s Settings) *desk {
	s.Topics, s.MaxBodyBytes, s.BodyTimeout = []string{"events"}, testBodyBytes, time.Minute
	metrics, _ := NewMetrics(nil)
	d := &desk{}
	d.Handler = &Handler{
		Receiver: "web", Memory: NewMemory(8 << 20), Metrics: metrics, Logger: slog.New(slog.NewTextHandler(&d.log, nil)),
		Settings: func() Settings { return s },
		Send: func(_ context.Context, p *Post) Answer {
			d.last = p
			return Answer{Outcome: Stored, Partition: 2, First: 7}
		},
	}
	return d
}

// takes returns the values of a request that must get 200.
func (d *desk) takes(t *testing.T, line, body string, headers ...string) []string {
	t.Helper()
	d.last = &Post{}
	if w := ask(d.Handler, line, body, headers...); w.Code != http.StatusOK {
		t.Errorf("%s %q %q: %d %s", line, headers, body, w.Code, w.Body)
	}
	return spelled(d.last.Values)
}

func spelled(items [][]byte) (texts []string) {
	for _, item := range items {
		if item == nil {
			item = []byte("<null>")
		}
		texts = append(texts, string(item))
	}
	return texts
}

func sameTexts(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

const ofType = "Content-Type: "

func TestDeclaredAndSimpleBodies(t *testing.T) {
	const tsv, produce = "text/tab-separated-values", `{"records":[{"value":1},{"value":2}]}`
	// ¦ parts the records. An empty simple is the same as declared.
	for name, c := range map[string]struct{ contentType, body, declared, simple string }{
		"a quoted line break": {"text/csv; header=absent", "1,\"a\n\nb\"\n2,c\n", "1,\"a\n\nb\"¦2,c", `1,"a¦b"¦2,c`},
		"from a spreadsheet":  {"text/csv", "\ufeff1;\"a\"\"\r\nb\";x\r\n\r\n2\r\n", "1;\"a\"\"\r\nb\";x¦2", `1;"a""¦b";x¦2`},
		"padded fields":       {"text/csv", "1, \"a\nb\" ,2", "1, \"a\nb\" ,2", `1, "a¦b" ,2`},
		"inches":              {"text/csv", "1,5\"\n2,3\"\n", `1,5"¦2,3"`, ""},
		"stray quotes":        {"text/csv", "\"a\" b\n\"5\\\" c\"\n1, \"d\"", `"a" b¦"5\" c"¦1, "d"`, ""},
		"JSON in a field":     {"text/csv", "1|[1,\"a\"]\n2|[\"b\"]", `1|[1,"a"]¦2|["b"]`, ""},
		"CR before CRLF":      {"text/csv", "1\r\r\n2\n3\r", "1¦2¦3", "1\r¦2¦3"},
		"a header":            {`text/csv; Header="Present"`, "\n\"i\nd\"\n1\n", "1", `"i¦d"¦1`},
		"a hint for Excel":    {"text/csv; header=present", "sep=;\n \nid\n1", "1", "sep=;¦ ¦id¦1"},
		"rows that end in CR": {"text/csv; header=present", "id\r1\r2", "1¦2", "id\r1\r2"},
		"TSV":                 {tsv, "\t\"a\n2\t\"b\" c\t\n", "\t\"a¦2\t\"b\" c\t", "\t\"a\n2\t\"b\" c\t\n"},
		"quoted TSV":          {tsv + "; header=present", "h\n1\t\"a\nb\"", "1\t\"a\nb\"", "h\n1\t\"a\nb\""},
		"Latin-1":             {"text/plain; charset=ISO-8859-1", "M\xfcller\n", "Müller", "M\xfcller"},
		"ASCII as Latin-1":    {"text/plain; charset=ISO-8859-1", "a\nb", "a¦b", ""},
		"Windows":             {"application/json; charset=cp1252", "[\"\x80\"]", `"€"`, "\"\x80\""},
		"Shift JIS":           {"text/csv; charset=Shift_JIS", "\x83\x7c", "ポ", "\x83\x7c"},
		"UTF-16":              {"text/plain; charset=utf-16le", "a\x00\n\x00\xfd\xff", "a¦\ufffd", "a\x00¦\x00\xfd\xff"},
		"marked UTF-16":       {tsv + "; charset=utf-16", "\xff\xfea\x00", "a", "\xff\xfea\x00"},
		"broken UTF-8 stays":  {"text/plain; charset=utf-8", "\xfc", "\xfc", ""},
		"raw keeps its bytes": {"application/xml; charset=latin1", "\xfc\n", "\xfc\n", ""},
		"JSON lines":          {"application/x-jsonl", "{}\r\n[1]\n", "{}¦[1]", "{}\r\n[1]\n"},
		"indented JSON lines": {"application/x-ndjson", "{\n}\n1", "{\n}¦1", "{¦}¦1"},
		"a JSON sequence":     {"application/json-seq", "\x1e1\n\x1e{}\n", "1¦{}", "\x1e1\n\x1e{}\n"},
		"lines as JSON":       {"application/json", "{\"a\":1}\n\n[2]\r\n{}{}", `{"a":1}¦[2]¦{}¦{}`, ""},
		"REST Proxy":          {proxyJSON, produce, "1¦2", produce},
	} {
		t.Run(name, func(t *testing.T) {
			declared, simple := newDesk(Settings{Declared: true}), newDesk(Settings{})
			sameTexts(t, declared.takes(t, events, c.body, ofType+c.contentType), strings.Split(c.declared, "¦")...)
			differs := c.simple != ""
			if !differs {
				c.simple = c.declared
			}
			sameTexts(t, simple.takes(t, events, c.body, ofType+c.contentType), strings.Split(c.simple, "¦")...)
			if warned := strings.Contains(simple.log.String(), "set bodies"); warned != differs || declared.log.Len() > 0 {
				t.Errorf("the logs are %q and %q", &simple.log, &declared.log)
			}
		})
	}
}

func TestDeclaredBodiesThatAreRefused(t *testing.T) {
	d := newDesk(Settings{Declared: true})
	for _, c := range []struct {
		suffix, contentType, body string
		code                      int
		words                     string
	}{
		{"", "text/csv", "1\n2,\"secret\n3", 400, "line 2 of the CSV"},
		{"", "text/csv", "1,\"secret\n2,\"b\"\n", 400, "line 1 of the CSV"},
		{"", "text/csv", "1,\"say \\\"hi\\\"\nsecret\"\n", 400, "line 1 of the CSV"},
		{"", "text/csv", "1,\"5\\\", a\nb\nc\"\n", 400, "line 1 of the CSV"},
		{"", "text/csv", "0\n1;\"say \"hi\"\r\nbye\";2", 400, "line 2 of the CSV"},
		{"", "text/csv", "1,a\rb\n2,c\n", 400, "line 1 of the body contains a CR"},
		{"", "text/tsv", "1\tc\r\n2\ta\rb", 400, "line 2 of the body contains a CR"},
		{"", "application/json-seq", "\x1e12\x1e3\n", 400, "may be truncated"},
		{"", "application/json-seq", "\x1e12", 400, "may be truncated"},
		{"", "text/plain; charset=utf-16", "\xff\xfe\x00\x00a\x00\x00\x00", 415, "utf-32"},
		{"", "text/tsv", "1\t\"\n2\t\"\n", 400, "one row or several"},
		{"", "text/csv; header=yes", "a", 415, "header=present"},
		{"", "text/csv; header", "a", 415, "invalid Content-Type"},
		{"", "text/plain; charset=utf-32", "a", 415, "charset"},
		{"", "text/plain; charset=utf-16", "a\x00", 400, "utf-16le or utf-16be"},
		{"", "text/plain; charset=utf-16le", "a\x00b", 400, "not valid in the charset"},
		{"", "text/plain; charset=windows-1252", "secret\n\x81", 400, "line 2"},
		{"", "text/plain; charset=latin1", "\ufeffü", 400, "utf-8 byte order mark"},
		{"", "text/plain; charset=latin1", gzipped("a"), 400, "compressed"},
		{"", "text/plain; charset=latin1", strings.Repeat("\xfc", testBodyBytes), 413, "converted to UTF-8"},
		{"", "application/x-ndjson", "{}\n{\"secret\n{}", 400, "(line 2)"},
		{"", "application/json", "200 512", 400, "at byte 5"},
		{"", "multipart/mixed; boundary=x", "a", 415, "multipart"},
		{"?Key=secret", "", "a", 400, "use ?key="},
		{"?kye=a", "", "a", 400, "use ?key="},
		{"?key[]=a", "", "a", 400, "use ?key="},
		{"?key=a&key=b", "", "a", 400, "more than once"},
		{"?idempotency_key=a", "", "a", 400, "Idempotency-Key header"},
		{"", "application/vnd.kafka.avro.v2+json", "{}", 415, "avro.v2"},
		{"2", proxyJSON, "{}", 404, `{"error_code":40401,"message":"unknown topic`},
		{"/partitions/0", proxyJSON, "{}", 404, `40402,"message":"clients cannot choose a partition`},
		{"?key=a", proxyJSON, "{}", 400, "the key parameter is not allowed"},
		{"", proxyJSON, `{"records":[ ]}`, 422, `{"error_code":422,`},
		{"", proxyJSON, `{"records":[{}`, 400, "not valid JSON"},
		{"", proxyJSON, `{"records":[{}],"records":[{}]}`, 422, "more than once"},
		{"", proxyJSON, `{"records":[{},null]}`, 422, "record 2"},
		{"", proxyJSON, `{"records":[{"partition":0}]}`, 422, "specifies a partition"},
		{"", proxyJSON, `{"records":[{"headers":["secret"]}]}`, 422, "headers"},
		{"", proxyJSON, `{"records":[{"key":` + strings.Repeat("1", 1025) + `}]}`, 422, "1024 bytes"},
		{"", proxyBinary, `{"records":[{"value":"secret!"}]}`, 400, "value that is not a valid base64"},
		{"", proxyBinary, `{"records":[{"key":1234}]}`, 400, "key that is not a valid base64"},
	} {
		w := ask(d.Handler, events+c.suffix, c.body, ofType+c.contentType)
		if text := w.Body.String(); w.Code != c.code || !strings.Contains(text, c.words) || strings.Contains(text, "secret") || d.last != nil {
			t.Errorf("%s %s %.40q: %d %s", c.suffix, c.contentType, c.body, w.Code, text)
		}
	}
	if !d.Memory.bytes.TryAcquire(d.Memory.size) {
		t.Error("memory was not given back")
	}
}

func TestRESTProxyRequests(t *testing.T) {
	d := newDesk(Settings{Declared: true})
	w := ask(d.Handler, events, `{"value_schema":null, "records": [{"key":"a","value": { "n": 1.10 }}, {"value":null,"partition":null}]}`, ofType+proxyJSON)
	sameTexts(t, []string{w.Header().Get("Content-Type"), w.Body.String()}, "application/vnd.kafka.v2+json",
		`{"offsets":[{"partition":2,"offset":7,"error_code":null,"error":null},{"partition":2,"offset":8,"error_code":null,"error":null}],`+
			`"key_schema_id":null,"value_schema_id":null}`+"\n")
	sameTexts(t, spelled(d.last.RecordKeys), `"a"`, "<null>")
	sameTexts(t, spelled(d.last.Values), `{"n":1.10}`, "<null>")
	sameTexts(t, d.takes(t, events, `{"records":[{"key":"","value":"\/w=="},{"key":"YQ","value":""}]}`, ofType+proxyBinary), "\xff", "")
	sameTexts(t, spelled(d.last.RecordKeys), "", "a")
	sameTexts(t, d.takes(t, events+"?format=json", "[]", ofType+proxyJSON))
}

func TestTheReceiversFormat(t *testing.T) {
	d := newDesk(Settings{Format: "csv"})
	for _, contentType := range []string{"", curlsType, "text/plain", "application/octet-stream"} {
		sameTexts(t, d.takes(t, events, "\"a\nb\"\nc", ofType+contentType), "\"a\nb\"", "c")
	}
	sameTexts(t, d.takes(t, events, "[1,2]", asJSON), "1", "2")
	sameTexts(t, d.takes(t, events+"?format=raw", "a\nb"), "a\nb")
}

func TestAddressesOfOrdinarySenders(t *testing.T) {
	d := newDesk(Settings{})
	sameTexts(t, d.takes(t, "PUT /topics/events/?tag=a&tag=b&api_key=secret&secret&secret2==&key=k&from=x", "a"), "a")
	if log := d.log.String(); string(d.last.RecordKey) != "k" || !strings.Contains(log, "[api_key from tag]") || strings.Contains(log, "secret") {
		t.Errorf("the key is %q, and the log %s", d.last.RecordKey, log)
	}
}

func TestOneWarningAnHourForEachFormat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(Settings{})
		for range 3 {
			d.takes(t, events, "\"secret", ofType+"text/csv")
			d.takes(t, events, "secret", ofType+"application/x-ndjson")
			time.Sleep(noticeInterval * 2 / 3)
		}
		if log := d.log.String(); strings.Count(log, "would reject the request") != 4 || strings.Contains(log, "secret") {
			t.Error(log)
		}
	})
}

func (d *desk) headers() (texts []string) {
	for _, h := range d.last.Headers {
		texts = append(texts, fmt.Sprintf("%s=%s", h.Key, h.Value))
	}
	return texts
}

func TestCloudEvents(t *testing.T) {
	const version = "ce-specversion: 1.0"
	declared, simple := newDesk(Settings{Declared: true, Format: "lines"}), newDesk(Settings{})
	for _, d := range []*desk{declared, simple} {
		sameTexts(t, d.takes(t, events, "{}", version, asJSON, "CE-Subject: a+%E2%82%ac%2520", "ce-a: 100%", `ce-b: "x \"y\""`, "ce-c: %C0%A0"), "{}")
		sameTexts(t, d.headers(), "ce_a=100%", `ce_b=x "y"`, "ce_c=%C0%A0", "ce_specversion=1.0", "ce_subject=a+€%20", "content-type=application/json")
		sameTexts(t, d.takes(t, events+"?key=k", "", version, asJSON), "<null>")
		sameTexts(t, spelled(d.last.RecordKeys), "k")
		sameTexts(t, d.takes(t, events, "[]", version, asJSON), "[]")
	}
	sameTexts(t, []string{simple.log.String()}, "")
	sameTexts(t, declared.takes(t, events, "a\nb", version), "a\nb")
	sameTexts(t, simple.takes(t, events, "a\nb", version), "a", "b")
	if !strings.Contains(simple.log.String(), "from 2 to 1") {
		t.Errorf("the log is %q", &simple.log)
	}
	sameTexts(t, declared.takes(t, events, "[{},{}]", version, ofType+"application/cloudevents-batch+json"), "{}", "{}")
	sameTexts(t, declared.headers(), "content-type=application/cloudevents+json")
}

func TestKeptHeadersHoldNoCredentials(t *testing.T) {
	d := newDesk(Settings{Tokens: []string{"hunter2"}, KeepHeaders: []string{"X-Id", "host", "X-Absent", "Authorization", "Cookie", "X-Copy"}})
	d.takes(t, events, "a", "Authorization: Bearer hunter2", "Cookie: a", "X-Copy: Bearer hunter2", "x-id: 2%20", "X-ID: 1", "X-Other: a",
		"ce-specversion: 1.0", "ce-copy: hunter2")
	sameTexts(t, d.headers(), "ce_specversion=1.0", "host=example.com", "x-id=2%20", "x-id=1")
}

func TestTheSignatureIsNeverKept(t *testing.T) {
	for _, name := range []string{"X-Proof", "ce-proof"} {
		d := newDesk(Settings{Tokens: []string{"t"}, Signature: &Signature{Header: name}, KeepHeaders: []string{name}})
		d.takes(t, events, "a", "Authorization: Bearer t", "ce-specversion: 1.0", name+": 00")
		sameTexts(t, d.headers(), "ce_specversion=1.0")
	}
}

func TestOnlyTheSenderSeesQuotesOfItsRequest(t *testing.T) {
	for query, quote := range map[string]string{"": `field \"secret\",`, "?format=json?token=secret": `unknown format \"json?token=secret\":`} {
		d := newDesk(Settings{Declared: true})
		w := ask(d.Handler, events+query, `{"records":[{"secret":1}]}`, ofType+proxyJSON)
		if shown := fmt.Sprint(&d.log, d.Metrics.Refusals()); strings.Contains(shown, "secret") || !strings.Contains(w.Body.String(), quote) {
			t.Errorf("the sender sees %s, and the operator %s", w.Body, shown)
		}
	}
}

func TestAttributesDoNotMakeASimpleBodyTooLarge(t *testing.T) {
	const version, n = "ce-specversion: 1.0", testBodyBytes / 16
	d, body := newDesk(Settings{}), strings.Repeat("a\n", n)
	if w := ask(d.Handler, events, body, version); w.Code != http.StatusOK || len(d.last.Values) != n || !strings.Contains(d.log.String(), "without its attributes") {
		t.Errorf("%d, with the log %s", w.Code, &d.log)
	}
	for _, s := range []Settings{{Declared: true}, {KeepHeaders: []string{"Host"}}} {
		if w := ask(newDesk(s).Handler, events+"?format=lines", body, version); w.Code != http.StatusRequestEntityTooLarge {
			t.Errorf("%+v: %d", s, w.Code)
		}
	}
}
