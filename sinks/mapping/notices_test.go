package mapping

import (
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/internal/test/debezium"
	"forebay/sinks"
)

// noticesAfter maps the records with a clone, as a sink with several encoders does.
func noticesAfter(t *testing.T, c Config, records ...record.Record) []string {
	t.Helper()
	p := mustCompile(t, c)
	clone := p.Clone()
	for i := range records {
		if refused, err := sinks.ApplyAll(t.Context(), clone, &records[i], new(sinks.Rows)); refused != nil || err != nil {
			t.Fatal(refused, err)
		}
	}
	return p.Notices()
}

func TestDebeziumEventsUnderFieldsAreNoticed(t *testing.T) {
	const context = "__debezium.context.taskId=0"
	for name, c := range map[string]struct{ topic, key, value, headers, want string }{
		"__op":                    {"t", "", `{"id":1,"__op":"c"}`, "", "the field __op"},
		"__deleted":               {"t", "", `{"__deleted":"false"}`, "", "the field __deleted"},
		"source metadata":         {"t", "", `{"__source_ts_ms":1}`, "", "the field __source_ts_ms"},
		"a context header":        {"t", "", `{"id":1}`, context, "__debezium.*"},
		"add.headers":             {"t", "", `{"id":1}`, "__op=u", "the header __op"},
		"a variable scale":        {"t", "", `{"n":{"scale":2,"value":"B88="}}`, "", "scale and value"},
		"a placeholder":           {"t", "", `{"n":"__debezium_unavailable_value"}`, "", "placeholder"},
		"a key's schema":          {"t", `{"schema":{"name":"dbz.shop.t.Key"},"payload":{"id":1}}`, `{"id":1}`, "", "schema name"},
		"a routed key":            {"t", `{"id":1,"__dbz__physicalTableIdentifier":"x"}`, `{"id":1}`, "", "__dbz__"},
		"a default schema":        {"dbz.public.t", "", `{"n":"B88="}`, "", "look like base64-encoded decimals"},
		"a primary key":           {"dbz.shop.t", `{"id":1}`, `{"id":1,"n":"B88="}`, "", "look like base64-encoded decimals"},
		"a table's name":          {"t", "", `{"__table":"t","n":"B88="}`, "", "look like base64-encoded decimals"},
		"ordinary JSON":           {"dbz.public.t", `{"id":1}`, `{"id":1,"city":"Oslo","op":"c","source":{},"after":1,"schema":{}}`, "", ""},
		"other underscores":       {"t", "", `{"__op":"Increment","__deleted":false,"__typename":"A","__table":"t"}`, "", ""},
		"another scale":           {"t", "", `{"a":{"scale":2,"value":"1999"},"b":{"scale":1,"value":"high!"},"c":{"scale":2,"value":5}}`, "", ""},
		"tokens":                  {"a.public.b", "", `{"page":"MTA=","md5":"1B2M2Y8AsgTpgAmY7PhCfg==","x":"a="}`, "", ""},
		"base64 alone":            {"t", `{"id":1}`, `{"id":1,"n":"B88="}`, "", ""},
		"base64 with another key": {"shop.orders.v1", `{"id":2}`, `{"id":1,"n":"B88="}`, "", ""},
		"an outbox with schemas":  {"outbox.event.Order", "1", `{"schema":{"type":"string","name":"io.debezium.data.Json"},"payload":"{}"}`, "id=7", ""},
		"an outbox with fields":   {"outbox.event.Order", "1", `{"schema":{"fields":[{"name":"io.debezium.data.Json"}]},"payload":{}}`, "id=7", "outbox events"},
		"MongoDB":                 {"dbz.shop.t", "", `{"after":"{}","source":{"connector":"mongodb"},"op":"c"}`, context, ""},
		"MongoDB with schemas":    {"dbz.shop.t", "", `{"schema":{"name":"io.debezium.connector.mongo.Source"},"payload":{}}`, context, ""},
		"an outbox":               {"outbox.event.Order", "1", `{"total":19.99}`, context + " id=7", ""},
	} {
		t.Run(name, func(t *testing.T) {
			rec := record.Record{Topic: c.topic, Key: []byte(c.key), Value: []byte(c.value)}
			for header := range strings.FieldsSeq(c.headers) {
				key, value, _ := strings.Cut(header, "=")
				rec.Headers = append(rec.Headers, record.Header{Key: []byte(key), Value: []byte(value)})
			}
			got := noticesAfter(t, Config{Fields: "json"}, rec, rec)
			advice := `unwrap = "debezium-flat"`
			if strings.HasPrefix(c.topic, "outbox.") {
				advice = `unwrap = "connect"`
			}
			isRight := len(got) == 1 && strings.Contains(got[0], c.want) && strings.Contains(got[0], advice)
			if (c.want == "" && len(got) > 0) || (c.want != "" && !isRight) {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if got := noticesAfter(t, Config{Fields: "json", AcceptUndecoded: true}, rec); len(got) > 0 {
				t.Errorf("despite acceptUndecoded: %q", got)
			}
		})
	}
}

func TestRecordedEventsAreNoticedUnlessTheyAreUnwrapped(t *testing.T) {
	for connector, unwrap := range map[string]string{"bare": unwrapDebezium, "schemas": unwrapDebezium, "flat": unwrapFlat} {
		first := debezium.Recorded(t, connector, "whole")[0]
		if got := noticesAfter(t, Config{Fields: "json"}, first); len(got) != 1 || !strings.Contains(got[0], `unwrap = "`+unwrap+`"`) {
			t.Errorf("%s: %q", connector, got)
		}
		if got := noticesAfter(t, Config{Unwrap: unwrap}, first); len(got) > 0 {
			t.Errorf("%s under unwrap: %q", connector, got)
		}
	}
}

func TestAmbiguousNumbersInDelimitedTextAreNoticed(t *testing.T) {
	for _, c := range []struct {
		value, expression, kind string
		warns                   bool
	}{
		{"x;1.500", `csv(value, ";")[1]`, "", true},
		{"x;1.500", `float(csv(value, ";")[1]) * 2`, "", true},
		{"x\t1.500", `scaled(split(value, "\t")[1], 2)`, "", true},
		{"x;1.500", `csv(value, ";")[0]`, "", false},
		{"x;1.500", `csv(value, ";")[1]`, "string", false},
		{"x;1.500", `float(parseNumber(csv(value, ";")[1], "."))`, "", false},
		{"x;19.90", `float(csv(value, ";")[1])`, "", false},
		{"x,1.500", `float(csv(value)[1])`, "", false},
	} {
		got := noticesAfter(t, Config{Columns: []Column{{Name: "n", Value: c.expression, Type: c.kind}}}, record.Record{Value: []byte(c.value)})
		if warns := len(got) == 1 && strings.Contains(got[0], `column "n"`); warns != c.warns {
			t.Errorf("%s of %q: %q", c.expression, c.value, got)
		}
	}
}

func TestParseNumber(t *testing.T) {
	for value, want := range map[string]string{
		"1.500": "1500", " -1.234,50 ": "-1234.5", "+007,5": "7.5", ",5": "0.5", "": "null",
		"12.345.678.901.234.567.890,12": "12345678901234567890.12",
	} {
		if got, err := eval(t, `toJSON(parseNumber(value, ",", "."))`, &record.Record{Value: []byte(value)}); got != want {
			t.Errorf("%q gives %v, %v; want %s", value, got, err, want)
		}
	}
	c := Config{Columns: expressions(`parseNumber(value, ",", ".")`)}
	expectRows(t, c, &record.Record{Value: []byte("19.90")}, sinks.Rows{}, "!not a valid number with these separators")
	for _, source := range []string{`parseNumber(value, ";")`, `parseNumber(value, ",", ",")`} {
		if _, err := Compile(Config{Columns: expressions(source)}); err == nil || !strings.Contains(err.Error(), "separator must") {
			t.Errorf("%s: %v", source, err)
		}
	}
	mustCompile(t, Config{Columns: expressions(`let parseNumber = 1; parseNumber`)})
}
