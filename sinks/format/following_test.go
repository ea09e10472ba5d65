package format_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	pq "github.com/parquet-go/parquet-go"

	"forebay/internal/base/budget"
	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/format/formattest"
	"forebay/sinks/lines"
	"forebay/sinks/registry/registrytest"
	"forebay/sinks/sinktest"
)

// Types of Kafka Connect, as the members of a schema.
const (
	connectInt    = `"type":"int32"`
	connectLong   = `"type":"int64"`
	connectDouble = `"type":"double"`
	connectString = `"type":"string"`
	connectBytes  = `"type":"bytes"`
	connectBool   = `"type":"boolean"`
	connectMillis = `"type":"int64","name":"org.apache.kafka.connect.data.Timestamp"`
	connectMicros = `"type":"string","name":"io.debezium.time.ZonedTimestamp"`
	connectLocal  = `"type":"int64","name":"io.debezium.time.MicroTimestamp"`
	connectDate   = `"type":"int32","name":"org.apache.kafka.connect.data.Date"`
	connectClock  = `"type":"int32","name":"org.apache.kafka.connect.data.Time"`
	connectJSON   = `"type":"string","name":"io.debezium.data.Json"`
)

func connectDecimal(digits, places int) string {
	return fmt.Sprintf(`"type":"bytes","name":"org.apache.kafka.connect.data.Decimal",`+
		`"parameters":{"scale":"%d","connect.decimal.precision":"%d"}`, places, digits)
}

func connectList(element string) string { return `"type":"array","items":{` + element + `}` }

func connectMap(value string) string {
	return `"type":"map","keys":{"type":"string"},"values":{` + value + `}`
}

// connectStruct takes the name, the type and the JSON of each field in turn.
func connectStruct(fields ...string) (typ, value string) {
	var types, values []string
	for field := range slices.Chunk(fields, 3) {
		types = append(types, fmt.Sprintf(`{"field":%q,%s}`, field[0], field[1]))
		values = append(values, fmt.Sprintf(`%q:%s`, field[0], field[2]))
	}
	return `"type":"struct","fields":[` + strings.Join(types, ",") + `]`, "{" + strings.Join(values, ",") + "}"
}

// event returns a record of the fields that connectStruct takes.
func event(fields ...string) string {
	typ, value := connectStruct(fields...)
	return `{"schema":{` + typ + `},"payload":` + value + `}`
}

func nestedEvent(members ...string) string {
	typ, value := connectStruct(members...)
	return event("v", typ, value)
}

func following(t testing.TB, m sinks.Mapping, layout format.Layout) *format.Format {
	t.Helper()
	if !m.HasFields() {
		m.Unwrap = "connect"
	}
	return newFormat(t, format.Config{Format: format.Parquet, Mapper: compile(t, m), Layout: layout})
}

// drafted is the result of WriteDraft.
type drafted struct {
	files    map[string][]byte
	refused  []record.Refusal
	findings record.Findings
	// mapped counts the records that were read, in all readings.
	mapped int
}

func writeDraft(t testing.TB, f *format.Format, recs []record.Record, memory int64) drafted {
	t.Helper()
	var tally record.Tally
	d, b := drafted{files: map[string][]byte{}}, sinktest.NewBatch(1, 1, recs)
	read := b.Read
	b.Read = func(ctx context.Context, fn func(*record.Record) error) error {
		return read(ctx, func(rec *record.Record) error { d.mapped++; return fn(rec) })
	}
	create := func(file format.File) (io.WriteCloser, error) {
		var content bytes.Buffer
		return closing{&content, func() { d.files[f.Name(b.ID, 0, file)] = content.Bytes() }}, nil
	}
	var err error
	d.refused, err = f.WriteDraft(budget.New(memory).Attach(tally.Attach(t.Context())), &b, create, func() error { clear(d.files); return nil })
	must(t, err)
	d.findings = tally.Findings()
	return d
}

// contents returns the leaves and the rows of each file.
func contents(t *testing.T, files map[string][]byte) string {
	t.Helper()
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(files)) {
		file, err := pq.OpenFile(bytes.NewReader(files[name]), int64(len(files[name])))
		must(t, err)
		if folder := filepath.Dir(name); folder != "." {
			text.WriteString(folder + ": ")
		}
		var leaves []string
		for _, path := range file.Schema().Columns() {
			leaf, _ := file.Schema().Lookup(path...)
			leaves = append(leaves, fmt.Sprint(strings.Join(path, "."), " ", leaf.Node.Type()))
		}
		text.WriteString(strings.Join(leaves, ", ") + "\n" + textOf(t, name, files[name]))
	}
	return strings.NewReplacer("INT(64,true)", "INT64", "isAdjustedToUTC=", "", "unit=", "", "\n", " ").Replace(strings.TrimSpace(text.String()))
}

func without(recs []record.Record, refused []record.Refusal) []record.Record {
	return slices.DeleteFunc(slices.Clone(recs), func(rec record.Record) bool {
		return slices.ContainsFunc(refused, func(r record.Refusal) bool { return r.Offset == rec.Offset })
	})
}

func manyFields(prefix string, n int) string {
	var fields []string
	for i := range n {
		fields = append(fields, fmt.Sprint(prefix, i), connectBool, "true")
	}
	return event(fields...)
}

func TestColumnsFollowTheSchemas(t *testing.T) {
	change := func(op, side string, fields ...string) string {
		typ, value := connectStruct(fields...)
		return event("op", connectString, `"`+op+`"`, side, typ, value)
	}
	for _, c := range []struct {
		name    string
		mapping sinks.Mapping
		layout  format.Layout
		records []string
		want    string
		refused int
		notice  string
	}{
		{
			name:    "a new field, and one that is always null",
			records: []string{event("id", connectInt, "1", "day", connectDate, "null"), event("id", connectLong, "2", "new", connectString, `"x"`, "day", connectDate, "null")},
			want:    "id INT64, new STRING, day DATE [1 <null> <null>] [2 x <null>]",
		},
		{name: "long and double", records: []string{event("v", connectLong, "7"), event("v", connectDouble, "0.5")}, want: "v DOUBLE [7] [0.5]"},
		{
			name:    "a long that no double holds",
			records: []string{event("v", connectDouble, "0.5"), event("v", connectLong, "9007199254740993")},
			want:    "v STRING [0.5] [9007199254740993]", notice: "(DOUBLE, INT64)",
		},
		{name: "decimals", records: []string{event("v", connectDecimal(5, 1), "1.5"), event("v", connectDecimal(4, 3), "0.125")}, want: "v DECIMAL(7,3) [1500] [125]"},
		{name: "string and bytes", records: []string{event("v", connectString, `""`), event("v", connectBytes, `"YQ=="`)}, want: "v BYTE_ARRAY [] [a]"},
		{
			name:    "times",
			records: []string{event("v", connectMillis, "1"), event("v", connectMicros, `"1970-01-01T00:00:00.000001Z"`)},
			want:    "v TIMESTAMP(true,MICROS) [1000] [1]",
		},
		{name: "unrelated types", records: []string{event("v", connectBool, "true"), event("v", connectDate, "1")}, want: "v STRING [true] [1970-01-02]", notice: "(BOOLEAN, DATE)"},
		{
			name:    "a refused record adds nothing",
			records: []string{event("v", connectString, `"a"`, "bad", connectDate, "2146033979"), event("v", connectInt, "1")},
			want:    "v INT64 [1]", refused: 1,
		},
		{
			name:    "names",
			records: []string{event("id", connectInt, "1", "ID", connectInt, "2", "Id_", connectInt, "3", "_Offset", connectInt, "4"), event("Id", connectInt, "5")},
			want:    "Id INT64, ID__ INT64, Id_ INT64, _Offset_ INT64 [1 2 3 4] [5 <null> <null> <null>]",
		},
		{name: "no name", records: []string{event("", connectInt, "1"), event("v", connectInt, "2")}, want: "v INT64 [2]", refused: 1},
		{name: "too many fields", records: []string{manyFields("f", 2001), event("v", connectInt, "2")}, want: "v INT64 [2]", refused: 1},
		{name: "no fields", records: []string{event()}, want: "_empty BOOLEAN [<null>]"},
		{
			name: "rest", mapping: sinks.Mapping{Rest: "_rest"},
			records: []string{event("", connectInt, "1", "_rest", connectInt, "2"), `{"schema":null,"payload":{"a":"1"}}`},
			want:    `_rest_ INT64, _rest JSON [2 {"":1}] [<null> {"a":"1"}]`,
		},
		{
			name: "change events", mapping: sinks.Mapping{Unwrap: "debezium"},
			records: []string{change("c", "after", "id", connectInt, "1", "_op", connectInt, "9"), change("d", "before", "id", connectInt, "1")},
			want:    "id INT64, _op_ INT64, _op STRING [1 9 c] [1 <null> d]",
		},
		{
			name: "events without a schema", mapping: sinks.Mapping{Unwrap: "debezium"}, layout: format.Layout{Types: map[string]string{"price": "DECIMAL(6,2)"}},
			records: []string{`{"op":"c","after":{"a":"1","b":1.50,"c":null,"Price":"B88="}}`},
			want:    `a JSON, b JSON, Price DECIMAL(6,2), _op STRING ["1" 1.50 1999 c]`, notice: `‹"a"›, ‹"b"›`,
		},
		{
			name: "added to the mapping's columns",
			mapping: sinks.Mapping{Rest: "_rest", Columns: []sinks.Column{
				{Name: "shop_id"}, {Name: "at"}, {Name: "twice", Value: "row.n * 2", Type: "int32"}, {Name: "_offset"},
			}},
			layout:  format.Layout{AddColumns: true, Path: "dt={day}/by_shop={column.shop_id}", TimeColumn: "at"},
			records: []string{event("at", connectMillis, "86400000", "shopId", connectInt, "7", "n", connectInt, "2", "dt", connectBool, "true")},
			want:    "dt=1970-01-02/by_shop=7: n INT64, dt_ BOOLEAN, shop_id INT64, at TIMESTAMP(true,MILLIS), twice INT(32,true), _offset INT64, _rest JSON [2 true 7 86400000 4 0 <null>]",
		},
		{
			name: "a record without a folder adds nothing", layout: format.Layout{AddColumns: true, Path: "{column.p}", MaxPartitions: 1, Overflow: format.OverflowRefuse},
			mapping: sinks.Mapping{Columns: []sinks.Column{{Name: "p"}}},
			records: []string{event("p", connectInt, "1"), event("p", connectInt, "2", "v", connectInt, "3")},
			want:    "1: p INT64 [1]", refused: 1,
		},
		{name: "nested is JSON", records: []string{nestedEvent("a", connectDate, "1")}, want: `v JSON [{"a":"1970-01-02"}]`},
		{name: "a list of scalars", records: []string{event("v", connectList(connectInt), "[1,2]")}, want: `v.list.element INT64 [1 2]`},
		{
			name: "nested", layout: format.Layout{Nested: true},
			records: []string{nestedEvent("a", connectInt, "1"), nestedEvent("a", connectDouble, "0.5", "b", connectBytes, `"YQ=="`)},
			want:    `v.a DOUBLE, v.b BYTE_ARRAY [1 <null>] [0.5 a]`,
		},
		{
			name: "a struct and a number", layout: format.Layout{Nested: true},
			records: []string{nestedEvent("a", connectInt, "1", "b", connectBytes, `"YQ=="`), event("v", connectInt, "2")},
			want:    `v STRING [{"a":1,"b":"YQ=="}] [2]`, notice: "(INT64, STRUCT)",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			f, recs := following(t, c.mapping, c.layout), recordsOf(c.records...)
			first := writeDraft(t, f, recs, 0)
			if got := contents(t, first.files); got != c.want || len(first.refused) != c.refused {
				t.Fatalf("got  %s\nwant %s\nrefused: %v", got, c.want, first.refused)
			}
			accepted := without(recs, first.refused)
			if got := contents(t, writeDraft(t, f, accepted, 0).files); got != c.want {
				t.Errorf("a retry gives %s", got)
			}
			auditAgrees(t, f.ReadBack(memoryFolder(first.files)), accepted)
			if got := strings.Join(f.Notices(), "\n"); !strings.Contains(got, c.notice) || (c.notice == "" && got != "") {
				t.Errorf("the notices are %q, want %q", got, c.notice)
			}
			if warnings := f.Warnings(); len(warnings) > 0 {
				t.Error(warnings)
			}
		})
	}
}

// drawValue returns a type, and the JSON of a value of that type.
func drawValue(random *rand.Rand, depth int) (typ, value string) {
	scalars := [][]string{
		{connectInt, "0", "-7"},
		{connectLong, "10", "9007199254740992", "-9223372036854775808"},
		{connectDouble, "0.1", "1e300", "100", "1e17", `"NaN"`},
		{connectDecimal(10, 2), "100", "-0.50"},
		{connectDecimal(38, 30), "1.000000000000000000000000000001"},
		{connectString, `""`, `"é\n\""`, `"abcd"`, `"[1, 2]"`},
		{connectBytes, `""`, `"/w=="`},
		{connectBool, "true"},
		{connectMillis, "1700000000123"},
		{connectMicros, `"2024-02-29T12:00:00.000001Z"`},
		{connectLocal, "1700000000123456"},
		{connectDate, "19000"},
		{connectClock, "1234"},
		{connectJSON, `"{\"a\": [1.50]}"`, `"\"text\""`},
	}
	switch n := random.IntN(len(scalars) + 8*depth); {
	case n < len(scalars):
		values := append(scalars[n][1:], "null")
		return scalars[n][0], values[random.IntN(len(values))]
	case n%4 == 0:
		typ, value = drawValue(random, depth-1)
		return connectList(typ), []string{"[]", "[" + value + "," + value + "]"}[random.IntN(2)]
	case n%4 == 1:
		typ, value = drawValue(random, depth-1)
		return connectMap(typ), `{"k":` + value + `,"l":` + value + "}"
	}
	return connectStruct(drawFields(random, depth-1)...)
}

func drawFields(random *rand.Rand, depth int) (fields []string) {
	for _, i := range random.Perm(3)[random.IntN(3):] {
		typ, value := drawValue(random, depth)
		fields = append(fields, []string{"a", "b", "c", "A"}[i+random.IntN(8)/7], typ, value)
	}
	return fields
}

// Whatever the sink has written before, a batch gives the files that a survey gives. No mixture of
// types refuses a record, and an audit finds the values of each.
func TestAnyMixtureOfSchemasGivesTheSameFiles(t *testing.T) {
	for _, nested := range []bool{false, true} {
		f := following(t, sinks.Mapping{}, format.Layout{Nested: nested})
		for seed := range uint64(100) {
			random := rand.New(rand.NewPCG(seed, 0))
			var values []string
			for range 2 + random.IntN(2) {
				values = append(values, event(drawFields(random, 2)...))
			}
			recs := recordsOf(values...)
			surveyed, refused := write(t, following(t, sinks.Mapping{}, format.Layout{Nested: nested}), sinktest.NewBatch(1, 1, recs))
			guessed := writeDraft(t, f, recs, 0)
			if len(refused)+len(guessed.refused) > 0 {
				t.Fatal(seed, refused, guessed.refused, values)
			}
			if !cmp.Equal(surveyed, guessed.files) {
				t.Fatalf("seed %d: a survey gives\n%s\nand a guess\n%s", seed, contents(t, surveyed), contents(t, guessed.files))
			}
			if auditAgrees(t, f.ReadBack(memoryFolder(surveyed)), recs); t.Failed() {
				t.Fatal(seed, values, contents(t, surveyed))
			}
		}
	}
}

func TestAnAuditByNameFindsChanges(t *testing.T) {
	reader, seen := following(t, sinks.Mapping{}, format.Layout{Nested: true}).ReadBack(nil), map[uint64]string{}
	for _, value := range []string{
		event("a", connectInt, "1", "b", connectInt, "2"), event("a", connectInt, "2", "b", connectInt, "1"), event("a", connectInt, "1"),
		event("b", connectInt, "1"), event("a", connectString, `""`), event("a", connectString, "null"),
		event("a", connectList(connectInt), "[]"), event("a", connectList(connectInt), "[null]"),
		event("a", connectList(connectInt), "[1,2]"), event("a", connectList(connectInt), "[2,1]"),
		nestedEvent("a", connectInt, "1"), nestedEvent("b", connectInt, "1"), nestedEvent("b", connectInt, "null"),
	} {
		var expected readback.Expected
		must(t, reader.Expect(t.Context(), &recordsOf(value)[0], &expected))
		if other, there := seen[expected.Digests[0]]; there {
			t.Errorf("%s and %s have the same digest", value, other)
		}
		seen[expected.Digests[0]] = value
	}
}

func TestALateSchemaOnAnyCores(t *testing.T) {
	useCores(t, 4)
	var values []string
	for i := range 2000 {
		fields := []string{"p", connectInt, fmt.Sprint(i % 9), "text", connectString, `"` + strings.Repeat("x", 200) + `"`}
		switch {
		case i%700 == 5:
			fields = append(fields, "bad", connectDate, "2146033979")
		case i == 1900:
			fields = append(fields, "late", connectInt, "1")
		}
		values = append(values, event(fields...))
	}
	recs, m := recordsOf(values...), sinks.Mapping{Columns: []sinks.Column{{Name: "p"}}}
	for _, path := range []string{"", "{column.p}"} {
		layout := format.Layout{AddColumns: true, Path: path, RowGroupBytes: 1 << 20}
		files, refused := write(t, following(t, m, layout), sinktest.NewBatch(1, 1, recs))
		want := contents(t, files)
		if !strings.Contains(want, "late INT64") || strings.Contains(want, "bad") || len(refused) != 3 {
			t.Fatalf("%.100s, refused %v", want, refused)
		}
		f := following(t, m, layout)
		f.SetWaitingBytes(1)
		for _, memory := range []int64{256 << 20, 256 << 20, 0} {
			if got := writeDraft(t, f, recs, memory); contents(t, got.files) != want || !slices.Equal(got.refused, refused) {
				t.Errorf("path %q with %d bytes gives other files, or refuses %v", path, memory, got.refused)
			}
		}
		if got := contents(t, writeDraft(t, f, recs[:1800], 256<<20).files); strings.Contains(got, "late") {
			t.Errorf("path %q: a batch has a column of the batch before", path)
		}
	}
}

func TestSteadySchemasAreMappedOnce(t *testing.T) {
	f, a, b := following(t, sinks.Mapping{}, format.Layout{}), event("a", connectInt, "1"), event("b", connectInt, "1")
	for i, c := range []struct {
		records []string
		mapped  int
	}{
		{[]string{a, a, a}, 1 + 3}, // the first record is the guess
		{[]string{a, a, a}, 3},
		{[]string{a, b, a}, 2 + 3 + 3},
		{[]string{b, b, a}, 3},
		{nil, 0},
		{[]string{b, a, a}, 3},
		{[]string{b, b, b}, 3 + 3},
	} {
		if got := writeDraft(t, f, recordsOf(c.records...), 0).mapped; got != c.mapped {
			t.Errorf("batch %d has mapped %d records, want %d", i, got, c.mapped)
		}
	}
}

func TestABatchHasABoundedNumberOfColumns(t *testing.T) {
	f := following(t, sinks.Mapping{}, format.Layout{})
	recs := recordsOf(manyFields("a", 2000), manyFields("b", 2000), manyFields("c", 2000), event("v", connectInt, "1"))
	got := writeDraft(t, f, recs, 0)
	if len(got.refused) != 1 || got.refused[0].Offset != 2 || !strings.Contains(got.refused[0].Reason, "more than 5000 columns") {
		t.Fatal(got.refused)
	}
	if retry := writeDraft(t, f, without(recs, got.refused), 0); !cmp.Equal(retry.files, got.files) {
		t.Error("a retry gives other files")
	}
}

func TestMisfitsOfFollowedFields(t *testing.T) {
	f := following(t, sinks.Mapping{Rest: "_rest"}, format.Layout{Types: map[string]string{"n": "INT32"}})
	f.LetRestTakeMisfits()
	recs := recordsOf(event("n", connectLong, "1"), event("n", connectLong, "5000000000", "v", connectInt, "2"))
	got := writeDraft(t, f, recs, 0)
	const want = `n INT(32,true), v INT64, _rest JSON [1 <null> <null>] [<null> 2 {"n":5000000000}]`
	if contents(t, got.files) != want || got.findings.Columns["n"].Misfits != 1 || len(got.findings.Unused) > 0 {
		t.Errorf("got %s, %+v", contents(t, got.files), got.findings)
	}
	auditAgrees(t, f.ReadBack(memoryFolder(got.files)), recs)
}

func TestATypeThatChangesBetweenBatchesIsNoticed(t *testing.T) {
	f := following(t, sinks.Mapping{}, format.Layout{})
	for _, c := range []struct {
		typ, value string
		notices    int
	}{{connectInt, "1", 0}, {connectLong, "1", 0}, {connectDouble, "1", 0}, {connectString, `"1"`, 1}} {
		if writeDraft(t, f, recordsOf(event("v", c.typ, c.value)), 0); len(f.Notices()) != c.notices {
			t.Errorf("after %s: %q", c.typ, f.Notices())
		}
	}
}

func TestPreviewOfFollowedColumns(t *testing.T) {
	m := sinks.Mapping{Rest: "_rest", Columns: []sinks.Column{{Name: "p"}, {Name: "_offset"}}}
	p := following(t, m, format.Layout{AddColumns: true, Path: "{column.p}", Types: map[string]string{"userId": "STRING"}}).Preview()
	line, _, refused, err := p.Append(t.Context(), nil, &recordsOf(event("p", connectInt, "1", "userId", connectInt, "2", "day", connectDate, "1"))[0])
	must(t, err)
	if want := "1/\tuserId=\"2\" day=1970-01-02 p=1 _offset=0 _rest=null\n"; string(line) != want {
		t.Errorf("got %q, %v, want %q", line, refused, want)
	}
	if diff := cmp.Diff(map[string]string{"userId": "STRING", "_offset": "INT64", "_rest": "JSON"}, p.Types); diff != "" {
		t.Error(diff)
	}
}

func TestSettingsOfFollowedColumns(t *testing.T) {
	connect, listed := sinks.Mapping{Unwrap: "connect"}, []sinks.Column{{Name: "n"}}
	for _, c := range []struct {
		format  lines.Format
		mapping sinks.Mapping
		layout  format.Layout
		want    string
	}{
		{format.Parquet, sinks.Mapping{Unwrap: "debezium", Rest: "_rest"}, format.Layout{Nested: true}, ""},
		{format.Parquet, sinks.Mapping{Unwrap: "debezium", Columns: listed}, format.Layout{AddColumns: true}, ""},
		{format.Parquet, sinks.Mapping{Unwrap: "debezium", Columns: listed}, format.Layout{}, "would write a delete"},
		{format.Parquet, sinks.Mapping{Unwrap: "connect", Columns: listed}, format.Layout{Nested: true}, "nested: has no effect"},
		{format.Parquet, sinks.Mapping{Fields: "json"}, format.Layout{}, "add mapping.columns"},
		{format.Parquet, sinks.Mapping{Fields: "json", Columns: listed}, format.Layout{AddColumns: true}, "unless the records have schemas"},
		{lines.CSV, connect, format.Layout{}, "add mapping.columns"},
		{lines.JSONL, connect, format.Layout{AddColumns: true}, `use format "parquet"`},
		{format.Parquet, connect, format.Layout{FieldIDs: map[string]int{"n": 1}}, "would have no ID"},
		{format.Parquet, connect, format.Layout{Types: map[string]string{"n": "NUMBER"}}, `invalid type "NUMBER"`},
		{format.Parquet, connect, format.Layout{Types: map[string]string{"n": "INT", "N": "INT"}}, "refers to the same column"},
		{format.Parquet, connect, format.Layout{Types: map[string]string{"_offset": "INT"}}, "not a column of the mapping"},
	} {
		cfg, got := format.Config{Format: c.format, Compression: format.None, Encoding: lines.Base64, Layout: c.layout}, ""
		cfg.Validate(sinks.Setup{Mapping: c.mapping}, func(key, text string, args ...any) { got += key + ": " + fmt.Sprintf(text, args...) })
		cfg.Mapper = compile(t, c.mapping)
		if _, err := format.New(cfg); err != nil {
			got += err.Error()
		}
		if !strings.Contains(got, c.want) || (c.want == "" && got != "") {
			t.Errorf("%s, %+v, %+v: got %q, want %q", c.format, c.mapping, c.layout, got, c.want)
		}
	}
}

// avroTopic serves versions of an Avro record, each given by its fields.
type avroTopic struct {
	registry registrytest.Registry
	mapping  sinks.Mapping
	schemas  []string
}

func newAvroTopic(t testing.TB, versions ...string) *avroTopic {
	t.Helper()
	topic := new(avroTopic)
	server := httptest.NewServer(&topic.registry)
	t.Cleanup(server.Close)
	topic.mapping = sinks.Mapping{Fields: sinks.FieldsRegistry, Registries: map[string]sinks.Registry{"main": {URLs: []string{server.URL}, Timeout: 10e9}}}
	for _, fields := range versions {
		text := `{"type":"record","name":"Order","fields":[` + fields + `]}`
		topic.schemas = append(topic.schemas, text)
		topic.registry.Add("orders-value", registrytest.Schema{Text: text})
	}
	return topic
}

func (a *avroTopic) value(t testing.TB, version int, fields map[string]any) string {
	t.Helper()
	return string(registrytest.Avro(t, version, fields, a.schemas[version-1]))
}

func TestLinesStoreTheTombstonesOfARegistrysTopic(t *testing.T) {
	topic := newAvroTopic(t, `{"name":"id","type":"int"}`)
	f := newFormat(t, format.Config{Encoding: lines.JSON, Mapper: compile(t, topic.mapping)})
	got := writeDraft(t, f, []record.Record{{Value: []byte(topic.value(t, 1, map[string]any{"id": 7}))}, {Offset: 1}}, 1<<20)
	text := string(slices.Concat(slices.Collect(maps.Values(got.files))...))
	if len(got.refused) > 0 || !strings.Contains(text, `"value":{"id":7}`) || !strings.Contains(text, `"value":null`) {
		t.Errorf("got %s, and the refusals %v", text, got.refused)
	}
}

// The script has the commands of the manual.
func TestOthersReadOldAndNewFilesTogether(t *testing.T) {
	const address = `{"name":"to","type":{"type":"record","name":"Address","fields":[{"name":"city","type":"string"}%s]}}`
	topic := newAvroTopic(t,
		`{"name":"id","type":"int"},{"name":"old","type":"string"},{"name":"weight","type":"int"},`+fmt.Sprintf(address, ""),
		`{"name":"id","type":"long"},{"name":"new","type":"string"},{"name":"weight","type":"double"},`+fmt.Sprintf(address, `,{"name":"zip","type":"int"}`),
	)
	v1 := topic.value(t, 1, map[string]any{"id": 1, "old": "a", "weight": 2, "to": map[string]any{"city": "Ulm"}})
	v2 := topic.value(t, 2, map[string]any{"id": int64(9007199254740993), "new": "b", "weight": 0.5, "to": map[string]any{"city": "Rom", "zip": 7}})
	f, dir := following(t, topic.mapping, format.Layout{Nested: true, Path: "dt={day}"}), t.TempDir()
	must(t, os.Mkdir(filepath.Join(dir, "dt=1970-01-01"), 0o700))
	for i, batch := range [][]string{{v1}, {v1, v2}, {v2}} {
		for name, content := range writeDraft(t, f, recordsOf(batch...), 0).files {
			must(t, os.WriteFile(filepath.Join(dir, filepath.Dir(name), fmt.Sprint(i, ".parquet")), content, 0o600))
		}
	}
	got := formattest.Python(t, formattest.DuckDB+`
import pyarrow, pyarrow.dataset
folder = sys.argv[1]
rows = db.sql(f"SELECT * FROM read_parquet('{folder}/**/*.parquet', union_by_name = true, hive_partitioning = true)")
print(rows.select('id, old, new, weight, "to"').fetchall())

files = pyarrow.dataset.dataset(folder, partitioning="hive")
schemas = [files.schema] + [file.physical_schema for file in files.get_fragments()]
schema = pyarrow.unify_schemas(schemas, promote_options="permissive")
table = pyarrow.dataset.dataset(folder, schema=schema, partitioning="hive").to_table()
print([tuple(row.values()) for row in table.select(["id", "old", "new", "weight", "to"]).to_pylist()])
print(pyarrow.unify_schemas([pyarrow.schema([s.field("id")]) for s in schemas]), table["dt"][0])
`, dir)
	const old, recent = "(1, 'a', None, 2.0, {'city': 'Ulm', 'zip': None})", "(9007199254740993, None, 'b', 0.5, {'city': 'Rom', 'zip': 7})"
	rows := "[" + strings.Join([]string{old, old, recent, recent}, ", ") + "]\n"
	if diff := cmp.Diff(rows+rows+"id: int64 1970-01-01", got); diff != "" {
		t.Error(diff)
	}
}
