package envelope

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"forebay/internal/test/debezium"
	"forebay/internal/typed"
	"forebay/sinks"
)

// show gives "name kind value" for each field that is not nil. A star marks the key.
func show(e Event) string {
	lines := []string{string(e.Op)}
	for _, f := range e.Row {
		text := string(AppendJSON(nil, &f.Value))
		if f.Class == typed.Unchanged {
			text = "unchanged"
		}
		if f.Key {
			text += "*"
		}
		if !f.IsNil() {
			lines = append(lines, fmt.Sprintf("%s %s %s", f.Name, sinks.TypeName(f.Kind), text))
		}
	}
	return strings.Join(lines, "; ")
}

func TestRecordedEvents(t *testing.T) {
	for _, c := range []struct {
		connector, table string
		offset           int
		want             string
	}{
		{"schemas", "usual", 0, `r; id int 1*; price decimal(12,2) 19.99; amount decimal 1.5; data bytes "AP8Q"; day date "2026-03-01"; ` +
			`clock3 time "13:14:15.123"; wall datetime "2026-03-01T13:14:15.123456"; docb json {"k": "v"}; prices decimal(8,2)[] [1.50,-0.01]`},
		{"schemas", "usual", 1, `c; ratio float "NaN"; wall datetime "infinity"; amount decimal -123456789012345678901234567890.000000001`},
		{"schemas", "usual", 6, `u; body string unchanged; data bytes unchanged; docb json unchanged; tags string[] unchanged; ` +
			`counts int32[] unchanged; refs uuid[] unchanged`},
		{"schemas", "usual", 9, `d; id int 3*`},
		{"schemas", "rare", 0, `id decimal(6,1) 1.5*; day date "2026-03-01"*; bits string "b0100000011"; cash decimal 12.34; ` +
			`docs json[] [{"a": 1}]; amounts decimal[] [1.5]; never date "infinity"; ever date "-infinity"; midnight time "24:00:00"`},
		{"schemas", "rare", 1, `t`},
		{"bare", "rare", 0, `id  "Dw=="*; amounts decimal[] [1.5]`},
		{"texts", "rare", 0, `walls datetime[] ["2026-03-01T13:14:15.123"]; never date "infinity"`},
		{"flat", "usual", 0, `id int 1*; clock time "13:14:15.123"; wall timestamp_millis "2026-03-01T13:14:15.123Z"`},
		{"flat", "usual", 8, `id int 3*`},
	} {
		r, rec := Reader{Debezium: c.connector != "flat"}, debezium.Recorded(t, c.connector, c.table)[c.offset]
		for range 2 { // the second time, the schema is known
			e, err := r.Read(rec.Key, rec.Value)
			for want := range strings.SplitSeq(c.want, "; ") {
				if got := show(e); err != nil || !strings.Contains("; "+got+"; ", "; "+want+"; ") {
					t.Errorf("%s offset %d lacks %s: %s, %v", rec.Topic, c.offset, want, got, err)
				}
			}
		}
	}
}

func wrap(field, value string) []byte {
	return fmt.Appendf(nil, `{"schema": {"type":"struct","fields":[{"field":"x",%s}]}, "payload": {"x":%s}}`, field, value)
}

const (
	decimal = `"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}`
	date    = `"type":"int32","name":"io.debezium.time.Date"`
)

var furtherTypes = []struct{ field, value, want string }{
	{decimal, `19.90`, `x decimal 19.90`},
	{decimal, `true`, `does not match its schema type`},
	{`"type":"bytes","name":"org.apache.kafka.connect.data.Decimal"`, `"AA=="`, `does not specify the decimal's scale`},
	{`"type":"int64","name":"io.debezium.time.NanoTimestamp"`, `-1`, `"1969-12-31T23:59:59.999999"`},
	{`"type":"int64","name":"io.debezium.time.Timestamp"`, `9000000000000000000`, `too large`},
	{`"type":"int32","name":"io.debezium.time.Year"`, `2026`, `x int32 2026`},
	{`"type":"string","name":"io.debezium.data.EnumSet"`, `"a,b"`, `x string "a,b"`},
	{`"type":"string","name":"io.debezium.data.Json"`, `"{"`, `does not match its schema type`},
	{`"type":"int64","name":"io.debezium.time.Fortnights"`, `1`, `unknown time type`},
	{`"type":"array"`, `[]`, `does not specify the element type`},
	{`"type":"object"`, `{}`, `not a Kafka Connect type`},
	{date, `1,"y":2`, `not defined in the schema`},
	{`"type":"map","keys":{` + date + `},"values":{` + decimal + `}`, `[[1,"AQ=="]]`, `[["1970-01-02",0.01]]`},
	{`"type":"map","keys":{"type":"string"},"values":{` + date + `}`, `{"a\"":0}`, `{"a\"":"1970-01-01"}`},
	{
		`"type":"array","items":{"type":"struct","fields":[{"field":"a",` + date + `},{"field":"b","type":"array","items":{` + decimal + `}}]}`,
		`[{"b":["AQ==",null],"a":0},null,{"a":1}]`, `x json [{"b":[0.01,null],"a":"1970-01-01"},null,{"a":"1970-01-02"}]`,
	},
}

func TestFurtherTypes(t *testing.T) {
	var r Reader
	for range 2 {
		for _, c := range furtherTypes {
			e, err := r.Read([]byte("plain key"), wrap(c.field, c.value))
			if got := fmt.Sprint(err); (err == nil && !strings.HasSuffix(show(e), c.want)) || (err != nil && !strings.Contains(got, c.want)) {
				t.Errorf("%s as %s: got %s, %v, want %s", c.value, c.field, show(e), err, c.want)
			}
		}
	}
}

func TestKnownSchemasCostNoAllocation(t *testing.T) {
	r := Reader{Debezium: true}
	records := append(debezium.Recorded(t, "schemas", "rare"), debezium.Recorded(t, "schemas", "whole")[2:]...)
	if n := testing.AllocsPerRun(10, func() {
		for _, rec := range records {
			_, err := r.Read(rec.Key, rec.Value)
			if schema, _ := r.recognize(rec.Value); err != nil || (schema == nil && rec.Value != nil) {
				t.Fatalf("offset %d is not recognized: %v", rec.Offset, err)
			}
		}
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestTheCacheIsBounded(t *testing.T) {
	var r Reader
	for i := range 6 {
		_, err := r.Read(nil, wrap(fmt.Sprintf(`%s,"doc":"%900000d"`, date, i), "1"))
		if err != nil || len(r.schemas.entries) != i%4+1 {
			t.Fatalf("%d schemas after record %d: %v", len(r.schemas.entries), i, err)
		}
	}
}

// A record gives valid values, and the same ones whether its schema is known or not.
func FuzzRead(f *testing.F) {
	for _, c := range furtherTypes {
		f.Add(wrap(c.field, c.value), false)
	}
	f.Add(wrap(date, `1},"more":{"x":2`), false)
	f.Add([]byte(`{"op":"u","after":{"a":[{"scale":1,"value":"Dw=="}]},"source":{}}`), true)
	f.Fuzz(func(t *testing.T, value []byte, changes bool) {
		r := Reader{Debezium: changes}
		read := func() string {
			e, err := r.Read(value, value)
			if err != nil {
				return err.Error()
			}
			for _, field := range e.Row {
				if text := AppendJSON(nil, &field.Value); field.Class != typed.Unchanged && !json.Valid(text) {
					t.Errorf("no JSON: %s", text)
				}
			}
			return show(e)
		}
		if first, second := read(), read(); first != second {
			t.Errorf("first %s, then %s", first, second)
		}
	})
}
