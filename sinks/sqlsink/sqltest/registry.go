package sqltest

import (
	"context"
	"maps"
	"math/big"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"forebay/internal/base/setting"
	"forebay/internal/readback"
	"forebay/internal/readback/readbacktest"
	"forebay/sinks"
	"forebay/sinks/mapping"
	rt "forebay/sinks/registry/registrytest"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
)

// avroTopic is a schema registry, with a mapping that reads each record by its own schema.
type avroTopic struct {
	t        *testing.T
	registry rt.Registry
	mapping  mapping.Config
}

func newAvroTopic(t *testing.T) *avroTopic {
	a := &avroTopic{t: t}
	server := httptest.NewServer(&a.registry)
	t.Cleanup(server.Close)
	registries := map[string]sinks.Registry{"main": {URLs: []string{server.URL}, Timeout: setting.Duration(time.Minute)}}
	a.mapping = mapping.Config{Fields: sinks.FieldsRegistry, Registries: registries}
	return a
}

type object = map[string]any

// register adds the next version of a record type, and returns its encoder.
func (a *avroTopic) register(name, fields string) func(object) string {
	schema := `{"type":"record","namespace":"shop","name":"` + name + `","fields":[` + fields + `]}`
	id := a.registry.Add(name, rt.Schema{Text: schema})
	return func(value object) string { return string(rt.Avro(a.t, id, value, schema)) }
}

// leavesMappingSchema changes the mapping of a table from mapping.schema to fields = "registry". The
// audit under the new mapping proves that both store the same values.
func (c FieldCases) leavesMappingSchema(t *testing.T) {
	const common = `{"name":"id","type":"long"},{"name":"userId","type":"int"},{"name":"ratio","type":"float"},
		{"name":"paid","type":"boolean"},{"name":"seal","type":"bytes"},{"name":"either","type":["long","string"]},
		{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}},
		{"name":"made","type":{"type":"long","logicalType":"timestamp-millis"}},
		{"name":"seen","type":{"type":"long","logicalType":"timestamp-micros"}},
		{"name":"wall","type":{"type":"long","logicalType":"local-timestamp-millis"}},
		{"name":"opens","type":{"type":"long","logicalType":"time-micros"}},
		{"name":"exact","type":{"type":"long","logicalType":"timestamp-nanos"}},
		{"name":"due","type":{"type":"int","logicalType":"date"}},{"name":"token","type":{"type":"string","logicalType":"uuid"}},
		{"name":"tags","type":{"type":"array","items":"string"}},
		{"name":"home","type":{"type":"record","name":"Home","fields":[{"name":"city","type":"string"},{"name":"zip","type":"int"}]}},`
	a := newAvroTopic(t)
	old := a.register("Order", common+`{"name":"remark","type":"string"}`)
	next := a.register("Order", common+`{"name":"note","aliases":["remark"],"type":"string"},{"name":"added","type":"int"}`)
	order := func(id int, more object) object {
		value := object{
			"id": id, "userId": 7, "ratio": 0.1, "paid": true, "seal": []byte{0xff}, "either": "1", "price": big.NewRat(21, 2),
			"made": 1500, "seen": 1500, "due": 1, "token": "123e4567-e89b-12d3-a456-426614174000", "tags": []any{"a"},
			"home": object{"city": "Oslo", "zip": 1}, "wall": 1500, "opens": 1500, "exact": 1500000,
		}
		maps.Copy(value, more)
		return value
	}
	a.mapping.Columns = []mapping.Column{{Name: "p", Value: "partition"}, {Name: "o", Value: "offset"}}
	pinned := a.mapping
	pinned.Fields, pinned.Schema = "", &sinks.SchemaColumns{Subject: "Order", Version: 1}
	program, err := mapping.Compile(pinned)
	Must(t, err)
	program, err = program.WithSchema(t.Context())
	Must(t, err)

	recs := Lines(
		old(order(1, object{"remark": "a"})), old(order(2, object{"remark": "b"})),
		old(order(2, object{"remark": "c"})), next(order(3, object{"note": "d", "added": 1})),
	)
	upsert := copyOf("moved_copy")
	upsert.Key, upsert.Absent = []string{"id", "made", "price", "due", "wall", "opens", "exact"}, sqlsink.Reset
	insert := insertInto("moved_log")
	insert.AddColumns = true
	for want, target := range map[string]sqlsink.Target{"a|NULL b|NULL c|NULL d|1": insert, "a|NULL c|NULL d|1": upsert} {
		before := target
		before.Absent = ""
		sink, err := c.New(before, sinks.Env{Mapper: program})
		Must(t, err)
		Deliver(t, Open(t, sink, 1, 1), 1, 1, recs[:2])
		Must(t, sink.Close())

		sink = Open(t, c.sink(t, target, a.mapping), 2, 2)
		Deliver(t, sink, 2, 2, recs[2:])
		c.DB.Expect(t, "SELECT remark, added FROM "+target.Table+" ORDER BY o", want)
		if notices := sink.(sinks.Notifier).Notices(); len(notices) > 0 {
			t.Errorf("%s has the notices %q", target.Table, notices)
		}
	}
	auditFinds(t, c.sink(t, insert, a.mapping), recs)
}

// deletesByAPlainKey has tombstones whose key is a single value. It must name the row that the same
// value has written as a field, also where the database stores that value as text.
func (c FieldCases) deletesByAPlainKey(t *testing.T) {
	for name, key := range map[string]struct {
		schema string
		// deleted has its key in Avro, and other has the key text.
		deleted, other any
		text           string
	}{
		"millis":  {`{"type":"long","logicalType":"timestamp-millis"}`, 1000, 2000, "1970-01-01T00:00:02.000Z"},
		"micros":  {`{"type":"long","logicalType":"timestamp-micros"}`, 1000, 2000, `{"id":"1970-01-01T00:00:00.002000Z"}`},
		"local":   {`{"type":"long","logicalType":"local-timestamp-millis"}`, 1000, 2000, "1970-01-01T00:00:02.000"},
		"date":    {`{"type":"int","logicalType":"date"}`, 1, 2, "1970-01-03"},
		"decimal": {avroCents, big.NewRat(3, 2), big.NewRat(2, 1), "2.00"},
	} {
		a := newAvroTopic(t)
		reading := a.register("Reading", `{"name":"id","type":`+key.schema+`},{"name":"n","type":"int"}`)
		recs := Lines(reading(object{"id": key.deleted, "n": 1}), reading(object{"id": key.other, "n": 2}), "", "")
		recs[0].Key = rt.Avro(t, a.registry.Add("key", rt.Schema{Text: key.schema}), key.deleted, key.schema)
		recs[1].Key = []byte(key.text)
		recs[2].Key, recs[2].Value, recs[3].Key, recs[3].Value = recs[0].Key, nil, recs[1].Key, nil
		sink := Open(t, c.sink(t, deletingByID("by_"+name), a.mapping), 1, 1)
		Deliver(t, sink, 1, 1, recs[:3])
		c.DB.Expect(t, "SELECT n FROM by_"+name, "2")
		Deliver(t, sink, 1, 2, recs[3:])
		c.DB.Expect(t, "SELECT count(*) FROM by_"+name, "0")
		if notices := sink.(sinks.Notifier).Notices(); len(notices) > 0 {
			t.Errorf("%s has the notices %q", name, notices)
		}
	}
}

const avroCents = `{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}`

func deletingByID(table string) sqlsink.Target {
	target := copyOf(table)
	target.Key, target.DeleteOnNil = []string{"id"}, true
	return target
}

// warnsOfAKeysText has a key of text that equals its decimal only as a number.
func (c FieldCases) warnsOfAKeysText(t *testing.T) {
	a := newAvroTopic(t)
	recs := Lines(a.register("Price", `{"name":"id","type":`+avroCents+`}`)(object{"id": big.NewRat(2, 1)}))
	recs[0].Key = []byte("2")
	sink := Open(t, c.sink(t, deletingByID("key_text"), a.mapping), 1, 1)
	Deliver(t, sink, 1, 1, recs)
	notices := sink.(sinks.Notifier).Notices()
	if warns := strings.Contains(strings.Join(notices, "\n"), "tombstones delete nothing"); warns != c.isFile() {
		t.Errorf("got the notices %q, although only SQLite stores a decimal as text", notices)
	}
}

// tablePerType has a table for each type of record. The audit and the trial each begin with an empty
// cache, so they must fetch a schema to name its table.
func (c FieldCases) tablePerType(t *testing.T) {
	a := newAvroTopic(t)
	sale := a.register("Sale", `{"name":"id","type":"long"},{"name":"cents","type":"int"}`)
	refund := a.register("Refund", `{"name":"id","type":"long"},{"name":"reason","type":"string"}`)
	recs := Lines(sale(object{"id": 1, "cents": 5}), refund(object{"id": 1, "reason": "late"}), sale(object{"id": 2, "cents": 6}))
	upsert := copyOf("last_{lower(recordType)}")
	upsert.Key = []string{"id"}
	for prefix, target := range map[string]sqlsink.Target{"": insertInto("{lower(recordType)}"), "last_": upsert} {
		Deliver(t, Open(t, c.sink(t, target, a.mapping), 1, 1), 1, 1, recs)
		c.DB.Expect(t, "SELECT id, cents FROM "+prefix+"sale ORDER BY id", "1|5 2|6")
		c.DB.Expect(t, "SELECT id, reason FROM "+prefix+"refund", "1|late")
	}
	readbacktest.Finds(t, c.sink(t, upsert, a.mapping).(readback.Source), "equal", sinktest.NewBatch(1, 1, recs))
	auditFinds(t, c.sink(t, insertInto("{lower(recordType)}"), a.mapping), recs)
	c.DB.Exec(t, "UPDATE refund SET reason = 'other'")
	auditFinds(t, c.sink(t, insertInto("{lower(recordType)}"), a.mapping), recs, 1)

	trial, err := c.sink(t, upsert, a.mapping).(tried).Trial(t.Context())
	Must(t, err)
	defer trial.Close()
	written := map[readback.Key]bool{}
	for i, table := range []string{"last_sale", "last_refund", "last_sale"} {
		var o readback.Outcome
		Must(t, trial.Try(t.Context(), &recs[i], &o))
		if o.Table != table || o.Refused != nil || len(o.Writes) != 1 {
			t.Fatalf("the trial of offset %d gives %+v, want a write into %s", i, o, table)
		}
		written[o.Writes[0].Key] = true
	}
	Must(t, trial.ScanStored(t.Context(), func(row *readback.KeyedRow, _ []readback.UniqueValue) error {
		if !written[row.Key] {
			t.Errorf("no record of the trial writes the row %s", row.Name())
		}
		delete(written, row.Key)
		return nil
	}))
	if len(written) > 0 {
		t.Errorf("the tables lack %d keys of the trial", len(written))
	}
}

type tried interface {
	Trial(context.Context) (readback.Trial, error)
}
