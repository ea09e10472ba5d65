package opensearch

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/sinktest"
)

// scripted gives these lists of items in turn, and reports the verbs of each request.
func scripted(t *testing.T, answers ...string) (*Settings, chan string) {
	s, asked := defaults(), make(chan string, 9)
	s.Index, s.URL = "i", bulktest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		body, _ := io.ReadAll(r.Body)
		asked <- strings.Join(regexp.MustCompile(`\b(index|delete)\b`).FindAllString(string(body), -1), " ")
		_, _ = io.WriteString(w, `{"items":[`+answers[len(asked)-1]+`]}`)
	})
	return s, asked
}

const (
	written = `{"index":{"_index":"i","status":201}}`
	deleted = `{"delete":{"_index":"i","status":200}}`
	busy    = `{"index":{"_index":"i","status":429,"error":{"type":"es_rejected_execution_exception"}}}`
	unknown = `{"index":{"_index":"i","status":500,"error":{"type":"new_exception"}}}`
	unfit   = `{"index":{"_index":"i","status":400,"error":{"type":"document_parsing_exception","reason":"no long"}}}`
)

// HARD-CASES 127.
func TestOnlyBusyRecordsAndLaterDeletesComeAgain(t *testing.T) {
	s, asked := scripted(t, strings.Join([]string{deleted, busy, written, unfit, deleted}, ","), written+","+deleted)
	s.Key, s.DeleteOnNil = []string{"id"}, true
	b := bulktest.Batch(1, "nil 1", `{"id":2}`, `{"id":3}`, `{"id":4}`, "nil 2")
	bulktest.Deliver(t, bulktest.Open(t, s, fields()), b, bulktest.Refused{3: "no long"})
	bulktest.Equal(t, "requests", []string{<-asked, <-asked}, []string{"delete index index index delete", "index delete"})
}

func TestLaterRecordsOfAKeyComeAgainAfterAnUnknownError(t *testing.T) {
	s, asked := scripted(t, strings.Join([]string{unknown, deleted, written}, ","), written+","+written)
	s.Key, s.DeleteOnNil = []string{"id"}, true
	sink := bulktest.Open(t, s, fields())
	b := bulktest.Batch(1, `{"id":1}`, "nil 2", `{"id":1}`)
	fails(t, sink, b, bulk.Unexplained, "new_exception")
	bulktest.Deliver(t, sink, b, nil)
	bulktest.Equal(t, "requests", []string{<-asked, <-asked}, []string{"index delete index", "index index"})
}

func TestAnOutageBesideAnUnknownErrorBlamesNoRecord(t *testing.T) {
	s, _ := scripted(t, unknown+`,{"index":{"status":500,"error":{"type":"node_closed_exception"}}}`)
	fails(t, bulktest.Open(t, s, nil), bulktest.Batch(1, "{}", "{}"), bulk.Failed, "node_closed")
}

func TestADocumentBeyondTheServersMemoryIsNoOverload(t *testing.T) {
	s, _ := scripted(t, `{"index":{"status":429,"error":{"type":"es_rejected_execution_exception","reason":
		"rejected execution of primary operation [all_bytes=27962393, primary_operation_bytes=111848548, max_primary_bytes=107374182]"}}}`)
	bulktest.Equal(t, "suspects", suspects(t, bulktest.Open(t, s, nil), bulktest.Batch(1, "{}")), []int64{1000})
}

func TestAtLeastOnceEndsTheWarningOfAnAlias(t *testing.T) {
	for delivery, want := range map[sinks.Guarantee]int{sinks.ExactlyOnce: 1, sinks.AtLeastOnce: 0} {
		s, _ := scripted(t, written)
		s.Index = "alias"
		sink, err := s.New(sinks.Env{Delivery: delivery})
		bulktest.Check(t, err)
		bulktest.Check(t, sink.Open(t.Context(), sinktest.Identity(1, 1)))
		bulktest.Deliver(t, sink, bulktest.Batch(1, "{}"), nil)
		bulktest.Equal(t, "notices", len(bulktest.Notices(sink)), want)
	}
}

func TestAnOddAnswerIsNoSuccess(t *testing.T) {
	s, _ := scripted(t, "", "<html>", "{}")
	sink := bulktest.Open(t, s, nil)
	for _, words := range []string{"check the url", "check the url", "status 0"} {
		bulktest.Waits(t, sink, bulktest.Batch(1, "{}"), words)
	}
}

func TestAnotherServerTakesOver(t *testing.T) {
	s, asked := scripted(t, written)
	s.FallbackURLs, s.URL = []string{s.URL}, bulktest.Serve(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	bulktest.Deliver(t, bulktest.Open(t, s, nil), bulktest.Batch(1, "{}"), nil)
	bulktest.Equal(t, "request", <-asked, "index")
}

func TestBadSettings(t *testing.T) {
	for want, change := range map[string]func(*Settings){
		"url: expected an http or https URL": func(s *Settings) { s.URL = "localhost:9200" },
		"must be lowercase":                  func(s *Settings) { s.Index = "Logs" },
		"use {day}":                          func(s *Settings) { s.Index = "logs-%m" },
		"document to update":                 func(s *Settings) { s.Absent = keep },
		"in log order":                       func(s *Settings) { s.Absent, s.Key, s.Order = keep, []string{"id"}, byOffset },
		"would run again":                    func(s *Settings) { s.Absent, s.Key, s.Pipeline = keep, []string{"id"}, "p" },
		"document to mark":                   func(s *Settings) { s.SoftDelete = "gone" },
		"no record is treated as a delete":   func(s *Settings) { s.SoftDelete, s.Key = "gone", []string{"id"} },
		"ids: ":                              func(s *Settings) { s.IDs = "kafka" },
		"unmatched brace":                    func(s *Settings) { s.Routing = "{topic" },
		"without their braces":               func(s *Settings) { s.Immutable = []string{"day"} },
		"requires key":                       func(s *Settings) { s.DeleteOnNil = true },
		`set fields = "json"`:                func(s *Settings) { s.Key = []string{"id"} },
		"must be 1 when key is set":          func(s *Settings) { s.Key, s.InFlight = []string{"id"}, 2 },
	} {
		s := defaults()
		s.URL, s.Index = "http://localhost:9200", "logs"
		change(s)
		if got := bulktest.Problems(t, s, nil); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
