package lines

import (
	"errors"
	"strings"
	"testing"

	"forebay/internal/record"
	"forebay/sinks"
)

func line(t *testing.T, f Format, e Encoding, o Options, rec record.Record) (string, error) {
	t.Helper()
	enc, err := New(f, e, nil, o)
	if err != nil {
		t.Fatal(err)
	}
	out, err := enc.Append([]byte("before\n"), rowOf(&rec))
	rest, kept := strings.CutPrefix(string(out), "before\n")
	if !kept || (err != nil && rest != "") {
		t.Errorf("the buffer is %q after %v", out, err)
	}
	return rest, err
}

func TestEncodingsApart(t *testing.T) {
	for name, c := range map[string]struct {
		all                Encoding
		apart              Options
		key, value, header string
		want               string
	}{
		"json alone, text":       {JSON, Options{}, "user-17", `{"a": 1}`, "00-abc", `"key":"user-17","value":{"a":1},"headers":[["h","00-abc"]]}`},
		"json alone, documents":  {JSON, Options{}, "17", "1", `{ "b":2}`, `"key":17,"value":1,"headers":[["h",{"b":2}]]}`},
		"json alone, half a one": {JSON, Options{}, `{ "a" : `, "1", "", `"key":"{ \"a\" : ","value":1,"headers":[["h",""]]}`},
		"json alone, text value": {JSON, Options{}, "k", "v", "h", `value: not a JSON document: syntax error at byte 0; set valueEncoding = "utf8" to store such data`},
		"json alone, binary key": {JSON, Options{}, "\xff", "1", "h", `key: not valid UTF-8 at byte 0; set keyEncoding = "base64" to store such data`},
		"each its own": {
			Base64,
			Options{ValueEncoding: JSON, KeyEncoding: UTF8},
			"17", "[ 1 ]", "\xff", `"key":"17","value":[1],"headers":[["h","/w=="]]}`,
		},
		"headers apart":      {JSON, Options{HeaderEncoding: Base64}, "k", "1", "1", `"key":"k","value":1,"headers":[["h","MQ=="]]}`},
		"json named for key": {JSON, Options{KeyEncoding: JSON}, "k", "1", "1", `key: not a JSON document: syntax error at byte 0; set keyEncoding = "utf8" to store such data`},
	} {
		t.Run(name, func(t *testing.T) {
			got, err := line(t, JSONL, c.all, c.apart, record.Record{
				Key: []byte(c.key), Value: []byte(c.value), Headers: []record.Header{{Key: []byte("h"), Value: []byte(c.header)}},
			})
			if err != nil {
				got = err.Error()
			}
			if !strings.HasSuffix(strings.TrimSuffix(got, "\n"), c.want) {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestNewlinesInRaw(t *testing.T) {
	for value, breaks := range map[string]bool{"": false, "a\tb": false, "a\nb": true, "a\n": true, "a\rb": true} {
		rec := record.Record{Value: []byte(value)}
		if got, err := line(t, Raw, Base64, Options{}, rec); err != nil || got != value+"\n" {
			t.Errorf("by default %q is written as %q: %v", value, got, err)
		}
		got, err := line(t, Raw, Base64, Options{Newlines: RefuseNewlines}, rec)
		if errors.Is(err, ErrNewline) != breaks || (!breaks && got != value+"\n") {
			t.Errorf("with refuse %q is written as %q: %v", value, got, err)
		}
	}
}

func TestOptionsThatCannotBeNameTheirKey(t *testing.T) {
	for _, c := range []struct {
		format Format
		o      Options
		want   string
	}{
		{JSONL, Options{ValueEncoding: "hex"}, "valueEncoding"},
		{JSONL, Options{KeyEncoding: jsonOrText, HeaderEncoding: "text"}, "keyEncoding headerEncoding"},
		{JSONL, Options{Newlines: RefuseNewlines}, "newlines"},
		{JSONL, Options{Newlines: KeepNewlines}, ""},
		{Raw, Options{ValueEncoding: UTF8, Newlines: "drop"}, "valueEncoding newlines"},
		{CSV, Options{ValueEncoding: UTF8, KeyEncoding: UTF8}, "keyEncoding"},
	} {
		var columns, keys []string
		if c.format == CSV {
			columns = []string{"a"}
		}
		_, err := New(c.format, Base64, columns, c.o)
		sinks.EachSetting(err, func(key string, _ error) { keys = append(keys, key) })
		if got := strings.Join(keys, " "); got != c.want {
			t.Errorf("%s with %+v: %v, want errors of %q", c.format, c.o, err, c.want)
		}
	}
}

// A redacted reason contains no data from the record.
func TestReasonsKeepRecordsPrivate(t *testing.T) {
	good, bad := []byte("secret›secret"), []byte("secret\n\xff")
	for _, rec := range []record.Record{
		{Key: bad},
		{Value: bad},
		{Value: good},
		{Headers: []record.Header{{Key: bad}}},
		{Headers: []record.Header{{Key: good, Value: bad}}},
	} {
		_, err := line(t, JSONL, JSON, Options{}, rec)
		if err == nil || strings.Contains(record.Redact(err.Error()), "secret") {
			t.Errorf("%+v: %v", rec, err)
		}
	}
	_, err := line(t, Raw, JSON, Options{Newlines: RefuseNewlines}, record.Record{Value: bad})
	if err == nil || strings.Contains(record.Redact(err.Error()), "secret") {
		t.Errorf("raw: %v", err)
	}
}

func TestCSVKeepsFormulasByDefault(t *testing.T) {
	row := &sinks.Row{Columns: []any{"=1+1", "007", "@a", "-1"}}
	got, err := encoder(t, CSV, UTF8, "a", "b", "c", "d").Append(nil, row)
	if err != nil || string(got) != "=1+1,007,@a,-1\n" {
		t.Errorf("%q: %v", got, err)
	}
}

func TestCSVEscapesFormulas(t *testing.T) {
	e := encoder(t, CSV, Base64, "@timestamp").WithFormulas(EscapeFormulas)
	if got := string(e.Header(nil)); got != "\"'@timestamp\"\n" {
		t.Errorf("the header is %q", got)
	}
	for want, value := range map[string]any{
		`"'=1+1"`: "=1+1", `"'+49 30"`: "+49 30", `"'-1"`: "-1", `"'@a"`: "@a", `"'＝1"`: "＝1",
		`"' =1"`: " =1", "\"'\x00=1\"": "\x00=1", "\"'\ta\"": "\ta", `"''=1"`: "'=1",
		`"'=A(""b"",1)"`: `=A("b",1)`, `"a;=1"`: "a;=1", `'+A==`: []byte{0xf8},
		`a=1`: "a=1", `""`: "", `" "`: " ", `-1`: int64(-1), `-1.5`: -1.5, `YQ==`: []byte("a"),
	} {
		if got, err := e.Append(nil, &sinks.Row{Columns: []any{value}}); err != nil || string(got) != want+"\n" {
			t.Errorf("%q became %q, want %q: %v", value, got, want, err)
		}
	}
}
