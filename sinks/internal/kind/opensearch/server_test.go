package opensearch

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/sinktest"
)

type cluster struct {
	*testserver.Server
	elastic bool
}

func (c cluster) into(index string, key ...string) *Settings {
	s := defaults()
	s.URL, s.Index, s.Key = "http://"+c.Addr, index, key
	return s
}

type hit struct {
	Source json.RawMessage `json:"_source"`
}

func (c cluster) search(t testing.TB, index, order string) []hit {
	c.Call(t, http.MethodPost, "/"+index+"/_refresh", "")
	var answer struct{ Hits struct{ Hits []hit } }
	bulktest.Check(t, json.Unmarshal(c.Call(t, http.MethodGet, "/"+index+"/_search?size=9000&sort="+order, ""), &answer))
	return answer.Hits.Hits
}

func (c cluster) holds(t *testing.T, index string, want ...string) {
	t.Helper()
	var got []string
	for _, h := range c.search(t, index, "_id") {
		got = append(got, string(h.Source))
	}
	bulktest.Equal(t, index, got, want)
}

func repeats(t *testing.T, sink sinks.Sink, want sinks.Repeats) {
	t.Helper()
	got, err := sink.(sinks.RepeatFinder).FindRepeats(t.Context(), sinks.Redelivery{})
	bulktest.Check(t, err)
	bulktest.Equal(t, "repeats", got, want)
}

// warns expects a notice with each of these words, and no other.
func warns(t *testing.T, sink sinks.Sink, words ...string) {
	t.Helper()
	if got := bulktest.Notices(sink); !slices.EqualFunc(got, words, strings.Contains) {
		t.Errorf("the notices are %q, want %q", got, words)
	}
}

func fails(t *testing.T, sink sinks.Sink, b sinks.Batch, want bulk.Verdict, words string) {
	t.Helper()
	err := sink.Deliver(t.Context(), b, sinktest.Accept)
	bulktest.Says(t, err, words)
	bulktest.Equal(t, fmt.Sprint("verdict on ", err), bulk.VerdictOf(err), want)
}

func fields() *sinks.Mapping { return &sinks.Mapping{Fields: "json"} }

func TestOnOpenSearch(t *testing.T) {
	c := cluster{Server: testserver.OpenSearch(t)}
	c.common(t)
	// The tests' Elasticsearch lacks the modules for these.
	t.Run("Pipelines", c.pipelines)
	t.Run("AuditOfPipelines", c.auditPipelines)
	t.Run("ScaledFloats", c.scaledFloats)
}

func TestOnElasticsearch(t *testing.T) {
	c := cluster{Server: testserver.Elasticsearch(t), elastic: true}
	c.common(t)
	t.Run("KeptVectors", c.keptVectors)
	t.Run("AuditOfVectors", c.auditOfVectors)
	t.Run("FailureStore", c.failureStore)
	t.Run("LoginThatOnlyWrites", c.loginThatOnlyWrites)
}

func (c cluster) common(t *testing.T) {
	t.Run("Contract", c.contract)
	t.Run("Refusals", c.refusals)
	t.Run("FaultsOfTheIndex", c.faultsOfTheIndex)
	t.Run("IndexByExpression", c.indexByExpression)
	t.Run("Rewind", c.rewind)
	t.Run("AliasesAndStreams", c.aliasesAndStreams)
	t.Run("Keys", c.keys)
	t.Run("Changes", c.changes)
	t.Run("OldIndexes", c.oldIndexes)
	t.Run("Origins", c.origins)
	t.Run("Renumbered", c.renumbered)
	t.Run("OriginsInAStream", c.originsInAStream)
	t.Run("Routing", c.routing)
	t.Run("Rollover", c.rollover)
	t.Run("PartialUpdatesAfterARollover", c.partialUpdatesAfterARollover)
	t.Run("DerivedSource", c.derivedSource)
	t.Run("WarningsOfAnAliasAfterARestart", c.warningsOfAnAliasAfterARestart)
	t.Run("UntypedFieldsAfterARestart", c.untypedFieldsAfterARestart)
	t.Run("UntypedFieldsOf06", c.untypedFieldsOf06)
	t.Run("WarningsOfChosenIndexes", c.warningsOfChosenIndexes)
	t.Run("Edits", c.edits)
	t.Run("EditsByOffset", c.editsByOffset)
	t.Run("Schemaless", c.schemaless)
	t.Run("Recorded", c.recorded)
	t.Run("PartialUpdates", c.partialUpdates)
	t.Run("SoftDeletes", c.softDeletes)
	t.Run("UnchangedValues", c.unchangedValues)
	t.Run("LeftField", c.leftField)
	t.Run("OtherWriters", c.otherWriters)
	t.Run("DeposedLeader", c.deposedLeader)
	t.Run("Audit", c.audit)
	t.Run("Plan", c.plan)
}

func (c cluster) contract(t *testing.T) {
	made := 0
	sinktest.Run(t, func(t testing.TB) *sinktest.Harness {
		made++
		index := fmt.Sprint("suite", made)
		c.Call(t, http.MethodPut, "/"+index, `{"mappings":{"dynamic":false,"properties":{"offset":{"type":"long"}}}}`)
		return bulktest.Harness(t, bulktest.Destination{
			Kind: Kind(), Server: bulktest.Proxy(c.Addr),
			Settings: func(url string) sinks.Settings {
				s := c.into(index)
				s.URL, s.MaxRecords = url, 4
				return s
			},
			Read: func(t testing.TB) (all []byte) {
				for _, h := range c.search(t, index, "offset") {
					all = append(all, h.Source...)
				}
				return all
			},
		})
	})
}

// HARD-CASES 126 and 127.
func (c cluster) refusals(t *testing.T) {
	c.Call(t, http.MethodPut, "/typed", `{"mappings":{"properties":{"n":{"type":"long"},"k":{"type":"keyword"}}}}`)
	s := c.into("typed")
	s.Compression = bulk.Gzip
	sink := bulktest.Open(t, s, nil)
	tooLong := "immense"
	if c.elastic {
		tooLong = "field [k]"
	}
	long := func(n int) string { return `{"k":"` + strings.Repeat("x", n) + `"}` }
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"n":"x"}`, `{"n":1}`, `[1]`, `{"_id":1}`, `{"a":1,"a":2}`, long(40_000), `{"":1}`, `{"m":[1,"x"]}`, `{"n":{"a":1}}`, `{"n":2}`),
		bulktest.Refused{0: "field [n] of type [long]", 2: "not a JSON object", 3: "metadata", 4: "Duplicate", 5: tooLong, 6: "empty", 7: "[m]", 8: "[n]"})
	again := sinktest.Records(1009, 1) // now the first of its batch
	again[0].Value = []byte(`{"n":2}`)
	bulktest.Deliver(t, sink, sinktest.NewBatch(1, 1, again), nil)
	bulktest.Deliver(t, bulktest.Open(t, c.into("typed"), nil), bulktest.Batch(2, long(33<<20), `{"n":3}`), bulktest.Refused{0: "413"})
	c.holds(t, "typed", `{"n":1}`, `{"n":2}`, `{"n":3}`)
}

// HARD-CASES 130.
func (c cluster) faultsOfTheIndex(t *testing.T) {
	c.Call(t, http.MethodPut, "/frozen", `{"settings":{"index.blocks.write":true},"aliases":{"both":{}}}`)
	c.Call(t, http.MethodPut, "/routed", `{"mappings":{"_routing":{"required":true}},"aliases":{"both":{}}}`)
	c.Call(t, http.MethodPut, "/piped", `{"settings":{"index.default_pipeline":"gone"}}`)
	c.Call(t, http.MethodPut, "/shut", "")
	c.Call(t, http.MethodPost, "/shut/_close", "")
	faults := map[string]string{"frozen": "cluster_block", "routed": "routing", "piped": "gone", "shut": "closed", "both": "no write index"}
	if !c.elastic {
		c.Call(t, http.MethodPut, "/appends", `{"settings":{"index.append_only.enabled":true}}`)
		faults["appends"] = "append_only"
	}
	for index, words := range faults {
		fails(t, bulktest.Open(t, c.into(index), nil), bulktest.Batch(1, `{}`), bulk.Failed, words)
	}
	s := c.into("frozen")
	s.URL += "/frozen"
	bulktest.Says(t, bulktest.Make(t, s, nil).Open(t.Context(), sinktest.Identity(1, 1)), "without an index")
}

func (c cluster) indexByExpression(t *testing.T) {
	m := &sinks.Mapping{Columns: []sinks.Column{{Name: "meta.shop", Value: "json(value).s"}}}
	sink := bulktest.Open(t, c.into("{meta.shop}-{day}"), m)
	bulktest.Deliver(t, sink, bulktest.Batch(1, `{"s":"a"}`, `{"s":"é"}`, `{"s":"A"}`, `{"s":".tasks"}`, `{"s":"a\"}}\n"}`, `{}`),
		bulktest.Refused{2: "lowercase", 3: "lowercase", 4: "lowercase", 5: "has no value"})
	c.holds(t, "a-2023-11-14", `{"s":"a"}`)
	c.holds(t, "é-2023-11-14", `{"s":"é"}`)
	bulktest.Equal(t, "notices", bulktest.Notices(sink), nil)
}

// HARD-CASES 166.
func (c cluster) rewind(t *testing.T) {
	for _, s := range []*Settings{c.into("rewound"), c.into("keyed-{topic}", "id")} {
		sink := bulktest.Open(t, s, fields())
		repeats(t, sink, sinks.RepeatsNone)
		bulktest.Deliver(t, sink, bulktest.Batch(1, `{"id":1,"v":"wrong"}`), nil)
		repeats(t, sink, sinks.RepeatsReplace)
		run := bulktest.Batch(1, `{"id":1,"v":"right"}`)
		own := sinks.Slot{Seq: 1, CutAt: run.CutAt}
		run.ID.Seq, run.Slot = 5, func() sinks.Slot { return own }
		bulktest.Deliver(t, bulktest.Rewind(t, sink), run, nil)
		c.holds(t, s.Index[:6]+"*", `{"id":1,"v":"right"}`)
	}
}

// HARD-CASES 128.
func (c cluster) aliasesAndStreams(t *testing.T) {
	const doc = `{"@timestamp":"2026-01-01"}`
	c.Call(t, http.MethodPut, "/behind-1", `{"aliases":{"front":{}}}`)
	c.Call(t, http.MethodPut, "/_index_template/streams", `{"index_patterns":["stream*"],"data_stream":{}}`)
	for index, afterRewind := range map[string]int{"front": 2, "stream": 3} {
		for range 2 {
			bulktest.Deliver(t, bulktest.Open(t, c.into(index), nil), bulktest.Batch(1, doc, doc), nil)
		}
		c.holds(t, index, doc, doc)
		sink := bulktest.Rewind(t, bulktest.Open(t, c.into(index), nil))
		repeats(t, sink, sinks.RepeatsPossible)
		bulktest.Deliver(t, sink, bulktest.Batch(1, doc), nil)
		c.holds(t, index, slices.Repeat([]string{doc}, afterRewind)...)
		bulktest.Equal(t, "notices", len(bulktest.Notices(sink)), 1)
	}
	bulktest.Deliver(t, bulktest.Open(t, c.into("stream"), nil), bulktest.Batch(2, `{}`), bulktest.Refused{0: "timestamp"})
	bulktest.Waits(t, bulktest.Open(t, c.into("stream", "id"), fields()), bulktest.Batch(3, `{"id":1}`), "remove key")
}

func (c cluster) keys(t *testing.T) {
	for _, o := range []order{byLog, byOffset} {
		s := c.into("by"+string(o), "id")
		s.Order, s.DeleteOnNil = o, true
		sink := bulktest.Open(t, s, fields())
		early := bulktest.Batch(2, `{"id":1,"v":1}`, `{"id":2,"v":1}`, `{"id":3,"v":1}`, `{"id":3,"v":2}`)
		bulktest.Deliver(t, sink, bulktest.Batch(1, "nil 9"), nil) // there is no index yet
		bulktest.Deliver(t, sink, early, nil)
		bulktest.Deliver(t, sink, bulktest.Batch(3, `{"id":1,"v":2}`, "nil 2", `{"v":1}`, `{"id":""}`, `{"id":"`+strings.Repeat("x", 513)+`"}`),
			bulktest.Refused{2: "has no value", 3: "1 to 512", 4: "1 to 512"})
		bulktest.Deliver(t, bulktest.Open(t, s, fields()), early, nil) // a deposed leader's
		c.holds(t, s.Index, `{"id":1,"v":2}`, `{"id":3,"v":2}`)

		c.Call(t, http.MethodPut, "/"+s.Index+"/_doc/4?version_type=external&version=9000000000000000000", `{}`)
		bulktest.Deliver(t, sink, bulktest.Batch(4, `{"id":4}`), bulktest.Refused{0: "incorrect clock"})
	}
	anew := sinktest.Records(0, 1) // the topic was made anew
	anew[0].Value = []byte(`{"id":1,"v":3}`)
	bulktest.Deliver(t, bulktest.Open(t, c.into("bylog", "id"), fields()), sinktest.NewBatch(1, 5, anew), nil)
	c.holds(t, "bylog", `{"id":1,"v":3}`, `{"id":3,"v":2}`, `{}`)

	s := c.into("bykafka", "meta.id")
	s.DeleteOnNil = true
	byKey := &sinks.Mapping{Columns: []sinks.Column{{Name: "meta.id", Value: "key"}}}
	bulktest.Deliver(t, bulktest.Open(t, s, byKey), bulktest.Batch(1, `{"id":6}`, `{"id":0}`, "nil page-6"), nil)
	c.holds(t, "bykafka", `{"id":0}`)

	bulktest.Deliver(t, bulktest.Open(t, c.into("pairs", "_id", "b"), fields()), bulktest.Batch(1, `{"_id":"1,2","b":"3"}`, `{"_id":"1","b":"2,3"}`), nil)
	c.holds(t, "pairs", `{"b":"2,3"}`, `{"b":"3"}`)
}

func (c cluster) changes(t *testing.T) {
	recs := sinktest.Records(0, 5)
	for i, event := range [][2]string{
		{`{"id":1}`, `{"op":"c","after":{"id":1,"v":"a"},"source":{}}`},
		{`{"id":2}`, `{"op":"r","after":{"id":2,"v":"a"},"source":{}}`},
		{`{"id":1}`, `{"op":"u","after":{"id":1,"v":"b"},"source":{}}`},
		{`{"id":2}`, `{"op":"d","before":{"id":2},"after":null,"source":{}}`},
		{`{"id":1}`, `{"op":"u","after":{"id":1,"v":"__debezium_unavailable_value"},"source":{}}`},
	} {
		recs[i].Key, recs[i].Value = []byte(event[0]), []byte(event[1])
	}
	sink := bulktest.Open(t, c.into("mirror", "id"), &sinks.Mapping{Unwrap: "debezium"})
	bulktest.Deliver(t, sink, sinktest.NewBatch(1, 1, recs), bulktest.Refused{4: "REPLICA IDENTITY"})
	c.holds(t, "mirror", `{"id":1,"v":"b"}`)
}

func TestSpeed(t *testing.T) {
	bulktest.Measures(t)
	c := cluster{Server: testserver.OpenSearch(t)}
	for _, ids := range []naming{afterLog, afterOrigin} {
		s := c.into(string(ids))
		s.IDs = ids
		race := bulktest.Race{
			Name: "opensearch, ids by " + string(ids), Sink: bulktest.Open(t, s, nil), Options: s.Options, Records: 100_000,
			URL:    s.URL + "/bare-" + string(ids) + "/_bulk?filter_path=errors",
			Before: func(dst []byte, n int64) []byte { return fmt.Appendf(dst, `{"index":{"_id":"%d"}}`+"\n", n) },
		}
		t.Run(string(ids), race.Run)
	}
}
