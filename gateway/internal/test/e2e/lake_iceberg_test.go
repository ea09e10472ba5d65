package e2e_test

import (
	_ "embed"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"forebay/internal/test/await"
	"forebay/internal/test/pyspark"
	"forebay/internal/test/testserver"
)

const icebergSink = `
[sinks.lake]
gather  = { time = "1s" }
mapping = { fields = "json", columns = [
  { name = "at", type = "timestamp" }, { name = "price", type = "decimal(12,2)" }, { name = "tags", type = "string[]" },
] }
[sinks.lake.iceberg]
catalog     = "http://%s"
table       = "db.events"
partitionBy = ["days(at)", "bucket(2, id)"]
`

// The steps share one table, because Spark is slow to start.
func TestLakeIcebergBesideSparkAndPyiceberg(t *testing.T) {
	server := testserver.Iceberg(t, testserver.Options{})
	readers := pyspark.Start(t, pyspark.Options{Catalog: "http://" + server.Addr, Functions: icebergReadersScript})
	b := newBroker(t, sharedKafka(t))
	topic := b.topic("t", 3)
	s := b.settings(topic)
	s.sinks = fmt.Sprintf(icebergSink, server.Addr)
	e := &icebergEvents{Session: readers, t: t, g: newGateway(t, s), producer: b.producer(topic, 1)}
	e.g.up()
	e.send(300)
	e.eachOnce("at first")
	e.send(300)
	e.eachOnce("after a second commit")
	e.g.audits("lake", "equal")
	if r := e.g.previewRewind("lake"); len(r.Statements) != 1 || r.Matches == nil || *r.Matches != r.Records {
		t.Errorf("the rewind says %+v", r)
	}

	const day = "at >= '2026-03-02T00:00:00+00:00' and at < '2026-03-03T00:00:00+00:00'"
	files := e.SQL("SELECT count(*) FROM db.events.files WHERE partition.at_day = '2026-03-02'")
	for _, reader := range []string{"spark", "pyiceberg"} {
		if got, want := e.scan(reader, day), (icebergScan{200, 200, files}); got != want {
			t.Errorf("%s reads %+v for one day, want %+v", reader, got, want)
		}
		// Only one file's statistics admit the first id, and that file must be in the id's bucket.
		if got, want := e.scan(reader, "id = 0"), (icebergScan{1, 1, 1}); got != want {
			t.Errorf("%s reads %+v for one id, want %+v", reader, got, want)
		}
	}
	if n := e.SQL("SELECT count(*) FROM db.events WHERE _partition.id_bucket != system.bucket(2, id)"); n > 0 {
		t.Errorf("%d rows are in the wrong bucket", n)
	}

	// On a slow machine, Spark loses many races against a commit each second.
	e.SQL("ALTER TABLE db.events SET TBLPROPERTIES ('commit.retry.num-retries' = '100', 'commit.retry.max-wait-ms' = '500')")
	whileSending(t, func() { e.send(5) }, func() {
		e.maintain()
		e.g.audits("lake", "equal")
	})
	e.eachOnce("after maintenance beside commits")

	e.maintain() // leaves only Spark's snapshot, which has no mark
	e.g.kill9()
	e.g.up()
	e.send(30)
	e.eachOnce("after all snapshots of the sink have expired")

	snapshot := e.SQL("SELECT snapshot_id FROM db.events.refs")
	e.send(30)
	e.eachOnce("before the rollback")
	e.SQL(fmt.Sprintf("CALL system.rollback_to_snapshot('db.events', %d)", snapshot))
	e.send(30)
	e.g.awaitLog("redelivering the missing batches", await.Patience)
	e.eachOnce("after the rollback")
	e.g.audits("lake", "equal")
	e.auditChanges()

	e.g.kill9()
	must(t, os.RemoveAll(e.g.dataDir()))
	e.g.ask(&struct{}{}, "operator", "adopt", "-c", e.g.path("forebay.toml"))
	e.g.up()
	e.send(30)
	e.g.awaitDeliveryOf(b.ends(topic))
	e.g.auditsWith("--from-kafka=false", "lake", "equal")
	e.g.auditsWith("--from-kafka", "lake", "1 absent, 1 changed") // the new log does not reach those
	e.g.stop()
}

// icebergEvents sends numbered records to a table. Their values follow from their numbers.
type icebergEvents struct {
	*pyspark.Session
	t        *testing.T
	g        *gateway
	producer *producer
	sent     int64
}

func (e *icebergEvents) send(n int) {
	e.producer.send(e.t.Context(), n, func(*rand.Rand) *kgo.Record {
		id := e.sent
		e.sent++
		return &kgo.Record{Value: fmt.Appendf(nil, `{"id":%d,"at":"2026-03-0%dT12:00:00Z","price":%d.%02d,"name":"né %[1]d","tags":["a","%[1]d"]}`,
			id, 1+id%3, id/100, id%100)}
	})
}

// auditChanges lets Spark change two rows: first by delete files, and then in rewritten data files.
func (e *icebergEvents) auditChanges() {
	e.SQL("ALTER TABLE db.events SET TBLPROPERTIES ('write.delete.mode' = 'merge-on-read', 'write.update.mode' = 'merge-on-read')")
	e.SQL("DELETE FROM db.events WHERE id = 100")
	e.SQL("UPDATE db.events SET tags = array('101', 'a') WHERE id = 101")
	if e.SQL("SELECT count(*) FROM db.events.delete_files") == 0 {
		e.t.Error("Spark has written no delete files")
	}
	e.g.audits("lake", "1 absent, 1 changed")
	e.SQL("ALTER TABLE db.events ADD COLUMN added string FIRST")
	e.SQL("ALTER TABLE db.events ALTER COLUMN price TYPE decimal(30,2)")
	e.maintain()
	e.g.audits("lake", "1 absent, 1 changed")
}

func (e *icebergEvents) maintain() {
	rewritten := e.SQL("CALL system.rewrite_data_files(table => 'db.events', options => map('rewrite-all', 'true'))")
	deleted := e.SQL("CALL system.expire_snapshots(table => 'db.events', older_than => TIMESTAMP '2200-01-01', retain_last => 1)")
	if rewritten == 0 || deleted == 0 {
		e.t.Errorf("Spark has rewritten %d files and deleted %d, want some", rewritten, deleted)
	}
}

func (e *icebergEvents) eachOnce(when string) {
	e.t.Helper()
	await.That(e.t, "all rows "+when, func() bool {
		var rows int64
		e.Ask("committed", &rows)
		return rows >= e.sent
	}, e.g.show)
	for _, reader := range []string{"spark", "pyiceberg"} {
		if got := e.scan(reader, "true"); got.rows != e.sent || got.right != e.sent {
			e.t.Fatalf("%s, %s reads %+v of %d records", when, reader, got, e.sent)
		}
	}
}

//go:embed testdata/iceberg_readers.py
var icebergReadersScript string

// icebergScan counts the rows, the distinct ones with the right values, and the files read.
type icebergScan struct{ rows, right, files int64 }

func (e *icebergEvents) scan(reader, condition string) (s icebergScan) {
	e.t.Helper()
	e.Ask(reader+" "+condition, &s.rows, &s.right, &s.files)
	return s
}
