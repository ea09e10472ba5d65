package e2e_test

import (
	"encoding/json"
	"fmt"
	bignum "math/big"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/testserver"
	"forebay/sinks/registry/registrytest"
)

const purchaseFields = `{"field":"id","type":"int32"},{"field":"qty","type":"int64"},{"field":"price","type":"double"},
{"field":"note","type":"string","optional":true},{"field":"secret","type":"string"},{"field":"active","type":"boolean"},
{"field":"digits","type":"string"},{"field":"created","type":"int64"},{"field":"stamp","type":"string"},
{"field":"amount","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","version":1,"parameters":{"scale":"2","connect.decimal.precision":"9"}},
{"field":"paid","type":"int64","name":"org.apache.kafka.connect.data.Timestamp","version":1},
{"field":"address","type":"struct","optional":true,"fields":[{"field":"city","type":"string"},{"field":"geo","type":"struct","fields":[{"field":"zip","type":"int32"}]}]}`

const purchaseAvro = `{"type":"record","name":"Purchase","fields":[{"name":"id","type":"int"},{"name":"qty","type":"long"},{"name":"price","type":"double"},
{"name":"note","type":["null","string"],"default":null},{"name":"secret","type":"string"},{"name":"active","type":"boolean"},
{"name":"digits","type":"string"},{"name":"created","type":"long"},{"name":"stamp","type":"string"},
{"name":"amount","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},
{"name":"paid","type":{"type":"long","logicalType":"timestamp-millis"}},
{"name":"address","default":null,"type":["null",{"type":"record","name":"Address","fields":[{"name":"city","type":"string"},
{"name":"geo","type":{"type":"record","name":"Geo","fields":[{"name":"zip","type":"int"}]}}]}]}]}`

const (
	changeRow = `"type":"struct","optional":true,"fields":[{"field":"id","type":"int32"},{"field":"name","type":"string","optional":true},` +
		`{"field":"born","type":"int32","name":"io.debezium.time.Date","optional":true},{"field":"seen","type":"int64","name":"io.debezium.time.MicroTimestamp","optional":true}]`
	changeSchema = `{"type":"struct","name":"shop.people.Envelope","fields":[{"field":"before",` + changeRow + `},{"field":"after",` + changeRow + `},` +
		`{"field":"source","type":"struct","fields":[{"field":"table","type":"string"}]},{"field":"op","type":"string"},{"field":"ts_ms","type":"int64","optional":true}]}`
	idKey = `{"schema":{"type":"struct","name":"shop.people.Key","fields":[{"field":"id","type":"int32"}]},"payload":{"id":%d}}`
)

// connectTopics has the same purchases in several formats, and the change events of a table.
type connectTopics struct {
	b *broker
	// schemas, avro and plain have purchases. lake and lakeAvro do too, but their producer can pause on its own.
	schemas, avro, plain, lake, lakeAvro, changes string
	schemaID                                      int
	laterTopics
}

func newConnectTopics(t *testing.T, b *broker, registryURL string) *connectTopics {
	c := &connectTopics{b: b, schemaID: testserver.Register(t, registryURL, "purchases", registrytest.Schema{Text: purchaseAvro})}
	c.laterTopics = newLaterTopics(t, b, registryURL)
	for name, topic := range map[string]*string{"shop.Schemas": &c.schemas, "avro": &c.avro, "plain": &c.plain, "lake": &c.lake, "lake-avro": &c.lakeAvro, "changes": &c.changes} {
		*topic = b.topic(name, 2)
	}
	return c
}

// running lists the topics whose producers continue during the switch, and pausing those for Iceberg.
func (c *connectTopics) running() []string {
	return []string{c.schemas, c.avro, c.plain, c.changes, c.quiet, c.quietChanges, c.growing, c.growingAvro}
}

func (c *connectTopics) pausing() []string {
	return []string{c.lake, c.lakeAvro, c.quietLake, c.growingLake}
}

func purchase(n int) map[string]any {
	at := time.Date(2026, 3, 1, 22, 30, 15, 0, time.UTC).Add(time.Duration(n) * (37*time.Minute + 123*time.Millisecond))
	p := map[string]any{
		"id": n, "qty": n % 7, "price": float64(n) + 0.25, "note": nil, "secret": fmt.Sprint("s", n), "active": n%2 == 0, "digits": fmt.Sprint(n * 3),
		"created": at.UnixMilli(), "stamp": at.Format(time.DateTime), "amount": bignum.NewInt(int64(1000 + n)).Bytes(), "paid": at.UnixMilli(), "address": nil,
	}
	if n%3 != 0 {
		p["note"] = fmt.Sprint("Grüße ", n)
	}
	if n%5 != 4 {
		p["address"] = map[string]any{"city": fmt.Sprint("city", n%4), "geo": map[string]any{"zip": 10000 + n}}
	}
	return p
}

// send writes purchase n to some topics. Every fourth has the header "skip".
func (c *connectTopics) send(n int, topics ...string) {
	t, p := c.b.t, purchase(n)
	plain, err := json.Marshal(p)
	must(t, err)
	p["amount"], p["paid"] = bignum.NewRat(int64(1000+n), 100), time.UnixMilli(p["created"].(int64))
	var records []*kgo.Record
	for _, topic := range topics {
		r := &kgo.Record{Topic: topic, Key: fmt.Appendf(nil, "k%d", n%20), Value: plain}
		switch topic {
		case c.schemas:
			r.Key = fmt.Appendf(nil, `{"schema":{"type":"struct","fields":[{"field":"k","type":"string"}]},"payload":{"k":%q}}`, r.Key)
			r.Value = fmt.Appendf(nil, `{"schema":{"type":"struct","fields":[%s]},"payload":%s}`, purchaseFields, plain)
		case c.avro, c.lakeAvro:
			r.Value = registrytest.Avro(t, c.schemaID, p, purchaseAvro)
		case c.changes, c.quietChanges:
			records = append(records, change(topic, n)...)
			continue
		case c.quiet, c.quietLake, c.growing, c.growingAvro, c.growingLake:
			records = append(records, c.visit(t, topic, n))
			continue
		}
		if n%4 == 0 {
			r.Headers = []kgo.RecordHeader{{Key: "skip", Value: []byte("1")}}
		}
		if records = append(records, r); n%9 == 8 {
			records = append(records, &kgo.Record{Topic: topic, Key: r.Key})
		}
	}
	must(t, c.b.client.ProduceSync(t.Context(), records...).FirstErr())
}

// change returns an update, or a delete with its tombstone.
func change(topic string, n int) []*kgo.Record {
	id := n % 11
	row := fmt.Sprintf(`{"id":%d,"name":"n%d","born":%d,"seen":%d}`, id, n, 9000+n, 1772359200000123+int64(n)*1_000_001)
	event := func(before, after, op string) *kgo.Record {
		value := fmt.Appendf(nil, `{"schema":%s,"payload":{"before":%s,"after":%s,"source":{"table":"People"},"op":%q,"ts_ms":%d}}`, changeSchema, before, after, op, n)
		return &kgo.Record{Topic: topic, Key: fmt.Appendf(nil, idKey, id), Value: value}
	}
	if n%6 != 5 {
		return []*kgo.Record{event("null", row, "u")}
	}
	return []*kgo.Record{event(row, "null", "d"), {Topic: topic, Key: fmt.Appendf(nil, idKey, id)}}
}
