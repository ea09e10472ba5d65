package clickhouse

import (
	"fmt"
	"net/http/httptest"
	"testing"
	"time"

	"forebay/sinks"
	"forebay/sinks/internal/bulk/bulktest"
	"forebay/sinks/registry/registrytest"
)

// registry covers the tables that a user creates, which acrossFormats leaves to addColumns.
func (d *database) registry(t *testing.T) {
	var schemas registrytest.Registry
	server := httptest.NewServer(&schemas)
	defer server.Close()
	m := &sinks.Mapping{
		Fields: sinks.FieldsRegistry, Rest: "_rest",
		Registries: map[string]sinks.Registry{"main": {URLs: []string{server.URL}, Timeout: sinks.Duration(time.Minute)}},
	}
	// record has the fields n and v.
	record := func(typ string, v any) string {
		schema := fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":"n","type":"int"},{"name":"v","type":%s}]}`, typ)
		return string(registrytest.Avro(t, schemas.Add("events", registrytest.Schema{Text: schema}), map[string]any{"n": 1, "v": v}, schema))
	}
	const seal = `{"type":"record","name":"Seal","fields":[{"name":"b","type":"bytes"}]}`
	long, sealed := record(`"long"`, 1<<40), map[string]any{"b": []byte("ab")}

	for _, c := range []struct{ column, record, typ, held string }{
		{"Int32", long, "Int64", "1099511627776"},
		{"Int32", record(`"long"`, 7), "Int32", "7"},
		{"Array(UInt8)", record(`{"type":"array","items":"int"}`, []int{300}), "Array(Int64)", "[300]"},
		{"Nullable(Float32)", record(`"double"`, 0.123456789012), "Nullable(Float64)", "0.123456789012"},
		{"Float32", record(`"float"`, float32(0.1)), "Float32", "0.1"},
		{"Decimal(4, 2)", record(`{"type":"bytes","logicalType":"decimal","precision":9,"scale":3}`, []byte{0x04, 0xd3}), wideDecimal, "1.235"},
		{"Map(String, String)", record(`{"type":"map","values":"bytes"}`, sealed), "Map(String, String)", "{'b':'ab'}"},
		{"Tuple(b String)", record(seal, sealed), "Tuple(b String)", "('ab')"},
	} {
		s := d.growing(t, "n UInt8, v "+c.column)
		deliver(t, s, m, c.record)
		bulktest.Equal(t, "type", d.sql(t, "SELECT replaceRegexpAll(toTypeName(v), '\\n *', '') FROM %s", s.Table), c.typ)
		d.holds(t, s, "1 "+c.held+` \N`)
	}

	s := d.growing(t, "n UInt8, v Nested(b String)")
	deliver(t, s, m, record(`{"type":"array","items":`+seal+`}`, []any{sealed}))
	d.holds(t, s, `1 ['ab'] \N`)

	s = d.growing(t, "n UInt8, v Nullable(Int32)")
	d.sql(t, "CREATE VIEW %s_view AS SELECT v FROM %[1]s", s.Table)
	sink := bulktest.Open(t, s, m)
	bulktest.Deliver(t, sink, bulktest.Batch(1, long), nil)
	warns(t, sink, "MODIFY COLUMN `v` Nullable(Int64)")
	d.holds(t, s, `1 \N {"v":1099511627776}`)

	s = d.create(t, "n UInt8, v Int64, _rest Nullable(String), _version UInt64, _is_deleted UInt8", "ReplacingMergeTree(_version, _is_deleted) ORDER BY (n, v)")
	bulktest.Deliver(t, bulktest.Open(t, s, m), bulktest.Batch(1, long, `nil {"n":1}`), bulktest.Refused{1: "does not identify a row"})
}
