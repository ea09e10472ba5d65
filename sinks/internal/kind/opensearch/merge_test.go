package opensearch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
)

func (c cluster) keeping(index string) *Settings {
	s := c.into(index, "id")
	s.Absent, s.DeleteOnNil = keep, true
	return s
}

func (c cluster) partialUpdates(t *testing.T) {
	c.Call(t, http.MethodPut, "/parts", `{"mappings":{"properties":{"n":{"type":"long"}}}}`)
	s := c.keeping("parts")
	first := deliver(t, s, 1, `{"id":1,"a":1,"o":{"x":1},"p":0.12345678901234567890}`, `{"id":2,"a":1}`, `{"id":3,"a":1}`)
	second := bulktest.Batch(2, `{"id":1,"a":null}`, "nil 2", `{"id":1,"o":{"y":2}}`, `{"id":2,"b":2}`, "nil 3")
	for _, most := range []int{100, 1} { // the second is a repeat
		s.MaxRecords = most
		bulktest.Deliver(t, bulktest.Open(t, s, fields()), second, nil)
		c.holds(t, "parts", `{"a":null,"id":1,"o":{"y":2},"p":0.12345678901234567890}`, `{"b":2,"id":2}`)
	}
	finds(t, s, "equal", first, second)
	c.Call(t, http.MethodPut, "/parts/_doc/2", "{\"id\":2,\"b\":[\n3]}")
	finds(t, s, "2003 changed", first, second)

	third := bulktest.Batch(3, "nil 1", `{"id":2,"c":1}`, `{"id":2,"n":"x"}`, `{"id":2,"d":1}`)
	bulktest.Deliver(t, bulktest.Open(t, c.keeping("parts"), fields()), third, bulktest.Refused{2: "[n]"})
	c.holds(t, "parts", `{"b":[3],"c":1,"d":1,"id":2}`)

	c.Call(t, http.MethodPut, "/lossy", `{"mappings":{"_source":{"excludes":["a"]}}}`)
	bulktest.Waits(t, bulktest.Open(t, c.keeping("lossy"), fields()), first, "complete _source")

	// Together, the stored documents are more than one answer can hold.
	c.Call(t, http.MethodPut, "/large", `{"mappings":{"enabled":false}}`)
	var small []string
	for id := range 7 {
		c.Call(t, http.MethodPut, fmt.Sprint("/large/_doc/", id), `{"a":"`+strings.Repeat("x", 10<<20)+`"}`)
		small = append(small, fmt.Sprintf(`{"id":%d}`, id))
	}
	bulktest.Deliver(t, bulktest.Open(t, c.keeping("large"), fields()), bulktest.Batch(1, small...), nil)
	bulktest.Equal(t, "size", len(c.Call(t, http.MethodGet, "/large/_source/6", "")), 10<<20+len(`{"a":"","id":6}`))
}

func (c cluster) softDeletes(t *testing.T) {
	for absent, rewritten := range map[absence]string{keep: `{"a":2,"b":2,"gone":false,"id":2}`, reset: `{"b":2,"gone":false,"id":2}`} {
		index := "soft-" + string(absent)
		s := c.keeping(index)
		s.Absent, s.SoftDelete = absent, "gone"
		first := deliver(t, s, 1, `{"id":1,"a":1}`, `{"id":2,"a":2}`)
		second := bulktest.Batch(2, "nil 1", "nil 1", "nil 2", `{"id":2,"b":2}`, `{"id":3,"a":3}`, "nil 3", "nil 4", `{"id":5,"gone":true}`)
		for _, most := range []int{100, 1} { // the second is a repeat
			s.MaxRecords = most
			bulktest.Deliver(t, bulktest.Open(t, s, fields()), second, bulktest.Refused{7: "same name as the softDelete column"})
			c.holds(t, index, `{"a":1,"gone":true,"id":1}`, rewritten, `{"a":3,"gone":true,"id":3}`)
		}
		finds(t, s, "equal", first, second)
		c.Call(t, http.MethodPut, "/"+index+"/_doc/1", `{"a":1,"gone":false,"id":1}`)
		c.Call(t, http.MethodPut, "/"+index+"/_doc/3", `{"a":9,"gone":true,"id":3}`)
		finds(t, s, "2001 changed, 2005 changed", first, second)
	}
}

func (c cluster) unchangedValues(t *testing.T) {
	without := func(id int) string {
		return event(fmt.Sprintf(`{"id":%d,"n":2,"v":"__debezium_unavailable_value"}`, id))
	}
	s := c.keeping("toast")
	s.MaxRecords = 1
	deliver(t, s, 1, `{"id":1,"v":"large"}`, `{"id":2,"v":"large"}`)
	b := bulktest.Batch(2, without(1), without(2), `nil {"id":2}`, without(3))
	for range 2 { // the repeat finds no document 2
		bulktest.Deliver(t, bulktest.Open(t, s, unwrapped()), b, bulktest.Refused{3: "Debezium repeated"})
		c.holds(t, "toast", `{"id":1,"n":2,"v":"large"}`)
	}

	// The batcher parks such an update instead of blocking, so the records after it must be sent.
	b = bulktest.Batch(3, without(3), event(`{"id":1,"n":3,"v":"small"}`))
	b.Blocks = true
	var parkable record.Parkable
	bulktest.Check(t, bulktest.Open(t, s, unwrapped()).Deliver(parkable.Attach(t.Context()), b, func(_ context.Context, refused []sinks.Refusal) error {
		bulktest.Equal(t, "parkable", len(refused) == 1 && parkable.Has(refused[0]), true)
		return nil
	}))
	c.holds(t, "toast", `{"id":1,"n":3,"v":"small"}`)
}

func (c cluster) leftField(t *testing.T) {
	sink := bulktest.Open(t, c.keeping("left"), unwrapped())
	for seq, row := range []string{`{"id":1,"n":1,"doubled":2}`, `{"id":1,"n":2}`} {
		line := strings.Replace(event(row), `"source":{}`, fmt.Sprintf(`"source":{"ts_ms":%d}`, seq+1), 1)
		bulktest.Deliver(t, sink, bulktest.Batch(uint64(seq+1), line), nil)
	}
	got := strings.Join(bulktest.Notices(sink), "\n")
	bulktest.Equal(t, got, strings.Contains(got, "no longer in its change events"), true)
}

// overtake lets something happen between a batch's first read and its write. Verify then gives
// the error.
func overtake(b *sinks.Batch, meanwhile func(), later error) {
	happened := false
	b.Verify = func(context.Context) error {
		if happened {
			return later
		}
		happened = true
		meanwhile()
		return nil
	}
}

func (c cluster) otherWriters(t *testing.T) {
	s := c.keeping("shared")
	deliver(t, s, 1, `{"id":1}`)
	b := bulktest.Batch(2, `{"id":1,"a":1}`, `{"id":2,"a":1}`)
	overtake(&b, func() {
		c.Call(t, http.MethodPost, "/shared/_update/1", `{"doc":{"b":2}}`)
		deliver(t, s, 9, `{"id":2,"b":2}`)
	}, nil)
	bulktest.Deliver(t, bulktest.Open(t, s, fields()), b, nil)
	c.holds(t, "shared", `{"a":1,"b":2,"id":1}`, `{"a":1,"b":2,"id":2}`)
}

func (c cluster) deposedLeader(t *testing.T) {
	s := c.keeping("fenced")
	deliver(t, s, 1, `{"id":1}`, `{"id":3}`)
	values := []string{`{"id":1,"v":1}`, `{"id":2,"v":1}`, "nil 3"}
	late := bulktest.Batch(2, values...)
	overtake(&late, func() {
		deliver(t, s, 2, values...)
		deliver(t, s, 3, `{"id":1,"v":2}`, "nil 2", `{"id":3,"v":2}`)
	}, errors.New("deposed"))
	bulktest.Waits(t, bulktest.Open(t, s, fields()), late, "deposed")
	c.holds(t, "fenced", `{"id":1,"v":2}`, `{"id":3,"v":2}`)
}

func (c cluster) partialUpdatesAfterARollover(t *testing.T) {
	c.Call(t, http.MethodPut, "/kept-000001", `{"aliases":{"kept":{"is_write_index":true}}}`)
	s := c.keeping("kept")
	s.MaxRecords = 1
	deliver(t, s, 1, `{"id":1,"a":1}`)
	c.Call(t, http.MethodPost, "/kept/_rollover", `{"mappings":{"_routing":{"required":true}}}`)
	c.Call(t, http.MethodPut, "/kept-000002/_alias/kept", `{"is_write_index":true,"routing":"r"}`)
	sink := bulktest.Open(t, s, fields())
	bulktest.Deliver(t, sink, bulktest.Batch(2, `{"id":1,"b":2}`, `{"id":1,"c":3}`), nil)
	c.holds(t, "kept-000001", `{"a":1,"id":1}`)
	c.holds(t, "kept-000002", `{"b":2,"c":3,"id":1}`)
	warns(t, sink, "become stale", "at least once")

	// A rollover within a batch must not separate a document's read from its write.
	b := bulktest.Batch(3, `{"id":2,"a":1}`, `{"id":2,"b":2}`)
	overtake(&b, func() { c.Call(t, http.MethodPost, "/kept/_rollover", "") }, nil)
	bulktest.Deliver(t, sink, b, nil)
	c.holds(t, "kept-000002", `{"b":2,"c":3,"id":1}`, `{"a":1,"b":2,"id":2}`)

	c.Call(t, http.MethodPut, "/unwritable-1", `{"aliases":{"unwritable":{}}}`)
	c.Call(t, http.MethodPut, "/unwritable-2", `{"aliases":{"unwritable":{}}}`)
	bulktest.Waits(t, bulktest.Open(t, c.keeping("unwritable"), fields()), b, "unwritable")
}

func (c cluster) derivedSource(t *testing.T) {
	setting := `"index.derived_source.enabled":true`
	if c.elastic {
		setting = `"index.mapping.source.mode":"synthetic"`
	}
	c.Call(t, http.MethodPut, "/rebuilt", `{"settings":{`+setting+`},"mappings":{"properties":{
		"a":{"type":"keyword"},"id":{"type":"long"},"n":{"type":"long"}}}}`)
	c.Call(t, http.MethodPut, "/rebuilt/_doc/1?refresh", `{"a":"theirs"}`)
	deliver(t, c.keeping("rebuilt"), 1, `{"id":1,"n":2}`)
	var stored members // the servers order the fields differently
	bulktest.Check(t, json.Unmarshal(c.search(t, "rebuilt", "_id")[0].Source, &stored))
	bulktest.Equal(t, "document", string(stored.appendLine(nil)), `{"a":"theirs","id":1,"n":2}`+"\n")
}
