package mapping_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/internal/base/setting"
	"forebay/internal/typed"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/registry"
	rt "forebay/sinks/registry/registrytest"
)

// recorded serves what Confluent's serializers registered in testdata/confluent/record.sh. Each
// name has two records: one with prefixes, and one with headers.
func recorded(t *testing.T) (*shop, map[string][]*sinks.Record) {
	t.Helper()
	lines, err := os.ReadFile("testdata/confluent/recorded.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	answers, records := map[string]string{}, map[string][]*sinks.Record{}
	for line := range bytes.Lines(lines) {
		var e struct {
			Name, Subject, GUID string
			ID, Version         int
			Record              *sinks.Record
		}
		if err := json.Unmarshal(line, &e); err != nil {
			t.Fatal(err)
		}
		if e.Record != nil {
			records[e.Name] = append(records[e.Name], e.Record)
			continue
		}
		context, version := registry.ContextOf(e.Subject), fmt.Sprintf("/subjects/%s/versions/%d", e.Subject, e.Version)
		paths := []string{fmt.Sprint(context, "/schemas/ids/", e.ID), "/schemas/guids/" + e.GUID, version}
		if strings.HasSuffix(e.Subject, "-value") {
			// Confluent also looks for it in other contexts.
			paths = append(paths, strings.Replace(version, ":"+context+":", "", 1))
		}
		for _, path := range paths {
			answers[path] = cmp.Or(answers[path], string(line))
		}
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if answer, ok := answers[strings.Trim(r.FormValue("subject"), ":")+r.URL.Path]; ok {
			fmt.Fprint(w, answer)
		} else {
			http.Error(w, `{"error_code":40403}`, http.StatusNotFound)
		}
	}))
	t.Cleanup(server.Close)
	return &shop{tb: t, settings: sinks.Registry{URLs: []string{server.URL}, Timeout: setting.Duration(time.Minute)}}, records
}

// typedRow gives a record's cells as columns of the mapping's kinds hold them, and then its unused
// fields. Without columns it gives the value.
func typedRow(t *testing.T, p *mapping.Program, rec *sinks.Record) string {
	t.Helper()
	var rows sinks.Rows
	switch refused, err := sinks.ApplyAll(t.Context(), p, rec, &rows); {
	case err != nil:
		return "held: " + err.Error()
	case refused != nil:
		return "refused: " + refused.Error()
	}
	var words []string
	for i, v := range rows.List[0].Cells {
		if !v.IsNil() {
			if err := typed.Convert(new(sinks.TypeOf(p.Kinds()[i])), new(p.Rules(i)), &v); err != nil {
				return "the sink refuses: " + err.Error()
			}
		}
		words = append(words, p.Columns()[i]+"="+string(v.AppendText(nil)))
	}
	for _, f := range rows.List[0].Fields {
		words = append(words, "unused:"+string(f.Name))
	}
	return cmp.Or(strings.Join(words, " "), string(rows.List[0].Value))
}

func columnsOf(subject string, version int, columns ...mapping.Column) mapping.Config {
	return mapping.Config{Schema: &sinks.SchemaColumns{Subject: subject, Version: version}, Columns: columns}
}

func TestRecordsOfConfluentsSerializers(t *testing.T) {
	s, records := recorded(t)
	list := func(items string) mapping.Config { return mapping.Config{Value: "toJSON([" + items + "])"} }
	inShop := func(c mapping.Config) mapping.Config {
		c.Registries = map[string]sinks.Registry{"main": {URLs: s.settings.URLs, Timeout: s.settings.Timeout, Context: ".shop"}}
		return c
	}
	sale, closed := columnsOf(":.shop:sales-value", 1), columnsOf("events-value", 1)
	sale.Schema.Message, closed.Schema.Message = "Till.Sale", "Closed"
	zoned := columnsOf("orders-value", 1, mapping.Column{Name: "Seen", Unit: "s"}, mapping.Column{Name: "gift", Value: "avro(value).gift.sku"})
	zoned.TimeZone, zoned.Schema.Exclude = "Europe/Berlin", []string{"note", "ratio", "price", "items", "paid"}
	const order = "note= ratio=-Infinity seen=1709208000 price=12345678901234567890.10 local=2024-02-29T12:00:00.000 "
	for _, c := range []struct {
		record string
		config mapping.Config
		want   string
	}{
		{"line", columnsOf("lines-value", 1), "quantity=2 price=500"},
		{"shop's line", columnsOf(":.shop:lines-value", 1), "price=500 quantity=2"},
		{"shop's line", inShop(columnsOf("lines-value", 1)), "price=500 quantity=2"},
		{"shop's line", inShop(list("avro(value).price")), "[500]"},
		{
			"order 1", columnsOf("orders-value", 2, mapping.Column{Name: "written", Value: "avro(value).items"}),
			order + `items=[{"count":1,"sku":"tea"}] paid={"ref":"v"} gift={"count":1,"sku":"pen"} written=[{"sku":"tea"}]`,
		},
		{"order 2", columnsOf("orders-value", 1), order + `items=[{"count":3,"sku":"tea"}] paid=7 unused:gift`},
		{"order 2", zoned, "Seen=2024-02-29T12:00:00Z local=2024-02-29T11:00:00Z gift=cup"},
		{"order 1", list("typeName(avro(value).paid), map(avro(value).items, typeName(#))"), `["shop.Voucher",["shop.Item"]]`},
		{"order 2", list(`typeName(avro(value), "paid"), typeName(avro(value), "note")`), `["long",null]`},
		{"user", list("avro(key), value | avro()"), `["ann",{"id":"ann"}]`},
		{"nullable", columnsOf("rows-value", 1), "id=7"},
		{"closed", closed, "id=7"},
		{"closed", list("typeName(avro(value ?? key))"), `["shop.Closed"]`},
		{"sale", sale, `serial=18446744073709551615 price=19.99 at=2024-02-29T12:00:00Z day=THURSDAY place={"city":"Oslo"} ` +
			`weights=[1.5,"NaN"] note= counts={"tea":2} card= cash=false`},
		{"sale", inShop(list(`typeName(decode(value)), typeName(decode(value), "paid")`)), `["shop.Till.Sale","cash"]`},
		{"empty", inShop(list("protobuf(value)")), `[{"labels":{}}]`},
		{
			"review", columnsOf("reviews-value", 1, mapping.Column{Name: "id", Type: "uint64"}, mapping.Column{Name: "score", Type: "decimal"}),
			"status=NEW kind=review shop=north score=9007199254740993 id=18446744073709551615 unused:lang",
		},
	} {
		p := s.program(c.config)
		for i, ids := range []string{"prefixes", "headers"} {
			if got := typedRow(t, p, records[c.record][i]); got != c.want {
				t.Errorf("%s with %s: got\n%s, want\n%s", c.record, ids, got, c.want)
			}
		}
	}
	if got := s.outcome(s.program(zoned), records["order 2"][0].Value); !strings.Contains(got, "2024-02-29T11:00:00.000000Z") {
		t.Errorf("a sink without types gets the local time as %s", got)
	}
	if got := s.program(sale).Kinds()[1]; got != "decimal(5,2)" {
		t.Errorf("the options of a descriptor give %s", got)
	}
}

func TestColumnsThatASchemaCannotGive(t *testing.T) {
	s, _ := recorded(t)
	for want, c := range map[string]mapping.Config{
		`set subject = ":.shop:sales-value"`:                    columnsOf("sales-value", 1),
		"one of the schema's records: shop.Opened, shop.Closed": columnsOf("events-value", 1),
		`column "prize" has no value`:                           columnsOf("lines-value", 1, mapping.Column{Name: "prize", Type: "int"}),
	} {
		c.Registries = map[string]sinks.Registry{"main": s.settings}
		p, err := mapping.Compile(c)
		if err == nil {
			_, err = p.WithSchema(t.Context())
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestSchemaIDsInHeaders(t *testing.T) {
	s, records := recorded(t)
	const guid = "41424344-4546-4748-494a-4b4c4d4e4f50"
	line, unknown := records["line"][1], []byte("\x01ABCDEFGHIJKLMNOP")
	// with adds a second header, which counts because it is the last.
	with := func(header []byte) *sinks.Record {
		return &sinks.Record{Value: line.Value, Headers: append(slices.Clone(line.Headers), sinks.Header{Key: []byte(registry.ValueHeader), Value: header})}
	}
	price := mapping.Config{Value: "string(avro(value).price)"}
	for want, c := range map[string]struct {
		config mapping.Config
		rec    *sinks.Record
	}{
		"500":                                     {price, with(rt.Frame(1))},
		"__value_schema_id contains neither":      {price, with(unknown[:16])},
		"1 unexpected trailing bytes":             {price, with(rt.Frame(1, 0))},
		`add "` + guid + `" to`:                   {price, with(unknown)},
		guid + " is listed in mapping.refuseIDs":  {mapping.Config{Value: price.Value, RefuseIDs: []string{guid}}, with(unknown)},
		"id=" + guid:                              {mapping.Config{Value: `"id=" + schemaID(value)`}, with(unknown)},
		"pass the variable key or value directly": {mapping.Config{Value: "let k = key; avro(k)"}, records["user"][1]},
		"or typeName(decode(value))":              {mapping.Config{Value: "typeName(value)"}, line},
		"when = 'decode(value) != nil'":           {columnsOf("rows-value", 1), &sinks.Record{Value: []byte{0}, Headers: records["nullable"][1].Headers}},
	} {
		if got := typedRow(t, s.program(c.config), c.rec); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// A table's columns need not have the schema's types.
func TestCellsOfAJSONSchemaInOtherColumns(t *testing.T) {
	s := newShop(t)
	for i, c := range []struct{ property, value, column, want string }{
		{`{"type":"number"}`, "12345678901234567.89", "decimal", "12345678901234567.89"},
		{`{"type":"number"}`, "1.50", "string", "1.5"},
		{`{"type":"integer"}`, "1.0", "string", "1"},
		{`{"type":"integer"}`, "18446744073709551615", "uint64", "18446744073709551615"},
		{`{"type":"array"}`, "[0.1234567890123456789]", "string", "[0.1234567890123456789]"},
		{`{"type":"string","format":"date-time"}`, `"2024-02-29 13:00+01"`, "string", "2024-02-29T12:00:00.000000Z"},
		{`{"type":"string"}`, `"[1]"`, "json", "[1]"},
		// Version 0.3 made columns for JSON of these.
		{`{"enum":["1"]}`, `"1"`, "json", `"1"`},
		{`{"allOf":[{"type":"string"}]}`, `"a"`, "json", `"a"`},
	} {
		id := s.Add("j", rt.Schema{Type: "JSON", Text: `{"properties":{"x":` + c.property + `}}`})
		p, rows := s.program(columnsOf("j", i+1)), new(sinks.Rows)
		if err := cmp.Or(sinks.ApplyAll(t.Context(), p, &sinks.Record{Value: rt.Frame(id, []byte(`{"x":`+c.value+`}`)...)}, rows)); err != nil {
			t.Fatal(err)
		}
		v := &rows.List[0].Cells[0]
		if err := typed.Convert(new(sinks.TypeOf(c.column)), new(p.Rules(0)), v); err != nil || string(v.AppendText(nil)) != c.want {
			t.Errorf("%v: got %s, %v", c, v.AppendText(nil), err)
		}
	}
}
