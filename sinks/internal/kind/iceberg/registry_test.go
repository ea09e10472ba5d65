package iceberg

import (
	"context"
	"fmt"
	"math/big"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/apache/iceberg-go"

	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/catalog"
	"forebay/sinks/internal/kind/iceberg/datafile"
	"forebay/sinks/mapping"
	rt "forebay/sinks/registry/registrytest"
	"forebay/sinks/sinktest"
)

// avroLake is a lake whose records are Avro from a registry.
type avroLake struct {
	*lake
	registry *rt.Registry
}

func newAvroLake(t *testing.T) avroLake {
	l := avroLake{newLake(t, ""), new(rt.Registry)}
	server := httptest.NewServer(l.registry)
	t.Cleanup(server.Close)
	registries := map[string]sinks.Registry{"main": {URLs: []string{server.URL}, Timeout: setting.Duration(time.Minute)}}
	l.mapping = &mapping.Config{Fields: sinks.FieldsRegistry, Registries: registries}
	l.settings.AddColumns = true
	return l
}

type object = map[string]any

// version registers the next version of a subject, and returns its encoder.
func (l avroLake) version(subject, fields string) func(object) string {
	schema := `{"type":"record","name":"R","fields":[` + fields + `]}`
	id := l.registry.Add(subject, rt.Schema{Text: schema})
	return func(value object) string { return string(rt.Avro(l.t, id, value, schema)) }
}

// pairBatch takes keys and values in turn. An empty value is a tombstone.
func pairBatch(seq uint64, pairs ...string) sinks.Batch {
	recs := sinktest.Records(int64(seq)*100, len(pairs)/2)
	for i := range recs {
		recs[i].Key, recs[i].Value = []byte(pairs[2*i]), nil
		if value := pairs[2*i+1]; value != "" {
			recs[i].Value = []byte(value)
		}
	}
	return sinktest.NewBatch(1, seq, recs)
}

// apply delivers a batch with a new sink, and expects a refusal for each of the texts.
func (l avroLake) apply(b sinks.Batch, reasons ...string) sinks.Batch {
	l.t.Helper()
	check(l.t, l.open(at(0, b.ID.Seq)).Deliver(l.t.Context(), b, func(_ context.Context, refusals []record.Refusal) error {
		if len(refusals) != len(reasons) {
			return fmt.Errorf("the refusals are %v, want %q", refusals, reasons)
		}
		for i, r := range refusals {
			if !strings.Contains(r.Reason, reasons[i]) {
				return fmt.Errorf("refused for %q, want %q", r.Reason, reasons[i])
			}
		}
		return nil
	}))
	return b
}

func (l avroLake) hasColumns(want string) {
	l.t.Helper()
	var names []string
	for _, f := range l.metadata().Schema().Fields() {
		names = append(names, f.Name)
	}
	if got := strings.Join(names, " "); got != want {
		l.t.Errorf("the columns are %q, want %q", got, want)
	}
}

// The audit under the new mapping proves that both mappings store the same values.
func TestATableOfMappingSchemaContinuesUnderFields(t *testing.T) {
	t.Parallel()
	l := newAvroLake(t)
	const common = `{"name":"userId","type":"int"},{"name":"either","type":["long","string"]},{"name":"seal","type":"bytes"},
		{"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},{"name":"tags","type":{"type":"map","values":"bytes"}},
		{"name":"text","type":{"type":"long","logicalType":"timestamp-micros"}},
		{"name":"wall","type":{"type":"long","logicalType":"local-timestamp-millis"}},
		{"name":"items","type":{"type":"array","items":{"type":"record","name":"Item","fields":[
			{"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}},{"name":"ratio","type":"float"},`
	old := l.version("t-value", common+`{"name":"due","type":{"type":"int","logicalType":"date"}}]}}}`)
	next := l.version("t-value", common+`{"name":"day","aliases":["due"],"type":{"type":"int","logicalType":"date"}},
		{"name":"sku","type":"string"}]}}},{"name":"note","type":"string"}`)
	order := func(item object) object {
		item["price"], item["ratio"] = big.NewRat(995, 100), 0.1
		return object{
			"userId": 7, "either": "1", "seal": []byte{0xff}, "at": 1500, "text": 1500, "wall": 1500,
			"tags": object{"k": []byte{0xfe}}, "items": []any{item},
		}
	}
	l.settings.Types = map[string]string{"text": "string"}
	l.mapping.Columns = []sinks.Column{{Name: "p", Value: "partition"}, {Name: "o", Value: "offset"}}

	pinned := *l.mapping
	pinned.Fields, pinned.Schema = "", &sinks.SchemaColumns{Subject: "t-value", Version: 1}
	program, err := mapping.Compile(pinned)
	check(t, err)
	program, err = program.WithSchema(t.Context())
	check(t, err)
	s, err := new(*l.settings).New(sinks.Env{Mapper: program})
	check(t, err)
	check(t, s.Open(t.Context(), at(0, 1)))
	first := l.fill(s.(*Sink), 1, old(order(object{"due": 1})))
	check(t, s.Close())
	l.finds("equal", first)

	later := order(object{"day": 2, "sku": "a"})
	later["note"] = "new"
	second := l.apply(pairBatch(2, "", old(order(object{"due": 3})), "", next(later)))
	l.hasColumns("userId either seal at tags text wall items p o note")
	l.has("either", `"1"`, `"1"`, `"1"`)
	l.has("note", "new")
	if unproved := l.finds("equal", first, second); len(unproved) > 0 {
		t.Errorf("unproved: %q", unproved)
	}
}

const (
	idField   = `{"name":"id","type":"long"}`
	revField  = `{"name":"rev","type":"int"}`
	homeField = `{"name":"home","type":{"type":"record","name":"H","fields":[{"name":"city","type":"string"}]}}`
)

func (l avroLake) upserts(key ...string) {
	l.settings.Mode, l.settings.Key, l.settings.DeleteOnNil, l.settings.Absent = datafile.Upsert, key, true, datafile.Reset
}

// In a string column, a key that is a single time must be spelled like its field.
func TestATombstoneWhoseKeyIsATime(t *testing.T) {
	t.Parallel()
	l := newAvroLake(t)
	l.upserts("at")
	const clock = `{"type":"long","logicalType":"time-micros"}`
	keyID, value := l.registry.Add("t-key", rt.Schema{Text: clock}), l.version("t-value", `{"name":"at","type":`+clock+`},`+revField)
	key := func(at int) string { return string(rt.Avro(t, keyID, at, clock)) }
	asText := l.version("earlier-value", `{"name":"at","type":"string"},`+revField)
	l.apply(pairBatch(1, "noon", asText(object{"at": "noon", "rev": 1})))
	l.apply(pairBatch(2, key(1000), value(object{"at": 1000, "rev": 2})))
	l.apply(pairBatch(3, key(1000), ""))
	l.finds("equal", pairBatch(2, key(1000), value(object{"at": 1000, "rev": 2})), pairBatch(3, key(1000), ""))
}

func TestUpsertsFollowRenamedFields(t *testing.T) {
	t.Parallel()
	l := newAvroLake(t)
	l.upserts()
	l.settings.Version = "rev"
	oldKey, newKey := l.version("t-key", idField), l.version("t-key", `{"name":"no","aliases":["id"],"type":"long"}`)
	old := l.version("t-value", idField+","+revField+","+homeField)
	renamed := l.version("t-value", `{"name":"no","aliases":["id"],"type":"long"},{"name":"seq","aliases":["rev"],"type":"long"},
		{"name":"home","type":{"type":"record","name":"H","fields":[{"name":"town","aliases":["city"],"type":"string"},{"name":"zip","type":"int"}]}}`)
	before := func(id, rev int, city string) string {
		return old(object{"id": id, "rev": rev, "home": object{"city": city}})
	}
	after := func(id, rev int, city string) string {
		return renamed(object{"no": id, "seq": rev, "home": object{"town": city, "zip": 1}})
	}
	key := func(id int) string { return oldKey(object{"id": id}) }
	first := l.apply(pairBatch(1, newKey(object{"no": 9}), "", key(1), before(1, 5, "a"), key(2), before(2, 5, "b"), key(3), before(3, 5, "c")))

	outcomes := l.try(before(1, 5, "a"), after(1, 6, "d"))
	if a, b := outcomes[0].Writes, outcomes[1].Writes; len(a) != 1 || len(b) != 1 || a[0].Key != b[0].Key || a[0].Version >= b[0].Version {
		t.Errorf("the trial gives %+v", outcomes)
	}
	m := l.metadata()
	fields := m.Schema().Fields()
	fields[0].Name = "customer"
	l.update(catalog.SetSchema(iceberg.NewSchemaWithIdentifiers(len(m.Schemas), m.Schema().IdentifierFieldIDs, fields...), m.LastColumnID)...)
	second := l.apply(pairBatch(2, key(1), after(1, 1<<40, "d"), key(2), after(2, 4, "outdated"), newKey(object{"no": 3}), ""))
	l.hasColumns("customer rev home _topic _kafka_partition _offset")
	l.has("customer", "1", "2")
	l.has("rev", "1099511627776", "5")
	l.auditKeys(first, second).finds()

	l.mapping.Mask = sinks.FieldTexts{"no": "0"}
	l.apply(pairBatch(3, key(1), after(1, 7, "e")), "rows would be merged")
}

func TestUpsertsWithATransformedKey(t *testing.T) {
	t.Parallel()
	const tenantField = `{"name":"tenant","type":"string"}`
	for name, c := range map[string]struct {
		mapping mapping.Config
		key     []string
		columns string
		// reason is that for refusing every record.
		reason string
	}{
		"hashed":                {mapping.Config{Hash: []string{"id"}, HashKey: "secret"}, nil, "id rev tenant", ""},
		"renamed":               {mapping.Config{Rename: sinks.FieldTexts{"id": "no"}}, nil, "no rev tenant", ""},
		"excluded":              {mapping.Config{Exclude: []string{"tenant"}}, []string{"id"}, "id rev", "merge"},
		"excluded, with a rest": {mapping.Config{Exclude: []string{"tenant"}, Rest: "_rest"}, []string{"id"}, "id rev", "merge"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newAvroLake(t)
			c.mapping.Fields, c.mapping.Registries = l.mapping.Fields, l.mapping.Registries
			l.mapping, l.settings.AddColumns = &c.mapping, false
			l.upserts(c.key...)
			key, value := l.version("t-key", idField+","+tenantField), l.version("t-value", idField+","+revField)
			one, other := key(object{"id": 1, "tenant": "a"}), key(object{"id": 1, "tenant": "b"})
			b := pairBatch(1, one, value(object{"id": 1, "rev": 1}), other, value(object{"id": 1, "rev": 2}), one, "")
			if c.reason != "" {
				l.apply(b, c.reason, c.reason, c.reason)
				l.has("rev")
			} else {
				l.apply(b)
				l.has("rev", "2")
			}
			l.hasColumns(strings.TrimSpace(c.columns + " _topic _kafka_partition _offset " + c.mapping.Rest))
		})
	}
}

func TestAnExcludedFieldOfTheRecordsKey(t *testing.T) {
	t.Parallel()
	l := newAvroLake(t)
	l.upserts()
	l.mapping.Exclude, l.settings.AddColumns = []string{"id"}, false
	b := pairBatch(1, l.version("t-key", idField)(object{"id": 1}), l.version("t-value", revField)(object{"rev": 1}))
	says(t, l.open(at(0, 1)).Deliver(t.Context(), b, sinktest.Accept), "mapping.hash")

	l.upserts("rev")
	l.apply(b)
	l.hasColumns("rev _topic _kafka_partition _offset")
	if unproved := l.finds("equal", b); len(unproved) > 0 {
		t.Errorf("unproved: %q", unproved)
	}
}
