package httpin

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

const testBodyBytes = 256 << 10

func (r *rig) handler(tokens ...string) *Handler {
	return &Handler{
		Receiver: "web", Send: r.routers["leader"].Send, Memory: NewMemory(8 << 20), Metrics: r.metrics,
		Settings: func() Settings {
			return Settings{Topics: []string{"events"}, Tokens: tokens, MaxBodyBytes: testBodyBytes, BodyTimeout: time.Minute}
		},
	}
}

// ask sends a request. Each header is "Name: value".
func ask(h *Handler, line, body string, headers ...string) *httptest.ResponseRecorder {
	method, target, _ := strings.Cut(line, " ")
	r, w := httptest.NewRequest(method, target, strings.NewReader(body)), httptest.NewRecorder()
	for _, header := range headers {
		if name, value, _ := strings.Cut(header, ": "); name == "Transfer-Encoding" {
			r.ContentLength = -1
		} else if name != "" {
			r.Header.Add(name, value)
		}
	}
	h.ServeHTTP(w, r)
	return w
}

func gzipped(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = io.WriteString(w, text)
	_ = w.Close()
	return b.String()
}

func zstded(text string) string {
	w, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithEncoderLevel(zstd.SpeedFastest))
	return string(w.EncodeAll([]byte(text), nil))
}

const (
	events = "POST /topics/events"
	asJSON = "Content-Type: application/json"
)

func TestBodiesBecomeRecords(t *testing.T) {
	full := strings.Repeat("x", testBodyBytes)
	for name, c := range map[string]struct {
		line, header, body string
		want               []string
	}{
		"lines":                {events, "Content-Type: application/x-ndjson", "a\n\n b \nc", []string{"a", " b ", "c"}},
		"from Windows":         {events, "Content-Type: Text/Plain; charset=UTF-8", "\ufeffa\r\n\r\nb\r\n", []string{"a", "b"}},
		"curl's default":       {"POST /", "Content-Type: application/x-www-form-urlencoded", "a=1\nb", []string{"a=1", "b"}},
		"an array":             {events, asJSON, "\ufeff [1e400, \"],\\\"\\\\\",\n{\"a\":[1,2]},null ]\n", []string{"1e400", `"],\"\\"`, `{"a":[1,2]}`, "null"}},
		"one JSON value":       {events, "Content-Type: application/cloudevents+json", "{\n\"a\": 1}\n", []string{"{\n\"a\": 1}"}},
		"an empty array":       {events, asJSON, "[ ]", nil},
		"raw":                  {events, "Content-Type: application/octet-stream", "\x1f\x8b\n\x00", []string{"\x1f\x8b\n\x00"}},
		"raw and empty":        {events + "?format=raw", asJSON, "", []string{""}},
		"gzip in two members":  {events, "Content-Encoding: GZIP", gzipped("a\n") + gzipped("b"), []string{"a", "b"}},
		"zstd":                 {events, "Content-Encoding: zstd", zstded("a\nb"), []string{"a", "b"}},
		"at the limit":         {events, "Transfer-Encoding: chunked", full, []string{full}},
		"unpacks to the limit": {events, "Content-Encoding: zstd", zstded(full), []string{full}},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			w := ask(r.handler(), c.line, c.body, c.header)
			if w.Code != http.StatusOK || !strings.Contains(w.Body.String(), fmt.Sprintf(`"records":%d,`, len(c.want))) {
				t.Errorf("%d %s", w.Code, w.Body)
			}
			r.has(c.want...)
		})
	}
}

func TestBadRequestsStoreNothing(t *testing.T) {
	r, much := newRig(t), strings.Repeat("x", testBodyBytes+1)
	h := r.handler()
	for _, c := range []struct {
		line, header, body string
		code               int
		words              string
	}{
		{"GET /topics/events", "", "", 405, "use POST or PUT"},
		{"POST /topics/other", "", "a", 404, "one of events"},
		{events, "Origin: null", "a", 403, "web page"},
		{events + "?fromat=raw", "", "a", 400, "fromat"},
		{events + "?format=xml", "", "a", 400, "use lines, json, csv, tsv or raw"},
		{events + "?key=" + much[:1025], "", "a", 400, "the limit is 1024"},
		{events, "Idempotency-Key: ", "a", 400, "1 to 255"},
		{events, asJSON, `["secret", 2`, 400, "invalid JSON at byte 12"},
		{events, asJSON, "{}\n{", 400, "(line 2)"},
		{events, "", "\xff\xfea\x00", 400, "UTF-16"},
		{events, "", gzipped("a"), 400, "Content-Encoding: gzip"},
		{events, "Content-Encoding: gzip", gzipped("a\nb\n")[:22], 400, "not valid gzip"},
		{events, "Content-Encoding: zstd", "secret", 400, "not valid zstd"},
		{events, "Content-Encoding: br", "a", 415, "gzip or zstd"},
		{events, "Content-Type: multipart/form-data; boundary=x", "a", 415, "--data-binary"},
		{events, "", much, 413, "maxBodyBytes"},
		{events, "Transfer-Encoding: chunked", much, 413, "maxBodyBytes"},
		{events, "Content-Encoding: gzip", gzipped(much), 413, "decompressed"},
		{events, "Content-Encoding: zstd", strings.Repeat(zstded(much[1:]), 4000), 413, "decompressed"},
		{events, "Content-Encoding: zstd", "\x28\xb5\x2f\xfd\x00\x88\x09\x00\x00a", 413, "window"},
		{events, "", strings.Repeat("a\n", maxRecords+1), 413, "too many records: a request can contain at most 100000"},
		{events + "?key=" + much[:1000], "", strings.Repeat("a\n", 1000), 413, "key added to each record"},
	} {
		w := ask(h, c.line, c.body, c.header)
		if text := w.Body.String(); w.Code != c.code || !strings.Contains(text, c.words) || !strings.Contains(text, `"stored":"no"`) || strings.Contains(text, "secret") {
			t.Errorf("%.40s with %q: %d %s", c.line, c.header, w.Code, text)
		}
	}
	r.has()
	if !h.Memory.bytes.TryAcquire(h.Memory.size) {
		t.Error("memory was not given back")
	}
}

func TestTokens(t *testing.T) {
	r := newRig(t)
	h := r.handler("old", "new")
	for header, code := range map[string]int{"": 401, "Bearer ": 401, "Bearer ne": 401, "Basic new": 401, "Bearer old": 200, "bearer new": 200} {
		w := ask(h, events, "a", "Authorization: "+header)
		if w.Code != code || (code == 401) != (w.Header().Get("WWW-Authenticate") != "") {
			t.Errorf("%q: %d %s", header, w.Code, w.Body)
		}
	}
	r.has("a", "a")
}

func TestAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		h := r.handler()
		want := func(w *httptest.ResponseRecorder, code int, retryAfter, words string) {
			t.Helper()
			if w.Code != code || w.Header().Get("Retry-After") != retryAfter || !strings.Contains(w.Body.String(), words) {
				t.Errorf("%d, Retry-After %q: %s", w.Code, w.Header().Get("Retry-After"), w.Body)
			}
		}
		want(ask(h, events+"?key=user", "1\n2", "Idempotency-Key: k"), 200, "", `{"topic":"events","records":2,"partition":0,"offset":0,"repeated":false}`)
		want(ask(h, events+"?key=user", gzipped("[1,2]"), `Idempotency-Key: "k"`, asJSON, "Content-Encoding: gzip"), 200, "", `"offset":0,"repeated":true`)
		want(ask(h, events+"?key=user", "1\n3", "Idempotency-Key: k"), 422, "", "different records")
		if got := r.log.records[1]; string(got.Key) != "user" || got.Topic != "web:events" || got.Timestamp != time.Now().UnixMilli() {
			t.Errorf("the record is %+v", got)
		}
		r.with(func() { r.pressure = 2100 * time.Millisecond })
		want(ask(h, events, "a"), 429, "3", `"stored":"no"`)
		r.with(func() { r.pressure = 0 })
		r.log.with(func() { r.log.held = "disk" })
		want(ask(h, events, "a"), 503, "5", `"stored":"no"`)
		r.log.with(func() { r.log.held, r.log.slow = "", true })
		want(ask(h, events, "a", "Idempotency-Key: late"), 503, "1", `same Idempotency-Key, and the records will be stored only once","stored":"unknown"`)
		r.log.hurry()
		want(ask(h, events, "a", "Idempotency-Key: late"), 200, "", `"repeated":true`)
		r.has("1", "2", "a")

		h.Memory.bytes.TryAcquire(h.Memory.size)
		want(ask(h, events, "a"), 429, "1", "node.memory")
	})
}

func TestABodyThatStopsStoresNothing(t *testing.T) {
	r := newRig(t)
	h := r.handler()
	settings := h.Settings()
	settings.BodyTimeout = 100 * time.Millisecond
	h.Settings = func() Settings { return settings }
	server := httptest.NewUnstartedServer(nil)
	server.Config = h.Server()
	server.Start()
	defer server.Close()
	for _, hangsUp := range []bool{false, true} {
		conn, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		fmt.Fprint(conn, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 100\r\n\r\na whole line\n")
		if hangsUp {
			_ = conn.(*net.TCPConn).CloseWrite()
		}
		answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatal(err)
		}
		_ = answer.Body.Close()
		if code := answer.StatusCode; code != http.StatusRequestTimeout && (!hangsUp || code != http.StatusBadRequest) {
			t.Errorf("the answer is %s", answer.Status)
		}
	}
	r.has()
}

// The server ends the context of a request whose client has closed only its sending side.
func TestAClientThatHasFinishedSendingIsServed(t *testing.T) {
	h, body := newRig(t).handler(), gzipped("a")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 30 {
		r, w := httptest.NewRequestWithContext(ctx, http.MethodPost, "/", strings.NewReader(body)), httptest.NewRecorder()
		r.Header.Set("Content-Encoding", "gzip")
		h.ServeHTTP(w, r)
		if w.Code != http.StatusOK {
			t.Fatalf("%d %s", w.Code, w.Body)
		}
	}
}

// FuzzHandler requires the status 200 or 4xx. It also requires that a JSON array is split into the
// same elements as with encoding/json.
func FuzzHandler(f *testing.F) {
	f.Add("", "application/json", "", `[1, "a\"]", {"b": [2]}]`)
	f.Add("key=k&format=lines", "", "gzip", gzipped("a\r\nb"))
	f.Add("format=raw", "x/y", "zstd", zstded("a"))
	metrics, _ := NewMetrics(nil)
	h := (&rig{metrics: metrics, routers: map[string]*Router{}}).handler()
	f.Fuzz(func(t *testing.T, query, contentType, encoding, body string) {
		var got [][]byte
		h.Send = func(_ context.Context, p *Post) Answer {
			got = p.Values
			return Answer{Outcome: Stored}
		}
		r, w := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body)), httptest.NewRecorder()
		r.URL.RawQuery, r.Header = query, http.Header{"Content-Type": {contentType}, "Content-Encoding": {encoding}}
		h.ServeHTTP(w, r)
		if (w.Code != http.StatusOK && (w.Code/100 != 4 || got != nil)) || !json.Valid(w.Body.Bytes()) {
			t.Fatalf("%d %s", w.Code, w.Body)
		}
		var want []json.RawMessage
		if w.Code == http.StatusOK && query+encoding == "" && contentType == "application/json" && json.Unmarshal([]byte(body), &want) == nil && want != nil &&
			!slices.EqualFunc(got, want, func(a []byte, b json.RawMessage) bool { return bytes.Equal(a, b) }) {
			t.Errorf("%q gives %q", body, got)
		}
	})
}
