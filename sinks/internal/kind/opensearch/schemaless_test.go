package opensearch

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"forebay/internal/readback/readbacktest"
	"forebay/internal/test/debezium"
	"forebay/sinks"
	"forebay/sinks/internal/bulk"
	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/sinktest"
)

func unwrapped(columns ...sinks.Column) *sinks.Mapping {
	return &sinks.Mapping{Unwrap: "debezium", Columns: columns}
}

func event(row string) string { return `{"op":"u","after":` + row + `,"source":{}}` }

func TestValuesAreReadByTheirFields(t *testing.T) {
	date, cents := property{Type: "date"}, property{Type: "scaled_float", ScalingFactor: 100}
	format := func(f string) property { return property{Type: "date", Format: f} }
	for _, c := range []struct {
		field property
		// want begins with "!" for a refusal.
		value, want string
	}{
		{date, "20513", "2026-03-01"},
		{date, "2932896", "9999-12-31"},
		{date, "1772370855123", "1772370855123"},
		{date, "1772370855123456", "2026-03-01T13:14:15.123456"},
		{date, "1772370855123456000", "2026-03-01T13:14:15.123456"},
		{date, "9223372036825200000", "infinity"},
		{date, "100", "!unit"},
		{date, "1772370855", "!unit"},
		{date, "157766400000000", "!unit"},
		{date, "[20513,null]", `["2026-03-01",null]`},
		{format("strict_date"), "100", "1970-04-11"},
		{format("strict_date_optional_time"), "1772370855123", "2026-03-01T13:14:15.123"},
		{format("epoch_second"), "1772370855", "1772370855"},
		{format("yyyyMMdd"), "20260301", "20260301"},
		{cents, `"B88="`, "19.99"},
		{cents, `"19.99"`, "19.99"},
		{cents, `"1234"`, "!digits or base64"},
		{property{Type: "scaled_float", ScalingFactor: 50}, `"B88="`, "!connectDecimal"},
		{property{Type: "double"}, `"B88="`, "!connectDecimal"},
		{property{Type: "long"}, `"1234"`, "1234"},
		{property{Type: "keyword"}, `["B88=", "a"]`, `["B88=", "a"]`},
		{property{Type: "object"}, `"{"`, "!not a valid JSON"},
	} {
		s := schemaless{index: "i"}
		s.use(func(string) *indexMapping { return &indexMapping{Properties: map[string]property{"f": c.field}} })
		v, err := s.scanner.Value([]byte(c.value))
		bulktest.Check(t, err)
		v, err = s.read([]byte("f"), v)
		if words, refused := strings.CutPrefix(c.want, "!"); refused {
			bulktest.Says(t, err, words)
		} else if got := string(v.AppendText(nil)); got != c.want || err != nil {
			t.Errorf("%+v reads %s as %s with the error %v, want %s", c.field, c.value, got, err, c.want)
		}
	}
}

func TestNothingIsSentWhileTheMappingIsUnknown(t *testing.T) {
	s := defaults()
	s.Index = "i"
	s.URL = bulktest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		bulktest.Equal(t, "method", r.Method, http.MethodGet)
		if r.URL.Path != "/" {
			w.WriteHeader(http.StatusInternalServerError)
		}
		fmt.Fprint(w, `{"version":{"number":"3"}}`)
	})
	fails(t, bulktest.Open(t, s, unwrapped()), bulktest.Batch(1, event(`{"day":20513}`)), bulk.Failed, "describing index")
}

func TestTheWarningAboutAnUnreadMappingEndsWithThePermission(t *testing.T) {
	var isGranted atomic.Bool
	var descriptions atomic.Int64
	s := defaults()
	s.Index = "i"
	s.URL = bulktest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/":
			fmt.Fprint(w, `{"version":{"number":"3"}}`)
		case r.URL.Path == "/_bulk":
			fmt.Fprint(w, `{"items":[{"index":{"_index":"i","status":201}}]}`)
		case isGranted.Load():
			descriptions.Add(1)
			fmt.Fprint(w, `{"i":{}}`)
		default:
			w.WriteHeader(http.StatusForbidden)
		}
	})
	sink := bulktest.Open(t, s, unwrapped())
	bulktest.Deliver(t, sink, bulktest.Batch(1, event(`{"day":20513}`)), nil)
	sink = bulktest.Restart(t, sink, s, unwrapped())
	warns(t, sink, `does not have permission to read the index mapping of "i"`)
	isGranted.Store(true)
	for range 2 { // without a warning, the second call makes no request
		bulktest.Watch(t, sink)
		warns(t, sink)
		bulktest.Equal(t, "requests", descriptions.Load(), 1)
	}
}

const (
	onlyDay     = `in ‹"day"› that`
	onlyPrice   = `in ‹"price"› that`
	dayAndPrice = `in ‹"day"›, ‹"price"› that`
)

const dayWithSchema = `{"schema":{"type":"struct","fields":[{"field":"op","type":"string"},{"field":"source","type":"struct","fields":[]},
	{"field":"after","type":"struct","fields":[{"field":"id","type":"int32"},{"field":"day","type":"int32"}]}]},
	"payload":{"op":"u","source":{},"after":{"id":1,"day":20513}}}`

func (c cluster) schemaless(t *testing.T) {
	const template = `"template":{"mappings":{"properties":{"day":{"type":"date"},"@timestamp":{"type":"date"},"doc":{"type":"object"}}}}`
	c.Call(t, http.MethodPut, "/_index_template/dated", `{"index_patterns":["dated"],`+template+`}`)
	c.Call(t, http.MethodPut, "/_index_template/dated-stream", `{"index_patterns":["dated-stream"],"data_stream":{},`+template+`}`)
	for _, index := range []string{"dated", "dated-stream"} { // neither is there yet
		sink := bulktest.Open(t, c.into(index), unwrapped())
		b := bulktest.Batch(1, event(`{"day":20513,"@timestamp":1772370855123456,"doc":"{\"a\":1}"}`), event(`{"day":5}`))
		bulktest.Deliver(t, sink, b, bulktest.Refused{1: "unit"})
		c.holds(t, index, `{"day":"2026-03-01","@timestamp":"2026-03-01T13:14:15.123456","doc":{"a":1},"_op":"u"}`)
		readbacktest.Finds(t, sink.(sinks.Auditable), "equal", b)
	}

	sink := bulktest.Open(t, c.into("guessed", "id"), unwrapped())
	b := bulktest.Batch(1, event(`{"id":20513,"day":20513,"name":"Anna","price":"B88="}`))
	for range 2 { // before and after the server's guess
		bulktest.Deliver(t, sink, b, nil)
		warns(t, sink, dayAndPrice)
	}
	c.Call(t, http.MethodPut, "/guessed/_mapping", `{"dynamic":"strict"}`)
	bulktest.Deliver(t, sink, b, nil)
	warns(t, sink)
}

func (c cluster) untypedFieldsAfterARestart(t *testing.T) {
	s := c.into("noted-{column.id}", "id")
	sink := bulktest.Open(t, s, unwrapped())
	bulktest.Deliver(t, sink, bulktest.Batch(1, event(`{"id":1,"day":20513}`), event(`{"id":2,"day":20513,"price":"B88="}`),
		event(`{"id":3,"day":20513}`)), nil)
	sink = bulktest.Restart(t, sink, s, unwrapped())
	warns(t, sink, dayAndPrice)
	warns(t, bulktest.Restart(t, sink, s, unwrapped(sinks.Column{Name: "day", Type: "date"})), onlyPrice)
	warns(t, bulktest.Restart(t, sink, s, fields()))

	bulktest.Deliver(t, sink, bulktest.Batch(2, dayWithSchema), nil)
	warns(t, sink, onlyPrice)
	warns(t, bulktest.Restart(t, sink, s, unwrapped()), onlyPrice)
	c.Call(t, http.MethodPut, "/noted-2/_mapping", `{"dynamic":"strict"}`)
	warns(t, bulktest.Restart(t, sink, s, unwrapped()))
	bulktest.Watch(t, sink)
	warns(t, sink)

	// A declared index does not end the warning about another one that is still written.
	c.Call(t, http.MethodPut, "/noted-4", `{"mappings":{"dynamic":false}}`)
	bulktest.Deliver(t, sink, bulktest.Batch(3, event(`{"id":3,"day":20513}`), event(`{"id":4,"day":20513}`)), nil)
	warns(t, sink, onlyDay)
	bulktest.Equal(t, "_meta", string(c.Call(t, http.MethodGet, "/noted-*/_mapping?filter_path=*.mappings._meta", "")), "{}")
}

func (c cluster) untypedFieldsOf06(t *testing.T) {
	const mappingsOf06 = `{"mappings":{"_meta":{"owner":"shop","forebay_untyped_pages":["day","price"]},"properties":{"day":{"type":"long"},` +
		`"id":{"type":"long"},"price":{"type":"text","fields":{"keyword":{"type":"keyword","ignore_above":256}}}}}}`
	c.Call(t, http.MethodPut, "/saved-1", mappingsOf06)
	c.Call(t, http.MethodPut, "/saved-2", mappingsOf06)
	c.Call(t, http.MethodPut, "/saved-3", `{"mappings":{"_meta":{"forebay_untyped_other":["total"]}}}`)
	meta := func() string {
		return string(c.Call(t, http.MethodGet, "/saved-1/_mapping?filter_path=*.mappings._meta", ""))
	}
	before, s := meta(), c.into("saved-{column.id}", "id")
	warns(t, bulktest.Open(t, s, unwrapped(sinks.Column{Name: "day", Type: "date"})), onlyPrice)

	sink := bulktest.Open(t, s, unwrapped())
	warns(t, sink, dayAndPrice)
	bulktest.Deliver(t, sink, bulktest.Batch(1, event(`{"id":1,"price":"B88="}`), dayWithSchema), nil)
	warns(t, sink, onlyPrice)
	warns(t, bulktest.Restart(t, sink, s, unwrapped()), onlyPrice)
	bulktest.Equal(t, "_meta", meta(), before)
}

func (c cluster) scaledFloats(t *testing.T) {
	c.Call(t, http.MethodPut, "/priced", `{"mappings":{"properties":{"price":{"type":"scaled_float","scaling_factor":100}}}}`)
	bulktest.Deliver(t, bulktest.Open(t, c.into("priced", "id"), unwrapped()), bulktest.Batch(1, event(`{"id":1,"price":"B88="}`)), nil)
	c.holds(t, "priced", `{"id":1,"price":19.99}`)
}

// things suits the table of the recorded events. No field holds NaN or an infinity, but _source does.
const things = `{"mappings":{"dynamic":false,"properties":{
	"day":{"type":"date","format":"strict_date"},"days":{"type":"date","format":"strict_date"},
	"wall":{"type":"date","ignore_malformed":true},
	"doc":{"type":"object","enabled":false},"docb":{"type":"object","enabled":false}}}}`

func (c cluster) recorded(t *testing.T) {
	untold := []sinks.Column{
		{Name: "price", Type: "decimal(12,2)"},
		{Name: "prices", Type: "decimal(8,2)[]"},
		{Name: "clock", Type: "time"},
		{Name: "clock3", Type: "time", Unit: "ms"},
		{Name: "wall3", Type: "datetime", Unit: "ms"},
		{Name: "span", Type: "interval"},
	}
	rowsOf := func(connector, table string, m *sinks.Mapping) (rows []string) {
		s := c.keeping("things-" + connector + "-" + table)
		s.MaxRecords = 3
		c.Call(t, http.MethodPut, "/"+s.Index, things)
		sink := bulktest.Open(t, s, m)
		b := sinktest.NewBatch(1, 1, debezium.Recorded(t, connector, table))
		bulktest.Deliver(t, sink, b, nil)
		warns(t, sink)
		readbacktest.Finds(t, sink.(sinks.Auditable), "equal", b)
		for _, h := range c.search(t, s.Index, "_id") {
			rows = append(rows, string(h.Source))
		}
		return rows
	}
	whole := rowsOf("schemas", "whole", unwrapped())
	parts := []string{`"price":20.00,"prices":[1.50,-0.01]`, `"day":"0001-01-01"`, strings.Repeat("x", 2400), `"id":6`, `"wall":"-infinity"`}
	if !slices.EqualFunc(whole, parts, strings.Contains) {
		t.Errorf("the rows are %.900q", whole)
	}
	bulktest.Equal(t, "with unchanged values", rowsOf("schemas", "usual", unwrapped()), whole)
	bulktest.Equal(t, "without schemas", rowsOf("bare", "usual", unwrapped(untold...)), whole)
}
