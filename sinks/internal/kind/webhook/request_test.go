package webhook

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/klauspost/compress/zstd"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/internal/httplogin"
)

func TestBodies(t *testing.T) {
	const pretty = "\ufeff{\r\n\"a\": 1.50, \"t\": 86400, \"big\": 12345678901234567890123}\n"
	const flat = `{  "a": 1.50, "t": 86400, "big": 12345678901234567890123}`
	for name, c := range map[string]struct {
		format      format
		content     content
		mapping     *sinks.Mapping
		values      []string
		contentType string
		want        []string
		refused     bulktest.Refused
	}{
		"lines":     {jsonl, document, nil, []string{pretty, "1\n2", "nil k", "[]"}, "application/x-ndjson", []string{flat + "\n[]\n"}, bulktest.Refused{1: "not valid JSON", 2: "nil"}},
		"array":     {array, document, nil, []string{pretty, "1,2", "3"}, "application/json", []string{"[" + flat + ",3]"}, bulktest.Refused{1: "not valid JSON"}},
		"raw":       {single, raw, nil, []string{"a\n\xff", ""}, "application/octet-stream", []string{"a\n\xff", ""}, nil},
		"raw lines": {jsonl, raw, nil, []string{"a", "b\nc"}, "text/plain", []string{"a\n"}, bulktest.Refused{1: "line break"}},
		"record": {
			single, wholeRecord, nil,
			[]string{"a", "\xff"},
			"application/json",
			[]string{`{"topic":"user-behavior-topic","partition":3,"offset":1000,"timestamp":1700000001000,"key":"page-6","value":"a","headers":[]}`},
			bulktest.Refused{1: `; set encoding = "base64"`},
		},
		"fields": {
			single, document, &sinks.Mapping{Fields: "json", Columns: []sinks.Column{{Name: "t", Unit: "s"}, {Name: "none"}, {Name: "_offset"}, {Name: "meta.a", Value: "1"}}},
			[]string{pretty},
			"application/json",
			[]string{`{"t":"1970-01-02T00:00:00Z","_offset":1000,"a":1.50,"big":12345678901234567890123}`},
			nil,
		},
		"an event's own value": {
			single, document, &sinks.Mapping{Unwrap: "debezium", Value: `toJSON({"n": row.id})`},
			[]string{`{"op":"c","after":{"id":1,"secret":2},"source":{}}`},
			"application/json",
			[]string{`{"n":1}`},
			nil,
		},
		"a delete": {
			single, document, &sinks.Mapping{Unwrap: "debezium"},
			[]string{`{"op":"d","before":{"id":1},"after":null,"source":{}}`},
			"application/json",
			[]string{`{"id":1,"_op":"d"}`},
			nil,
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReceiver(t)
			s := at(r.url)
			s.Format, s.Content = c.format, c.content
			bulktest.Deliver(t, bulktest.Open(t, s, c.mapping), bulktest.Batch(1, c.values...), c.refused)
			bulktest.Equal(t, "bodies", r.bodies, c.want)
			bulktest.Equal(t, "type", r.requests[0].Header.Get("Content-Type"), c.contentType)
		})
	}
}

func TestARecordsTextStaysText(t *testing.T) {
	for _, f := range []format{jsonl, single} {
		r := newReceiver(t)
		s := at(r.url + "/é/{column.p}/{day}?q={column.p}")
		s.Format = f
		m := &sinks.Mapping{Fields: "json", Columns: []sinks.Column{{Name: "header.X-Who", Value: "json(value).h"}}}
		b := bulktest.Batch(1, `{"p":"../a?b=1&c#d %+","h":"x: y"}`, `{"p":".."}`, `{"p":""}`, `{}`, `{"p":1,"h":"a\r\nB: c"}`, `{"p":7}`)
		bulktest.Deliver(t, bulktest.Open(t, s, m), b, bulktest.Refused{1: "a different path", 2: "a different path", 3: "has no value", 4: "control character"})
		var got []string
		for _, request := range r.requests {
			got = append(got, request.RequestURI, request.Header.Get("X-Who"))
		}
		const text = "..%2Fa%3Fb%3D1%26c%23d%20%25%2B"
		bulktest.Equal(t, "requests", got, []string{"/%C3%A9/" + text + "/2023-11-14?q=" + text, "x: y", "/%C3%A9/7/2023-11-14?q=7", ""})
	}
}

func TestCompression(t *testing.T) {
	for how, unpack := range map[bulk.Compression]func(io.Reader) (io.Reader, error){
		bulk.Gzip: func(r io.Reader) (io.Reader, error) { return gzip.NewReader(r) },
		bulk.Zstd: func(r io.Reader) (io.Reader, error) { return zstd.NewReader(r, zstd.WithDecoderConcurrency(1)) },
	} {
		r := newReceiver(t)
		s := at(r.url)
		s.Compression, s.MaxBytes, r.rule = how, 1024, always(http.StatusOK)
		bulktest.Deliver(t, bulktest.Open(t, s, nil), bulktest.Batch(1, numbers(900)...), nil)
		reader, err := unpack(strings.NewReader(strings.Join(r.bodies, "")))
		bulktest.Check(t, err)
		text, err := io.ReadAll(reader)
		bulktest.Check(t, err)
		bulktest.Equal(t, "records", strings.Fields(string(text)), numbers(900))
		bulktest.Equal(t, "the fourth request's encoding", r.requests[3].Header.Get("Content-Encoding"), string(how))
	}
}

func TestLoginsOverTLS(t *testing.T) {
	var wanted atomic.Pointer[string]
	var issued atomic.Int32
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/token" {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"access_token":"t%d"}`, issued.Add(1))
		} else if !strings.Contains(r.Header.Get("Authorization"), *wanted.Load()) {
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	ca, b := t.TempDir()+"/ca.pem", bulktest.Batch(1, "1")
	bulktest.Check(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	bulktest.Waits(t, bulktest.Open(t, at(server.URL), nil), b, "set tls.ca")
	for header, set := range map[string]func(*Settings){
		"Basic dTpw": func(s *Settings) { s.User, s.Password = "u", "p" },
		"Bearer abc": func(s *Settings) { s.Token = "abc" },
		"ApiKey abc": func(s *Settings) { s.Headers = map[string]sinks.Secret{"authorization": "ApiKey abc"} },
		"Bearer t2": func(s *Settings) {
			s.OAuth = &setting.OAuth{TokenURL: server.URL + "/token", ClientID: "i", ClientSecret: "s"}
		},
		"/eu-west-1/es/aws4_request": func(s *Settings) {
			s.SigV4 = &httplogin.SigV4{Service: "es", AWS: setting.AWS{Region: "eu-west-1", AccessKey: "a", SecretKey: "s"}}
		},
	} {
		s := at(server.URL)
		s.TLS = &sinks.ClientTLS{CA: ca}
		set(s)
		sink := bulktest.Open(t, s, nil)
		wanted.Store(new("another"))
		bulktest.Waits(t, sink, b, "check the credentials")
		wanted.Store(&header)
		bulktest.Deliver(t, sink, b, nil)
	}
}

func TestTheURLIsNeverShown(t *testing.T) {
	r := newReceiver(t)
	r.rule = always(http.StatusNotFound)
	for _, server := range []string{r.url, strings.Replace(r.url, "http", "https", 1)} {
		sink := bulktest.Open(t, at(server+"/s3cret?key=s3cret"), nil)
		err := sink.Deliver(t.Context(), bulktest.Batch(1, "1"), nil)
		if shown := fmt.Sprint(err, sink.Destination()); err == nil || strings.Contains(shown, "s3cret") {
			t.Error(shown)
		}
	}
}

func TestBadSettings(t *testing.T) {
	for want, change := range map[string]func(*Settings){
		"url: expected an http or https URL":   func(s *Settings) { s.URL = "example.com/s3cret" },
		"url: must not contain a user":         func(s *Settings) { s.URL = "https://u:s3cret@example.com" },
		"only after the host":                  func(s *Settings) { s.URL = "https://example.com{key}" },
		"unmatched brace":                      func(s *Settings) { s.URL += "/{topic" },
		"unknown placeholder {id}":             func(s *Settings) { s.URL += "/{id}" },
		`the mapping has no column "x"`:        func(s *Settings) { s.URL += "/{column.x}" },
		"only one authentication method":       func(s *Settings) { s.User, s.Token = "u", "s3cret" },
		"Idempotency-Key is set by Forebay":    func(s *Settings) { s.Headers = map[string]sinks.Secret{"idempotency-key": "1"} },
		"429 does not indicate":                func(s *Settings) { s.RefuseOn = []int{429} },
		"replaces exactly one value":           func(s *Settings) { s.Envelope = `{"key":"s3cret"}` },
		"an unquoted {records}":                func(s *Settings) { s.Envelope = `{"s3cret":"{records}"}` },
		"envelope: expected JSON":              func(s *Settings) { s.Envelope = `[{records},"{records}"]` },
		`cannot be used with format = "jsonl"`: func(s *Settings) { s.Envelope = events },
		`cannot be used with content = "raw"`:  func(s *Settings) { s.Envelope, s.Format, s.Content = events, single, raw },
		"half of maxBytes":                     func(s *Settings) { s.Envelope, s.Format, s.MaxBytes = events, array, 20 },
		"requires deleteURL":                   func(s *Settings) { s.DeleteOnNil = true },
		"deleteURL: has no effect":             func(s *Settings) { s.DeleteURL = s.URL + "/{key}" },
		"does not identify a single row":       func(s *Settings) { s.DeleteURL = s.URL + "/{topic}" },
		"host and port as url":                 func(s *Settings) { s.DeleteURL = "https://example.org/s3cret/{key}" },
		"must be 1 when deleteURL is set":      func(s *Settings) { s.DeleteURL, s.InFlight = s.URL+"/{key}", 2 },
		"cannot be sent as a JSON array":       func(s *Settings) { s.Content, s.Format = raw, array },
	} {
		s := at("https://example.com/s3cret")
		change(s)
		if got := bulktest.Problems(t, s, nil); !strings.Contains(got, want) || strings.Contains(got, "s3cret") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestSpeed(t *testing.T) {
	bulktest.Measures(t)
	discards := bulktest.Serve(t, func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) })
	parses := bulktest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		for line := range bytes.Lines(body) {
			if !json.Valid(line) {
				w.WriteHeader(http.StatusBadRequest)
			}
		}
	})
	for _, race := range []bulktest.Race{
		{Name: "http, to a server that checks the JSON", URL: parses, Records: 1_000_000, Options: defaults().Options},
		{Name: "http, to a server that discards", URL: discards, Records: 3_000_000, Options: defaults().Options},
		{Name: "http, single", URL: parses, Records: 30_000, Options: bulk.Defaults(1<<20, 1)},
	} {
		s := at(race.URL)
		if race.Options.MaxRecords == 1 {
			s.Format = single
		}
		race.Sink = bulktest.Open(t, s, nil)
		race.Run(t)
	}
}
