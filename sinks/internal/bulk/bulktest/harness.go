package bulktest

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"forebay/sinks"
	"forebay/sinks/sinktest"
)

// Serve starts a server that ends with the test, and returns its URL.
func Serve(tb testing.TB, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	tb.Cleanup(server.Close)
	return server.URL
}

// Proxy passes requests on to an address.
func Proxy(addr string) http.Handler {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: addr})
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// net/http closes a request's body when the answer begins. The proxy may still be reading.
		body, _ := io.ReadAll(r.Body) // a short one fails in the proxy
		r.Body = io.NopCloser(bytes.NewReader(body))
		proxy.ServeHTTP(w, r)
	})
}

// Destination describes an empty destination to [Harness].
type Destination struct {
	Kind   sinks.Kind
	Server http.Handler
	// Settings must allow four records in a request, so that each batch takes several.
	Settings func(url string) sinks.Settings
	// Read returns JSON objects with the members topic, partition, offset, timestamp, key and
	// value, by their offsets. The last two are in base64, or null.
	Read func(testing.TB) []byte
}

// Harness injects the suite's faults in front of the server.
func Harness(tb testing.TB, d Destination) *sinktest.Harness {
	f := &front{server: d.Server}
	address := Serve(tb, f.serve)
	m := &sinks.Mapping{Columns: []sinks.Column{
		{Name: "topic", Value: "topic"},
		{Name: "partition", Value: `key == "bad" ? int(key) : partition`},
		{Name: "offset", Value: "offset"},
		{Name: "timestamp", Value: "timestamp"},
		{Name: "key", Value: "key == nil ? nil : toBase64(key)"},
		{Name: "value", Value: "value == nil ? nil : toBase64(value)"},
	}}
	return &sinktest.Harness{
		Kind: d.Kind, Variants: 1, Unclaimed: true, Inject: f.inject, Poison: f.poison,
		Points:  []sinktest.Point{{Name: "request 1"}, {Name: "answer 1"}, {Name: "request 2"}, {Name: "answer 2"}},
		Make:    func(tb testing.TB, _ int) sinks.Sink { return Make(tb, d.Settings(address), m) },
		Keeps:   func(r *sinks.Record) { r.Headers = nil },
		Refused: func(r *sinks.Record) { r.Key = []byte("bad") },
		Read: func(tb testing.TB) []sinktest.Seen {
			var seen sinktest.Seen
			for objects := json.NewDecoder(bytes.NewReader(d.Read(tb))); objects.More(); {
				var r sinks.Record
				Check(tb, objects.Decode(&r))
				seen.Records = append(seen.Records, r)
			}
			return []sinktest.Seen{seen}
		},
	}
}

// front loses one POST, or its answer. It also fails each request with a poison record.
type front struct {
	server   http.Handler
	poisoned atomic.Bool

	mu    sync.Mutex
	fault *sinktest.Fault
	posts byte
}

func (f *front) inject(fault *sinktest.Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fault, f.posts = fault, 0
}

func (f *front) due(r *http.Request) (fault *sinktest.Fault) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if r.Method == http.MethodPost && f.fault != nil {
		f.posts++
		if f.fault.Point[len(f.fault.Point)-1] == '0'+f.posts {
			fault, f.fault = f.fault, nil
		}
	}
	return fault
}

const poisonKey = "poison"

func (f *front) poison(_ testing.TB, r *sinks.Record) {
	r.Key = []byte(poisonKey)
	f.poisoned.Store(true)
}

func carriesPoison(r *http.Request) bool {
	body, _ := io.ReadAll(r.Body) // a short one fails at the server
	r.Body = io.NopCloser(bytes.NewReader(body))
	return bytes.Contains(body, base64.StdEncoding.AppendEncode(nil, []byte(poisonKey)))
}

func (f *front) serve(w http.ResponseWriter, r *http.Request) {
	if f.poisoned.Load() && carriesPoison(r) {
		http.Error(w, "Code: 9999. DB::Exception: nobody has seen this before", http.StatusInternalServerError)
		return
	}
	fault := f.due(r)
	if fault == nil {
		f.server.ServeHTTP(w, r)
		return
	}
	if strings.HasPrefix(fault.Point, "answer") {
		f.server.ServeHTTP(httptest.NewRecorder(), r)
	}
	_, _ = io.Copy(io.Discard, r.Body)
	close(fault.Reached)
	if fault.Kind == sinktest.Hang {
		<-fault.Release
	}
	w.WriteHeader(http.StatusForbidden) // no attempt repeats this by itself
}
