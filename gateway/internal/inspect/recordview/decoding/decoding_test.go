package decoding

import (
	"context"
	"encoding/binary"
	"errors"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"forebay/gateway/internal/config"
	"forebay/internal/record"
	"forebay/sinks"
	rt "forebay/sinks/registry/registrytest"
)

const (
	keySchema   = `{"type":"record","name":"Key","fields":[{"name":"tenant","type":"string"},{"name":"id","type":"long"}]}`
	orderSchema = `{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"card","type":"string"},{"name":"weight","type":"double"}]}`
	connectKey  = `{"schema":{"type":"struct","fields":[{"type":"int64","field":"id"}],"version":4712},"payload":{"id":4711}}`
	change      = `{"before":null,"after":{"id":4711},"source":{"table":"orders"},"op":"c"}`
)

// shop has a registry with the schemas of an order and its key.
type shop struct {
	rt.Shop
	registry   *rt.Registry
	registries map[string]sinks.Registry
	key, order []byte
}

func newShop(t *testing.T) *shop {
	t.Helper()
	s := &shop{registry: new(rt.Registry)}
	server := httptest.NewServer(s.registry)
	t.Cleanup(server.Close)
	s.registries = map[string]sinks.Registry{"main": {URLs: []string{server.URL}, Timeout: config.Duration(time.Minute)}}
	s.key = rt.Avro(t, s.registry.Add("key", rt.Schema{Text: keySchema}), map[string]any{"tenant": "eu", "id": 4711}, keySchema)
	order := map[string]any{"id": 4711, "card": "4111", "weight": math.Inf(1)}
	s.order = rt.Avro(t, s.registry.Add("order", rt.Schema{Text: orderSchema}), order, orderSchema)
	s.Shop = rt.NewShop(t, s.registry.Add)
	return s
}

const orderJSON = `{"id":4711,"card":"4111","weight":"Infinity"}`

// decoded returns the JSON of a record's value, or else the error.
func decoded(t *testing.T, c *Catalog, rec record.Record) string {
	t.Helper()
	doc, err := c.NewDecoder().Decode(t.Context(), &rec, Value)
	if err != nil {
		return "error: " + err.Error()
	}
	return doc.Format + " " + string(doc.JSON)
}

func TestValuesAreDecodedOrExplained(t *testing.T) {
	s := newShop(t)
	catalog := NewCatalog(nil, s.registries)
	inHeader := []record.Header{{Key: []byte(Value), Value: s.order[:5]}}
	for name, c := range map[string]struct {
		rec  record.Record
		want string
	}{
		"Avro":              {record.Record{Value: s.order}, "Avro " + orderJSON},
		"logical types":     {record.Record{Value: s.OrderV1}, `Avro {"id":1,"price":-0.05,"at":"2024-02-29T12:00:00.000001Z","remark":"old","address":{"city":"Köln"}}`},
		"a single value":    {record.Record{Value: s.Key}, `Avro "customer-7"`},
		"Protobuf":          {record.Record{Value: s.Visit}, "Protobuf " + rt.VisitJSON},
		"JSON Schema":       {record.Record{Value: s.Review}, "JSON Schema " + rt.ReviewJSON},
		"an ID in a header": {record.Record{Value: s.order[5:], Headers: inHeader}, "Avro " + orderJSON},
		"Connect's JSON":    {record.Record{Value: []byte(connectKey)}, `Kafka Connect JSON {"id":4711}`},
		"plain JSON":        {record.Record{Value: []byte(`{"schema":"v1","payload":{}}`)}, " "},
		"a binary number":   {record.Record{Value: binary.BigEndian.AppendUint64(nil, 4711)}, " "},
		"a tombstone":       {record.Record{}, " "},
	} {
		if got := decoded(t, catalog, c.rec); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
	for want, value := range map[string][]byte{
		"schema ID 2":       s.order[:7],
		"does not have":     rt.Frame(99),
		"larger than 1 MiB": rt.Frame(2, make([]byte, MaxBytes)...),
	} {
		if got := decoded(t, catalog, record.Record{Value: value}); !strings.HasPrefix(got, "error: ") || !strings.Contains(got, want) {
			t.Errorf("got %s, want an error with %q", got, want)
		}
	}
	if got := decoded(t, NewCatalog(nil, nil), record.Record{Value: s.order}); !strings.Contains(got, "no schema registry is configured") {
		t.Errorf("without a registry: %s", got)
	}
}

func TestATopicIsDecodedLikeItsSinkButWithoutTransforms(t *testing.T) {
	s := newShop(t)
	other := new(rt.Registry)
	other.Add("other", rt.Schema{Text: `"bytes"`})
	other.Add("other", rt.Schema{Text: `"bytes"`})
	server := httptest.NewServer(other)
	defer server.Close()
	s.registries["eu"] = sinks.Registry{URLs: []string{server.URL}, Timeout: config.Duration(time.Minute)}
	catalog := NewCatalog(map[string]*config.Sink{
		"a": {Topics: []string{"orders"}, Mapping: &sinks.Mapping{Fields: "registry", Registry: "main", Registries: s.registries, Exclude: []string{"card"}}},
		"b": {Topics: []string{"bare"}, Mapping: &sinks.Mapping{Fields: "avro", SchemaFile: "o.avsc", SchemaTexts: []sinks.SchemaText{{Text: orderSchema}}}},
	}, s.registries)
	condition, err := catalog.NewCondition(`row.card == "4111"`)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		topic string
		value []byte
		want  string
	}{
		{"orders", s.order, "Avro " + orderJSON},
		{"bare", s.order[5:], "Avro " + orderJSON},
		{"eu:refunds", rt.Frame(2, 0xff), `Avro "/w=="`},
		{"refunds", s.order, "error: several schema registries"},
	} {
		rec := record.Record{Topic: c.topic, Value: c.value}
		if got := decoded(t, catalog, rec); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.topic, got, c.want)
		}
		if matches, err := condition.Matches(t.Context(), &rec); matches != strings.Contains(c.want, "4111") || matches != (err == nil) {
			t.Errorf("%s: the condition is %t, with the error %v", c.topic, matches, err)
		}
	}
}

func TestKeysMatchInEveryFormat(t *testing.T) {
	s := newShop(t)
	decoder := NewCatalog(nil, s.registries).NewDecoder()
	for _, c := range []struct {
		key        string
		yes, no    []string
		isUnusable bool
	}{
		{key: "4711", yes: []string{"4711"}, no: []string{"471", "47110"}},
		{key: "order-4711", yes: []string{"order-4711"}, no: []string{"4711"}},
		{key: `"4711"`, yes: []string{"4711", `"4711"`}},
		{key: `{"id": 4711, "in": {"city": "K\u00f6ln"}}`, yes: []string{"4711", "Köln", `{"id":"4711"}`}, no: []string{"id", "471", `{"no":4711}`}},
		{key: `{"id":9007199254740993}`, yes: []string{"9007199254740993"}, no: []string{"9007199254740992"}},
		{key: connectKey, yes: []string{"4711", `{"id":4711}`}, no: []string{"4712", "int64"}},
		{key: "Struct{tenant=eu,id=4711}", yes: []string{"4711", `{"id":4711,"tenant":"eu"}`}, no: []string{"id", `{"id":4711,"tenant":"us"}`}},
		{key: string(s.key), yes: []string{"4711", "eu", `{"id":4711,"tenant":"eu"}`}, no: []string{"471", `{"id":4711,"tenant":"us"}`}},
		{key: string(s.Key), yes: []string{"customer-7"}, no: []string{"7"}},
		{key: string(s.Visit), yes: []string{"home"}, no: []string{"page"}},
		{key: "\x00\x00\x00\x00\x00\x00\x12\x67", yes: []string{"4711"}, no: []string{"4712"}},
		{key: "\x00\x00\x12\x67", yes: []string{"4711"}, no: []string{"4712", "4294972007"}},
		{key: string(s.key[5:]), no: []string{"4711"}, isUnusable: true},
		{key: string(s.key[:7]), no: []string{"4711"}, isUnusable: true},
	} {
		for want, texts := range map[bool][]string{true: c.yes, false: c.no} {
			for _, text := range texts {
				got, err := decoder.NewKeyFilter(text).Matches(t.Context(), &record.Record{Topic: "orders", Key: []byte(c.key)})
				if got != want || (err != nil) != c.isUnusable {
					t.Errorf("key %q and %s: got %t, %v", c.key, text, got, err)
				}
			}
		}
	}
}

func TestRowHasTheFieldsOfEveryFormat(t *testing.T) {
	s := newShop(t)
	copies := &config.Sink{Topics: []string{"changes"}, Mapping: &sinks.Mapping{Unwrap: "debezium", Registries: s.registries}}
	catalog := NewCatalog(map[string]*config.Sink{"copies": copies}, s.registries)
	for _, c := range []struct {
		topic, value, expression string
		want, fails              bool
	}{
		{value: `{"id":4711}`, expression: "row.id == 4711", want: true},
		{value: `{"id":4712}`, expression: "row.id == 4711"},
		{value: string(s.order), expression: "row.id == 4711 && recordType == 'Order'", want: true},
		{value: string(s.order), expression: "avro(value).id == 4711", want: true},
		{value: string(s.Visit), expression: "row.page == 'home'", want: true},
		{value: connectKey, expression: "row.id == 4711", want: true},
		{value: change, expression: "row.id == 4711", want: true},
		{topic: "changes", value: change, expression: "row.id == 4711 && op == 'c' && source.table == 'orders'", want: true},
		{value: "plain text", expression: "value contains 'text'", want: true},
		{value: "plain text", expression: "row.id == 4711", fails: true},
		{value: `{"id":4711}`, expression: "row.total > 5", fails: true},
		{value: `{"id":4711}`, expression: "len(repeat(value, 10000000)) > 0", fails: true},
	} {
		condition, err := catalog.NewCondition(c.expression)
		if err != nil {
			t.Fatalf("%s: %v", c.expression, err)
		}
		if got, err := condition.Matches(t.Context(), &record.Record{Topic: c.topic, Value: []byte(c.value)}); got != c.want || (err != nil) != c.fails {
			t.Errorf("%s for %q: got %t, %v", c.expression, c.value, got, err)
		}
	}
}

func TestAFailingRegistryIsNotAskedForEachRecord(t *testing.T) {
	s := newShop(t)
	s.registry.Status.Store(http.StatusServiceUnavailable)
	catalog := NewCatalog(nil, s.registries)
	for range 100 {
		if got := decoded(t, catalog, record.Record{Value: s.order}); !strings.Contains(got, "503") {
			t.Fatalf("got %s", got)
		}
	}
	if n := s.registry.Requests.Load(); n > 10 {
		t.Errorf("100 records caused %d requests", n)
	}
}

func TestFailedLookupsAreRememberedForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l lookups
		calls := 0
		fetch := func(schema string, lookUp func(context.Context) error) error {
			return l.fetch(t.Context(), schema, func(ctx context.Context) error {
				calls++
				return lookUp(ctx)
			})
		}
		hang := func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }
		fail := func(context.Context) error { return errors.New("unknown") }
		succeed := func(context.Context) error { return nil }

		if fetch("1", hang) == nil || fetch("2", succeed) == nil || calls != 1 {
			t.Errorf("a registry that hangs was asked %d times", calls)
		}
		time.Sleep(failureLife + time.Second)
		if fetch("1", fail) == nil || fetch("2", succeed) != nil {
			t.Error("an unknown schema has prevented the lookup of another")
		}
		calls = 0
		for _, schema := range "abcdefghijklmnop" {
			_ = fetch(string(schema), fail)
		}
		if calls != maxFailures-1 {
			t.Errorf("16 unknown schemas caused %d lookups", calls)
		}
	})
}
