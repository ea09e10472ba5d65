package mapping_test

import (
	"fmt"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/mapping"
	rt "forebay/sinks/registry/registrytest"
)

func withConnectSchema(fields, payload string) []byte {
	return fmt.Appendf(nil, `{"schema":{"type":"struct","fields":[%s]},"payload":%s}`, fields, payload)
}

func TestFractionsKeepTheirPoint(t *testing.T) {
	s := newShop(t)
	schema := avroRecord("R", `{"name":"f","type":"double"}`, `{"name":"n","type":"long"}`,
		`{"name":"in","type":`+avroRecord("In", `{"name":"l","type":{"type":"array","items":"float"}}`, `{"name":"m","type":{"type":"map","values":"double"}}`, `{"name":"i","type":"int"}`)+`}`)
	avro := rt.Avro(t, s.Add("r", rt.Schema{Text: schema}), map[string]any{
		"f": 20.0, "n": 3, "in": map[string]any{"l": []any{float32(1), float32(1.5)}, "m": map[string]any{"k": -2.0}, "i": 4},
	}, schema)
	const nested = `{"f":20.0,"n":3,"in":{"l":[1.0,1.5],"m":{"k":-2.0},"i":4}}`
	for name, c := range map[string]struct {
		config      mapping.Config
		value       []byte
		want, usual string
	}{
		"JSON":          {mapping.Config{Value: "toJSON(json(value))"}, []byte(`{"a":20.0, "b":[1e3,3]}`), `{"a":20.0,"b":[1e3,3]}`, `{"a":20,"b":[1000,3]}`},
		"Avro":          {mapping.Config{Fields: "registry"}, avro, nested, strings.ReplaceAll(nested, ".0", "")},
		"Avro as event": {mapping.Config{Unwrap: "connect"}, avro, nested, strings.ReplaceAll(nested, ".0", "")},
		"flattened":     {mapping.Config{Fields: "registry", Flatten: "_", Include: []string{"in.m"}}, avro, `{"in_m":{"k":-2.0}}`, `{"in_m":{"k":-2}}`},
		"Protobuf":      {mapping.Config{Fields: "registry"}, s.protobuf("message M { float f = 1; }", 0x0d, 0, 0, 0x80, 0x3f), `{"f":1.0}`, `{"f":1}`},
		"computed":      {mapping.Config{Columns: []mapping.Column{{Name: "c", Value: "float(value)"}}}, []byte("7"), "[]7.0 7", "[]7 7"},
	} {
		t.Run(name, func(t *testing.T) {
			expectText(t, rowsText(t, s.program(c.config), record.Record{Value: c.value}, sinks.Rows{}), c.usual)
			c.config.Fractions = "keep"
			expectText(t, rowsText(t, s.program(c.config), record.Record{Value: c.value}, sinks.Rows{}), c.want)
		})
	}
}

func TestRecordKeyChoosesBetweenTheKeyAndTheValue(t *testing.T) {
	const id, tenant = `{"field":"id","type":"int32"}`, `{"field":"tenant","type":"int32"}`
	s, value := newShop(t), withConnectSchema(id, `{"id":1}`)
	structKey, plainKey := withConnectSchema(id+","+tenant, `{"id":2,"tenant":3}`), []byte(`{"schema":{"type":"int32"},"payload":4}`)
	appends := sinks.Rows{ColumnsOnly: true}
	upserts := sinks.Rows{ColumnsOnly: true, Keyed: true, DeleteOnNil: true, KeyNames: []string{"id"}}
	byNumber := sinks.Rows{ColumnsOnly: true, Keyed: true, KeyNames: []string{"number"}}
	for _, c := range []struct {
		rule       string
		rows       sinks.Rows
		key, value []byte
		want       string
	}{
		{"", upserts, structKey, value, "id:int32=1 tenant:int32=3"},
		{"", appends, structKey, value, "id:int32=1"},
		{"", upserts, plainKey, value, "id:int32=1"},
		{"ignore", upserts, structKey, value, "id:int32=1"},
		{"ignore", upserts, structKey, nil, "refused: leaves it without a key"},
		{"override", upserts, structKey, value, "id:int32=2 tenant:int32=3"},
		{"override", appends, structKey, value, "id:int32=2 tenant:int32=3"},
		{"override", upserts, plainKey, value, "id:=4"},
		{"override", byNumber, plainKey, value, "id:int32=1 number:=4"},
		{"override", upserts, plainKey, nil, "delete id:=4"},
	} {
		p := s.program(mapping.Config{Unwrap: "connect", RecordKey: c.rule})
		expectText(t, rowsText(t, p, record.Record{Key: c.key, Value: c.value}, c.rows), c.want)
	}
	// The delete event before the tombstone has the whole row.
	p := s.program(mapping.Config{Unwrap: "debezium", RecordKey: "ignore"})
	expectText(t, rowsText(t, p, record.Record{Key: structKey, Value: []byte(`{"op":"d","before":{"id":1},"source":{}}`)}, upserts), "delete id:=1")
	expectText(t, rowsText(t, p, record.Record{Key: structKey}, upserts), "")
}

func TestTextIsReadAsTheMappingSays(t *testing.T) {
	const document, evening = `{"size": "L"}`, "2026-03-01T23:30:00-05:00"
	for _, c := range []struct {
		config     mapping.Config
		class      typed.Class
		text, want string
	}{
		{mapping.Config{}, typed.JSON, document, `"{\"size\": \"L\"}"`},
		{mapping.Config{JSONText: "string"}, typed.JSON, "[1]", `"[1]"`},
		{mapping.Config{JSONText: "document"}, typed.JSON, document, document},
		{mapping.Config{JSONText: "document"}, typed.JSON, "L", "refused"},
		{mapping.Config{}, typed.Local, evening, "2026-03-02T04:30:00"},
		{mapping.Config{TimeOffsets: "drop"}, typed.Local, evening, "2026-03-01T23:30:00"},
		{mapping.Config{TimeOffsets: "drop", TimeZone: "Europe/Oslo"}, typed.Local, "2026-03-01T23:30:00Z", "2026-03-01T23:30:00"},
		{mapping.Config{TimeOffsets: "drop"}, typed.Date, evening, "2026-03-01"},
		{mapping.Config{TimeOffsets: "drop"}, typed.Time, evening, "2026-03-02T04:30:00Z"},
	} {
		c.config.Fields = "json"
		p, err := mapping.Compile(c.config)
		if err != nil {
			t.Fatal(err)
		}
		v, got := typed.OfText(c.text), "refused"
		if typed.Convert(&typed.Type{Class: c.class, Places: 6}, new(p.Rules(-1)), &v) == nil {
			got = string(v.AppendText(nil))
		}
		expectText(t, got, c.want)
	}
}

func TestAConventionWithoutEffectIsAnError(t *testing.T) {
	for key, c := range map[string]mapping.Config{
		"jsonText": {Value: "value", JSONText: "document"}, "recordKey": {Fields: "json", RecordKey: "ignore"},
		"fractions": {Fields: "json", Fractions: "yes"}, "timeOffsets": {Fields: "json", TimeOffsets: "keep"},
	} {
		if _, err := mapping.Compile(c); err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%s: %v", key, err)
		}
	}
}

func TestDebeziumsConnectorDecodesItsOwnTypesButNotAvros(t *testing.T) {
	s := newShop(t)
	schema := avroRecord("R", `{"name":"own","type":{"type":"int","connect.name":"io.debezium.time.Date"}}`, `{"name":"day","type":{"type":"int","logicalType":"date"}}`,
		`{"name":"at","type":{"type":"long","logicalType":"timestamp-micros"}}`, `{"name":"local","type":{"type":"long","logicalType":"local-timestamp-millis"}}`)
	for _, c := range []mapping.Config{{Fields: "registry"}, {Unwrap: "connect"}} {
		c.LogicalTypes = "debezium"
		expectText(t, rowsText(t, s.program(c), record.Record{Value: s.avro(schema, 2, 2, 2, 2)}, sinks.Rows{}), `{"own":"1970-01-02","day":"1970-01-02","at":1,"local":1}`)
	}
}

func TestLogicalTypesApplyToAKeyInAnotherFormat(t *testing.T) {
	s := newShop(t)
	p := s.program(mapping.Config{Fields: "registry", LogicalTypes: "connect", RecordKey: "override"})
	key := withConnectSchema(`{"field":"day","type":"int32","name":"io.debezium.time.Date"}`, `{"day":9000}`)
	expectText(t, rowsText(t, p, record.Record{Key: key, Value: s.avro(withField(`"int"`), 2)}, sinks.Rows{}), `{"x":1,"day":9000}`)
}
