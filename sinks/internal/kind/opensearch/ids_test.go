package opensearch

import (
	"net/http"
	"testing"

	"forebay/internal/readback/readbacktest"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/sinktest"
)

func letter(sink, batch string) []record.Header {
	return []record.Header{
		{Key: []byte(record.HeaderErrorSink), Value: []byte(sink)},
		{Key: []byte(record.HeaderErrorReason), Value: []byte("failed in " + batch)},
		{Key: []byte(record.HeaderErrorBatch), Value: []byte(batch)},
	}
}

func TestOriginIDs(t *testing.T) {
	idAfter := func(change func(*sinks.Record)) string {
		rec := sinks.Record{Topic: "t", Partition: 1, Offset: 2, Timestamp: 3, Key: []byte("k"), Value: []byte("v"), Headers: letter("a", "0-1")}
		change(&rec)
		return string(appendOriginID(nil, &rec))
	}
	const stored = "t~1~2~03ad33e409f473b3" // indexes have such ids, so it must not change
	bulktest.Equal(t, "id", idAfter(func(*sinks.Record) {}), stored)
	bulktest.Equal(t, "id of the letter in a new log", idAfter(func(r *sinks.Record) { r.Headers = letter("a", "2-9") }), stored)
	for name, change := range map[string]func(*sinks.Record){
		"receiver":       func(r *sinks.Record) { r.Topic = "eu:t" },
		"timestamp":      func(r *sinks.Record) { r.Timestamp++ },
		"key":            func(r *sinks.Record) { r.Key = nil },
		"value":          func(r *sinks.Record) { r.Value = []byte("w") },
		"refusing sink":  func(r *sinks.Record) { r.Headers = letter("b", "0-1") },
		"set of headers": func(r *sinks.Record) { r.Headers = nil },
	} {
		if idAfter(change) == stored {
			t.Errorf("a record with another %s has the same id", name)
		}
	}
}

func TestIDsAndRoutingBelongToTheDestination(t *testing.T) {
	s := defaults()
	s.URL, s.Index = "http://localhost:9200", "i"
	bulktest.Equal(t, "by default", s.destination(), "opensearch:localhost:9200/i")
	s.IDs, s.Routing = afterOrigin, "{topic}"
	bulktest.Equal(t, "with both", s.destination(), "opensearch:localhost:9200/i?ids=origin&routing={topic}")
}

// deliverInNewLog delivers a batch's records as after a lost disk.
func deliverInNewLog(t *testing.T, s *Settings, b sinks.Batch, rewinds uint64) {
	t.Helper()
	id := sinktest.Identity(1, 1)
	id.LogID, id.Rewinds = "another", rewinds
	b.LogID = id.LogID
	b.ID.Seq += 1000
	b.CutAt += 1000
	sink := bulktest.Make(t, s, fields())
	bulktest.Check(t, sink.Open(t.Context(), id))
	bulktest.Deliver(t, sink, b, nil)
}

func deduplicates(t *testing.T, s *Settings, want bool) {
	t.Helper()
	got, err := bulktest.Make(t, s, nil).(sinks.Deduplicator).Deduplicates(t.Context())
	bulktest.Check(t, err)
	bulktest.Equal(t, "deduplicates", got, want)
}

func (c cluster) renumbered(t *testing.T) {
	s := c.into("renumbered")
	deliver(t, s, 1, `{"n":1}`)
	c.holds(t, "renumbered", `{"n":1}`)
	found, err := bulktest.Make(t, s, nil).(sinks.RepeatFinder).FindRepeats(t.Context(), sinks.Redelivery{Renumbered: true})
	bulktest.Check(t, err)
	bulktest.Equal(t, "repeats", found, sinks.RepeatsPossible)
}

func (c cluster) origins(t *testing.T) {
	s := c.into("origins")
	s.IDs = afterOrigin
	deduplicates(t, s, true)
	b := deliver(t, s, 1, `{"n":1}`, `{"n":2}`)
	deliverInNewLog(t, s, b, 0)
	deliverInNewLog(t, s, b, 1)
	c.holds(t, "origins", `{"n":1}`, `{"n":2}`)
	deduplicates(t, s, true)

	deliver(t, s, 1, `{"n":3}`) // the topic was made anew
	bulktest.Equal(t, "documents", len(c.search(t, "origins", "n")), 3)
	finds(t, s, "equal", b)
	finds(t, s, "2000 absent", bulktest.Batch(2, `{}`))
	filtering := bulktest.Make(t, s, &sinks.Mapping{When: "offset != 1000"})
	readbacktest.Finds(t, filtering.(sinks.Auditable), "-1 extra", b)

	older := deliver(t, c.into("origins"), 3, `{"n":4}`)
	c.Call(t, http.MethodPost, "/origins/_refresh", "")
	deduplicates(t, s, false)
	finds(t, s, "!a different ids setting", older)
}

func (c cluster) originsInAStream(t *testing.T) {
	const doc = `{"@timestamp":"2026-01-01"}`
	c.Call(t, http.MethodPut, "/_index_template/river", `{"index_patterns":["river"],"data_stream":{}}`)
	s := c.into("river")
	s.IDs = afterOrigin
	b := deliver(t, s, 1, doc)
	deliverInNewLog(t, s, b, 0)
	finds(t, s, "equal", b)
	deduplicates(t, s, false)
	bulktest.Deliver(t, bulktest.Rewind(t, bulktest.Open(t, s, nil)), b, nil)
	deliverInNewLog(t, s, b, 1)
	c.holds(t, "river", doc, doc, doc) // no conflict has swallowed a rewind
}

func (c cluster) routing(t *testing.T) {
	for _, absent := range []absence{reset, keep} {
		s := c.into("shards-"+string(absent), "id")
		s.Routing, s.Absent, s.DeleteOnNil = "{column.shop}", absent, true
		c.Call(t, http.MethodPut, "/"+s.Index, `{"settings":{"number_of_shards":3},"mappings":{"_routing":{"required":true}}}`)
		b := bulktest.Batch(1, `{"id":1,"shop":"a"}`, `{"id":2,"shop":"b\""}`, `nil {"id":2,"shop":"b\""}`, `{"id":3,"shop":""}`, `nil {"id":1}`)
		bulktest.Deliver(t, bulktest.Open(t, s, fields()), b, bulktest.Refused{3: "1 to 512", 4: "a delete contains only"})
		c.holds(t, s.Index, `{"id":1,"shop":"a"}`)
		c.Call(t, http.MethodGet, "/"+s.Index+"/_doc/1?routing=a", "")
		finds(t, s, "equal", b)
	}
}
