package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"forebay/sinks"
	"forebay/sinks/lines"
	"forebay/sinks/sinktest"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"unicode/utf8"
)

// server appends each body to a file, because the suite measures the heap.
type server struct {
	file  *os.File
	fault atomic.Pointer[sinktest.Fault]
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil || r.Header.Get("Authorization") != "Bearer sesame" || s.failsAt("store") {
		http.Error(w, "not stored", http.StatusServiceUnavailable)
	} else if _, err := s.file.Write(body); err != nil || s.failsAt("answer") {
		http.Error(w, "perhaps stored", http.StatusBadGateway)
	}
}

// failsAt fires the armed fault. The sink does nothing after an error, so a crash is one too.
func (s *server) failsAt(point string) bool {
	f := s.fault.Load()
	if f == nil || f.Point != point {
		return false
	}
	s.fault.Store(nil)
	close(f.Reached)
	if f.Kind == sinktest.Hang {
		<-f.Release
	}
	return true
}

// text is a JSON string as bytes. null gives nil.
type text []byte

func (x *text) UnmarshalText(b []byte) error { *x = append(text{}, b...); return nil }

func (s *server) read(t testing.TB) []sinktest.Seen {
	stored, err := os.ReadFile(s.file.Name())
	must(t, err)
	var seen sinktest.Seen
	for line := range bytes.Lines(stored) {
		var l struct {
			sinks.Record
			Key, Value text
			Headers    [][2]text
		}
		must(t, json.Unmarshal(line, &l))
		r := l.Record
		r.Key, r.Value = l.Key, l.Value
		for _, h := range l.Headers {
			r.Headers = append(r.Headers, sinks.Header{Key: h[0], Value: h[1]})
		}
		seen.Records = append(seen.Records, r)
	}
	return []sinktest.Seen{seen}
}

func TestConformance(t *testing.T) {
	sinktest.Run(t, func(t testing.TB) *sinktest.Harness {
		file, err := os.Create(filepath.Join(t.TempDir(), "posted"))
		must(t, err)
		s := &server{file: file}
		web := httptest.NewServer(s)
		t.Cleanup(func() { web.Close(); must(t, file.Close()) })
		return &sinktest.Harness{
			Kind: kind(), Variants: 1, Unclaimed: true,
			Make:    func(t testing.TB, _ int) sinks.Sink { return newSink(t, web.URL) },
			Read:    s.read,
			Points:  []sinktest.Point{{Name: "store"}, {Name: "answer", Durable: true}},
			Inject:  s.fault.Store,
			Refused: func(r *sinks.Record) { r.Value = []byte{0xff} },
			Takes: func(r *sinks.Record) bool {
				binary := func(h sinks.Header) bool { return !utf8.Valid(h.Key) || !utf8.Valid(h.Value) }
				return utf8.Valid(r.Key) && utf8.Valid(r.Value) && !slices.ContainsFunc(r.Headers, binary)
			},
		}
	})
}

func TestARedirectIsNoDelivery(t *testing.T) {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			w.Header().Set("Location", "/login")
			http.Error(w, "a quoted record", http.StatusFound)
		}
	}))
	defer web.Close()
	s := newSink(t, web.URL)
	must(t, s.Open(t.Context(), sinktest.Identity(1, 1)))
	err := s.Deliver(t.Context(), sinktest.NewBatch(1, 1, sinktest.Records(0, 1)), sinktest.Accept)
	if logged := sinks.Redact(fmt.Sprint(err)); !strings.Contains(logged, "responded with status 302") || strings.Contains(logged, "quoted") {
		t.Errorf("the log would say %s", logged)
	}
}

func newSink(t testing.TB, url string) sinks.Sink {
	s, err := (&settings{URL: url, Token: "sesame", Encoding: lines.UTF8}).New(sinks.Env{})
	must(t, err)
	return s
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
