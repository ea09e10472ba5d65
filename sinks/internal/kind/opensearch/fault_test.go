package opensearch

import (
	"errors"
	"net/http"
	"testing"

	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/sinktest"
)

func (c cluster) pipelines(t *testing.T) {
	c.Call(t, http.MethodPut, "/_ingest/pipeline/clean", `{"processors":[
		{"drop":{"if":"ctx.n == '0'"}},
		{"convert":{"field":"n","type":"long","ignore_missing":true}},
		{"dissect":{"field":"line","pattern":"%{a} %{b}","ignore_missing":true}},
		{"bytes":{"field":"size","ignore_missing":true}},
		{"grok":{"field":"ip","patterns":["%{IP:a}"],"ignore_missing":true}},
		{"date":{"if":"ctx.at != null","field":"at","formats":["ISO8601"]}},
		{"json":{"if":"ctx.doc != null","field":"doc"}},
		{"sort":{"if":"ctx.list != null","field":"list"}}]}`)
	s := c.into("cleaned")
	s.Pipeline = "clean"
	sink := bulktest.Open(t, s, nil)
	b := bulktest.Batch(1, `{"n":"0"}`, `{"n":"x"}`, `{"line":"x"}`, `{"size":"x"}`, `{"ip":"x"}`, `{"at":"x"}`, `{"doc":"{"}`, `{"list":[1,"x"]}`, `{"n":"1"}`)
	bulktest.Deliver(t, sink, b, bulktest.Refused{1: "unable to convert", 2: "dissect", 3: "size in bytes", 4: "Grok", 5: "date", 6: "Json", 7: "cast"})
	// For each of these two, the server fails all records of the request.
	b = bulktest.Batch(2, `{"n":"2"}`, `{"a":1,"a":2}`, `{"n":"3"}`, `{"_routing":1}`, `{"n":"4"}`)
	bulktest.Deliver(t, sink, b, bulktest.Refused{1: "Duplicate", 3: "cast"})
	c.holds(t, "cleaned", `{"n":1}`, `{"n":2}`, `{"n":3}`, `{"n":4}`)

	// The server swaps the answers of dropped and failed records, here also of one id.
	s.Index, s.Key = "cleaned-keys", []string{"id"}
	sink = bulktest.Open(t, s, fields())
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"id":1,"n":"x"}`, `{"id":2}`, `{"id":3,"n":"0"}`), bulktest.Refused{0: "unable to convert"})
	bulktest.Deliver(t, sink, bulktest.Batch(2, `{"id":1,"n":"x"}`, `{"id":1,"n":"0"}`), bulktest.Refused{0: "unable to convert"})
}

// suspects returns the offsets that a failing delivery names.
func suspects(t *testing.T, sink sinks.Sink, b sinks.Batch) (offsets []int64) {
	t.Helper()
	err := sink.Deliver(t.Context(), b, sinktest.Accept)
	failure, ok := errors.AsType[*sinks.UnexplainedError](err)
	if !ok {
		t.Fatalf("got %v, want an unexplained error", err)
	}
	for _, r := range failure.Records {
		offsets = append(offsets, r.Offset)
	}
	return offsets
}

func TestAnUnknownErrorOfSeveralRecordsNamesNone(t *testing.T) {
	s, _ := scripted(t, unknown+","+unknown, written+","+unknown)
	sink := bulktest.Open(t, s, nil)
	b := bulktest.Batch(1, "{}", "{}")
	bulktest.Equal(t, "suspects of a shared error", suspects(t, sink, b), nil)
	bulktest.Equal(t, "suspects", suspects(t, sink, b), []int64{1001})
}

func (c cluster) oldIndexes(t *testing.T) {
	for _, absent := range []absence{reset, keep} {
		name := "aged-" + string(absent)
		c.Call(t, http.MethodPut, "/"+name+"-1", `{"settings":{"index.blocks.write":true}}`)
		c.Call(t, http.MethodPut, "/"+name+"-2", "")
		c.Call(t, http.MethodPost, "/"+name+"-2/_close", "")
		s := c.into(name+"-{column.id}", "id")
		s.Absent = absent
		sink := bulktest.Open(t, s, fields())
		b := bulktest.Batch(1, `{"id":1,"v":1}`, `{"id":2}`, `{"id":3}`, `{"id":1,"v":2}`)
		fails(t, sink, b, bulk.Unexplained, "_exception")
		c.holds(t, name+"-3", `{"id":3}`)
		bulktest.Equal(t, "suspects", suspects(t, sink, b), []int64{1000, 1001})

		c.Call(t, http.MethodPut, "/"+name+"-1/_settings", `{"index.blocks.write":false}`)
		fails(t, sink, b, bulk.Unexplained, "closed")
		c.Call(t, http.MethodPost, "/"+name+"-2/_open", "")
		bulktest.Deliver(t, sink, b, nil)
		c.holds(t, name+"-*", `{"id":1,"v":2}`, `{"id":2}`, `{"id":3}`)
	}
}

func (c cluster) failureStore(t *testing.T) {
	const good = `{"@timestamp":"2026-01-01","n":1}`
	c.Call(t, http.MethodPut, "/_index_template/failing", `{"index_patterns":["failing"],"data_stream":{},"template":{
		"mappings":{"properties":{"n":{"type":"long"}}},"data_stream_options":{"failure_store":{"enabled":true}}}}`)
	for range 2 { // a repeat must refuse it again
		b := bulktest.Batch(1, good, `{"@timestamp":"2026-01-01","n":"x"}`)
		bulktest.Deliver(t, bulktest.Open(t, c.into("failing"), nil), b, bulktest.Refused{1: "failure store"})
	}
	c.holds(t, "failing", good)
}

func (c cluster) loginThatOnlyWrites(t *testing.T) {
	c.Call(t, http.MethodPut, "/_index_template/guarded", `{"index_patterns":["guarded"],"template":{"aliases":{"window":{}}}}`)
	s := c.into("guarded", "id")
	s.User, s.Password = testserver.WriterUser, testserver.WriterPassword
	sink := bulktest.Open(t, s, unwrapped())
	bulktest.Deliver(t, sink, bulktest.Batch(1, event(`{"id":1,"day":20513}`)), nil)
	c.holds(t, "window", `{"id":1,"day":20513}`)
	warns(t, sink, "does not have permission to read the index mapping")

	s.Absent = keep
	fails(t, bulktest.Open(t, s, fields()), bulktest.Batch(2, `{"id":1}`), bulk.Failed, "permissions")
}
