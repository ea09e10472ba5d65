package format_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/avro"
	"github.com/twmb/avro/ocf"

	"forebay/internal/readback"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
	"forebay/sinks/format/formattest"
	rt "forebay/sinks/registry/registrytest"
	"forebay/sinks/sinktest"
)

func avroFormat(t *testing.T, m sinks.Mapping, layout format.Layout) *format.Format {
	t.Helper()
	return newFormat(t, format.Config{Format: "avro", Mapper: compile(t, m), Layout: layout})
}

// avroFile is what the Avro library reads in a file. The rows are in Avro's JSON, which names the branches
// of unions.
type avroFile struct {
	schema *avro.Schema
	rows   []string
}

func readAvro(t *testing.T, content []byte) avroFile {
	t.Helper()
	reader, err := ocf.NewReader(bytes.NewReader(content), ocf.WithDecodeOpts(avro.TaggedUnions()), ocf.WithSchemaOpts(avro.WithLaxNames(nil)))
	must(t, err)
	for file := (avroFile{schema: reader.Schema()}); ; {
		var datum any
		if err = reader.Decode(&datum); errors.Is(err, io.EOF) {
			return file
		}
		must(t, err)
		row, err := file.schema.EncodeJSON(datum, avro.TaggedUnions())
		must(t, err)
		file.rows = append(file.rows, string(row))
	}
}

// writeAvro writes records that must give a single file, and checks it with an audit.
func writeAvro(t *testing.T, f *format.Format, values ...string) avroFile {
	t.Helper()
	recs := recordsOf(values...)
	files, refused := write(t, f, sinktest.NewBatch(1, 1, recs))
	if len(files) != 1 || len(refused) > 0 {
		t.Fatalf("got the files %q, and the refusals %v", slices.Sorted(maps.Keys(files)), refused)
	}
	auditAgrees(t, f.ReadBack(memoryFolder(files)), recs)
	return readAvro(t, slices.Collect(maps.Values(files))[0])
}

func sameJSON(t *testing.T, got, want string) {
	t.Helper()
	parse := func(text string) (document any) {
		decoder := json.NewDecoder(strings.NewReader(text))
		decoder.UseNumber() // a float would drop the nanoseconds of a time
		must(t, decoder.Decode(&document))
		return document
	}
	if !cmp.Equal(parse(got), parse(want)) {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// avroValue encodes a record from Avro's JSON.
func avroValue(t *testing.T, id int, schema, document string) string {
	t.Helper()
	parsed, err := avro.Parse(schema, avro.WithLaxNames(nil))
	must(t, err)
	var datum any
	must(t, parsed.DecodeJSON([]byte(document), &datum, avro.TaggedUnions()))
	payload, err := parsed.Encode(datum, avro.TaggedUnions())
	must(t, err)
	return string(rt.Frame(id, payload...))
}

func TestAnAvroRecordKeepsItsSchema(t *testing.T) {
	for name, c := range map[string]struct{ schema, value string }{
		"types": {
			`{"type":"record","name":"Order","namespace":"shop","doc":"An order.","connect.version":2,"fields":[
				{"name":"id","type":"int","doc":"The key."},{"name":"ID","type":"long","default":7},{"name":"_offset","type":"float"},
				{"name":"either","type":["int","long",{"type":"enum","name":"State","symbols":["NEW","PAID"]},"string"]},
				{"name":"at","type":{"type":"long","connect.name":"io.debezium.time.NanoTimestamp"}},
				{"name":"price","type":{"type":"fixed","name":"Price","size":2,"logicalType":"decimal","precision":4,"scale":2}},
				{"name":"next","type":["null","Order"],"default":null}]}`,
			`{"id":1,"ID":2,"_offset":1.1,"either":{"long":3},"at":1700000000123456789,"price":"\u0001\u0002","next":null}`,
		},
		"invalid names": {`{"type":"record","name":"my-db.Value","fields":[{"name":"a-b","type":"int"}]}`, `{"a-b":1}`},
	} {
		t.Run(name, func(t *testing.T) {
			registry, m := servedRegistry(t)
			value := avroValue(t, registry.Add("s", rt.Schema{Text: c.schema}), c.schema, c.value)
			for _, columns := range [][]sinks.Column{nil, {{Name: "at"}}} {
				if m.Columns = columns; !strings.Contains(c.schema, `"at"`) && columns != nil {
					continue
				}
				mapper := compile(t, m)
				file := writeAvro(t, newFormat(t, format.Config{Format: "avro", Mapper: mapper, Layout: format.Layout{AddColumns: true}}), value)
				sameJSON(t, file.schema.String(), c.schema)
				sameJSON(t, file.rows[0], c.value)
				if notices := mapper.(sinks.Notifier).Notices(); len(notices) > 0 {
					t.Errorf("the mapping warns: %q", notices)
				}
			}
		})
	}
}

func TestAnAvroFileDefinesTheTypesThatItsSchemaRefersTo(t *testing.T) {
	const (
		place = `{"type":"record","name":"geo.Place","fields":[{"name":"city","type":"string"}]}`
		event = `["null",{"type":"record","name":"Visit","fields":[{"name":"to","type":"geo.Place"}]}]`
	)
	registry, m := servedRegistry(t)
	registry.Add("place", rt.Schema{Text: place})
	id := registry.Add("s", rt.Schema{Text: event, References: []rt.Reference{{Name: "geo.Place", Subject: "place", Version: 1}}})
	file := writeAvro(t, avroFormat(t, m, format.Layout{}), string(rt.Frame(id, 2, 2, 'X')))
	sameJSON(t, string(file.schema.Canonical()), `{"type":"record","name":"Visit","fields":[{"name":"to","type":`+place+`}]}`)
	sameJSON(t, file.rows[0], `{"to":{"city":"X"}}`)
}

func TestTransformsChangeOnlyTheirPartOfAnAvroSchema(t *testing.T) {
	const (
		id      = `{"name":"id","type":["int","long"]}`
		city    = `{"name":"city","type":"string","default":"Rome"}`
		pin     = `{"name":"pin","type":"int","default":4711,"doc":"Such as 4711."}`
		address = `{"type":"record","name":"Address","fields":[` + city + `,` + pin + `]}`
		schema  = `{"type":"record","name":"User","fields":[` + id + `,{"name":"home","type":["null",` + address + `],"default":null},` +
			`{"name":"visits","type":{"type":"array","items":"Address"},"default":[{"city":"Rome","pin":4711}]}]}`
		full  = `{"id":{"long":1},"home":{"Address":{"city":"Oslo","pin":1234}},"visits":[{"city":"Bern","pin":5678}]}`
		empty = `{"id":{"int":2},"home":null,"visits":[]}`
	)
	registry, plain := servedRegistry(t)
	schemaID := registry.Add("s", rt.Schema{Text: schema})
	for name, c := range map[string]struct {
		change func(*sinks.Mapping, *format.Layout)
		fields string
		rows   string
	}{
		"exclude where a type is defined": {
			func(m *sinks.Mapping, _ *format.Layout) { m.Exclude = []string{"home"} },
			id + `,{"name":"visits","type":{"type":"array","items":` + address + `},"default":[{"city":"Rome","pin":4711}]}`,
			`{"id":{"long":1},"visits":[{"city":"Bern","pin":5678}]},{"id":{"int":2},"visits":[]}`,
		},
		"hide members": {
			func(m *sinks.Mapping, _ *format.Layout) {
				m.Exclude, m.Mask = []string{"home.pin"}, sinks.FieldTexts{"visits.pin": "*"}
			},
			id + `,{"name":"home","type":["null",{"type":"record","name":"Address","fields":[` + city + `]}],"default":null},` +
				`{"name":"visits","type":{"type":"array","items":{"type":"record","name":"Address_","fields":[` + city + `,{"name":"pin","type":"string"}]}}}`,
			`{"id":{"long":1},"home":{"Address":{"city":"Oslo"}},"visits":[{"city":"Bern","pin":"*"}]},` + empty,
		},
		"flatten and rename": {
			func(m *sinks.Mapping, _ *format.Layout) {
				m.Exclude, m.Flatten, m.Rename, m.Mask = []string{"visits"}, ".", sinks.FieldTexts{"id": "2nd id"}, sinks.FieldTexts{"home.pin": "*"}
			},
			`{"name":"_2nd_id","type":["int","long"]},{"name":"home_city","type":["null","string"],"default":null},` +
				`{"name":"home_pin","type":["null","string"],"default":null}`,
			`{"_2nd_id":{"long":1},"home_city":{"string":"Oslo"},"home_pin":{"string":"*"}},{"_2nd_id":{"int":2},"home_city":null,"home_pin":null}`,
		},
		"a stated type and a column": {
			func(m *sinks.Mapping, l *format.Layout) {
				m.Include, m.Columns = []string{"id"}, []sinks.Column{{Name: "_offset"}}
				l.AddColumns, l.Types = true, map[string]string{"id": "STRING"}
			},
			`{"name":"id","type":["null","string"],"default":null},{"name":"_offset","type":["null","long"],"default":null}`,
			`{"id":{"string":"1"},"_offset":{"long":0}},{"id":{"string":"2"},"_offset":{"long":1}}`,
		},
		"convert": {
			func(m *sinks.Mapping, _ *format.Layout) {
				m.Include, m.Convert = []string{"id"}, []sinks.Column{{Name: "id", Value: "field + 10", Type: "int32"}}
			},
			`{"name":"id","type":["null","int"],"default":null}`, `{"id":{"int":11}},{"id":{"int":12}}`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			m, layout := plain, format.Layout{}
			c.change(&m, &layout)
			file := writeAvro(t, avroFormat(t, m, layout), avroValue(t, schemaID, schema, full), avroValue(t, schemaID, schema, empty))
			sameJSON(t, file.schema.String(), `{"type":"record","name":"User","fields":[`+c.fields+`]}`)
			sameJSON(t, "["+strings.Join(file.rows, ",")+"]", "["+c.rows+"]")
		})
	}
}

// A mapping uses another copy of itself for a large record.
func TestALargeAvroRecordKeepsItsSchema(t *testing.T) {
	topic := newAvroTopic(t, `{"name":"text","type":"string"}`)
	var values []string
	for _, size := range []int{1, record.LargeBytes, 2} {
		values = append(values, topic.value(t, 1, map[string]any{"text": strings.Repeat("x", size)}))
	}
	file := writeAvro(t, avroFormat(t, topic.mapping, format.Layout{}), values...)
	if len(file.rows[1]) < record.LargeBytes || file.rows[2] != `{"text":"xx"}` {
		t.Errorf("got the rows %.40q", file.rows)
	}
}

func TestAKeyThatOverridesAFieldIsWrittenToAvro(t *testing.T) {
	topic := newAvroTopic(t, `{"name":"id","type":"int"},{"name":"n","type":"int"}`, `{"name":"id","type":"int"}`)
	topic.mapping.RecordKey = "override"
	rec := record.Record{Key: []byte(topic.value(t, 2, map[string]any{"id": 9})), Value: []byte(topic.value(t, 1, map[string]any{"id": 1, "n": 2}))}
	for _, content := range writeDraft(t, avroFormat(t, topic.mapping, format.Layout{}), []record.Record{rec}, 0).files {
		sameJSON(t, readAvro(t, content).rows[0], `{"id":{"int":9},"n":2}`)
	}
}

func TestADateInMillisIsWrittenToAvroAsALong(t *testing.T) {
	topic := newAvroTopic(t, `{"name":"day","type":{"type":"int","logicalType":"date"}},{"name":"n","type":"int"}`)
	topic.mapping.LogicalTypes = "millis"
	file := writeAvro(t, avroFormat(t, topic.mapping, format.Layout{}), topic.value(t, 1, map[string]any{"day": 9000, "n": 2}))
	sameJSON(t, file.rows[0], `{"day":{"long":777600000000},"n":2}`)
}

// typesOf lists the fields of a file whose fields are all optional.
func typesOf(file avroFile) string {
	var types []string
	for _, f := range file.schema.Root().Fields {
		typ, _ := f.Type.Branches[1].Schema()
		types = append(types, f.Name+" "+strings.ReplaceAll(typ.String(), `"`, ""))
	}
	return strings.Join(types, "\n")
}

func TestConnectsTypesInAvro(t *testing.T) {
	const unsized = `"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}`
	address, city := connectStruct("zip code", connectInt, "7")
	file := writeAvro(t, avroFormat(t, sinks.Mapping{Unwrap: "connect"}, format.Layout{}), event(
		"a-b", connectInt, "-1", "a_b", connectLong, "2", "f", `"type":"float"`, "1.1", "d", unsized, "-1.28", "t", connectClock, "1500",
		"at", connectMillis, "5", "doc", connectJSON, `"{\"x\":1}"`, "to", address, city, "m", connectMap(connectBytes), `{"k":"YQ=="}`))
	want := `a_b_ int
a_b long
f float
d {logicalType:decimal,precision:64,scale:2,type:bytes}
t {logicalType:time-millis,type:int}
at {logicalType:timestamp-millis,type:long}
doc string
to {fields:[{default:null,name:zip_code,type:[null,int]}],name:to_record,type:record}
m {type:map,values:[null,bytes]}`
	if diff := cmp.Diff(want, typesOf(file)); diff != "" {
		t.Error(diff)
	}
	sameJSON(t, file.rows[0], `{"a_b_":{"int":-1},"a_b":{"long":2},"f":{"float":1.1},"d":{"bytes":"\u0080"},"t":{"int":1500},"at":{"long":5},`+
		`"doc":{"string":"{\"x\":1}"},"to":{"to_record":{"zip_code":{"int":7}}},"m":{"map":{"k":{"bytes":"a"}}}}`)
}

func TestProtobufsTypesInAvro(t *testing.T) {
	const source = `syntax = "proto3"; package shop; message Order { int32 n = 1; float f = 2; uint64 u = 3; repeated double d = 4; }`
	registry, m := servedRegistry(t)
	id := registry.Add("s", rt.Schema{Type: "PROTOBUF", Text: source})
	file := writeAvro(t, avroFormat(t, m, format.Layout{}), string(rt.Protobuf(t, id, map[string]string{"main.proto": source}, `{"n":1,"f":1.1,"u":255,"d":[0.5]}`)))
	want := "n int\nf float\nu {logicalType:decimal,precision:20,type:bytes}\nd {items:[null,double],type:array}"
	if root, got := file.schema.Root(), typesOf(file); got != want || root.Namespace+"."+root.Name != "shop.Order" {
		t.Errorf("got the schema %s", file.schema)
	}
	sameJSON(t, file.rows[0], `{"n":{"int":1},"f":{"float":1.1},"u":{"bytes":"\u0000\u00ff"},"d":{"array":[{"double":0.5}]}}`)
}

func TestChangeEventsWithoutASchemaShareAnAvroFile(t *testing.T) {
	f := avroFormat(t, sinks.Mapping{Unwrap: "debezium"}, format.Layout{})
	file := writeAvro(t, f, `{"op":"c","after":{"id":1,"note":null}}`, `{"op":"d","before":{"id":1,"note":"x"}}`)
	sameJSON(t, "["+strings.Join(file.rows, ",")+"]",
		`[{"id":{"string":"1"},"note":null,"_op":{"string":"c"}},{"id":{"string":"1"},"note":{"string":"\"x\""},"_op":{"string":"d"}}]`)
	if len(f.Notices()) == 0 {
		t.Error("nothing warns that the events have no schema")
	}
}

func TestAvroRejectsTheKeysOfParquet(t *testing.T) {
	for key, cfg := range map[string]format.Config{
		"compression": {Compression: format.Gzip}, "nested": {Layout: format.Layout{Nested: true}},
		"fieldIDs": {Layout: format.Layout{FieldIDs: map[string]int{"a": 1}}}, "rowGroupBytes": {Layout: format.Layout{RowGroupBytes: 1 << 20}},
	} {
		cfg.Format = "avro"
		if _, err := format.New(cfg); err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%s: got %v", key, err)
		}
	}
}

func TestDocumentsOfOneJSONSchemaShareAnAvroFile(t *testing.T) {
	registry, m := servedRegistry(t)
	id := registry.Add("s", rt.Schema{Type: "JSON", Text: `{"title":"shop.Visit","properties":{"a":{"type":"integer"},` +
		`"o":{"type":"object","properties":{"x":{"type":"string"},"y":{"type":"boolean"}}}}}`})
	var values []string
	for _, document := range []string{`{"a":1}`, `{"o":{"y":true},"a":2}`, `{"o":{"x":"z"}}`} {
		values = append(values, string(rt.Frame(id, []byte(document)...)))
	}
	m.Flatten = "_"
	file := writeAvro(t, avroFormat(t, m, format.Layout{}), values...)
	sameJSON(t, "["+strings.Join(file.rows, ",")+"]", `[{"a":{"long":1},"o_x":null,"o_y":null},`+
		`{"a":{"long":2},"o_x":null,"o_y":{"boolean":true}},{"a":null,"o_x":{"string":"z"},"o_y":null}]`)
}

func TestEachAvroSchemaOfABatchHasItsOwnFiles(t *testing.T) {
	useCores(t, 4)
	topic := newAvroTopic(t, `{"name":"n","type":"int"},{"name":"text","type":"string"}`, `{"name":"n","type":"long"}`)
	var values []string
	for i := range 3000 {
		values = append(values, topic.value(t, 1+i%2, map[string]any{"n": i % 6, "text": strings.Repeat("x", 400)}))
	}
	recs, m := recordsOf(values...), topic.mapping
	m.Columns = []sinks.Column{{Name: "n"}}
	const stem, overflow = "batch-0-00000000000000000001", "%5F_HIVE_DEFAULT_PARTITION__/"
	for _, c := range []struct {
		layout format.Layout
		want   map[string]int
	}{
		{format.Layout{}, map[string]int{stem + ".avro": 1500, stem + ".2.avro": 1500}},
		{format.Layout{Path: "{column.n}", MaxPartitions: 3}, map[string]int{
			"0/" + stem + ".1.avro": 500, "1/" + stem + ".2.avro": 500, "2/" + stem + ".3.avro": 500,
			overflow + stem + ".4.avro": 1000, overflow + stem + ".5.avro": 500,
		}},
	} {
		c.layout.AddColumns = true
		for _, memory := range []int64{256 << 20, 0} {
			f := avroFormat(t, m, c.layout)
			f.SetWaitingBytes(1)
			files, got := writeDraft(t, f, recs, memory).files, map[string]int{}
			for name, content := range files {
				got[name] = len(readAvro(t, content).rows)
			}
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Error(diff)
			}
			auditAgrees(t, f.ReadBack(memoryFolder(files)), recs)
			if got := countLocated(t, f.ReadBack(unlistedFolder{files}), recs); got != len(recs) {
				t.Errorf("an audit that computes the names of the files finds %d rows", got)
			}
		}
	}
}

// unlistedFolder is too large to be listed, so it reveals only the files whose names an audit knows.
type unlistedFolder struct{ memoryFolder }

func (u unlistedFolder) Abilities() readback.Abilities {
	return readback.Abilities{FindFiles: func(_ context.Context, _ string, likely iter.Seq[string], each func(string) error) (err error) {
		for name := range likely {
			if u.memoryFolder[name] != nil {
				err = errors.Join(err, each(name))
			}
		}
		return err
	}}
}

func countLocated(t *testing.T, reader readback.Reader, recs []record.Record) (rows int) {
	t.Helper()
	abilities := readback.AbilitiesOf(reader)
	abilities.UseDeliveries(func() {})
	for i := range recs {
		must(t, reader.Expect(t.Context(), &recs[i], new(readback.Expected)))
		abilities.NoteDelivery(readback.Delivery{Batch: record.BatchID{Seq: 1}})
	}
	all := readback.Scope{Has: func(sinks.BatchID) bool { return true }}
	must(t, reader.Scan(t.Context(), all, func(readback.Row) error { rows++; return nil }))
	return rows
}

func TestTheAvroSchemasOfABatchAreBounded(t *testing.T) {
	var values []string
	for i := range 1002 {
		values = append(values, event(fmt.Sprint("f", i%1001), connectInt, "1"))
	}
	got := writeDraft(t, avroFormat(t, sinks.Mapping{Unwrap: "connect"}, format.Layout{}), recordsOf(values...), 256<<20)
	if len(got.files) != 1000 || len(got.refused) != 1 || got.refused[0].Offset != 1000 {
		t.Errorf("got %d files, and the refusals %v", len(got.files), got.refused)
	}
}

func TestAnAuditReadsAvroWithEveryCodec(t *testing.T) {
	typed, typedRecords := everyType(t)
	for compression, codec := range map[format.Compression]string{"none": "null", "deflate": "deflate", "snappy": "snappy", "zstd": "zstandard"} {
		for mapper, recs := range map[sinks.Mapper][]record.Record{nil: sinktest.Records(0, 5), typed: typedRecords} {
			f := newFormat(t, format.Config{Format: "avro", Compression: compression, Mapper: mapper})
			files, refused := write(t, f, sinktest.NewBatch(1, 1, recs))
			auditAgrees(t, f.ReadBack(memoryFolder(files)), recs)
			for name, content := range files {
				isNamed := compression == format.None || bytes.Contains(content, []byte(codec))
				if !isNamed || len(refused) > 0 || len(readAvro(t, content).rows) != len(recs) {
					t.Errorf("%s: the file lacks its codec or a row; refused %v", compression, refused)
				}
				if mapper == nil {
					if diff := cmp.Diff(recs, formattest.Records(t, name, content)); diff != "" {
						t.Error(diff)
					}
				}
				expectGarbled(t, f, memoryFolder{name: content[:len(content)-1]})
			}
		}
	}
}

func expectGarbled(t *testing.T, f *format.Format, folder memoryFolder) {
	t.Helper()
	var last readback.Row
	all := readback.Scope{Has: func(sinks.BatchID) bool { return true }}
	must(t, f.ReadBack(folder).Scan(t.Context(), all, func(row readback.Row) error { last = row; return nil }))
	if !last.Garbled {
		t.Error("an audit accepts a truncated file")
	}
}

func TestAvroPreview(t *testing.T) {
	topic := newAvroTopic(t, `{"name":"id","type":"int"},{"name":"day","type":{"type":"int","logicalType":"date"}},{"name":"pin","type":"int"}`)
	topic.mapping.Mask = sinks.FieldTexts{"pin": "*"}
	p := avroFormat(t, topic.mapping, format.Layout{}).Preview()
	_, err := sinks.ApplyAll(t.Context(), p.Mapper, &recordsOf(topic.value(t, 1, map[string]any{"id": 7, "day": 1, "pin": 3}))[0], p.Rows)
	must(t, err)
	line, err := p.Line(nil, &p.Rows.List[0])
	if want := `id=7 day=1970-01-02 pin="*"` + "\n"; string(line) != want || err != nil {
		t.Errorf("got %q and %v, want %q", line, err, want)
	}
}
