package format_test

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/format"
	rt "forebay/sinks/registry/registrytest"
)

// servedRegistry returns a registry, and a mapping that decodes its records.
func servedRegistry(t *testing.T) (*rt.Registry, sinks.Mapping) {
	registry := new(rt.Registry)
	server := httptest.NewServer(registry)
	t.Cleanup(server.Close)
	settings := sinks.Registry{URLs: []string{server.URL}, Timeout: setting.Duration(time.Minute)}
	return registry, sinks.Mapping{Fields: sinks.FieldsRegistry, Registries: map[string]sinks.Registry{"main": settings}}
}

func TestUndeclaredMembersOfAJSONSchema(t *testing.T) {
	const object = `{"type":"object","properties":{"a":{"type":"integer"}}}`
	registry, m := servedRegistry(t)
	id := registry.Add("s", rt.Schema{Type: "JSON", Text: `{"properties":{"o":` + object + `,"l":{"type":"array","items":` + object +
		`},"m":{"type":"object","additionalProperties":{"properties":{"in":` + object + `}}}}}`})
	framed := func(document string) string { return string(rt.Frame(id, []byte(document)...)) }
	nested, withRest, listed := format.Layout{Nested: true, AddColumns: true}, m, m
	withRest.Rest, listed.Columns = "_rest", []sinks.Column{{Name: "o"}}
	for _, c := range []struct {
		mapping        sinks.Mapping
		document, want string
	}{
		{m, `{"o":{"z":"1","a":1,"b":{"c":1.50},"none":null}}`, `o={a=1 b="{\"c\":1.50}" z="\"1\""}`},
		{m, `{"l":[{"a":1},{"b":2},{"b":3,"c":4}]}`, `l=[{a=1 b=null c=null},{a=null b="2" c=null},{a=null b="3" c="4"}]`},
		{m, `{"m":{"k":{"in":{"a":1,"b":true},"c":[]}}}`, `m={"k":{in={a=1 b="true"} c="[]"}}`},
		{m, `{"o":{"A":1}}`, `o={a=1}`},
		{m, `{"o":{"a":1,"A":2}}`, `o="{\"a\":1,\"A\":2}"`},
		{m, `{"o":{"":2}}`, `o="{\"\":2}"`},
		{listed, `{"o":{"a":1,"b":2}}`, `o={a=1 b="2"}`},
		{withRest, `{"o":{"a":1,"b":2}}`, `o={a=1} _rest="{\"o\":{\"a\":1,\"b\":2}}"`},
	} {
		if got := shown(t, compile(t, c.mapping), nested, []byte(framed(c.document))); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.document, got, c.want)
		}
	}

	recs := recordsOf(framed(`{"o":{"a":1}}`), framed(`{"o":{"a":2,"c":"x"}}`), framed(`{"o":{"b":3}}`))
	written := writeDraft(t, following(t, m, nested), recs, 1<<30)
	const want = `o.a INT64, o.b JSON, o.c JSON [1 <null> <null>] [2 <null> "x"] [<null> 3 <null>]`
	if got := contents(t, written.files); got != want || len(written.refused) > 0 {
		t.Errorf("the refusals are %v, and the file has\n%s\nwant\n%s", written.refused, got, want)
	}
	auditAgrees(t, following(t, m, nested).ReadBack(memoryFolder(written.files)), recs)
}

func TestNestedFilesKeepTheBranchOfAUnion(t *testing.T) {
	const union = `[{"type":"record","name":"In","fields":[]},{"type":"record","name":"Out","fields":[]}]`
	registry, m := servedRegistry(t)
	m.Unions = "tagged"
	for schema, want := range map[string]string{
		union: `_avro_type="Out"`,
		`{"type":"record","name":"R","fields":[{"name":"x","type":{"type":"record","name":"X","fields":[{"name":"u","type":` + union + `}]}}]}`: `x={u="{\"_avro_type\":\"Out\"}"}`,
	} {
		if got := shown(t, compile(t, m), format.Layout{Nested: true}, rt.Frame(registry.Add("s", rt.Schema{Text: schema}), 2)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestFilesHaveKafkaConnectsTypes(t *testing.T) {
	const schema = `{"type":"record","name":"R","fields":[{"name":"u","type":["null","long","string"]},
		{"name":"at","type":{"type":"long","logicalType":"timestamp-micros"}},
		{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":64,"scale":2}}]}`
	registry, m := servedRegistry(t)
	m.LogicalTypes, m.Unions = "connect", "connect"
	nested := format.Layout{Nested: true}
	recs := recordsOf(string(rt.Frame(registry.Add("s", rt.Schema{Text: schema}), 2, 14, 2, 2, 100)))
	written := writeDraft(t, following(t, m, nested), recs, 1<<30)
	const want = `u.long INT64, u.string STRING, at INT64, price DECIMAL(38,2)`
	if got := contents(t, written.files); !strings.HasPrefix(got, want) || len(written.refused) > 0 {
		t.Errorf("the refusals are %v, and the file has\n%s\nwant\n%s", written.refused, got, want)
	}
	auditAgrees(t, following(t, m, nested).ReadBack(memoryFolder(written.files)), recs)
}
