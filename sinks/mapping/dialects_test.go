package mapping_test

import (
	"fmt"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/mapping"
)

// The expected values in this file follow Confluent's AvroData, ProtobufData and JsonSchemaData.

// byTypes has a field's kind and value under logicalTypes = "all", "connect" and "numbers". An empty
// text repeats the one before it.
type byTypes [3]string

func (b byTypes) check(t *testing.T, s *shop, c mapping.Config, value []byte) {
	t.Helper()
	var want string
	for i, types := range []string{"all", "connect", "numbers"} {
		if c.LogicalTypes = types; b[i] != "" {
			want = b[i]
		}
		expectText(t, types+" "+rowsText(t, s.program(c), record.Record{Value: value}, onlyColumns), types+" x:"+want)
	}
}

func TestLogicalTypesOfConnectsSchemas(t *testing.T) {
	s := newShop(t)
	const parts = `"fields":[{"name":"scale","field":"scale","type":%q},{"name":"value","field":"value","type":"bytes"}]`
	for name, c := range map[string]struct {
		json, avro, payload string
		encoded             []byte
		want                byTypes
	}{
		"org.apache.kafka.connect.data.Timestamp": {`"int64"`, `"long"`, "1000", zigzag(1000), byTypes{"millis=1970-01-01T00:00:01Z", "", "int=1000"}},
		"org.apache.kafka.connect.data.Date":      {`"int32"`, `"int"`, "1", zigzag(1), byTypes{"date=1970-01-02", "", "int32=1"}},
		"org.apache.kafka.connect.data.Time":      {`"int32"`, `"int"`, "1000", zigzag(1000), byTypes{"clock=00:00:01", "", "int32=1000"}},
		"org.apache.kafka.connect.data.Decimal": {
			`"bytes","parameters":{"scale":"2"}`, `"bytes","connect.parameters":{"scale":"2"}`, `"ZA=="`, []byte{2, 100}, byTypes{"decimal=1.00", "decimal(38,2)=1.00"},
		},
		"io.debezium.time.Date":           {`"int32"`, `"int"`, "1", zigzag(1), byTypes{"date=1970-01-02", "int32=1"}},
		"io.debezium.time.MicroTimestamp": {`"int64"`, `"long"`, "1", zigzag(1), byTypes{"local=1970-01-01T00:00:00.000001", "int=1"}},
		"io.debezium.time.IsoDate":        {`"string"`, `"string"`, `"Z"`, []byte{2, 'Z'}, byTypes{`date=""`, `string="Z"`}},
		"io.debezium.data.Json":           {`"string"`, `"string"`, `"1"`, []byte{2, '1'}, byTypes{"json=1", `string="1"`}},
		"io.debezium.data.Uuid":           {`"string"`, `"string"`, `"u"`, []byte{2, 'u'}, byTypes{`uuid="u"`, `string="u"`}},
		"io.debezium.data.Bits":           {`"bytes"`, `"bytes"`, `"BQ=="`, []byte{2, 5}, byTypes{`string="b101"`, "bytes=x05"}},
		"io.debezium.data.VariableScaleDecimal": {
			`"struct",` + fmt.Sprintf(parts, "int32"), `"record","name":"V",` + fmt.Sprintf(parts, "int"),
			`{"scale":1,"value":"BQ=="}`,
			[]byte{2, 2, 5},
			byTypes{"decimal=0.5", `json={"scale":1,"value":"BQ=="}`},
		},
	} {
		t.Run(name, func(t *testing.T) {
			inJSON := fmt.Sprintf(`{"schema":{"type":"struct","fields":[{"field":"x","name":%q,"type":%s}]},"payload":{"x":%s}}`, name, c.json, c.payload)
			inAvro := s.avro(withField(fmt.Sprintf(`{"connect.name":%q,"type":%s}`, name, c.avro)), c.encoded...)
			c.want.check(t, s, mapping.Config{Unwrap: "connect"}, []byte(inJSON))
			c.want.check(t, s, mapping.Config{Unwrap: "connect"}, inAvro)
			c.want.check(t, s, ofRegistry, inAvro)
		})
	}
}

func TestLogicalTypesOfEachFormat(t *testing.T) {
	s := newShop(t)
	avro := func(typ, logical string, payload ...byte) []byte {
		return s.avro(withField(fmt.Sprintf(`{"type":%s,"logicalType":%q}`, typ, logical)), payload...)
	}
	protobuf := func(file, typ string, payload ...byte) []byte {
		return s.protobuf(fmt.Sprintf("import %q; message M { %s x = 1; }", file, typ), append([]byte{10, byte(len(payload))}, payload...)...)
	}
	inJSON := func(property, value string) []byte {
		return s.jsonOf("j", `{"properties":{"x":{`+property+`}}}`, `{"x":`+value+`}`)
	}
	const micros = `{"type":"long","logicalType":"timestamp-micros"}`
	for name, c := range map[string]struct {
		value []byte
		want  byTypes
	}{
		"timestamp-millis": {avro(`"long"`, "timestamp-millis", 2), byTypes{"millis=1970-01-01T00:00:00.001Z", "", "int=1"}},
		"timestamp-micros": {avro(`"long"`, "timestamp-micros", 2), byTypes{"micros=1970-01-01T00:00:00.000001Z", "int=1"}},
		"time-micros":      {avro(`"long"`, "time-micros", 2), byTypes{"clock=00:00:00.000001", "int=1"}},
		"local":            {avro(`"long"`, "local-timestamp-millis", 2), byTypes{"local=1970-01-01T00:00:00.001", "int=1"}},
		"a fixed UUID": {
			avro(`"fixed","name":"U","size":16`, "uuid", make([]byte, 16)...),
			byTypes{`uuid="00000000-0000-0000-0000-000000000000"`, "bytes=x" + strings.Repeat("00", 16)},
		},
		"Connect's 64 digits": {avro(`"bytes","precision":64,"scale":1`, "decimal", 2, 5), byTypes{"decimal(64,1)=0.5", "decimal(38,1)=0.5"}},
		"no precision":        {avro(`"bytes","scale":1`, "decimal", 2, 5), byTypes{"decimal(64,1)=0.5", "decimal(38,1)=0.5"}},
		"only a scale": {
			s.protobuf(`import "confluent/type/decimal.proto";
				message M { confluent.type.Decimal x = 1 [(confluent.field_meta) = { params: [{ key: "scale", value: "1" }] }]; }`, 10, 5, 10, 1, 5, 24, 1),
			byTypes{"decimal=0.5", "decimal(38,1)=0.5"},
		},
		"a list": {
			s.avro(withField(`{"type":"array","items":`+micros+`}`), 2, 2, 0), byTypes{`micros[]=["1970-01-01T00:00:00.000001Z"]`, "int[]=[1]"},
		},
		"Timestamp": {
			protobuf("google/protobuf/timestamp.proto", "google.protobuf.Timestamp", 8, 1, 16, 0xe8, 7),
			byTypes{"micros=1970-01-01T00:00:01.000001Z", "millis=1970-01-01T00:00:01Z", "int=1000"},
		},
		"Date": {protobuf("google/type/date.proto", "google.type.Date", 8, 0xb2, 15, 16, 1, 24, 3), byTypes{"date=1970-01-03", "", "int32=2"}},
		"TimeOfDay": {
			protobuf("google/type/timeofday.proto", "google.type.TimeOfDay", 8, 1, 24, 2),
			byTypes{`json={"hours":1,"minutes":0,"seconds":2,"nanos":0}`, "clock=01:00:02", "int32=3602000"},
		},
		"Decimal":  {protobuf("confluent/type/decimal.proto", "confluent.type.Decimal", 10, 1, 5, 24, 1), byTypes{"decimal=0.5"}},
		"Duration": {protobuf("google/protobuf/duration.proto", "google.protobuf.Duration", 8, 1), byTypes{`string="1s"`, `json={"seconds":1,"nanos":0}`}},
		"uint64": {
			s.protobufOf("p", "message M { uint64 x = 1; }", `{"x":"18446744073709551615"}`), byTypes{"decimal(20,0)=18446744073709551615", "int=-1"},
		},
		"date-time": {inJSON(`"type":"string","format":"date-time"`, `"t"`), byTypes{`micros="t"`, `string="t"`}},
		"a title": {
			inJSON(`"type":"integer","connect.type":"int32","title":"org.apache.kafka.connect.data.Date"`, "1"), byTypes{"date=1970-01-02", "", "int32=1"},
		},
		"nested titles": {
			inJSON(`"type":"object","properties":{"days":{"type":"array","items":{"oneOf":[{"type":"null"},`+
				`{"type":"integer","connect.type":"int32","title":"org.apache.kafka.connect.data.Date"}]}},`+
				`"prices":{"type":"object","connect.type":"map","additionalProperties":{"type":"string","connect.type":"bytes",`+
				`"title":"org.apache.kafka.connect.data.Decimal","connect.parameters":{"scale":"2"}}}}`, `{"days":[1,null],"prices":{"a":"ZA=="},"other":[2]}`),
			byTypes{
				`json={"days":[1,null],"prices":{"a":"ZA=="},"other":[2]}`,
				`json={"days":["1970-01-02",null],"prices":{"a":1.00},"other":[2]}`,
				`json={"days":[1,null],"prices":{"a":1.00},"other":[2]}`,
			},
		},
	} {
		t.Run(name, func(t *testing.T) { c.want.check(t, s, ofRegistry, c.value) })
	}
}

func TestLogicalTypesInChangeEvents(t *testing.T) {
	s := newShop(t)
	const (
		at  = `{"field":"at","type":"int64","name":"io.debezium.time.MicroTimestamp"}`
		row = `{"field":"after","type":"struct","fields":[` + at + `,{"field":"in","type":"struct","fields":[` + at + `]},` +
			`{"field":"doc","type":"string","name":"io.debezium.data.Json"}]}`
		payload = `{"op":"u","source":{"table":"t"},"after":{"at":7,"in":{"at":8},"doc":"__debezium_unavailable_value"}}`
	)
	p := s.program(mapping.Config{Unwrap: "debezium", LogicalTypes: "connect", Columns: []mapping.Column{
		{Name: "c", Value: `op + source.table + string(row.at + row["in"].at)`},
	}})
	for _, rec := range []record.Record{
		{Key: []byte(`{"schema":{"type":"struct","fields":[` + at + `]},"payload":{"at":7}}`), Value: []byte(`{"schema":{"type":"struct","fields":[` + row + `]},"payload":` + payload + `}`)},
		{Key: []byte(`{"at":7}`), Value: []byte(payload)},
	} {
		rows := sinks.Rows{Keyed: true, ColumnsOnly: true}
		if refused, err := sinks.ApplyAll(t.Context(), p, &rec, &rows); refused != nil || err != nil {
			t.Fatal(refused, err)
		}
		cell, fields := rows.List[0].Cells[0], rows.List[0].Fields
		if string(cell.Bytes) != "ut15" || fields[0].Int != 7 || fields[0].Connect || fields[2].Class != typed.Unchanged {
			t.Errorf("got %s and %+v", cell.Bytes, fields)
		}
		rec.Value = nil
		p := s.program(mapping.Config{Unwrap: "debezium", LogicalTypes: "connect"})
		if got := rowsText(t, p, rec, sinks.Rows{Keyed: true}); !strings.HasSuffix(got, "=7") {
			t.Errorf("the tombstone gives %s", got)
		}
	}
}

func TestUnionsInConnectsForm(t *testing.T) {
	s := newShop(t)
	other := `{"type":"record","name":"bank.Deposited","fields":[]}`
	for name, c := range map[string]struct {
		value []byte
		want  string
	}{
		"scalars":         {s.avro(withField(`["null","long","string",`+colorAvro+`]`), 6, 0), `{"x":{"long":null,"string":null,"Color":"RED"}}`},
		"null":            {s.avro(withField(`["null","long","string"]`), 0), `{"x":null}`},
		"an optional":     {s.avro(withField(`["long","null"]`), 0, 2), `{"x":1}`},
		"one branch":      {s.avro(withField(`["long"]`), 0, 2), `{"x":{"long":1}}`},
		"the whole value": {s.avro(movement, 2, 100), `{"Deposited":null,"Withdrawn":{"cents":50}}`},
		"a date":          {s.avro(withField(`["string",{"type":"int","logicalType":"date"}]`), 2, 2), `{"x":{"string":null,"int":"1970-01-02"}}`},
		"equal names":     {s.avro(withField("["+deposited+","+other+"]"), 2), `{"x":{"shop.Deposited":null,"bank.Deposited":{}}}`},
		"within a branch": {
			s.avro(withField(`["int",{"type":"array","items":["int","long"]}]`), 2, 2, 2, 2, 0), `{"x":{"int":null,"array":[{"int":null,"long":1}]}}`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, config := range []mapping.Config{ofRegistry, {Unwrap: "connect"}} {
				config.Unions = "connect"
				expectText(t, rowsText(t, s.program(config), record.Record{Value: c.value}, sinks.Rows{}), c.want)
			}
		})
	}
	flat := s.program(mapping.Config{Fields: "registry", Unions: "connect", Flatten: "_"})
	expectText(t, rowsText(t, flat, record.Record{Value: s.avro(withField(`["int","string"]`), 0, 2)}, onlyColumns), "x_int:int32=1 x_string:string=null")
}

const payProto = `message E { int32 id = 1; oneof pay { string card = 2; M bank = 3; } optional int32 n = 4; oneof via { bool web = 5; } M m = 6; }
	message M { oneof k { string iban = 1; } }`

func TestOneofsInConnectsForm(t *testing.T) {
	s := newShop(t)
	rec := record.Record{Value: s.protobufOf("p", payProto, `{"id":1,"bank":{"iban":"x"}}`)}
	c := mapping.Config{Fields: "registry", Unions: "connect"}
	expectText(t, rowsText(t, s.program(c), rec, sinks.Rows{}), `{"pay_0":{"card":null,"bank":{"k_0":{"iban":"x"}}},"via_1":null,"id":1,"n":null,"m":null}`)
	c.Value = "toJSON(protobuf(value))"
	expectText(t, rowsText(t, s.program(c), rec, sinks.Rows{}), `{"id":1,"m":null,"n":null,"pay_0":{"bank":{"k_0":{"iban":"x"}},"card":null},"via_1":null}`)
}

func TestConnectsUnionsRevealNoHiddenField(t *testing.T) {
	s := newShop(t)
	const containers = `[{"type":"array","items":"string"},{"type":"map","values":"string"},"string"]`
	inner, oneof := s.avro(withField(movement), 2, 100), s.protobufOf("p", payProto, `{"card":"x"}`)
	event := s.avro(avroRecord("E", `{"name":"op","type":"string"}`, `{"name":"after","type":["null",`+withField(movement)+`]}`), 2, 'c', 2, 2, 100)
	for name, c := range map[string]struct {
		config mapping.Config
		value  []byte
		want   string
	}{
		"a field":      {mapping.Config{Exclude: []string{"x.cents"}}, inner, `also list "x.Deposited.cents", "x.Withdrawn.cents"`},
		"one branch":   {mapping.Config{Exclude: []string{"x.cents", "x.deposited"}}, inner, `also list "x.Withdrawn.cents"`},
		"all branches": {mapping.Config{Exclude: []string{"x.cents", "x.Deposited", "x.Withdrawn.cents"}}, inner, `{"x":{"Withdrawn":{}}}`},
		"the top":      {mapping.Config{Mask: sinks.FieldTexts{"cents": "*"}}, s.avro(movement, 2, 100), `"Withdrawn.cents"`},
		"JSON text":    {mapping.Config{Exclude: []string{"x.ssn"}}, s.avro(withField(`["int","string"]`), 0, 2), `also list "x.string.ssn"`},
		"a named list": {mapping.Config{Exclude: []string{"x.array.ssn"}}, s.avro(withField(containers), 0, 0), `{"x":{"array":[],"map":null,"string":null}}`},
		"a branch's name": {
			mapping.Config{Exclude: []string{"x.card"}},
			s.avro(withField("["+avroRecord("Card")+","+avroRecord("Bank", `{"name":"card","type":"int"}`)+"]"), 2, 2), `also list "x.Bank.card"`,
		},
		"a recursion":   {mapping.Config{Exclude: []string{"x.R.x.x"}}, s.avro(withField(`["int","R"]`), 0, 2), `also list "x.R.x.R.x"`},
		"an envelope":   {mapping.Config{Unwrap: "debezium", Hash: []string{"x.cents"}, HashKey: "0123456789abcdef0123456789abcdef"}, event, `"x.Withdrawn.cents"`},
		"a oneof":       {mapping.Config{Exclude: []string{"card"}}, oneof, `also list "pay_0.card"`},
		"a nested one":  {mapping.Config{Exclude: []string{"m.iban"}}, oneof, `"m.k_0.iban"`},
		"another field": {mapping.Config{Exclude: []string{"iban", "id", "n", "m", "via_1"}}, oneof, `{"pay_0":{"card":"x","bank":null}}`},
	} {
		t.Run(name, func(t *testing.T) {
			if c.config.Unions = "connect"; c.config.Unwrap == "" {
				c.config.Fields = "registry"
			}
			got := rowsText(t, s.program(c.config), record.Record{Value: c.value}, sinks.Rows{})
			if got != c.want && (!strings.HasPrefix(got, "held: ") || !strings.HasSuffix(got, c.want)) {
				t.Errorf("\n got %s\nwant %s", got, c.want)
			}
		})
	}
}

func TestMatchingFieldsByName(t *testing.T) {
	s := newShop(t)
	s.protobufOf("p", `message U { string fax = 1; }`, `{}`)
	p := s.program(mapping.Config{Fields: "registry", MatchFields: "name", Columns: []mapping.Column{{Name: "fax"}}})
	for _, value := range [][]byte{
		s.protobufOf("p", `message U { string ssn = 1; }`, `{"ssn":"x"}`),
		s.avro(avroRecord("U", `{"name":"ssn","aliases":["fax"],"type":"string"}`), 2, 'x'),
	} {
		expectText(t, rowsText(t, p, record.Record{Value: value}, onlyColumns), `[]absent ssn:string="x"`)
	}
}

func TestAFieldThatKeepsItsNameIsNoRename(t *testing.T) {
	s := newShop(t)
	first := s.protobufOf("u", `message U { string ssn = 1; string city = 2; }`, `{"ssn":"secret","city":"Oslo"}`)
	second := s.protobufOf("u", `message U { string city = 1; string zip = 2; }`, `{"city":"Rome","zip":"9"}`)
	pinned := func(version int, exclude ...string) *sinks.SchemaColumns {
		return &sinks.SchemaColumns{Subject: "u", Version: version, Exclude: exclude}
	}
	for _, c := range []struct {
		config mapping.Config
		value  []byte
		want   string
	}{
		{mapping.Config{Fields: "registry", Exclude: []string{"ssn"}}, second, `city:string="Rome" zip:string="9"`},
		{mapping.Config{Fields: "registry", Columns: []mapping.Column{{Name: "ssn"}}}, second, `[]absent city:string="Rome" zip:string="9"`},
		{mapping.Config{Fields: "registry", Columns: []mapping.Column{{Name: "zip"}}}, first, `[]absent ssn:string="secret" city:string="Oslo"`},
		{mapping.Config{Schema: pinned(1)}, second, `[]null []"Rome" zip:=null`},
		{mapping.Config{Schema: pinned(2)}, first, `[]"Oslo" []null ssn:=null`},
		{mapping.Config{Schema: pinned(1, "city")}, second, `[]null zip:=null`},
	} {
		expectText(t, rowsText(t, s.program(c.config), record.Record{Value: c.value}, onlyColumns), c.want)
	}
}

func TestInvalidDialects(t *testing.T) {
	for want, c := range map[string]mapping.Config{
		"all, debezium, connect":    {Fields: "json", LogicalTypes: "none"},
		"history, name":             {Fields: "json", MatchFields: "number"},
		"requires fields or unwrap": {Value: "value", Unions: "connect"},
	} {
		if _, err := mapping.Compile(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want %s", err, want)
		}
	}
}
