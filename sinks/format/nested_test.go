package format_test

import (
	"fmt"
	"maps"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/format/formattest"
	"forebay/sinks/mapping"
	rt "forebay/sinks/registry/registrytest"
	"forebay/sinks/sinktest"
)

// shown returns the preview of a value, or the reason to refuse it or the settings.
func shown(t *testing.T, m sinks.Mapper, layout format.Layout, value []byte) string {
	t.Helper()
	f, err := format.New(format.Config{Format: format.Parquet, Mapper: m, Layout: layout})
	if err != nil {
		return err.Error()
	}
	p := f.Preview()
	line, _, refused, err := p.Append(t.Context(), nil, &record.Record{Value: value})
	must(t, err)
	if refused != nil {
		return record.Reveal(refused.Error())
	}
	return strings.TrimSpace(string(line))
}

func columnX(t *testing.T) sinks.Mapper {
	t.Helper()
	return compile(t, sinks.Mapping{Fields: "json", Columns: []sinks.Column{{Name: "x"}}})
}

func TestNestedValuesFitOrAreRefused(t *testing.T) {
	var members []string
	for i := range 2000 {
		members = append(members, fmt.Sprintf("m%d INT", i))
	}
	for _, c := range [][3]string{
		{"STRUCT<user_id: INT, b: JSON, c: DATE>", `{"b":"1","userId":1,"other":null}`, `x={user_id=1 b="\"1\"" c=null}`},
		{"STRUCT<a: INT>[]", `[{"a":1},{"a":1,"b":0}]`, `index 1: the struct type does not have the member "b"`},
		{"STRUCT<a: INT>", `{"a":1,"a":2}`, `member "a" twice`},
		{"STRUCT<a: INT>", `{"a":1,"A":2}`, `does not have the member "A"`},
		{"STRUCT<a: INT>", `{"a":1.5}`, `member "a" is INT32: the number`},
		{"STRUCT<a: INT NOT NULL>", `{}`, "a value is required"},
		{"STRUCT<a: INT>", `[]`, "not a JSON object"},
		{"MAP<INT, DECIMAL(20,1)[]>", `{"2":[-1],"1":[],"0":null}`, "x={2:[-1.0],1:[],0:null}"},
		{"MAP<BINARY, FIXED(2)>", `{"":"ab"}`, `x={"":"ab"}`},
		{"MAP<INT, INT>", `{"1":1,"2":2,"1.0":3}`, "a duplicate key"},
		{"MAP<INT, INT>", `{"a":1}`, "key at index 0"},
		{"FIXED(2)", `"abc"`, "wrong length (3 bytes)"},
		{"FLOAT", "16777217", "cannot be stored exactly"},
		{"UUID", `"123E4567e89b12d3a456426614174000"`, "x=123e4567-e89b-12d3-a456-426614174000"},
		{"UUID", `"123"`, "not a valid UUID"},
		{"STRUCT<" + strings.Join(members, ",") + ">[]", "[" + strings.Repeat("null,", 20_000) + "null]", "too many nested elements"},
		{"INT" + strings.Repeat("[]", 100), "[[]]", "x=[[]]"},
		{"INT" + strings.Repeat("[]", 101), "", "at most 100 levels"},
		{"STRUCT<a: INT, A: INT>", "", `"A" is used twice`},
		{"STRUCT<>", "", `unexpected ">": expected a member name`},
		{"ARRAY<INT", "", `the type is incomplete: expected ">"`},
		{"MAP<INT[], INT>", "", "expected a key type such as"},
		{"DECIMAL(39,0)[]", "", "between 1 and 38 digits"},
		{"INT INT", "", "expected the end of the type"},
	} {
		if got := shown(t, columnX(t), format.Layout{Types: map[string]string{"x": c[0]}}, []byte(`{"x":`+c[1]+`}`)); !strings.Contains(got, c[2]) {
			t.Errorf("%.80s as %.80s: got %.300s, want %s", c[1], c[0], got, c[2])
		}
	}
}

func TestAnAuditSeesWhereListsEnd(t *testing.T) {
	cfg := format.Config{Format: format.Parquet, Mapper: columnX(t), Layout: format.Layout{Types: map[string]string{"x": "INT[][]"}}}
	files, _ := write(t, newFormat(t, cfg), sinktest.NewBatch(1, 1, recordsOf(`{"x":[[1,2]]}`)))
	if c := (roundTrip{cfg: cfg, recs: recordsOf(`{"x":[[1],[2]]}`), content: slices.Collect(maps.Values(files))[0]}); c.passesAudit(t) {
		t.Error("[[1,2]] passes for [[1],[2]]")
	}
}

func TestNestedFieldsOfASchema(t *testing.T) {
	const (
		avro = `{"type":"record","name":"R","fields":[{"name":"x","type":["null",{"type":"record","name":"X","fields":[
			{"name":"b","type":{"type":"map","values":"bytes"}}, {"name":"u","type":["int","string"]}, {"name":"next","type":["null","X"]},
			{"name":"at","type":{"type":"array","items":{"type":"long","logicalType":"timestamp-micros"}}}]}]}]}`
		protobuf = `syntax = "proto3"; import "google/protobuf/timestamp.proto"; message R { repeated X x = 1; }
			message X { map<int32, bytes> b = 1; google.protobuf.Timestamp at = 2; uint64 n = 3; repeated X next = 4; E e = 5; } message E {}`
		jsonSchema = `{"properties":{"x":{"$ref":"#/$defs/X"}},"$defs":{"X":{"type":"object","properties":{
			"m":{"type":"object","additionalProperties":{"type":"number"}}, "next":{"$ref":"#/$defs/X"},
			"l":{"oneOf":[{"type":"null"},{"type":"array","items":{"type":"string","format":"date"}}]},
			"open":{"properties":{"a":{}},"additionalProperties":true}}}}}`
	)
	registry := new(rt.Registry)
	server := httptest.NewServer(registry)
	defer server.Close()
	values := map[string][]byte{
		"avro": rt.Frame(registry.Add("avro", rt.Schema{Text: avro}), 2, 2, 2, 'k', 2, 0xFF, 0, 2, 2, 's', 0, 2, 2, 0),
		"protobuf": rt.Protobuf(t, registry.Add("protobuf", rt.Schema{Type: "PROTOBUF", Text: protobuf}), map[string]string{"main.proto": protobuf},
			`{"x":[{"b":{"7":"/w=="},"at":"2024-06-10T06:00:00Z","n":"18446744073709551615","e":{}}]}`),
		"json": rt.Frame(registry.Add("json", rt.Schema{Type: "JSON", Text: jsonSchema}), []byte(`{"x":{"m":{"a":1.5},"next":{},"l":["2024-06-10"],"open":{}}}`)...),
	}
	nested := format.Layout{Nested: true}
	stated := format.Layout{Nested: true, Types: map[string]string{"x": "STRUCT<b: STRUCT<k: BYTES>, u: STRING, at: JSON>"}}
	for _, c := range []struct {
		subject string
		layout  format.Layout
		want    string
	}{
		{"avro", format.Layout{}, fmt.Sprintf("x=%q", `{"at":["1970-01-01T00:00:00.000001Z"],"b":{"k":"/w=="},"next":null,"u":"s"}`)},
		{"avro", nested, `x={b={"k":"\xff"} u="\"s\"" next=null at=[1970-01-01T00:00:00.000001Z]}`},
		{"avro", stated, `x={b={k="\xff"} u="s" at="[\"1970-01-01T00:00:00.000001Z\"]"}`},
		{"protobuf", nested, `x=[{b={7:"\xff"} at=2024-06-10T06:00:00Z n=18446744073709551615 next=[] e="{}"}]`},
		{"json", nested, `x={m={"a":1.5} next="{}" l=[2024-06-10] open="{}"}`},
	} {
		m, err := mapping.Compile(sinks.Mapping{
			Schema:     &sinks.SchemaColumns{Subject: c.subject, Version: 1},
			Registries: map[string]sinks.Registry{"main": {URLs: []string{server.URL}, Timeout: setting.Duration(time.Minute)}},
		})
		must(t, err)
		m, err = m.WithSchema(t.Context())
		must(t, err)
		if got := shown(t, m, c.layout, values[c.subject]); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.subject, got, c.want)
		}
	}
}

func TestBytesWithinAStructOfConnect(t *testing.T) {
	m := compile(t, sinks.Mapping{Unwrap: "connect", Columns: []sinks.Column{{Name: "x"}}})
	const event = `{"schema":{"type":"struct","fields":[{"field":"x","type":"struct","fields":[{"field":"b","type":"bytes"}]}]},
		"payload":{"x":{"b":"/w=="}}}`
	if got := shown(t, m, format.Layout{Types: map[string]string{"x": "STRUCT<b: BYTES>"}}, []byte(event)); got != `x={b="\xff"}` {
		t.Error(got)
	}
}

func TestEveryFieldHasAnIDOrNone(t *testing.T) {
	for want, ids := range map[string]map[string]int{
		"x=null":                   {"x": 7, "x.element": 2},
		`is missing ["x.element"]`: {"x": 7},
		"the same ID":              {"x": 7, "x.element": 7},
		"the ID 0":                 {"x": 7, "x.element": 0},
		`lists ["y"]`:              {"x": 7, "x.element": 2, "y": 3},
	} {
		if got := shown(t, columnX(t), format.Layout{Types: map[string]string{"x": "INT[]"}, FieldIDs: ids}, []byte("{}")); !strings.Contains(got, want) {
			t.Errorf("%v: got %s, want %s", ids, got, want)
		}
	}
}

// A reader must neither skip a long text, nor take a cut bound for a value.
func TestOthersReadIDsAndCutBounds(t *testing.T) {
	long, name := strings.Repeat("€", 30), filepath.Join(t.TempDir(), "f.parquet")
	layout := format.Layout{Types: map[string]string{"id": "UUID"}, FieldIDs: map[string]int{"text": 9, "id": 4}}
	f := newFormat(t, format.Config{Format: format.Parquet, Mapper: columns(t, "text", "value", "id", `repeat("f", 32)`), Layout: layout})
	files, _ := write(t, f, sinktest.NewBatch(1, 1, recordsOf(long+"a", long+"b")))
	must(t, os.WriteFile(name, slices.Collect(maps.Values(files))[0], 0o666))
	formattest.Python(t, formattest.DuckDB+`import pyarrow.parquet as pq
name, long = sys.argv[1:]
assert [f.metadata[b"PARQUET:field_id"] for f in pq.read_schema(name)] == [b"9", b"4"]
assert pq.read_metadata(name).row_group(0).column(0).statistics.min == long[:21]
assert pq.read_table(name, filters=[("text", "=", long + "b")]).num_rows == 1
assert db.sql(f"select min(text), max(text) from '{name}'").fetchall() == [(long + "a", long + "b")]
assert db.sql(f"select id::text from '{name}' where text = '{long}b'").fetchall() == [("ffffffff-ffff-ffff-ffff-ffffffffffff",)]`, name, long)
}
