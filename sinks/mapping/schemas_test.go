package mapping_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/http/httptest"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/mapping"
	rt "forebay/sinks/registry/registrytest"
)

// shop is a registry with the schemas of a shop, and records of them.
type shop struct {
	rt.Shop
	*rt.Registry
	tb       testing.TB
	settings sinks.Registry
}

func newShop(tb testing.TB) *shop {
	s := &shop{Registry: new(rt.Registry), tb: tb}
	server := httptest.NewServer(s.Registry)
	tb.Cleanup(server.Close)
	s.Shop = rt.NewShop(tb, s.Add)
	s.settings = sinks.Registry{URLs: []string{server.URL}, Timeout: setting.Duration(time.Minute)}
	return s
}

func (s *shop) program(c mapping.Config) *mapping.Program {
	s.tb.Helper()
	if c.Registries == nil {
		c.Registries = map[string]sinks.Registry{"main": s.settings}
	}
	p, err := mapping.Compile(c)
	if err == nil && c.Schema != nil {
		p, err = p.WithSchema(s.tb.Context())
	}
	if err != nil {
		s.tb.Fatal(err)
	}
	return p.Clone()
}

// outcome gives the columns or else the value of a record, or "refused: …" or "held: …".
func (s *shop) outcome(p *mapping.Program, value []byte) string {
	var row sinks.Row
	_, refused, err := sinks.Apply(s.tb.Context(), p, &record.Record{Topic: "t", Key: s.Key, Value: value}, &row)
	switch {
	case err != nil:
		return "held: " + record.Reveal(err.Error())
	case refused != nil:
		return "refused: " + refused.Error()
	case len(row.Columns) > 0:
		return fmt.Sprint(row.Columns)
	}
	return string(row.Value)
}

func (s *shop) avro(schema string, payload ...byte) []byte {
	return rt.Frame(s.Add("other", rt.Schema{Text: schema}), payload...)
}

func (s *shop) protobuf(messages string, payload ...byte) []byte {
	return rt.Frame(s.Add("other", rt.Schema{Type: "PROTOBUF", Text: `syntax = "proto3"; ` + messages}), append([]byte{0}, payload...)...)
}

func zigzag(n int64) []byte { return binary.AppendVarint(nil, n) }

const (
	avroList  = `{"type":"record","name":"L","fields":[{"name":"next","type":["null","L"]}]}`
	protoMany = `import "google/protobuf/struct.proto"; import "google/protobuf/duration.proto";
		message M { map<int32, string> m = 1; repeated sint32 r = 2; oneof o { string a = 3; bool b = 4; }
		google.protobuf.Struct s = 5; google.protobuf.Duration d = 6; float f = 7; E e = 8; M inner = 9; enum E { Z = 0; } }`
	protoDecimal = `import "confluent/meta.proto"; import "confluent/type/decimal.proto"; import "google/type/date.proto";
		message D { confluent.type.Decimal d = 1 [(confluent.field_meta) = { params: [{key: "precision", value: "5"}, {key: "scale", value: "2"}] }];
		google.type.Date day = 2; }`
)

func TestDecodedValues(t *testing.T) {
	s := newShop(t)
	logical := func(typ, name string, n int64) []byte {
		return s.avro(fmt.Sprintf(`{"type":%q,"logicalType":%q}`, typ, name), zigzag(n)...)
	}
	many := rt.Protobuf(t, s.Add("many", rt.Schema{Type: "PROTOBUF", Text: `syntax = "proto3"; ` + protoMany}),
		map[string]string{"main.proto": `syntax = "proto3"; ` + protoMany},
		`{"m":{"2":"x"},"r":[-1,2],"b":false,"s":{"k":[1,null,"t"]},"d":"-1.5s","f":1.1,"e":7}`)
	p := s.program(mapping.Config{Value: "toJSON(decode(value))"})
	for _, c := range []struct {
		value []byte
		want  string
	}{
		{nil, "null"},
		{s.Key, `"customer-7"`},
		{s.OrderV1, rt.OrderV1JSON},
		{s.OrderV2, rt.OrderV2JSON},
		{s.Visit, rt.VisitJSON},
		{s.Payment, rt.PaymentJSON},
		{s.Review, rt.ReviewJSON},
		{many, `{"a":null,"b":false,"d":"-1.500s","e":"7","f":1.1,"inner":null,"m":{"2":"x"},"r":[-1,2],"s":{"k":[1,null,"t"]}}`},
		{s.protobuf(protoDecimal, 10, 5, 10, 1, 0xfb, 24, 2, 18, 6, 8, 99, 16, 2, 24, 3), `{"d":"-0.05","day":"0099-02-03"}`},
		{logical("long", "timestamp-millis", -1), `"1969-12-31T23:59:59.999Z"`},
		{logical("long", "timestamp-nanos", 1), `"1970-01-01T00:00:00.000000001Z"`},
		{logical("long", "local-timestamp-micros", 1), `"1970-01-01T00:00:00.000001"`},
		{logical("long", "timestamp-millis", 1<<63-1), `9223372036854775807`},
		{logical("int", "time-millis", 3_600_001), `"01:00:00.001"`},
		{logical("int", "date", -1), `"1969-12-31"`},
		{logical("long", "made-up", 3), `3`},
		{s.avro(`{"type":"fixed","name":"U","size":16,"logicalType":"uuid"}`, make([]byte, 16)...), `"00000000-0000-0000-0000-000000000000"`},
		{s.avro(`{"type":"fixed","name":"D","size":2,"logicalType":"decimal","precision":4,"scale":1}`, 0xff, 0), `"-25.6"`},
		{s.avro(`["null","int","string"]`, 4, 2, 'x'), `"x"`},
		{s.avro(`{"type":"map","values":{"type":"enum","name":"E","symbols":["A","B"]}}`, 1, 6, 2, 'k', 2, 0), `{"k":"B"}`},
		{s.avro(avroList, 2, 0), `{"next":{"next":null}}`},
		{s.avro(`"bytes"`, 1, 2, 3), `"AQID"`},
		{s.avro(`{"type":"record","name":"R","fields":[{"name":"s","type":"string","default":null}]}`, 0), `{"s":""}`},
	} {
		if got := s.outcome(p, c.value); got != c.want {
			t.Errorf("%x gives\n%s, want\n%s", c.value, got, c.want)
		}
	}
}

func TestMalformedRecordsAreRefusedByName(t *testing.T) {
	s := newShop(t)
	nested := []byte{}
	for range 150 {
		nested = append(binary.AppendUvarint([]byte{9<<3 | 2}, uint64(len(nested))), nested...)
	}
	p := s.program(mapping.Config{Value: "toJSON(decode(value))", RefuseIDs: []string{"999", "5000-"}})
	for want, value := range map[string][]byte{
		"0 bytes are too few":                                            {},
		"the first byte is not 0":                                        []byte(`{"plain":1}`),
		"the schema ID is negative":                                      {0, 255, 0, 0, 0},
		"schema ID 999 is listed in mapping.refuseIDs":                   rt.Frame(999),
		"schema ID 70000 is listed in mapping.refuseIDs":                 rt.Frame(70000),
		`cannot decode Avro data with schema ID 3: field "city": the da`: s.OrderV1[:len(s.OrderV1)-1],
		"1 unexpected trailing bytes":                                    append(slices.Clone(s.OrderV1), 0),
		"a union index is out of range":                                  s.avro(avroList, 4),
		"a length is negative":                                           s.avro(`"string"`, 1),
		"an int exceeds 32 bits":                                         s.avro(`"int"`, zigzag(1<<31)...),
		`"next": the data is nested more than 100 levels deep`:           s.avro(avroList, slices.Repeat([]byte{2}, 1000)...),
		`"inner": the data is nested more than 100 levels deep`:          s.protobuf(protoMany, nested...),
		"a decimal has more than 1000 digits":                            s.protobuf(protoDecimal, 10, 4, 24, 0xff, 0xff, 0x7f),
		"the message indexes do not identify a message":                  append(slices.Clone(s.Visit[:5]), 2, 8),
		"the data is malformed":                                          s.Payment[:len(s.Payment)-1],
		`field "f": the wire type of the data does not match`:            s.protobuf(protoMany, 7<<3, 1),
		"not valid UTF-8":                                                s.protobuf(protoMany, 3<<3|2, 1, 0xff),
		"cannot decode JSON Schema data with schema ID 7":                s.Review[:len(s.Review)-1],
	} {
		if got := s.outcome(p, value); !strings.HasPrefix(got, "refused: ") || !strings.Contains(got, want) {
			t.Errorf("got %s, want a refusal with %q", got, want)
		}
	}
	if got := s.outcome(s.program(mapping.Config{Value: "avro(value).page"}), s.Visit); !strings.Contains(got, "refused: mapping value: avro(…): schema ID 6 is Protobuf, not Avro") {
		t.Error(got)
	}
}

func TestSmallRecordsCannotTakeMuchMemory(t *testing.T) {
	s := newShop(t)
	p := s.program(mapping.Config{When: "decode(value) != nil"})
	for _, value := range [][]byte{
		s.avro(`{"type":"array","items":"null"}`, zigzag(1<<60)...),
		s.protobuf(`message M { repeated M m = 1; }`, slices.Repeat([]byte{10, 0}, 300_000)...),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		got := s.outcome(p, value)
		runtime.ReadMemStats(&after)
		if took := after.TotalAlloc - before.TotalAlloc; !strings.Contains(got, "refused: mapping when: the mapping exceeded a resource limit") || took > 3*mapping.MaxGrowth {
			t.Errorf("got %.80s, and allocated %d bytes", got, took)
		}
	}
}

func TestARegistryInTroubleRefusesNothing(t *testing.T) {
	s := newShop(t)
	for _, status := range []int64{401, 403, 404, 429, 500, 503, 200, 302} {
		s.Status.Store(status)
		for _, c := range []mapping.Config{
			{Value: `avro(value)?.remark ?? "none"`},
			{When: `any([value], avro(#) == nil) || false`},
			{Columns: []mapping.Column{{Name: "n", Value: `get(avro(key), "x") ?? 0`}}},
		} {
			p := s.program(c)
			if got := s.outcome(p, s.OrderV1); !strings.HasPrefix(got, "held: cannot map t/0 offset 0 yet: schema registry main failed to return schema ID") {
				t.Errorf("status %d: %s", status, got)
			}
			// A sink that forgets to fetch cannot refuse the record either.
			rec, refusals := &record.Record{Key: s.Key, Value: s.OrderV1}, new(sinks.Refusals)
			_, reason := p.Map(rec, new(sinks.Row))
			if refusals.Add(rec, reason) == nil || refusals.List() != nil {
				t.Errorf("%v became a refusal", reason)
			}
		}
	}
	s.Status.Store(0)
	p := s.program(mapping.Config{Value: "avro(value).remark"})
	if got := s.outcome(p, s.OrderV1); got != "old" {
		t.Fatal(got)
	}
	s.Status.Store(503)
	if got := s.outcome(p.Clone(), s.OrderV1); got != "old" {
		t.Errorf("a cached schema needs the registry: %s", got)
	}
	s.Status.Store(0)
	if got := s.outcome(p, rt.Frame(77)); !strings.HasPrefix(got, "held: ") || !strings.Contains(got, `add "77" to mapping.refuseIDs`) {
		t.Errorf("an unknown id: %s", got)
	}
}

func TestEachCallNamesItsRegistry(t *testing.T) {
	s, other := newShop(t), new(rt.Registry)
	server := httptest.NewServer(other)
	defer server.Close()
	second := s.settings
	second.URLs = []string{server.URL}
	// This schema has the same id as the schema of the shop's key, but in another registry.
	value := rt.Frame(other.Add("n", rt.Schema{Text: `"long"`}), 14)
	both := map[string]sinks.Registry{"main": s.settings, "t": second}
	p := s.program(mapping.Config{Registries: both, Registry: "main", Value: `avro(key) + string(avro(value, topic))`})
	if got := s.outcome(p, value); got != "customer-77" {
		t.Error(got)
	}
	p = s.program(mapping.Config{Registries: both, Value: `avro(value, topic + "x")`})
	if got := s.outcome(p, value); !strings.HasPrefix(got, "held: ") || !strings.Contains(got, "unknown schema registry") {
		t.Error(got)
	}
	for want, c := range map[string]mapping.Config{
		"add [registries.NAME]":                  {Value: "avro(value)"},
		"set mapping.registry to one":            {Value: "value | avro()", Registries: both},
		"the configuration file defines main, t": {Value: `avro(value, "eu")`, Registries: both},
		"schema.version: is required":            {Schema: &sinks.SchemaColumns{Subject: "s"}, Registry: "t", Registries: both},
		"must be a schema ID, a range of IDs":    {Value: `avro(value, "t")`, RefuseIDs: []string{"9-1"}, Registries: both},
	} {
		if _, err := mapping.Compile(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	// A mapping of version 0.2 may have variables with the names of the new functions.
	if got := s.outcome(s.program(mapping.Config{Value: `let avro = "a"; let decode = "b"; avro + decode`}), nil); got != "ab" {
		t.Error(got)
	}
}

func TestColumnsOfASchema(t *testing.T) {
	s := newShop(t)
	record := func(name, fields string, payload ...byte) []byte {
		return rt.Frame(s.Add("r", rt.Schema{Text: `{"type":"record","name":"` + name + `","fields":[` + fields + `]}`}), payload...)
	}
	const decimal = `{"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":5,"scale":%d}}`
	record("R", fmt.Sprintf(decimal, 1)+`,{"name":"t","type":{"type":"long","logicalType":"timestamp-millis"},"default":5}`)
	s.protobuf(protoDecimal)
	type row struct {
		value []byte
		want  string
	}
	for _, c := range []struct {
		schema  sinks.SchemaColumns
		columns []mapping.Column
		want    string
		rows    []row
	}{
		{sinks.SchemaColumns{Subject: "orders", Version: 2}, nil, "[id price at note address due token seal] [int decimal(22,2) micros string json date uuid bytes]", []row{
			{s.OrderV1, `[1 -0.05 2024-02-29T12:00:00.000001Z old {"city":"Köln"} 1970-01-02 <nil> [255]]`},
			{s.OrderV2, `[9007199254740993 12345678901234567890.10 1969-12-31T23:59:59.999999Z <nil> {"city":"Oslo"} 2024-03-01 123e4567-e89b-12d3-a456-426614174000 [0 1]]`},
			{nil, `refused: mapping column "id": the value is nil`},
			{s.Key, `refused: mapping column "id": the value is not a record`},
			{s.Visit, `refused: mapping column "id": schema ID 6 is Protobuf, not Avro`},
		}},
		{
			sinks.SchemaColumns{Subject: "orders", Version: 1, Exclude: []string{"price", "at"}},
			[]mapping.Column{{Name: "who", Value: "string(avro(key))"}, {Name: "address", Value: "avro(value).address.city"}},
			"[id remark address who] [int32 string any string]",
			[]row{{s.OrderV1, `[1 old Köln customer-7]`}, {s.OrderV2, `refused: mapping column "id": the value does not fit the type int32`}},
		},
		{sinks.SchemaColumns{Subject: "r", Version: 1}, nil, "[d t] [decimal(5,1) millis]", []row{
			{record("R", fmt.Sprintf(decimal, 2), 2, 10), `[0.10 1970-01-01T00:00:00.005Z]`},
			{record("R", fmt.Sprintf(decimal, 2), 2, 11), `refused: mapping column "d": the value does not fit`},
			{record("R", `{"name":"t","type":"long"},{"name":"d","type":"int"}`, 2, 4), `[2 1970-01-01T00:00:00.001Z]`},
			{record("R", `{"name":"d","type":"string"}`, 2, '1'), `refused: mapping column "d": the field is string in the record's schema`},
			{record("R", `{"name":"x","type":"int"}`, 0), `refused: mapping column "d": the record does not have this field`},
			{record("Q", fmt.Sprintf(decimal, 1), 2, 1), `refused: mapping column "d": the record is of type Q`},
		}},
		{sinks.SchemaColumns{Subject: "events", Version: 1, Message: "Till.Payment"}, nil, "[serial amount at note kind] [decimal(20,0) json micros string string]", []row{
			{s.Payment, `[18446744073709551615 {"cents":-250,"currency":"EUR"} 2024-02-29T12:00:00.123456Z <nil> CASH]`},
			{s.protobuf(`message Payment { string renamed = 5; }`, 5<<3|2, 1, 'x'), `[<nil> <nil> <nil> <nil> x]`},
			{s.Visit, `refused: mapping column "serial": the record is of type Visit`},
		}},
		{sinks.SchemaColumns{Subject: "other", Version: 1}, nil, "[d day] [decimal(5,2) date]", nil},
		{sinks.SchemaColumns{Subject: "reviews", Version: 1}, nil, "[stars text at tags] [int string micros json]", []row{
			{s.Review, `[5 <nil> 2024-02-29T12:00:00.000000Z ["a"]]`},
			{rt.Frame(7, []byte(`{"stars":"5"}`)...), `refused: mapping column "stars": the value does not fit`},
			{rt.Frame(7, []byte(`{}`)...), `refused: mapping column "stars": the record does not have this field`},
		}},
	} {
		p := s.program(mapping.Config{Schema: &c.schema, Columns: c.columns})
		if diff := cmp.Diff(c.want, fmt.Sprint(p.Columns(), p.Kinds())); diff != "" {
			t.Errorf("%v: %s", c.schema, diff)
		}
		for _, row := range c.rows {
			if got := s.outcome(p, row.value); !strings.HasPrefix(got, row.want) {
				t.Errorf("%v: got\n%s, want\n%s", c.schema, got, row.want)
			}
		}
	}
}

// Any input gives a row or a refusal. Mapping it a second time gives the same result.
func FuzzDecode(f *testing.F) {
	s := newShop(f)
	seeds := [][]byte{
		s.Key, s.OrderV1, s.OrderV2, s.Visit, s.Payment, s.Review, s.avro(avroList, 2, 0),
		s.protobuf(protoMany, 10, 2, 8, 1), s.protobuf(protoDecimal, 10, 2, 24, 2),
		s.avro(`{"type":"map","values":["float","double","boolean",{"type":"bytes","logicalType":"big-decimal"},{"type":"array","items":"int"}]}`, 0),
	}
	programs := []*mapping.Program{s.program(mapping.Config{Value: "toJSON(decode(value))"})}
	for _, schema := range []sinks.SchemaColumns{{Subject: "orders", Version: 2}, {Subject: "events", Version: 1, Message: "Till.Payment"}, {Subject: "reviews", Version: 1}} {
		programs = append(programs, s.program(mapping.Config{Schema: &schema}))
	}
	for i, seed := range seeds {
		f.Add(uint8(i), seed[5:])
		for _, p := range programs {
			s.outcome(p, seed) // fills the caches
		}
	}
	f.Fuzz(func(t *testing.T, schema uint8, payload []byte) {
		rec := &record.Record{Value: slices.Concat(seeds[int(schema)%len(seeds)][:5], payload)}
		for _, p := range programs {
			once := func() string {
				var row sinks.Row
				_, err := p.Map(rec, &row)
				// The VM turns a panic into an error.
				if err != nil && (errors.As(err, new(sinks.Missing)) || strings.Contains(err.Error(), "an operation received an invalid value")) {
					t.Fatal(err)
				}
				return fmt.Sprint(string(row.Value), row.Columns, err)
			}
			if first, second := once(), once(); first != second {
				t.Fatalf("%s, then %s", first, second)
			}
		}
	})
}
