package e2e_test

import (
	"context"
	"database/sql"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
	"forebay/internal/test/testserver"
)

// splitSinks are the sinks of both gateways: one inserts, and one keeps the last record of each key.
const splitSinks = `
[sinks.rows]
%[2]s
concurrency = 2
mapping.columns = [
  { name = "t", value = "topic" }, { name = "p", value = "partition" }, { name = "o", value = "offset" },
  { name = "ms", value = "timestamp" }, { name = "k", value = "string(key)" }, { name = "v", value = "string(value)" },
]
postgres = { dsn = %[1]q, table = "rows_{topic}" }

[sinks.last]
%[2]s
topics = %[3]s
mapping.columns = [{ name = "p", value = "partition" }, { name = "k", value = "string(key)" }, { name = "o", value = "offset" }]
postgres = { dsn = %[1]q, table = "last_{topic}", mode = "upsert", key = ["p", "k"] }
`

// sharedDatabase is the PostgreSQL database of two gateways.
type sharedDatabase struct {
	t   *testing.T
	dsn string
	db  *sql.DB
}

// count returns -1 while a table is missing.
func (d sharedDatabase) count(from string, args ...any) (n int) {
	if d.db.QueryRowContext(d.t.Context(), "SELECT count(*) FROM "+fmt.Sprintf(from, args...)).Scan(&n) != nil {
		return -1
	}
	return n
}

// consume reloads a gateway with other topics, or only configures it if it is not running.
func (d sharedDatabase) consume(g *gateway, topics ...string) {
	d.t.Helper()
	g.settings.topics, g.settings.sinks = topics, fmt.Sprintf(splitSinks, d.dsn, quickRetries, list(topics))
	g.configure()
	if g.run != nil {
		g.reload()
	}
}

// awaitRows waits until both tables of a topic have records that are produced after the call.
func (d sharedDatabase) awaitRows(b *broker, g *gateway, topic string) {
	d.t.Helper()
	for p, end := range b.ends(topic) {
		await.That(d.t, fmt.Sprint("new rows of ", p), func() bool {
			const newer = `"%s_%s" WHERE p = %d AND o >= %d`
			return d.count(newer, "rows", topic, p.partition, end) > 0 && d.count(newer, "last", topic, p.partition, end) > 0
		}, g.show)
	}
}

// rejectOlderRecords makes an upsert fail if it repeats a record or goes back to an older one.
func (d sharedDatabase) rejectOlderRecords(topic string) {
	_, err := d.db.ExecContext(d.t.Context(), fmt.Sprintf(`
		CREATE OR REPLACE FUNCTION ascending() RETURNS trigger LANGUAGE plpgsql AS
		'BEGIN IF NEW.o <= OLD.o THEN RAISE EXCEPTION ''offset %% follows %%'', NEW.o, OLD.o; END IF; RETURN NEW; END';
		CREATE TRIGGER ascending BEFORE UPDATE ON "last_%s" FOR EACH ROW EXECUTE FUNCTION ascending()`, topic))
	must(d.t, err)
}

// hasEachRecordOnce compares both tables of a topic with Kafka.
func (d sharedDatabase) hasEachRecordOnce(b *broker, g *gateway, topic string) {
	d.t.Helper()
	want := b.view(topic)
	want.update()
	const outdated = `"last_%[1]s" FULL JOIN (SELECT p, k, max(o) AS o FROM "rows_%[1]s" GROUP BY p, k) newest USING (p, k, o) WHERE "last_%[1]s".o IS NULL OR newest.o IS NULL`
	await.That(d.t, "all records of "+topic, func() bool {
		return d.count(`"rows_%s"`, topic) >= want.got.count() && d.count(outdated, topic) == 0
	}, g.show)
	rows, err := d.db.QueryContext(d.t.Context(), fmt.Sprintf(`SELECT t, p, o, ms, k, v FROM "rows_%s" ORDER BY p, o`, topic))
	must(d.t, err)
	defer rows.Close()
	got, h := ledger{}, newHasher()
	for rows.Next() {
		var r kgo.Record
		var ms int64
		must(d.t, rows.Scan(&r.Topic, &r.Partition, &r.Offset, &ms, &r.Key, &r.Value))
		r.Timestamp = millis(ms)
		got.add(partitionID{r.Topic, r.Partition}, entry{r.Offset, h.record(&r)})
	}
	must(d.t, rows.Err())
	if !reflect.DeepEqual(got, want.got) {
		d.t.Errorf("the %d rows of %s differ from its %d records", got.count(), topic, want.got.count())
	}
}

// Two gateways with different numbers of lanes use the same sinks. While producers write, a topic
// moves from one to the other, and then back with the steps in the wrong order. The new owner of a
// second topic starts too late, which the former owner repairs.
func TestTopicsMove(t *testing.T) {
	b := newBroker(t, sharedKafka(t))
	server := testserver.Postgres(t, testserver.Options{Args: []string{"-c", "fsync=off", "-c", "jit=off"}})
	d := sharedDatabase{t: t, dsn: "postgres://postgres@" + server.Addr + "/postgres"}
	var err error
	d.db, err = sql.Open("pgx", d.dsn)
	must(t, err)
	defer d.db.Close()
	moved, late, ofEast, ofWest := b.topic("moved", 3), b.topic("late", 1), b.topic("east", 2), b.topic("west", 1)
	topics := []string{moved, late, ofEast, ofWest}
	load, stopLoad := context.WithCancel(t.Context())
	var producers []func()
	for i, topic := range topics {
		producers = append(producers, b.producer(topic, uint64(i)).stream(load, 200, pageView))
	}
	awaitProducers := func() {
		stopLoad()
		for _, wait := range producers {
			wait()
		}
	}
	defer awaitProducers()

	newNamed := func(name string, lanes int, topics ...string) *gateway {
		s := b.settings(topics...)
		s.node, s.group = fmt.Sprintf("gateway = %q", name), s.group+name
		s.batch = `interval = "500ms"`
		s.cluster = fmt.Sprintf("peers = { %s = \"127.0.0.1:%d\" }\nlanes = %d", nodeID(0), realkafka.FreePort(t), lanes)
		g := newNode(t, s)
		d.consume(g, topics...)
		g.start()
		return g
	}
	east, west := newNamed("east", 2, ofEast, moved, late), newNamed("west", 1, ofWest)
	east.ready(await.Patience)
	west.ready(await.Patience)
	for _, topic := range []string{moved, late} {
		d.awaitRows(b, east, topic)
		d.rejectOlderRecords(topic)
	}

	d.consume(east, ofEast, late)
	d.consume(west, ofWest, moved)
	d.awaitRows(b, west, moved)

	d.consume(east, ofEast, late, moved)
	east.awaitLog("remove it from the receiver of gateway", await.Patience)
	d.awaitRows(b, west, moved)
	d.consume(west, ofWest)
	west.kill9()
	west.up()
	d.awaitRows(b, east, moved)

	d.consume(east, ofEast, moved)
	west.settings.topics = append(west.settings.topics, late)
	west.configure()
	await.That(t, "validate to report the release", func() bool {
		out, said, _ := west.command("validate", "--connect", "-c", west.path("forebay.toml"))
		return strings.Contains(out+said, "was released by gateway")
	}, east.show)
	west.settings.kafka = fmt.Sprintf("startFrom = %q", time.Now().Format(time.RFC3339Nano))
	d.consume(west, ofWest, late)
	west.awaitLog("records would be missing", await.Patience)
	d.consume(east, ofEast, moved, late)
	d.awaitRows(b, east, late)
	d.consume(east, ofEast, moved)
	d.awaitRows(b, west, late)

	awaitProducers()
	for _, topic := range topics {
		d.hasEachRecordOnce(b, west, topic)
	}
	for _, g := range []*gateway{east, west} {
		out, said, code := g.command("audit", "-c", g.path("forebay.toml"))
		skipsMoved := g == west || strings.Contains(out, "tables that belong to another gateway")
		if code != 0 || !skipsMoved {
			t.Errorf("the audit exits with %d:\n%s%s", code, out, said)
		}
		g.stop()
	}
}
