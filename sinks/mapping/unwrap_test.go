package mapping

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"forebay/internal/record"
	"forebay/internal/test/debezium"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/registry/registrytest"
)

// unwrapped gives the refusal, the value, or the cells and the key's fields.
func unwrapped(t *testing.T, c Config, rows sinks.Rows, rec record.Record) (text string) {
	t.Helper()
	if c.Unwrap == "" {
		c.Unwrap = "debezium"
	}
	p, err := Compile(c)
	if err != nil {
		return err.Error()
	}
	switch refused, err := sinks.ApplyAll(t.Context(), p, &rec, &rows); {
	case err != nil:
		t.Fatal(err)
	case refused != nil:
		return refused.Error()
	case len(rows.List) == 0:
		return "left out"
	case !rows.ColumnsOnly:
		return string(rows.List[0].Value)
	}
	row := &rows.List[0]
	if row.Delete {
		text = " delete"
	}
	for _, cell := range row.Cells {
		text += " " + string(cell.AppendText(nil))
		if cell.Class == typed.Unchanged {
			text += "unchanged"
		}
	}
	for _, f := range row.Fields {
		if f.Key || row.Delete {
			text += fmt.Sprintf(" %s=%s", f.Name, f.AppendText(nil))
		}
	}
	return "<" + strings.TrimSpace(text) + ">"
}

func TestUnwrap(t *testing.T) {
	usual, rare := debezium.Recorded(t, "schemas", "usual"), debezium.Recorded(t, "schemas", "rare")
	bare, flat := debezium.Recorded(t, "bare", "usual"), debezium.Recorded(t, "flat", "usual")
	first, toasted, deleted, tombstone, truncate := usual[0], usual[6], usual[8], usual[9], rare[1]
	var lines sinks.Rows
	files, upsert := sinks.Rows{ColumnsOnly: true}, sinks.Rows{Keyed: true, ColumnsOnly: true, KeyNames: []string{"id"}}
	column := func(name, value string) Config { return Config{Columns: []Column{{Name: name, Value: value}}} }
	ofType := func(name, typ string) Config { return Config{Columns: []Column{{Name: name, Type: typ}}} }
	value := func(v string) record.Record { return record.Record{Value: []byte(v)} }
	connect := Config{Unwrap: "connect"}
	for name, c := range map[string]struct {
		config Config
		rows   sinks.Rows
		rec    record.Record
		want   string
	}{
		"a delete has only its key":  {Config{}, upsert, deleted, "<delete id=3>"},
		"a tombstone deletes":        {Config{}, upsert, tombstone, "<delete id=3>"},
		"a plain key":                {Config{}, upsert, record.Record{Key: []byte("a7")}, "<delete id=a7>"},
		"a plain key with a schema":  {Config{}, upsert, record.Record{Key: []byte(`{"schema":{"type":"int64"},"payload":7}`)}, "<delete id=7>"},
		"a key that the row lacks":   {Config{}, upsert, record.Record{Key: []byte(`{"id":1,"shard":2}`), Value: first.Value}, "<id=1 shard=2>"},
		"an appended delete":         {column("_op", ""), files, deleted, "<d id=3>"},
		"an appended tombstone":      {Config{}, lines, tombstone, "left out"},
		"a flat value":               {Config{}, lines, first, `"score":0.1,"price":19.99,"amount":1.5,"name":"Zoë \"Z\""`},
		"its operation":              {Config{}, lines, deleted, `"refs":null,"_op":"d"}`},
		"TOAST, renamed":             {column("x", "row.body"), upsert, toasted, "<unchanged id=5>"},
		"TOAST in an expression":     {column("x", `row.body ?? ""`), upsert, toasted, "REPLICA IDENTITY FULL"},
		"TOAST in the whole row":     {column("x", "toJSON(row)"), upsert, toasted, "REPLICA IDENTITY FULL"},
		"TOAST beside an expression": {column("x", "row.qty + 1"), upsert, toasted, "<3 id=5>"},
		"TOAST in a line":            {Config{}, lines, toasted, "REPLICA IDENTITY FULL"},
		"TOAST in a file's column":   {column("body", ""), files, toasted, "REPLICA IDENTITY FULL"},
		"a truncate":                 {Config{}, upsert, truncate, "cannot apply a truncate event"},
		"a truncate, left out":       {Config{When: `op != "t"`}, upsert, truncate, "left out"},
		"when forgets deletes":       {Config{When: `row.mood == "glad"`}, upsert, deleted, `write op == "d"`},
		"when names another op":      {Config{When: `op != "t" && row.mood == "glad"`}, upsert, deleted, `write op == "d"`},
		"when names deletes in vain": {Config{When: `op in ["u", "d"] && row?.mood == "glad"`}, upsert, deleted, `write op == "d"`},
		"when wants no deletes":      {Config{When: `op != "d" && row.mood == "glad"`}, upsert, deleted, "left out"},
		"when wants another table":   {Config{When: `source.table == "x" && row.qty > 1`}, upsert, deleted, "left out"},
		"when reads the key":         {Config{When: `row.id > 3`}, upsert, deleted, "left out"},
		"when fails on a delete":     {Config{When: `op != "t" && row.qty > 1`}, upsert, deleted, `write op == "d"`},
		"when keeps deletes":         {Config{When: `op == "d" || row.qty > 1`}, upsert, deleted, "<delete id=3>"},
		"when cannot judge":          {Config{When: `source.table != "usual"`}, upsert, tombstone, "left out"},
		"when leaves out no event":   {Config{When: `topic != ""`}, upsert, value("x"), "left out"},
		"source":                     {column("x", "source.table"), upsert, first, "<usual id=1>"},
		"source, interpreted":        {column("x", "source.lsn > 0"), upsert, first, "<true id=1>"},
		"a decimal":                  {column("x", "scaled(row.price, 2)"), upsert, first, "<1999 id=1>"},
		"a decimal without a schema": {column("x", "connectDecimal(row.price, 2)"), upsert, bare[0], "<19.99 id=1>"},
		"decimals without a schema":  {ofType("prices", "decimal(8,2)[]"), files, bare[0], "<[1.50,-0.01] id=1>"},
		"a nil among them":           {ofType("prices", "decimal(8,2)[]"), files, bare[1], "<[null] id=2>"},
		"dates without a schema":     {ofType("days", "date[]"), files, bare[0], `<["2026-03-01"] id=1>`},
		"a list of another type":     {ofType("tags", "date[]"), files, bare[0], `column "tags"`},
		"each":                       {Config{Unwrap: "connect", Each: "map(row.days, {{d: #}})"}, lines, flat[0], `{"d":"2026-03-01"}`},
		"Connect's tombstone":        {connect, upsert, flat[8], "set deleteOnNil"},
		"with deleteOnNil":           {connect, sinks.Rows{DeleteOnNil: true, ColumnsOnly: true}, flat[8], "<delete id=3>"},
		"a change as Connect's":      {connect, lines, first, `use unwrap = "debezium"`},
		"Connect's as a change":      {Config{}, lines, flat[0], `use unwrap = "connect"`},
		"plain JSON":                 {connect, lines, value(`{"a":1}`), `use fields = "json"`},
		"no JSON":                    {Config{}, lines, value(""), "not valid JSON"},
		"Avro without a registry":    {Config{}, lines, value("\x00\x00\x00\x00\x01a"), "[registries.NAME]"},
		"an unknown envelope":        {Config{Unwrap: "maxwell"}, lines, first, "expected one of connect, debezium"},
	} {
		if got := unwrapped(t, c.config, c.rows, c.rec); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %.400s, want %s", name, got, c.want)
		}
	}
}

func TestUnwrapAllocatesNothing(t *testing.T) {
	p, err := Compile(Config{Unwrap: "debezium", When: `op != "t"`, Columns: []Column{{Name: "lsn", Value: "source.lsn"}, {Name: "cost", Value: "row.price"}}})
	if err != nil {
		t.Fatal(err)
	}
	rec, rows := debezium.Recorded(t, "schemas", "whole")[7], sinks.Rows{}
	if n := testing.AllocsPerRun(50, func() {
		if rows.List = rows.List[:0]; p.MapRows(&rec, &rows) != nil || len(rows.List) != 1 {
			t.Fatal("no row")
		}
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// The recorded events give the same rows in Avro as in JSON.
func TestUnwrapAvro(t *testing.T) {
	var registry registrytest.Registry
	server := httptest.NewServer(&registry)
	defer server.Close()
	c := Config{Registries: map[string]sinks.Registry{"main": {URLs: []string{server.URL}, Timeout: sinks.Duration(time.Minute)}}}
	register := func(schema string) int { return registry.Add("any", registrytest.Schema{Text: schema}) }
	for _, table := range []string{"usual", "rare"} {
		inJSON := debezium.Recorded(t, "schemas", table)
		for i, rec := range debezium.RecordedAvro(t, table, register) {
			for _, rows := range []sinks.Rows{{}, {Keyed: true, ColumnsOnly: true}} {
				// Java writes the float 2 as 2.0.
				if got, want := unwrapped(t, c, rows, rec), strings.Replace(unwrapped(t, c, rows, inJSON[i]), `"y":2.0`, `"y":2`, 1); got != want {
					t.Errorf("%s offset %d:\n got %.1000s\nwant %.1000s", table, i, got, want)
				}
			}
		}
	}
	cut := debezium.RecordedAvro(t, "usual", register)[0]
	cut.Value = cut.Value[:40]
	if got := unwrapped(t, c, sinks.Rows{}, cut); !strings.Contains(got, "is truncated") {
		t.Errorf("a cut record gives %s", got)
	}
}

func TestUnwrapHidesDeletes(t *testing.T) {
	for column, want := range map[Column]bool{{Name: "id"}: true, {Name: "_op"}: false, {Name: "gone", Value: `op == "d"`}: false} {
		if got := HidesDeletes(&Config{Unwrap: "debezium", Columns: []Column{column}}); got != want {
			t.Errorf("%v: got %t", column, got)
		}
	}
}
