package dryrun

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/internal/record"
	"forebay/sinks/file"
	"forebay/sinks/sqlite"
	"forebay/sinks/sqlsink/sqltest"
)

// usedKinds returns only the kinds of sink that these tests configure, so that no other is linked.
func usedKinds() config.Kinds { return config.BuiltIn(file.Kind(), sqlite.Kind()) }

func fromStdin(t *testing.T, file *config.File, text string) Config {
	return Config{
		File: file, Sink: "s", Stdin: strings.NewReader(text), Rows: io.Discard, Notes: t.Output(), Warn: func(string) {},
		Template: func() (record.Record, error) { return record.Record{Topic: "orders"}, nil },
	}
}

func TestProposedTypes(t *testing.T) {
	for _, c := range []struct{ name, values, want string }{
		{"n", `1 null`, `"int" },` + "\n"},
		{"n", `10 10.75`, `"decimal(38,9)"`},
		{"n", `0.12345678`, `"decimal(38,18)"`},
		{"n", `0.30000000000000004 1`, `"float"`},
		{"n", `0.30000000000000004 9007199254740993`, `"string"`},
		{"n", `1.123456789012345678901`, `"decimal(38,24)"`},
		{"n", `18446744073709551615`, `"decimal(38,9)"`},
		{"n", `1e300`, `"float"`},
		{"n", `null`, `"string" },  # guess`},
		{"n", `1 "a" [1]`, `"string" },  # the values`},
		{"n", `"007" "20260301"`, `"string"`},
		{"n", `"2026-03-01"`, `"date"`},
		{"n", `"2026-03-01" "2026-02-30"`, `"string"`},
		{"n", `"2026-03-01T10:00"`, `"datetime"`},
		{"n", `"2026-03-01T10:00:00.123456000+01:00"`, `"timestamp"`},
		{"n", `"2026-03-01T10:00:00.123456789Z"`, `"string" },  # type = "timestamp" would drop`},
		{"unitPrice", `10`, `"decimal(38,9)" },  # guess`},
		{"paidAt", `1772359200 0`, `"timestamp", unit = "s" },  # guess: 1772359200 is 2026-03-01T10:00:00Z`},
		{"ts", `1772359200.25`, `"timestamp", unit = "s"`},
		{"EVENT_TIME", `1772359200000`, `"timestamp", unit = "ms"`},
		{"ts", `1772359200000000001`, `"int" },  # type = "timestamp", unit = "ns"`},
		{"ts", `1772359200 1772359200000`, `"int"`},
		{"order_date", `20513`, `"date", unit = "days"`},
		{"response_time", `20513`, `"int"`},
		{"user_id", `1772359200`, `"int"`},
	} {
		var lines strings.Builder
		for value := range strings.FieldsSeq(c.values) {
			fmt.Fprintf(&lines, "{%q:%s}\n", c.name, value)
		}
		found, err := Infer(t.Context(), fromStdin(t, new(config.File), lines.String()), InferOptions{Kinds: usedKinds()})
		if err != nil || !strings.Contains(found.TOML, "type = "+c.want) {
			t.Errorf("%s of %s: %+v, %v; want %s", c.name, c.values, found, err, c.want)
		}
	}
}

func TestOrdinaryInput(t *testing.T) {
	const two = "{\"a\":1}\n{\"a\":2}\n"
	for text, want := range map[string]string{
		"\ufeff{\"a\":1}\r\n\r\n {\"a\":2}":                                "",
		"{\n  \"a\": 1\n}\n{\n  \"a\": 2\n}\n":                             "",
		"[\n  {\"a\": 1},\n  {\"a\": 2}\n]\n":                              "",
		`{"a":1} {"a":2}`:                                                  "",
		"\xff\xfe" + strings.Join(strings.Split(two, ""), "\x00") + "\x00": "",

		" \n":              "no records",
		"[]":               "no records",
		"{}":               "no fields",
		"\na,b\n":          "line 2: mapping fields: the value is not valid JSON",
		"[\n{\"a\":1},\n]": "line 3 of stdin is not valid JSON",
		"[\n{\"a\":1}\n":   "is incomplete",
		"{\"a\":\n" + two:  "refuse 1 of 3",
		"\x1f\x8b\x08":     "compressed",
	} {
		found, err := Infer(t.Context(), fromStdin(t, new(config.File), text), InferOptions{Kinds: usedKinds()})
		if !strings.Contains(fmt.Sprint(err), want) || (want == "" && (err != nil || found.Records != 2 || len(found.Columns) != 1)) {
			t.Errorf("%q: %+v, %v; want %q", text, found, err, want)
		}
	}
}

func TestPastedColumnsTakeTheirRecords(t *testing.T) {
	records := []string{
		`{"id":1,"ID":2,"_id":3,"_topic":"mine","n":10,"paidAt":1772359200,"day":"2026-03-01","mixed":1,"tags":["a"],"none":null}`,
		`{"id":2,"n":10.75,"paid_at":1772359201,"mixed":"x","tags":{},"big":18446744073709551615,"at":"2026-03-01T10:00:00.123456Z"}`,
		`{"id":3,"":1,"${env:UNSET}":1,"it's \"a\"\\\n\u007f":true,"größe":0.30000000000000004,"local":"2026-03-01 10:00"}`,
	}
	lines := strings.Join(records, "\n")
	for name, destination := range map[string]string{
		"parquet": `file = { dir = %q, format = "parquet" }`,
		"csv":     `file = { dir = %q, format = "csv" }`,
		"sqlite":  `sqlite = { path = %q, table = "t", mode = "upsert", key = ["id"] }`,
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "forebay.toml")
			text := "node.dataDir = 'data'\nreceivers.web.http.listen = '127.0.0.1:1'\n[sinks.s]\n" +
				fmt.Sprintf(destination, path+".out") + "\n[sinks.s.mapping]\nwhen = 'json(value).id > 0'\n"
			sqltest.Must(t, os.WriteFile(path, []byte(text), 0o600))
			file, err := LoadUnfinished(path, usedKinds())
			sqltest.Must(t, err)
			found, err := Infer(t.Context(), fromStdin(t, file, lines+"\n"+`{"id":0,"unseen":1}`), InferOptions{Kinds: usedKinds()})
			sqltest.Must(t, err)
			if strings.Contains(found.TOML, "unseen") {
				t.Errorf("when has no effect:\n%s", found.TOML)
			}

			file, err = config.Parse(path, []byte(text+found.TOML), usedKinds())
			sqltest.Must(t, err)
			sink, err := sinkbuild.Quiet(file, "s")
			sqltest.Must(t, err)
			sqltest.Deliver(t, sqltest.Open(t, sink, 1, 1), 1, 1, sqltest.Lines(records...))
			sqltest.Must(t, sink.Close())

			var rows strings.Builder
			trial := fromStdin(t, file, lines)
			trial.Rows = &rows
			_, err = Run(t.Context(), trial)
			sqltest.Must(t, err)
			for _, value := range []string{"mine", "10.75", "18446744073709551615", "0.30000000000000004", "123456"} {
				if !strings.Contains(rows.String(), value) {
					t.Errorf("the rows lack %s:\n%s", value, &rows)
				}
			}
		})
	}
}

func TestInferAndRest(t *testing.T) {
	const parquet = `file = { dir = "out", format = "parquet" }`
	for _, c := range []struct{ sink, mapping, record, want, unwanted string }{
		{parquet, ``, `{"a":1}`, `# rest = "_rest" `, `name = "_rest"`},
		{parquet, ``, `{"_rest":1}`, `# rest = "_rest_" `, `name = "_rest_"`},
		{parquet, `, rest = "more"`, `{"a":1,"more":2}`, `{ name = "more_", type = "int" }`, `# rest`},
		{parquet, `, rest = "more", columns = [{ name = "more" }]`, `{"a":1}`, `{ name = "more" }`, `# rest`},
	} {
		path := filepath.Join(t.TempDir(), "forebay.toml")
		text := "node.dataDir = 'data'\nreceivers.web.http.listen = '127.0.0.1:1'\n[sinks.s]\n" +
			c.sink + "\nmapping = { fields = 'json'" + c.mapping + " }\n"
		sqltest.Must(t, os.WriteFile(path, []byte(text), 0o600))
		file, err := LoadUnfinished(path, usedKinds())
		sqltest.Must(t, err)
		found, err := Infer(t.Context(), fromStdin(t, file, c.record), InferOptions{Kinds: usedKinds()})
		sqltest.Must(t, err)
		if !strings.Contains(found.TOML, c.want) || strings.Contains(found.TOML, c.unwanted) {
			t.Errorf("%+v gives:\n%s", c, found.TOML)
		}
	}
}
