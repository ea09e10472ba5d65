package mapping

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/internal/typed"
	"forebay/sinks"
)

func mustCompile(t testing.TB, c Config) *Program {
	t.Helper()
	p, err := Compile(c)
	if err != nil {
		t.Fatalf("%+v: %v", c, err)
	}
	return p
}

func expressions(sources ...string) (columns []Column) {
	for i, source := range sources {
		columns = append(columns, Column{Name: fmt.Sprint("c", i), Value: source})
	}
	return columns
}

func cellText(v *typed.Value) string {
	switch v.Class {
	case typed.Null:
		return "nil"
	case typed.Absent:
		return "absent"
	case typed.Text:
		return "'" + string(v.Bytes) + "'"
	}
	return string(v.AppendText(nil))
}

// expectRows compares the cells and fields of all rows. "!words" wants a refusal with those words.
func expectRows(t *testing.T, c Config, rec *record.Record, rows sinks.Rows, want string) {
	t.Helper()
	refused, err := sinks.ApplyAll(t.Context(), mustCompile(t, c), rec, &rows)
	var lines []string
	for _, row := range rows.List {
		var words []string
		if row.Delete {
			words = append(words, "delete")
		} else if len(row.Cells)+len(row.Fields) == 0 {
			words = append(words, string(row.Value))
		}
		for _, v := range row.Cells {
			words = append(words, cellText(&v))
		}
		for _, f := range row.Fields {
			words = append(words, string(f.Name)+"="+cellText(&f.Value))
		}
		lines = append(lines, strings.Join(words, " "))
	}
	got := strings.Join(lines, "; ")
	right := refused == nil && got == want
	if words, fails := strings.CutPrefix(want, "!"); fails {
		right = refused != nil && got == "" && strings.Contains(record.Reveal(refused.Error()), words)
	}
	if !right || err != nil {
		t.Errorf("each %q, columns %v, value %.80s:\ngot  %.200s (%v, %v)\nwant %s", c.Each, c.Columns, rec.Value, got, refused, err, want)
	}
}

func TestEachAndFields(t *testing.T) {
	const order = `{"id":7,"items":[{"sku":"a","p":1.50},{"sku":"b"}]}`
	const items = "json(value).items"
	fields := Config{Fields: "json"}
	for _, tc := range []struct {
		c           Config
		value, want string
	}{
		{Config{Each: items}, order, `{"sku":"a","p":1.50}; {"sku":"b"}`},
		{Config{Each: items, Value: "upper(item.sku)"}, order, `A; B`},
		{Config{Each: items, Columns: expressions("json(value).id + index", "item.sku")}, order, `7 'a'; 8 'b'`},
		{Config{Each: items, Fields: "json", Columns: expressions("json(value).id")}, order, `7 sku='a' p=1.50; 7 sku='b'`},
		{Config{Each: "filter(json(value).items, .sku == 'a')", Fields: "json"}, order, `p=1.50 sku='a'`},
		{Config{Each: `split(value, "\n")`, Fields: "json"}, "{\"a\":1}\n{\"a\":2}", `a=1; a=2`},
		{Config{Each: "json(value)"}, `[1,"a",null,true]`, `1; a; null; true`},
		{Config{Each: items, Columns: expressions("int(item.p)")}, order, `!item at index 1: mapping column "c0"`},
		{Config{Each: items}, `{"items":[]}`, ``},
		{Config{Each: items + " ?? []"}, `{}`, ``},
		{Config{Each: items}, `{}`, `!append ?? []`},
		{Config{Each: items}, `{"items":{}}`, `!the result is a map, but must be a list`},
		{Config{Each: "0..100000"}, ``, `!more than 100000 rows`},
		{Config{Each: "1..100", Columns: expressions("value")}, strings.Repeat("a", 1<<20), `!the rows are too large`},
		{Config{Each: "1..100", Columns: expressions("value matches '^b'")}, strings.Repeat("a", 1<<20), `!exceeded a resource limit`},
		{fields, "\ufeff" + `{"a":[1.0],"b":null}`, `a=[1.0] b=nil`},
		{fields, ` [{}]`, `!each = 'json(value)'`},
		{fields, "\x00\x00\x00\x00\x01{}", `!fields = "registry"`},
		{fields, `"{}"`, `!value = 'json(value)'`},
		{fields, `{"a":`, `!the value is not valid JSON: unexpected end of input`},
		{Config{Fields: "json", Value: "json(value)"}, `"{\"a\":1}"`, `a=1`},
		{Config{Fields: "json", Columns: []Column{{Name: "a_b"}, {Name: "c"}}}, `{"aB":1,"d":2}`, `1 absent d=2`},
		{Config{Fields: "json", Columns: []Column{{Name: "a_b"}}}, `{"aB":1,"AB":2}`, `!both match`},
		{Config{Fields: "json", Columns: []Column{{Name: "a_b", Value: "json(value).AB"}}}, `{"aB":1,"AB":2}`, `2`},
	} {
		expectRows(t, tc.c, valued(tc.value), sinks.Rows{}, tc.want)
	}
	expectRows(t, fields, &record.Record{}, sinks.Rows{}, "!value != nil")
}

func TestEachHoldsASinkThatTakesOneRow(t *testing.T) {
	_, err := mustCompile(t, Config{Each: "[1, 2]"}).Map(sample(), new(sinks.Row))
	if !errors.As(err, new(sinks.Missing)) {
		t.Errorf("got %v, want an error that refuses no record", err)
	}
}

func TestATombstoneDeletesByItsKey(t *testing.T) {
	c, rows := Config{Fields: "json"}, sinks.Rows{DeleteOnNil: true, KeyNames: []string{"id"}}
	for key, want := range map[string]string{
		`{"id":1}`: "delete id=1", `42`: "delete id=42", `"a"`: "delete id='a'", `007`: "delete id='007'",
		"\x00\x00\x00\x07": "!mapping.columns",
	} {
		expectRows(t, c, &record.Record{Key: []byte(key)}, rows, want)
	}
	expectRows(t, c, &record.Record{}, rows, "!does not identify a row")
	rows.KeyNames = []string{"id", "shop"}
	expectRows(t, c, &record.Record{Key: []byte("1")}, rows, "!not a JSON object")
	c.Columns, rows.Key = []Column{{Name: "shop", Value: "topic"}, {Name: "n", Value: "json(value).n"}}, []bool{true, false}
	expectRows(t, c, &record.Record{Topic: "t", Key: []byte("1")}, rows, "delete 't' absent id=1")
}

func TestValuesOfExpressions(t *testing.T) {
	const long = `{"p":1234567890.12345678,"q":0.99999999999999999999,"l":[2.50,0.10000000000000000001],"u":18446744073709551615}`
	pass, berlin := Config{Nils: "pass"}, Config{TimeZone: "Europe/Berlin"}
	for _, tc := range []struct {
		c                   Config
		source, value, want string
	}{
		{source: `json(value).p`, value: long, want: `1234567890.12345678`},
		{source: `-abs(-json(value).p)`, value: long, want: `-1234567890.12345678`},
		{source: `json(value).u`, value: long, want: `18446744073709551615`},
		{source: `scaled(json(value).p, 8)`, value: long, want: `123456789012345678`},
		{source: `let j = json(value); [string(j.p), int(j.q), j.l]`, value: long, want: `["1234567890.12345678",0,[2.5,0.10000000000000000001]]`},
		{Config{Fields: "json"}, `toJSON(json(value).c0)`, `{"c0":[2.50]}`, `'[2.50]'`},
		{source: `json(value).p`, value: `{"p":19.989999999999998}`, want: `19.989999999999998`},
		{source: `float(json(value).p)`, value: `{"p":19.989999999999998}`, want: `19.99`},
		{source: `string(json(value))`, value: `9.199999999999999`, want: `'9.199999999999999'`},
		{source: `scaled(json(value).p, 2)`, value: `{"p":2.6749999999999998}`, want: `267`},
		{source: `toJSON(json(value))`, value: `[1.000000000000000056e-01]`, want: `'[1.000000000000000056e-01]'`},
		{source: `json(value)`, value: `123456789.12345601`, want: `123456789.12345601`},
		{source: `json(value)`, value: `0.10000000000000002`, want: `0.10000000000000002`},
		{source: `0 / 0`, want: `NaN`},
		{source: `let csv = 1; let item = 2; let index = 3; let row = 4; let op = 5; csv + item + index + row + op`, want: `15`},
		{source: `float(json(value).x)`, value: `{}`, want: `!nils = "pass"`},
		{pass, `let x = json(value).x; [int(x), float(x), string(x), scaled(x, 2), formatTime(parseTime(x))]`, `{}`, `[null,null,null,null,null]`},
		{pass, `let x = json(value).x; [int(x) == 0, string(x) != "a", int(x) in [0, 1], int(x) ?? 5]`, `{}`, `[false,true,false,5]`},
		{pass, `let x = json(value).x; toJSON([int(x) == 0, int(x) in [0, 1]])`, `{}`, `'[false,false]'`},
		{source: `parseTime(value)`, value: `1970-01-01 02:00:00.123999+02`, want: `123`},
		{source: `parseTime(value)`, value: `1969-12-31T23:59:59.9999Z`, want: `-1`},
		{source: `parseTime(value)`, value: `1970-01-01T0:00:01Z`, want: `1000`},
		{source: `parseTime(value)`, value: `infinity`, want: `!cannot convert an infinite time to milliseconds`},
		{berlin, `parseTime(value)`, `1970-01-01`, `-3600000`},
		{berlin, `parseTime(value)`, `2024-03-31 02:30`, `!a clock change skips it`},
		{berlin, `parseTime(value, "2.1.2006 15:04")`, `1.1.1970 01:00`, `0`},
		{berlin, `parseTime(value, "2006-01-02T15:04Z")`, `1970-01-01T00:00Z`, `0`},
		{source: `formatTime(parseTime(value, "3:04PM"), "15:04")`, value: `1:30PM`, want: `'13:30'`},
		{source: `parseTime(value, "15:04") - parseTime("00:00", "15:04")`, value: `00:01`, want: `60000`},
		{source: `formatTime(parseTime(value, "Jan 2"))`, value: `Jun 1`, want: `!year 0`},
		{source: `let l = "Jan 2"; parseTime(value, l)`, value: `Jun 1`, want: `!year 0`},
		{source: `parseTime(value, "15:04")`, value: `00:01`, want: `-62167219140000`},
		{source: `formatTime(parseTime(value, "3PM"))[11:16]`, value: `1PM`, want: `'13:00'`},
		{source: `let l = "15:04"; parseTime(value, l)`, value: `00:01`, want: `!year 0`},
		{source: `formatTime(0, "SUMMARY")`, want: `'SUMMARY'`},
		{source: `formatTime(0, "yyyy=2006/MM=01")`, want: `'yyyy=1970/MM=01'`},
		{source: `csv(value)`, value: `a,"b,""c""","",5" disk,` + "\r\n", want: `["a","b,\"c\"","","5\" disk",""]`},
		{source: `csv(value, ";")[1]`, value: "a,b;\"c\nd\"", want: "'c\nd'"},
		{source: `csv(value)`, value: `a,"b`, want: `!field 2 has no closing quote`},
		{source: `csv(value)`, value: `"a"b`, want: `!has extra characters after`},
		{source: `csv(value)`, value: "a\nb", want: `!line break`},
	} {
		tc.c.Columns = expressions(tc.source)
		expectRows(t, tc.c, valued(tc.value), sinks.Rows{}, tc.want)
	}
}

// Version 0.3 read every fraction as a float. What computed with it must give the same.
func TestLongDecimalsComputeAsFloats(t *testing.T) {
	for source := range strings.SplitSeq(`x + 1;x - x;2 * x;x / 2;1 / x;-x;+x > 1;abs(x);x > 1;1 <= x;x == 1.5;x != l[0];1 < x < 2;`+
		`x in [1.5];1.5 in [x];x in l;1.5 in l;x not in l;x in 1..2;round(x);floor(x);ceil(x);type(x);max(x, 1);min(l);mean(l);`+
		`median(l);sum(l);sum(l, #);sort(l)[1];l == [1.5, 1];{a: x} == {a: 1.5};count(l, # > 1);reduce(l, #acc + #);l[x];`+
		`get(l, x);len(l[x:]);float(x);(offset > 0 ? x : 1) > 1;(x ?? 0) / 2;string(round(x));x % 2;len(x);x > "a";bitand(x, 1);`+
		`x | round();first(l) > 1;len(1..x);bitnot(x)`, ";") {
		source = `let l = json(value); let x = l[0]; ` + source
		want := fmt.Sprint(eval(t, source, valued(`[1.5,1]`)))
		if got := fmt.Sprint(eval(t, source, valued(`[1.50000000000000000001,1]`))); got != want {
			t.Errorf("%s gave %s, want %s", source, got, want)
		}
	}
}

func TestMistakesInSettings(t *testing.T) {
	for want, c := range map[string]Config{
		`fields: is "avro"`:                           {Fields: "avro"},
		`nils: must be "pass" or omitted, not "keep"`: {Fields: "json", Nils: "keep"},
		`timeZone: `:                                  {Fields: "json", TimeZone: "Berlin"},
		`each: returns int`:                           {Each: "offset"},
		`represents exactly one row`:                  {Each: "[]", Unwrap: "debezium"},
		`item is available only in value and columns`: {Each: "[]", When: "item > 1"},
		`columns[0].unit: invalid value "sec"`:        {Fields: "json", Columns: []Column{{Name: "a", Unit: "sec"}}},
		`columns[0].type: unknown type "tim"`:         {Fields: "json", Columns: []Column{{Name: "a", Type: "tim"}}},
		`has no effect with the type`:                 {Fields: "json", Columns: []Column{{Name: "a", Type: "int", Unit: "s"}}},
		`returns milliseconds`:                        {Columns: []Column{{Name: "a", Value: "timestamp", Unit: "s"}}},
		`"2006-01-02T15:04:05.000Z07:00"`:             {Columns: expressions(`parseTime(value, "yyyy-MM-dd'T'HH:mm:ss.SSSXXX")`)},
		`"02/Jan/2006:15:04:05 -0700"`:                {Value: `formatTime(0, "%d/%b/%Y:%H:%M:%S %z")`},
		`no equivalent of %U`:                         {Value: `formatTime(0, "%Y-%U")`},
		`has no year`:                                 {Columns: expressions(`parseTime(value, "Jan _2 15:04:05")`)},
		`expects a non-empty separator`:               {Value: `csv(value, "")[0]`},
	} {
		if _, err := Compile(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestALayoutWithoutAYearIsNeverSilent(t *testing.T) {
	for source, want := range map[string]int{
		`parseTime(value, "15:04")`: 1, `parseTime(value, "2006")`: 0,
	} {
		if got := mustCompile(t, Config{Columns: expressions(source)}).Warnings(); len(got) != want {
			t.Errorf("%s has the warnings %q, want %d", source, got, want)
		}
	}
}

func TestKnownMillisecondsNeedNoUnit(t *testing.T) {
	for source, want := range map[string]sinks.Unit{
		"timestamp": "ms", "parseTime(json(value).at) ?? timestamp": "ms", "key == nil ? nil : parseTime(key)": "ms",
		"timestamp / 1000": "", "json(value).at ?? timestamp": "",
	} {
		if got := mustCompile(t, Config{Fields: "json", Columns: expressions(source)}).Rules(0).Unit; got != want {
			t.Errorf("%s has the unit %q, want %q", source, got, want)
		}
	}
}
