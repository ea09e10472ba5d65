package e2e_test

import (
	"database/sql"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/api"
	"forebay/internal/test/await"
	"forebay/internal/test/changes"
	"forebay/internal/test/pyspark"
	"forebay/internal/test/testserver"
)

const upsertSinks = `
[sinks.postgres]
%[1]s
mapping  = { unwrap = "debezium" }
postgres = { dsn = %[2]q, table = "orders", mode = "upsert", absent = "keep", addColumns = true }

[sinks.lake]
%[1]s
gather  = { time = "500ms" }
mapping = { unwrap = "debezium" }
[sinks.lake.iceberg]
catalog       = %[3]q
table         = "db.orders"
mode          = "upsert"
partitionBy   = ["region"]
addColumns    = true
keepSnapshots = "1m"
`

//go:embed testdata/iceberg_upserts.py
var icebergUpsertsScript string

// Change events go into PostgreSQL and Iceberg through 30 kills, while Spark compacts the table.
// The rows are compared before each repair, which would hide an earlier mistake.
func TestLakeUpsertsThroughKills(t *testing.T) {
	u := newUpserting(t)
	u.up()
	u.send(1500)
	u.compare("at first", "pyiceberg")
	u.killBesideSpark(18)
	u.compare("after the kills", "pyiceberg", "duckdb", "spark")
	u.audit("--strict")
	whileSending(t, func() { u.send(5) }, func() {
		u.g.audits("lake", "equal")
		u.audit("--strict", "--sink", "lake", "--from-kafka=false")
	})

	u.g.awaitDeliveryOf(u.p.b.ends(u.p.topic))
	u.spark.SQL("DELETE FROM db.orders WHERE id IN (SELECT max(id) FROM db.orders)")
	u.g.audits("lake", "1 absent")
	u.spark.SQL("DELETE FROM db.orders WHERE id % 7 = 0")
	u.insist("sinks", "rewind", "lake", "--to", "oldest")
	u.insist("sinks", "resume", "lake")
	u.killBesideSpark(4)
	u.compare("after the rewind", "pyiceberg")
	u.g.audits("lake", "equal")

	u.spark.SQL("UPDATE db.orders SET body = 'wrong' WHERE id % 7 = 1")
	u.insist("sinks", "backfill", "lake", "--from", "oldest")
	u.insist("sinks", "resume", "lake")
	u.killBesideSpark(4)
	u.compare("after the backfill", "pyiceberg")

	u.send(150)
	u.adoptUnderLoad()
	u.killBesideSpark(4)
	u.send(100) // so that the readers meet delete files
	u.compare("after the adoption", "pyiceberg", "duckdb", "spark")
	if u.spark.SQL("SELECT count(*) FROM db.orders.delete_files") == 0 {
		t.Error("the table has no delete files")
	}
	u.g.audits("lake", "equal")
	u.audit("--strict")
	u.spark.SQL("INSERT INTO db.orders SELECT * FROM db.orders ORDER BY _offset DESC LIMIT 1")
	u.g.audits("lake", "1 repeated")
	u.stop()
}

// upserting is a cluster that copies one table into PostgreSQL and Iceberg.
type upserting struct {
	*backfilling
	source   *changes.Source
	postgres *sql.DB
	spark    *pyspark.Session
}

func newUpserting(t *testing.T) *upserting {
	sharedKafka(t)
	catalog := "http://" + testserver.Iceberg(t, testserver.Options{}).Addr
	session := pyspark.Start(t, pyspark.Options{Catalog: catalog, Functions: icebergUpsertsScript})
	dsn := "postgres://postgres@" + testserver.Postgres(t, testserver.Options{}).Addr + "/postgres"
	db, err := sql.Open("pgx", dsn)
	must(t, err)
	t.Cleanup(func() { db.Close() })
	c := newCluster(t, 298, clusterOptions{settings: func(s *settings) {
		s.batch = `interval = "500ms"`
		s.sinks = fmt.Sprintf(upsertSinks, quickRetries, dsn, catalog)
	}})
	b := &backfilling{cluster: c, random: newRandom(t)}
	return &upserting{backfilling: b, source: changes.NewSource(b.random, 2000), postgres: db, spark: session}
}

func (u *upserting) send(n int) { sendChanges(u.cluster, u.source, u.p.topic, n) }

// sendChanges uses one client, which keeps each key's order.
func sendChanges(c *cluster, source *changes.Source, topic string, n int) {
	var records []*kgo.Record
	for range n {
		for _, m := range source.Debezium() {
			records = append(records, &kgo.Record{Topic: topic, Key: m.Key, Value: m.Value})
		}
	}
	must(c.t, c.p.clients[0].ProduceSync(c.t.Context(), records...).FirstErr())
}

// killBesideSpark kills leaders while changes are on their way. Those come in bursts, because Spark
// loses each race against a delete.
func (u *upserting) killBesideSpark(times int) {
	var won, lost atomic.Int64
	compact := func() {
		var files int
		u.spark.Ask("compact", &files)
		if files > 0 {
			won.Add(1)
		} else {
			lost.Add(1)
		}
	}
	whileSending(u.t, compact, func() {
		for round := range times {
			if round%4 == 2 {
				await.That(u.t, "a compaction by Spark", func() bool { return won.Load() > int64(round/4) }, u.g.show)
			}
			u.send(150)
			u.nodes[u.leader(round%nodes)].killSoon(u.random)
			if round%6 == 5 {
				u.killAll()
			}
			u.send(50)
			u.up()
		}
	})
	u.t.Logf("%d kills; Spark has compacted %d times, and lost %d races", times, won.Load(), lost.Load())
}

// adoptUnderLoad loses all disks while the records that were just sent are on their way.
func (b *backfilling) adoptUnderLoad() {
	b.nodes[0].killSoon(b.random)
	b.killAll()
	for i := range b.nodes {
		b.wipe(i)
	}
	b.nodes[1].adoptThroughAKill(b.random)
	b.up()
}

// compare expects the source's rows in PostgreSQL, and those from each reader of Iceberg.
func (u *upserting) compare(when string, readers ...string) {
	u.t.Helper()
	u.awaitBalanced(await.Patience)
	u.awaitLanes("the end of any backfill", func(lane api.Lane) bool {
		return !slices.ContainsFunc(lane.Sinks, func(s api.Sink) bool { return s.Backfill != nil })
	})
	u.g.awaitDeliveryOf(u.p.b.ends(u.p.topic))
	equal := func(reader, text string) {
		rows := slices.Sorted(strings.SplitSeq(text, "\n"))
		if diff := cmp.Diff(u.source.Rows(), rows); diff != "" {
			u.t.Fatalf("%s, %s reads other rows (-source +read):\n%.4000s", when, reader, diff)
		}
	}
	var text string
	const query = `SELECT string_agg(json_build_array(id, region, n, body)::text, E'\n') FROM orders`
	must(u.t, u.postgres.QueryRowContext(u.t.Context(), query).Scan(&text))
	equal("PostgreSQL", text)
	for _, reader := range readers {
		path := filepath.Join(u.t.TempDir(), reader)
		u.spark.Ask(reader + " " + path)
		read, err := os.ReadFile(path)
		must(u.t, err)
		equal(reader, string(read))
	}
	u.t.Logf("%s, %q read PostgreSQL's %d rows", when, readers, len(u.source.Rows()))
}
