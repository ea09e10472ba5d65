package opensearch

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"

	"forebay/internal/readback/readbacktest"
	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/sinktest"
)

func deliver(t *testing.T, s *Settings, seq uint64, values ...string) sinks.Batch {
	t.Helper()
	b := bulktest.Batch(seq, values...)
	bulktest.Check(t, bulktest.Open(t, s, fields()).Deliver(t.Context(), b, sinktest.Accept))
	return b
}

func finds(t *testing.T, s *Settings, want string, batches ...sinks.Batch) (unproved []string) {
	t.Helper()
	return readbacktest.Finds(t, bulktest.Make(t, s, fields()).(sinks.Auditable), want, batches...).Unproved
}

// findsByKey requires that the documents can be looked up, which finds leaves open.
func findsByKey(t *testing.T, s *Settings, b sinks.Batch) {
	t.Helper()
	bulktest.Equal(t, "located", readbacktest.FindsByKey(t, bulktest.Make(t, s, fields()).(sinks.Auditable), b), true)
}

// pathOf is that of the document of an offset, without key.
func pathOf(index string, b sinks.Batch, offset int) string {
	return fmt.Sprintf("/%s/_doc/%s~0-%d~user-behavior-topic~3~%d", index, b.LogID, b.ID.Seq, offset)
}

func (c cluster) audit(t *testing.T) {
	t.Run("Records", c.auditRecords)
	t.Run("Keys", c.auditKeys)
	t.Run("Sources", c.auditSources)
	t.Run("Rollover", c.auditRollover)
	stats := c.Call(t, http.MethodGet, "/_stats/search?filter_path=_all.total.search.scroll_current", "")
	if !strings.Contains(string(stats), `"scroll_current":0`) {
		t.Errorf("searches are left open: %s", stats)
	}
}

func (c cluster) auditRecords(t *testing.T) {
	const index = "audited-2023-11-14"
	settings := `"refresh_interval":-1,"number_of_shards":2`
	if !c.elastic {
		settings += `,"replication.type":"SEGMENT"`
	}
	c.Call(t, http.MethodPut, "/"+index, `{"settings":{`+settings+`}}`)
	c.Call(t, http.MethodPut, "/"+index+"/_doc/foreign", `{}`)
	s := c.into("audited-{day}")
	first := deliver(t, s, 1, `{"n":1}`, `{"n":2}`, `{"n":3,"p":1.50,"s":"\u00e9"}`, `refused`)
	many := deliver(t, s, 2, slices.Repeat([]string{`{"n":4}`}, 2*maxPageSize)...)
	bulktest.Equal(t, "unproved", finds(t, s, "equal", first, many), nil)
	findsByKey(t, s, first)

	c.Call(t, http.MethodDelete, pathOf(index, first, 1000), "")
	c.Call(t, http.MethodPut, pathOf(index, first, 1001), `{"n":"2"}`)
	c.Call(t, http.MethodPut, pathOf(index, first, 1002), `{"s": "é", "p": 1.5, "n": 3}`)
	c.Call(t, http.MethodPut, pathOf(index, first, 1003), `{}`)
	finds(t, s, "-1 extra, 1000 absent, 1001 changed", first)
	again := first
	again.LogID = "another"
	c.Call(t, http.MethodPut, pathOf(index, again, 1002), `{"s": "é", "p": 1.5, "n": 3}`)
	var deletions strings.Builder
	for i := range 2 * maxPageSize {
		fmt.Fprintf(&deletions, `{"delete":{"_id":%q}}`+"\n", path.Base(pathOf(index, many, 2000+i)))
	}
	c.Call(t, http.MethodPost, "/"+index+"/_bulk", deletions.String())
	finds(t, s, "1000 absent, 1001 changed, 1002 extra", readbacktest.FromKafka(first))
	c.Call(t, http.MethodPost, "/"+index+"/_close", "")
	finds(t, s, "!closed", first)
	c.Call(t, http.MethodDelete, "/"+index, "")
	finds(t, s, "1000 absent, 1001 absent, 1002 absent", first)
}

func (c cluster) auditKeys(t *testing.T) {
	c.Call(t, http.MethodPut, "/people-1", `{"aliases":{"people":{"is_write_index":true,"filter":{"term":{"v":9}}}}}`)
	s := c.into("people", "id")
	s.DeleteOnNil = true
	b := deliver(t, s, 1, `{"id":1,"v":1}`, `{"id":2}`, `{"id":1,"v":2}`, "nil 2", `{"id":3}`, `{"v":1}`)
	finds(t, s, "equal", b)
	findsByKey(t, s, b)
	c.Call(t, http.MethodPut, "/people/_doc/1", `{"id":1,"v":1}`)
	c.Call(t, http.MethodPut, "/people/_doc/2", `{"id":2}`)
	c.Call(t, http.MethodDelete, "/people/_doc/3", "")
	finds(t, s, "1002 changed, 1003 extra, 1004 absent", b)
	finds(t, s, "1002 changed, 1003 extra, 1004 absent", readbacktest.FromKafka(b))
	c.Call(t, http.MethodPost, "/people/_rollover", "")
	finds(t, s, "!several indexes", b)
}

func (c cluster) auditSources(t *testing.T) {
	for index, definition := range map[string]string{
		"disabled": `{"mappings":{"_source":{"enabled":false}}}`,
		"excluded": `{"mappings":{"_source":{"excludes":["n"]}}}`,
		"derived":  `{"settings":{"index.derived_source.enabled":true},"mappings":{"properties":{"n":{"type":"long"}}}}`,
	} {
		if c.elastic {
			definition = strings.Replace(definition, `derived_source.enabled":true`, `mapping.source.mode":"synthetic"`, 1)
		}
		c.Call(t, http.MethodPut, "/"+index, definition)
		s := c.into(index)
		b := deliver(t, s, 1, `{"n":[2,1]}`)
		bulktest.Equal(t, "unproved", len(finds(t, s, "equal", b)), 1)
		c.Call(t, http.MethodDelete, pathOf(index, b, 1000), "")
		finds(t, s, "1000 absent", b)
	}
}

func (c cluster) auditPipelines(t *testing.T) {
	c.Call(t, http.MethodPut, "/_ingest/pipeline/stamp", `{"processors":[{"drop":{"if":"ctx.n == 0"}},{"set":{"field":"seen","value":true}}]}`)
	c.Call(t, http.MethodPut, "/by-default", `{"settings":{"index.default_pipeline":"stamp"}}`)
	c.Call(t, http.MethodPut, "/by-final", `{"settings":{"index.final_pipeline":"stamp"}}`)
	named := c.into("by-name")
	named.Pipeline = "stamp"
	for _, s := range []*Settings{named, c.into("by-default"), c.into("by-final")} {
		kept, dropped := deliver(t, s, 1, `{"n":1}`), deliver(t, s, 2, `{"n":0}`, `{"n":2}`)
		bulktest.Equal(t, "unproved", len(finds(t, s, "equal", kept)), 1)
		finds(t, s, "!may drop or move", kept, dropped)
		s.Key = []string{"n"}
		finds(t, s, "!cannot be compared by key", kept)
	}
}

func (c cluster) auditRollover(t *testing.T) {
	const doc = `{"@timestamp":"2026-01-01"}`
	c.Call(t, http.MethodPut, "/stays-1", `{"aliases":{"stays":{"is_write_index":true}}}`)
	c.Call(t, http.MethodPut, "/moves-1", `{"aliases":{"moves":{}}}`)
	c.Call(t, http.MethodPut, "/_index_template/flows", `{"index_patterns":["flows*"],"data_stream":{}}`)
	for name, want := range map[string][2]string{
		"stays": {"equal", "1000 extra"}, "flows": {"equal", "1000 extra"}, "moves": {"!is_write_index", "equal"},
	} {
		s := c.into(name)
		first := deliver(t, s, 1, doc)
		c.Call(t, http.MethodPost, "/"+name+"/_rollover", "")
		second := deliver(t, s, 2, doc)
		finds(t, s, want[0], first, second)
		bulktest.Deliver(t, bulktest.Rewind(t, bulktest.Open(t, s, fields())), first, nil)
		finds(t, s, want[1], first, second)
	}
}

func TestAPartialSearchIsNoDifference(t *testing.T) {
	for _, answer := range []string{
		`{}`,
		`{"_shards":{"total":2,"successful":1}}`,
		`{"_shards":{"total":1,"successful":1},"timed_out":true}`,
		`{"_shards":{"total":1,"successful":1},"hits":{"total":{"value":1}}}`,
	} {
		s := defaults()
		s.Index = "i"
		s.URL = bulktest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet {
				fmt.Fprint(w, `{"i":{}}`)
			} else {
				fmt.Fprint(w, answer)
			}
		})
		finds(t, s, "!search results are incomplete", bulktest.Batch(1, `{}`))
	}
}

func TestDocumentsThatDifferHaveOtherDigests(t *testing.T) {
	var d digester
	seen := map[uint64]string{}
	for value := range strings.FieldsSeq(`null "" "null" true false 0 1 10 "1" 1.5 1.5e1 1.5e10 [] {} [[]] [1,2] [2,1] [[1],2] [1,[2]]
		{"a":1,"b":2} {"a":2,"b":1} {"a":{"b":1}} 100000000000000000000 1000000000000000000000 broken`) {
		sum := d.of([]byte(`{"v":` + value + `}`))
		if other, twice := seen[sum]; twice {
			t.Errorf("%s has the digest of %s", value, other)
		}
		seen[sum] = value
	}
}
