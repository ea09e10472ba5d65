package clickhouse

import (
	"errors"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/registry/registrytest"
	"forebay/sinks/sinktest"
)

func withRest() *sinks.Mapping { return &sinks.Mapping{Fields: "json", Rest: "_rest"} }

func (d *database) restValues(t *testing.T) {
	for _, c := range []struct{ typ, value, held string }{
		{"Nullable(UInt8)", `300`, `\N`},
		{"Nullable(UInt8) DEFAULT 7", `"x"`, `\N`},
		{"UInt8 DEFAULT 7", `1.50`, `7`},
		{"Nullable(Enum8('a' = 1))", `"b"`, `\N`},
		{"Array(UInt8)", `[1,"x"]`, `[]`},
		{"JSON", `5`, `{}`},
		{"Array(Float32)", `[0.50000000001]`, `[0.5]`},
		{"Tuple(a UInt8)", `{"b":2,"a":1,"A":3}`, `(1)`},
		{"Date", `"2026-03-01T10:00:00Z"`, `2026-03-01`},
		{"DateTime('UTC')", `"2026-03-01T10:00:00.5Z"`, `2026-03-01 10:00:00`},
		{"DateTime64(7, 'UTC')", `"2026-03-01T10:00:00.123456789Z"`, `2026-03-01 10:00:00.1234567`},
	} {
		s := d.create(t, "n UInt8, v "+c.typ+", _rest Nullable(String)", plain)
		s.Nulls = defaultNulls
		var tally record.Tally
		value := `{"V":` + c.value + `}`
		bulktest.Check(t, bulktest.Open(t, s, withRest()).Deliver(tally.Attach(t.Context()), bulktest.Batch(1, value), sinktest.Accept))
		d.holds(t, s, "0 "+c.held+" "+value)
		bulktest.Equal(t, "misfits", tally.Findings().Columns["v"].Misfits, 1)
	}
}

func (d *database) restColumns(t *testing.T) {
	s := d.create(t, "n UInt8, rest Nullable(String)", plain)
	sink := bulktest.Open(t, s, withRest())
	b := bulktest.Batch(1, `{"x":null}`, `{"n":1,"rest":"a"}`, `{"n":2,"Rest":1,"_rest":2}`, `{"n":"x"}`)
	bulktest.Waits(t, sink, b, "ADD COLUMN `_rest` Nullable(String)")
	d.sql(t, "ALTER TABLE %s ADD COLUMN `_rest` Nullable(String)", s.Table)
	bulktest.Deliver(t, sink, b, bulktest.Refused{3: "UInt8"})
	d.holds(t, s, `0 \N {"x":null} 1 a \N 2 \N {"Rest":1,"_rest":2}`)

	bulktest.Waits(t, bulktest.Open(t, d.create(t, "_rest UInt8", plain), withRest()), b, "change the type to Nullable(String)")

	s = d.create(t, "n Nullable(UInt8), _rest JSON", plain)
	b = bulktest.Batch(1, `{"op":"c","source":{},"after":{"n":1,"x":"y"}}`, `{"op":"c","source":{},"after":{"n":"x"}}`)
	bulktest.Deliver(t, bulktest.Open(t, s, &sinks.Mapping{Unwrap: "debezium", Rest: "_rest"}), b, bulktest.Refused{1: "UInt8"})
	d.holds(t, s, `1 {"x":"y"}`)
}

// The record's timestamp is not one of its fields, so the rest column does not keep the time of day.
func (d *database) restWithoutTheRecordsTime(t *testing.T) {
	s := d.create(t, "n UInt8, _timestamp Nullable(Date), _rest Nullable(String)", plain)
	deliver(t, s, withRest(), `{"n":1}`)
	d.holds(t, s, `1 2023-11-14 \N`)
}

func (d *database) restKeys(t *testing.T) {
	s := d.create(t, "n UInt8, `the version` UInt8, at DateTime('UTC'), day Date MATERIALIZED toDate(at), v UInt8, _rest String",
		"ReplacingMergeTree(`the version`) PARTITION BY day ORDER BY n")
	s.Nulls = defaultNulls
	b := bulktest.Batch(1, `{"n":"x"}`, `{"the version":"x"}`, `{"at":"x"}`, `{"v":"x"}`, `{"n":1}`)
	bulktest.Deliver(t, bulktest.Open(t, s, withRest()), b, bulktest.Refused{0: `"n"`, 1: `"the version"`, 2: `"at"`})
	d.holds(t, s, `0 0 1970-01-01 00:00:00 0 {"v":"x"} 1 0 1970-01-01 00:00:00 0`)
}

// Only the pinned version gives columns, so x fills none and y brings none.
func (d *database) restUnderASchema(t *testing.T) {
	registry := new(registrytest.Registry)
	server := httptest.NewServer(registry)
	defer server.Close()
	id := registry.Add("orders", registrytest.Schema{Type: "JSON", Text: `{"type":"object","properties":{"n":{"type":"integer"}}}`})
	m := &sinks.Mapping{
		Schema: &sinks.SchemaColumns{Subject: "orders", Version: 1}, Rest: "_rest",
		Registries: map[string]sinks.Registry{"main": {URLs: []string{server.URL}, Timeout: sinks.Duration(time.Minute)}},
	}
	framed := func(value string) string { return string(registrytest.Frame(id, []byte(value)...)) }
	s := d.create(t, "n Nullable(UInt8), x Nullable(String)", plain)
	s.AddColumns = true
	b := bulktest.Batch(1, framed(`{"n":1}`), framed(`{"n":2,"x":"a","y":3}`), framed(`{"n":300}`))
	bulktest.Deliver(t, bulktest.Open(t, s, m), b, bulktest.Refused{2: "UInt8"})
	d.holds(t, s, `1 \N \N 2 \N {"x":"a","y":3}`)
}

func TestAPreviewWithRestShowsEachFieldOnce(t *testing.T) {
	s := defaults()
	s.URL, s.Table = "http://127.0.0.1:1", "t"
	p, err := bulktest.Make(t, s, withRest()).(sinks.Previewer).Preview(t.Context())
	bulktest.Check(t, err)
	line, _, refused, err := p.Append(t.Context(), nil, &sinks.Record{Value: []byte(`{"n":1}`)})
	bulktest.Check(t, errors.Join(refused, err))
	bulktest.Equal(t, "line", strings.TrimSpace(string(line)), `{"n":1}`)
}
