package scaffold

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks/registry/registrytest"
)

// The expected rows follow the connectors' source code.
func TestAnImportAlsoFitsTheRecordsThatItCouldNotSample(t *testing.T) {
	registry := new(registrytest.Registry)
	server := httptest.NewServer(registry)
	t.Cleanup(server.Close)
	const (
		avroSchema = `{"type":"record","name":"R","fields":[{"name":"at","type":{"type":"long","logicalType":"timestamp-micros"}},` +
			`{"name":"price","type":"double"},{"name":"choice","type":["int","string"]}]}`
		dated     = `{"schema":{"type":"struct","fields":[{"field":"day","type":"int32","name":"org.apache.kafka.connect.data.Date"}]},"payload":{"day":9000}}`
		jsonKeys  = "key.converter=org.apache.kafka.connect.json.JsonConverter\n"
		byKey     = jdbc + jsonKeys + "pk.mode=record_key\n"
		structKey = `{"schema":{"type":"struct","fields":[{"field":"id","type":"int32"},{"field":"site","type":"string"}]},"payload":{"id":7,"site":"s"}}`
		plainKey  = `{"schema":{"type":"int32"},"payload":7}`
		sqlite    = jdbc + "connection.url=jdbc:sqlite:/var/lib/shop.db\n"
		refused   = "does not have the type that the import assumed"
		assorted  = `{"schema":{"type":"struct","fields":[{"field":"raw","type":"bytes"},` +
			`{"field":"price","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}},` +
			`{"field":"home","type":"struct","fields":[{"field":"since","type":"int32","name":"org.apache.kafka.connect.data.Date"}]}]},` +
			`"payload":{"raw":"YQ==","price":"BM4=","home":{"since":2}}}`
	)
	avro := "value.converter=io.confluent.connect.avro.AvroConverter\nvalue.converter.schema.registry.url=" + server.URL + "\n"
	inAvro := string(registrytest.Avro(t, registry.Add("r", registrytest.Schema{Text: avroSchema}), map[string]any{"at": int64(5), "price": 20.0, "choice": "a"}, avroSchema))
	withSchema, flat := `{"schema":`+personSchema+`,"payload":`+person+`}`, "Flatten$Value delimiter=_"
	for name, c := range map[string]struct{ connector, key, value, want, lacks string }{
		"Debezium's numbers":      {connector: jdbc, value: withSchema, want: `"at":"2026-03-01T10:00:00.123Z","born":9000`},
		"Avro's microseconds":     {connector: jdbc + avro, value: inAvro, want: `"at":5,"price":20,"choice":{"int":null,"string":"a"}`},
		"times in a document":     {connector: search, key: "k", value: withSchema, want: `"at":1772359200123,"born":9000`},
		"a float in a document":   {connector: search + avro, key: "k", value: inAvro, want: `"price":20.0`},
		"a float in a line":       {connector: objects + avro, value: inAvro, want: `"at":5,"price":20.0`},
		"a fraction in JSON":      {connector: objects + plain, value: `{"price":20.0,"count":3}`, want: `{"count":3,"price":20.0}`},
		"a key from the value":    {connector: jdbc + jsonKeys + "insert.mode=upsert\npk.mode=record_value\npk.fields=id\n", key: structKey, value: withSchema, want: `"id":1`, lacks: "site"},
		"a key with fields":       {connector: byKey + "insert.mode=upsert\npk.fields=id,site\n", key: structKey, value: withSchema, want: `"id":7`},
		"a key that is a number":  {connector: byKey + "insert.mode=upsert\npk.fields=id\n", key: plainKey, value: withSchema, want: `"id":7`},
		"a renamed key":           {connector: byKey + "insert.mode=upsert\npk.fields=no\n" + transformed("ReplaceField$Key renames=id:no"), key: structKey, value: withSchema, want: `"no":7`, lacks: `"id":7`},
		"a key in capitals":       {connector: byKey + "pk.fields=TAX_TYPE\n", key: strings.ReplaceAll(structKey, `"id"`, `"TAX_TYPE"`), value: withSchema, want: `"TAX_TYPE":7`},
		"an appended key":         {connector: byKey, key: structKey, value: withSchema, want: `"id":7`},
		"a part of that key":      {connector: byKey + "pk.fields=id\n", key: structKey, value: withSchema, want: `"id":7`, lacks: "site"},
		"an appended number":      {connector: byKey + "pk.fields=id\n", key: plainKey, value: withSchema, want: `"id":7`},
		"a hidden nested field":   {connector: jdbc + transformed(flat, "ReplaceField$Value exclude=home_zip_code"), value: withSchema, want: `"ssn"`, lacks: "0150"},
		"in a renamed struct":     {connector: jdbc + transformed("ReplaceField$Value renames=home:h include=home", flat, "MaskField$Value fields=h_zip_code"), value: withSchema, want: `"h_zip_code":""`},
		"a cast of such a field":  {connector: jdbc + transformed(flat, "Cast$Value spec=home_zip_code:int32,none:int32"), value: withSchema, want: `"home_zip_code":150`, lacks: "none"},
		"a time that is a number": {connector: jdbc + transformed("TimestampConverter$Value field=id target.type=string format=ss unix.precision=seconds"), value: withSchema, want: `"id":"01"`},
		"a time that is typed":    {connector: jdbc + transformed("TimestampConverter$Value field=day target.type=string format=yyyy"), value: dated, want: `"day":"1994"`},
		"a date that is a number": {connector: search + transformed("TimestampConverter$Value field=day target.type=string format=yyyy"), key: "k", value: dated, want: `"day":"1994"`},
		"seconds of a timestamp":  {connector: search + transformed("TimestampConverter$Value field=at target.type=unix unix.precision=seconds"), key: "k", value: withSchema, want: `"at":1772359200,`},
		"a number as text":        {connector: jdbc + transformed("Cast$Value spec=id:string,born:string"), value: withSchema, want: `"born":"9000"`},
		"a decimal as text":       {connector: jdbc + transformed("Cast$Value spec=price:string"), value: assorted, want: `"price":"12.30"`},
		"a float as text":         {connector: jdbc + avro + transformed("Cast$Value spec=price:string"), value: inAvro, want: refused},
		"a date as text":          {connector: sqlite + transformed("Cast$Value spec=day:string"), value: dated, want: refused},
		"a timestamp as text":     {connector: jdbc + transformed("Cast$Value spec=at:string"), value: withSchema, want: "Cast: the field at " + refused},
		"Debezium's date as text": {connector: debeziumJDBC + transformed("Cast$Value spec=born:string"), value: withSchema, want: refused},
		"bytes as text":           {connector: jdbc + transformed("Cast$Value spec=raw:string"), value: assorted, want: refused},
		"a nested date as text":   {connector: search + transformed(flat, "Cast$Value spec=home_since:string"), key: "k", value: assorted, want: refused},
		"masked text":             {connector: search + transformed("MaskField$Value fields=ssn,none"), key: "k", value: withSchema, want: `"ssn":""`},
		"a masked number":         {connector: search + transformed("MaskField$Value fields=id"), key: "k", value: withSchema, want: "MaskField: the field id " + refused},
		"masked text in JSON":     {connector: objects + plain + transformed("MaskField$Value fields=a,b,none"), value: `{"a":"x","b":null}`, want: `{"a":"","b":null}`},
		"a masked number in JSON": {connector: objects + plain + transformed("MaskField$Value fields=a"), value: `{"a":1}`, want: refused},
		"a date in SQLite":        {connector: sqlite, value: dated, want: `"day":777600000000`},
		"a nested date in SQLite": {connector: sqlite + transformed(flat), value: assorted, want: `"home_since":172800000`},
		"a moved date in SQLite":  {connector: sqlite + transformed("Flatten$Value", "ReplaceField$Value renames=home.since:since"), value: assorted, want: `"since":172800000`},
		"a cast date in SQLite":   {connector: sqlite + transformed("Cast$Value spec=day:int64"), value: dated, want: `"day":9000`},
		"a new date in SQLite":    {connector: sqlite + transformed("TimestampConverter$Value field=at target.type=Date"), value: withSchema, want: `"at":1772323200000`},
	} {
		t.Run(name, func(t *testing.T) {
			in := importerOf(t, map[string][]record.Record{"empty": nil})
			result, path := in.run(t, "", c.connector+"topics=empty")
			if r := result.Connectors[0]; !r.IsImported() {
				t.Fatal(r.Refusals)
			}
			in.topics["empty"] = []record.Record{{Key: fmt.Append(nil, c.key), Value: []byte(c.value)}}
			if rows := in.rows(t, result, path); !strings.Contains(rows, c.want) || (c.lacks != "" && strings.Contains(rows, c.lacks)) {
				t.Errorf("got %s\nwant %s without %q, from\n%s", rows, c.want, c.lacks, written(t, path))
			}
		})
	}
}
