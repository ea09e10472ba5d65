package e2e_test

import (
	"fmt"
	"net/http/httptest"
	"path"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/record"
	"forebay/internal/test/debezium"
	"forebay/internal/test/testserver"
	rt "forebay/sinks/registry/registrytest"
)

// auditedSetup is a configuration that init writes for some records.
type auditedSetup struct {
	// records are sent before init, and then again and again.
	records []record.Record
	flags   string
	// gather replaces the time for which init lets an object store gather. It may be "".
	gather string
	damage func()
}

func (s auditedSetup) run(t *testing.T) {
	n := newNewcomer(t)
	topic := n.b.topic("events", 1)
	n.b.putRecords(topic, s.records)
	n.initialize(fmt.Sprintf("forebay init --brokers %s --topic %s %s", n.b.settings().brokers[0], topic, s.flags))
	if s.gather != "" {
		n.edit(`time = "5m"`, fmt.Sprintf("time = %q", s.gather))
	}
	n.run(topic)
	var sent int
	send := func() {
		r := s.records[sent%len(s.records)]
		sent++
		if err := n.b.client.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Key: r.Key, Value: r.Value}).FirstErr(); err != nil {
			t.Error(err)
		}
	}
	whileSending(t, send, func() { n.types("forebay audit --strict") })
	n.types("forebay audit --strict") // nothing that is still on its way may overwrite the damage
	s.damage()
	g := n.nodes[0]
	if out, said, code := g.command("audit", "-c", g.path("forebay.toml"), "--strict"); code != 1 {
		t.Errorf("the audit of a damaged destination exits with %d:\n%s%s", code, out, said)
	}
}

// With a live producer and no further flags, a strict audit passes at the first try. One damaged row fails it.
func TestStrictAuditsOfOrdinarySetups(t *testing.T) {
	var orders []record.Record
	for id := range 20 {
		orders = append(orders, record.Record{Key: fmt.Append(nil, id), Value: fmt.Appendf(nil, `{"id":%d,"total":%[1]d.25,"city":"Köln"}`, id)})
	}
	dsn := "postgres://postgres@" + testserver.Postgres(t, testserver.Options{}).Addr + "/postgres"
	postgres := auditedServer{kind: "postgres", db: openPostgres(t, dsn)}
	t.Run("JSON into PostgreSQL", func(t *testing.T) {
		damage := func() { postgres.exec(t, "UPDATE orders SET city = 'Koln' WHERE _offset = 3") }
		auditedSetup{records: orders, flags: "--table orders --to " + dsn, damage: damage}.run(t)
	})
	t.Run("JSON into MySQL", func(t *testing.T) {
		address := testserver.MySQL(t, testserver.Options{}).Addr
		mysql := auditedServer{kind: "mysql", db: newTwoDatabases(t, "mysql", "mysql", "root@tcp("+address+")/").liveDB}
		damage := func() { mysql.exec(t, "DELETE FROM orders WHERE id = 3 LIMIT 1") }
		auditedSetup{records: orders, flags: "--table orders --to mysql://root@" + address + "/live", damage: damage}.run(t)
	})
	t.Run("Avro into PostgreSQL", func(t *testing.T) {
		registry := new(rt.Registry)
		server := httptest.NewServer(registry)
		t.Cleanup(server.Close)
		shop := rt.NewShop(t, registry.Add)
		records := []record.Record{{Key: shop.Key, Value: shop.OrderV1}, {Key: shop.Key, Value: shop.OrderV2}}
		damage := func() { postgres.exec(t, "DELETE FROM typed WHERE _offset = (SELECT max(_offset) FROM typed)") }
		auditedSetup{records: records, flags: "--table typed --registry " + server.URL + " --to " + dsn, damage: damage}.run(t)
	})
	t.Run("Debezium into a copy of its source table", func(t *testing.T) {
		postgres.exec(t, debezium.SQL(t, "copied", debezium.Table))
		damage := func() {
			postgres.exec(t, "UPDATE copied SET clock = '01:02:03.456' WHERE id = (SELECT min(id) FROM copied)")
		}
		auditedSetup{records: debezium.Recorded(t, "schemas", "whole"), flags: "--table copied --to " + dsn, damage: damage}.run(t)
	})
	t.Run("Parquet in S3", func(t *testing.T) {
		address, client := newLakeBucket(t)
		damage := func() {
			for object := range client.ListObjects(t.Context(), "lake", minio.ListObjectsOptions{Recursive: true}) {
				if path.Ext(object.Key) == ".parquet" {
					must(t, client.RemoveObject(t.Context(), "lake", object.Key, minio.RemoveObjectOptions{}))
					return
				}
			}
		}
		// The sink gathers for longer than the audit waits for a sink that does not gather.
		auditedSetup{records: orders, flags: "--to s3://lake/orders?endpoint=http://" + address, gather: "20s", damage: damage}.run(t)
	})
}
