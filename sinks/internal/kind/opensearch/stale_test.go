package opensearch

import (
	"net/http"
	"testing"

	"forebay/internal/notice"
	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
)

func TestAKeyThatCanMoveIsWarnedOf(t *testing.T) {
	for _, c := range []struct {
		index, routing  string
		immutable, want []string
	}{
		{index: "{receiver}-{topic}-{column.id}"},
		{index: "i-{day}", routing: "{column.shop}", want: []string{"{day}", "{column.shop}"}},
		{index: "i-{column.shop}", want: []string{`immutable = ["column.shop"]`}},
		{index: "i-{column.shop}", immutable: []string{"column.shop"}},
	} {
		s := defaults()
		s.URL, s.Key = "http://localhost:9200", []string{"id"}
		s.Index, s.Routing, s.Immutable = c.index, c.routing, c.immutable
		sink := bulktest.Make(t, s, fields())
		warns(t, sink, c.want...)
		bulktest.Equal(t, "warnings", len(sink.(sinks.Warner).Warnings()), len(c.want))
	}
}

func (c cluster) rollover(t *testing.T) {
	c.Call(t, http.MethodPut, "/rolls-000001", `{"aliases":{"rolls":{"is_write_index":true}}}`)
	k := bulktest.Open(t, c.into("rolls", "id"), fields()).(*sink)
	k.delivery = sinks.AtLeastOnce
	bulktest.Deliver(t, k, bulktest.Batch(1, `{"id":1}`), nil)
	warns(t, k)
	c.Call(t, http.MethodPost, "/rolls/_rollover/rolls-next", "")
	bulktest.Deliver(t, k, bulktest.Batch(2, `{"id":1}`), nil)
	warns(t, k, "become stale")
	c.Call(t, http.MethodDelete, "/rolls-000001,rolls-next", "")
	c.Call(t, http.MethodPut, "/rolls-whole", `{"aliases":{"rolls":{}}}`)
	bulktest.Deliver(t, k, bulktest.Batch(3, `{"id":1}`), nil)
	warns(t, k)
	c.Call(t, http.MethodPost, "/rolls/_rollover/rolls-000002", "") // takes the alias along
	bulktest.Deliver(t, k, bulktest.Batch(4, `{"id":1}`), nil)
	warns(t, k, "become stale")
}

// edits raises versions as _update_by_query does.
func (c cluster) edits(t *testing.T) {
	s := c.into("edited", "id")
	s.DeleteOnNil, s.MaxRecords = true, 2
	deliver(t, s, 1, `{"id":1}`, `{"id":2}`, `{"id":3}`, "nil 4", `{"id":2}`, `{"id":5}`)
	deliver(t, s, 2, `{"id":5,"v":"newer"}`)
	for _, id := range []string{"1", "2", "2", "4"} {
		c.Call(t, http.MethodPut, "/edited/_doc/"+id, `{"v":"edited"}`)
	}
	c.Call(t, http.MethodDelete, "/edited/_doc/3", "")
	b := bulktest.Batch(1, `{"id":1,"v":"a"}`, `{"id":2,"v":"a"}`, `{"id":3,"v":"a"}`, "nil 4", `{"id":2,"v":"b"}`, `{"id":5,"v":"a"}`, `{}`)
	bulktest.Deliver(t, bulktest.Rewind(t, bulktest.Open(t, s, fields())), b, bulktest.Refused{6: "no value"})
	c.holds(t, "edited", `{"id":1,"v":"a"}`, `{"id":2,"v":"b"}`, `{"id":3,"v":"a"}`, `{"id":5,"v":"newer"}`)
}

func (c cluster) editsByOffset(t *testing.T) {
	s := c.into("outrun", "id")
	s.Order = byOffset
	b := deliver(t, s, 1, `{"id":1}`, `{"id":1}`)
	sink := bulktest.Open(t, s, fields())
	bulktest.Deliver(t, sink, b, nil)
	warns(t, sink)
	c.Call(t, http.MethodPut, "/outrun/_doc/1", `{}`)
	bulktest.Deliver(t, sink, b, nil)
	warns(t, sink, "may be stale")
	warns(t, bulktest.Restart(t, sink, c.into("outrun", "id"), fields()))
	restarted := bulktest.Restart(t, sink, s, fields())
	bulktest.Deliver(t, restarted, bulktest.Batch(2, `{"id":2}`), nil)
	warns(t, restarted, "may be stale")
	bulktest.Deliver(t, sink, bulktest.Batch(2, `{"id":1}`), nil)
	warns(t, sink)

	bulktest.Deliver(t, sink, b, nil)
	warns(t, sink, "may be stale")
	bulktest.Dismiss(sink)
	bulktest.Deliver(t, sink, bulktest.Batch(3, `{"id":2}`), nil)
	warns(t, sink)
}

func (c cluster) warningsOfAnAliasAfterARestart(t *testing.T) {
	c.Call(t, http.MethodPut, "/again-000001", `{"aliases":{"again":{"is_write_index":true}}}`)
	warns(t, bulktest.Open(t, c.into("again"), nil), "at least once")
	c.Call(t, http.MethodPost, "/again/_rollover", `{"settings":{"index.default_pipeline":"any"}}`)
	sink := bulktest.Open(t, c.keeping("again"), fields())
	warns(t, sink, "become stale", "at least once", "runs again")
	bulktest.Equal(t, "codes", bulktest.Codes(sink), []notice.Code{notice.StaleRows, notice.DuplicatesPossible, notice.PipelineRepeats})
	warns(t, bulktest.Restart(t, sink, c.into("again"), nil), "at least once")
	c.Call(t, http.MethodDelete, "/again-000001,again-000002", "")
	c.Call(t, http.MethodPut, "/again", "")
	warns(t, bulktest.Restart(t, sink, c.keeping("again"), fields()))
	bulktest.Watch(t, sink)
	warns(t, sink)
}

func (c cluster) warningsOfChosenIndexes(t *testing.T) {
	c.Call(t, http.MethodPut, "/chosen-a-000002", `{"aliases":{"chosen-a":{}}}`)
	c.Call(t, http.MethodPut, "/chosen-b-000002", `{"aliases":{"chosen-b":{}}}`)
	s := c.into("chosen-{column.id}", "id")
	sink := bulktest.Open(t, s, fields())
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"id":"a"}`, `{"id":"b"}`), nil)
	sink = bulktest.Restart(t, sink, s, fields())
	warns(t, sink, `alias ‹"chosen-a"›, ‹"chosen-b"› has rolled over`, "at least once")
	warns(t, bulktest.Restart(t, sink, c.into("other-{column.id}", "id"), fields()))
	c.Call(t, http.MethodDelete, "/chosen-a-000002", "")
	bulktest.Watch(t, sink)
	warns(t, sink, `alias ‹"chosen-b"› has rolled over`, "at least once")
}
