package datafile

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/apache/iceberg-go"

	"forebay/sinks"
	"forebay/sinks/internal/rest/resttest"
	"forebay/sinks/registry/registrytest"
)

func withRest(t *testing.T, columns ...sinks.Column) sinks.Mapper {
	return compiled(t, sinks.Mapping{Fields: "json", Rest: "_rest", Columns: columns})
}

func TestRestTakesMisfits(t *testing.T) {
	for _, c := range []struct{ typ, value, held string }{
		{"long", `"x"`, "<null>"},
		{"long", `10.750`, "<null>"},
		{"long", `true`, "<null>"},
		{"long", `"007"`, "<null>"},
		{"boolean", `1`, "<null>"},
		{"int", `5000000000`, "<null>"},
		{"decimal(3,2)", `100`, "<null>"},
		{"timestamptz", `5`, "<null>"},
		{"list<long>", `{}`, "<null>"},
		{"double", `0.50000000000000000001`, "0.5"},
		{"timestamptz", `"1970-01-01T00:00:00.0000019Z"`, "1"},
		{"struct<a:long>", `{"a":1,"b":2}`, "1"},
	} {
		for _, columns := range [][]sinks.Column{nil, {{Name: "v"}}} {
			l := newLake(t, Settings{}, withRest(t, columns...), tableOf(t, "v:"+c.typ+",_rest:string"))
			record := `{"V":` + c.value + `}`
			l.deliver(record, `{}`, `{"w":null}`)
			l.wantRows("["+c.held+" "+record+"]", "[<null> <null>]", `[<null> {"w":null}]`)
			same(t, l.tally.Findings().Columns["v"].Misfits, 1)
		}
	}
}

func TestRestLeavesKeysAndRequiredColumns(t *testing.T) {
	l := newLake(t, Settings{}, withRest(t), tableOf(t, "id!:long,p:long,s:struct<q:long>,n:long,_rest:string", "p", "s.q"))
	l.deliver(`{"id":"x","n":"x"}`, `{"id":1,"p":"x"}`, `{"id":1,"s":5,"n":"x"}`)
	l.wantRefusals(`"id"`, `"p"`, `"s"`)
	same(t, l.tally.Findings().Columns["n"].Misfits, 0)
}

func TestRestComesAfterNewAndWiderColumns(t *testing.T) {
	l := newLake(t, Settings{AddColumns: true}, withRest(t), tableOf(t, "n:int,f:float,_rest:string"))
	l.deliver(`{"n":"x","none":null}`, `{"n":5000000000,"_rest":1,"f":0.50000000001}`, `{"N":1,"n_":2}`)
	l.wantColumns("n:long f:double _rest:string _rest_:long")
	l.wantRows(`[<null> <null> {"n":"x"} <null>]`, "[5000000000 0.50000000001 <null> 1]", `[<null> <null> {"N":1,"n_":2} <null>]`)
	same(t, l.tally.Findings().Columns["n"].Misfits, 1)
}

func TestRestNeedsItsOwnColumn(t *testing.T) {
	for columns, words := range map[string]string{
		"rest:string": "no column named _rest", "_rest:long": "optional string", "_rest!:string": "optional string",
	} {
		fails(t, newLake(t, Settings{}, withRest(t), tableOf(t, columns)).try(`{}`), words)
	}
	l := newLake(t, Settings{AddColumns: true}, withRest(t), tableOf(t, "rest:long"))
	l.deliver(`{"rest":1}`)
	l.wantColumns("rest:long _rest:string")
	l.wantRows("[1 <null>]")

	for _, s := range []Settings{{PartitionBy: []string{"_rest"}}, {Types: map[string]string{"_rest": "long"}}} {
		_, err := New(&s, sinks.Env{Mapper: withRest(t)})
		fails(t, err, "mapping.rest")
	}
	_, err := New(&Settings{}, sinks.Env{Mapper: compiled(t, sinks.Mapping{Fields: "json", Rest: "_file"})})
	fails(t, err, "reserved")
}

func TestRestKeepsTheEarlierNameOfAColumn(t *testing.T) {
	table := tableOf(t, "new:long,_rest:string")
	table.Schemas = []*iceberg.Schema{tableOf(t, "old:long,_rest:string").Schema}
	l := newLake(t, Settings{AddColumns: true}, withRest(t), table)
	l.deliver(`{"old":1,"new":2}`, `{"new":3,"old":4}`, `{"old":5}`)
	l.wantRows(`[2 {"old":1}]`, `[3 {"old":4}]`, "[5 <null>]")
}

func TestRestUnderUnwrap(t *testing.T) {
	l := newLake(t, Settings{}, compiled(t, sinks.Mapping{Unwrap: "debezium", Rest: "_rest"}), tableOf(t, "n:long,_rest:string"))
	l.deliver(`{"op":"c","source":{},"after":{"n":1,"x":2}}`, `{"op":"c","source":{},"after":{"n":"x"}}`)
	l.wantRows(`[1 {"x":2}]`)
	l.wantRefusals(`"n"`)
}

func TestRestInAPreview(t *testing.T) {
	p := newLake(t, Settings{}, withRest(t, sinks.Column{Name: "n", Type: "int"}), nil).Preview()
	line, _, refused, err := p.Append(t.Context(), nil, &recordsOf([]string{`{"n":"x","m":1}`})[0])
	must(t, errors.Join(refused, err))
	same(t, strings.TrimSpace(string(line)), `n=null m=1 _topic="t" _kafka_partition=0 _offset=0 _rest="{\"n\":\"x\"}"`)
}

func TestRestKeepsDriftingRecords(t *testing.T) {
	for seed := range uint64(24) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r, s := rand.New(rand.NewPCG(seed, 0)), Settings{AddColumns: seed%2 == 0, Compression: "none"}
			if seed%3 == 0 {
				s.PartitionBy = []string{"bucket(2, _offset)"}
			}
			l := newLake(t, s, withRest(t), nil)
			for records := resttest.Drift(r, 300); len(records) > 0; {
				batch := records[:min(1+r.IntN(30), len(records))]
				records = records[len(batch):]
				err := l.try(batch...)
				// Each further spelling of a field may need a plan of its own.
				for plans := 1; plans < 3 && errors.Is(err, ErrOutgrown); plans++ {
					err = l.try(batch...)
				}
				must(t, err)
				l.wantRefusals()
				var files [][]byte
				for _, f := range l.files {
					files = append(files, l.content[f.FilePath()].Bytes())
				}
				resttest.Check(t, batch, files, false)
			}
		})
	}
}

func TestRestUnderASchemaAddsNoColumn(t *testing.T) {
	registry := new(registrytest.Registry)
	server := httptest.NewServer(registry)
	defer server.Close()
	id := registry.Add("orders", registrytest.Schema{Type: "JSON", Text: `{"type":"object","properties":{"id":{"type":"integer"}}}`})
	m, err := compiled(t, sinks.Mapping{
		Schema: &sinks.SchemaColumns{Subject: "orders", Version: 1}, Rest: "_rest",
		Registries: map[string]sinks.Registry{"main": {URLs: []string{server.URL}, Timeout: sinks.Duration(time.Minute)}},
	}).WithSchema(t.Context())
	must(t, err)
	l := newLake(t, Settings{AddColumns: true}, m, nil)
	framed := func(value string) string { return string(registrytest.Frame(id, []byte(value)...)) }
	l.deliver(framed(`{"id":1}`), framed(`{"id":2,"x":0.50000000000000000001}`), framed(`{"id":"x"}`))
	l.wantColumns("id:long _rest:string")
	l.wantRows("[1 <null>]", `[2 {"x":0.50000000000000000001}]`)
	l.wantRefusals(`"id"`)
}
