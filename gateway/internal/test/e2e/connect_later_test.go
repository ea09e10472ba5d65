package e2e_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/testserver"
	"forebay/sinks/registry/registrytest"
)

const (
	firstVisitFields = `{"field":"id","type":"int32"},{"field":"details","type":"string"},{"field":"arrived","type":"string"}`
	laterVisitFields = firstVisitFields + `,{"field":"seen","type":"int64","name":"io.debezium.time.MicroTimestamp"},` +
		`{"field":"day","type":"int32","name":"io.debezium.time.Date"},{"field":"left_at","type":"int64"},{"field":"score","type":"string"},` +
		`{"field":"card","type":"struct","fields":[{"field":"number","type":"string"},{"field":"brand","type":"string"}]}`
	visitKey = `{"schema":{"type":"struct","fields":[{"field":"id","type":"int32"},{"field":"site","type":"string"}]},"payload":{"id":%d,"site":"s"}}`

	firstVisitAvro = `{"type":"record","name":"Visit","fields":[{"name":"id","type":"int"}]}`
	laterVisitAvro = `{"type":"record","name":"Visit","fields":[{"name":"id","type":"int"},
{"name":"seen","default":null,"type":["null",{"type":"long","logicalType":"timestamp-micros"}]},{"name":"choice","default":null,"type":["null","string","int"]}]}`
)

// laterTopics have what the first import cannot sample.
type laterTopics struct {
	// quiet, quietChanges and quietLake are empty until then. The visits in the others gain fields afterwards.
	quiet, quietChanges, quietLake    string
	growing, growingAvro, growingLake string
	firstAvroID, laterAvroID          int
}

func newLaterTopics(t *testing.T, b *broker, registryURL string) laterTopics {
	return laterTopics{
		quiet: b.topic("quiet", 2), quietChanges: b.topic("quiet-changes", 2), quietLake: b.topic("quiet-lake", 2),
		growing: b.topic("growing", 2), growingAvro: b.topic("growing-avro", 2), growingLake: b.topic("growing-lake", 2),
		firstAvroID: testserver.Register(t, registryURL, "visits", registrytest.Schema{Text: firstVisitAvro}),
		laterAvroID: testserver.Register(t, registryURL, "visits", registrytest.Schema{Text: laterVisitAvro}),
	}
}

func (l laterTopics) isQuiet(topic string) bool {
	return slices.Contains([]string{l.quiet, l.quietChanges, l.quietLake}, topic)
}

// visit has an id in its key that differs from the one in its value.
func (l laterTopics) visit(t *testing.T, topic string, n int) *kgo.Record {
	const withSchema = `{"schema":{"type":"struct","fields":[%s]},"payload":{%s}}`
	r, seen := &kgo.Record{Topic: topic, Key: fmt.Appendf(nil, visitKey, 1000+n%30)}, 1772359200000123+int64(n)*1_000_001
	payload := fmt.Sprintf(`"id":%d,"details":"{\"size\": %[1]d}","arrived":"2026-03-01T23:30:%02d-05:00"`, n, n%60)
	switch isFirst := n < purchasesAtFirst; {
	case topic == l.growingAvro && isFirst:
		r.Value = registrytest.Avro(t, l.firstAvroID, map[string]any{"id": n}, firstVisitAvro)
	case topic == l.growingAvro:
		r.Value = registrytest.Avro(t, l.laterAvroID, map[string]any{"id": n, "seen": time.UnixMicro(seen), "choice": []any{nil, "a", int32(n)}[n%3]}, laterVisitAvro)
	case isFirst:
		r.Value = fmt.Appendf(nil, withSchema, firstVisitFields, payload)
	default:
		payload += fmt.Sprintf(`,"seen":%d,"day":%d,"left_at":%d,"score":"%d","card":{"number":"4111","brand":"b%[4]d"}`, seen, 20000+n, 1772359200+n, n)
		r.Value = fmt.Appendf(nil, withSchema, laterVisitFields, payload)
	}
	return r
}

// addLaterConnectors adds the connectors for laterTopics, and the tables that a person has made for them.
func (in *installation) addLaterConnectors() {
	const visits = "details jsonb, arrived timestamp, seen timestamp(6), day date, left_at timestamp, score smallint, card_brand varchar(20), card_number text"
	l := in.topics.laterTopics
	handMade := func(name, topic, columns string, settings []string) {
		_, err := in.db.ExecContext(in.t.Context(), fmt.Sprintf("CREATE TABLE %s (%s)", name, columns))
		must(in.t, err)
		in.addJDBC(name, topic, append(settings, "schema.evolution=none"))
	}
	visiting := chain{}.then("Flatten$Value", "delimiter=_").then("ReplaceField$Value", "exclude=card_number").then("Cast$Value", "spec=score:int32").
		then("TimestampConverter$Value", "field=left_at", "target.type=Timestamp", "unix.precision=seconds")
	handMade("made_by_key", l.quiet, "id int, site text, PRIMARY KEY (id, site), "+visits, visiting.with("insert.mode=upsert", "primary.key.mode=record_key"))
	handMade("made_by_value", l.growing, "id int PRIMARY KEY, "+visits, visiting.with("insert.mode=upsert", "primary.key.mode=record_value", "primary.key.fields=id"))
	handMade("made_by_part", l.growing, "id int PRIMARY KEY, "+visits, visiting.with("insert.mode=upsert", "primary.key.mode=record_key", "primary.key.fields=id"))
	handMade("made_changes", l.quietChanges, "id bigint PRIMARY KEY, name varchar(40), born date, seen timestamp",
		[]string{"insert.mode=upsert", "primary.key.mode=record_key", "delete.enabled=true"})
	in.addJDBC("grown_avro", l.growingAvro, slices.Concat(in.avro, chain{}.then("Flatten$Value", "delimiter=_").
		with(stringKeys, "insert.mode=upsert", "primary.key.mode=record_value", "primary.key.fields=id")))

	var fields []string
	for i, field := range [][2]string{{"id", "int"}, {"seen", "long"}, {"day", "int"}} {
		fields = append(fields, fmt.Sprintf(`{"id":%d,"name":%q,"type":%q,"required":false}`, i+1, field[0], field[1]))
	}
	in.postToCatalog("/db/tables", `{"name":"lake_quiet","schema":{"type":"struct","fields":[`+strings.Join(fields, ",")+`]}}`)
	in.addLake("lake_quiet", l.quietLake, visiting.with()...)
	in.addLake("lake_grown", l.growingLake, visiting.with()...)
}
