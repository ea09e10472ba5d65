package whole

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"forebay/internal/api"
	"forebay/internal/test/pyspark"
	"forebay/internal/test/testserver"
)

const (
	// mergeRounds lets Spark's virtual machine warm up, and gives the tables delete files.
	mergeRounds = 2
	// mergeMemory is node.memory in MiB. It is the default.
	mergeMemory = 256

	mergeColumns = "id string NOT NULL, customer bigint, amount bigint, status string, round bigint"
	mergeRows    = "SELECT left(sha2(string(id), 256), 32), pmod(hash(id), 1000000), pmod(hash(id, 1), 100000), 'new', 0 FROM range(0, %d, 1, 4)"
	// mergeStatement is that of docs/sinks/iceberg-upserts.md.
	mergeStatement = `MERGE INTO db.by_spark t USING (
  SELECT * FROM (
    SELECT *, row_number() OVER (PARTITION BY id ORDER BY _offset DESC) AS newest FROM db.changes
  ) WHERE newest = 1
) c ON t.id = c.id
WHEN MATCHED AND c._op = 'd' THEN DELETE
WHEN MATCHED THEN UPDATE SET *
WHEN NOT MATCHED AND c._op != 'd' THEN INSERT *`
)

// TestMerge applies the same change events to two equal Iceberg tables: by an upsert, and by Spark's
// MERGE. FOREBAY_BENCH_SCALE multiplies the numbers of rows and changes.
func TestMerge(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures Iceberg upserts beside Spark's MERGE; run it with `make bench NAME=merge`")
	}
	scale := setting(t, "FOREBAY_BENCH_SCALE", 1)
	events := changeEvents{rows: max(10_000, int(10e6*scale)), perRound: max(100, int(100e3*scale))}
	m := newMerging(t, events, testserver.Iceberg(t, testserver.Options{}), "")
	report := m.run()
	m.compare()
	publish(t, "merge", report)
}

// run measures both programs, and returns the report.
func (m *merging) run() string {
	upserts := m.start(byForebay, `mode = "upsert"`+"\n"+`key = ["id"]`)
	m.awaitKeyCheck(upserts)
	appends := m.start("changes", "")
	var ours, theirs [mergeRounds]copied
	keepProfile := m.startProfile(upserts, "merge", profileSeconds)
	for round := range ours {
		ours[round] = m.deliver(upserts, round)
	}
	keepProfile()
	upserts.stop()
	for round := range theirs {
		m.deliver(appends, round)
		theirs[round] = m.measure(m.spark.PID(), func() { m.spark.SQL(mergeStatement) })
		m.spark.SQL("DELETE FROM db.changes")
	}
	return m.report(ours, theirs)
}

// changeEvents draws Debezium's events: eight updates for each create and each delete.
type changeEvents struct{ rows, perRound int }

// draw keeps each key in one partition.
func (c changeEvents) draw(number int) (id []byte, op string) {
	random := rand.New(rand.NewPCG(uint64(number), 62))
	row := random.IntN(c.rows/orderPartitions)*orderPartitions + number%orderPartitions
	op = string("uuuuuuuucd"[random.IntN(10)])
	if op == "c" {
		row = c.rows + number
	}
	sum := sha256.Sum256(fmt.Append(nil, row))
	return sum[:16], op
}

func (c changeEvents) key(number int) []byte {
	id, _ := c.draw(number)
	return fmt.Appendf(nil, `{"id":"%x"}`, id)
}

func (c changeEvents) value(dst []byte, number int) []byte {
	id, op := c.draw(number)
	before := "null"
	after := fmt.Sprintf(`{"id":"%x","customer":%d,"amount":%d,"status":"paid","round":%d}`, id, number, number%9973, 1+number/c.perRound)
	if op == "d" {
		before, after = after, before
	}
	return fmt.Appendf(dst, `{"before":%s,"after":%s,"source":{"table":"orders"},"op":%q}`, before, after, op)
}

// merging holds the servers and the tables.
type merging struct {
	*staging
	events  changeEvents
	catalog string
	spark   *pyspark.Session
	// checked is what Forebay has used before the first round.
	checked usage
}

// newMerging fills both tables. partitioning is a clause of CREATE TABLE, or "".
func newMerging(t *testing.T, events changeEvents, catalog *testserver.Server, partitioning string) *merging {
	m := &merging{events: events, catalog: "http://" + catalog.Addr}
	settings := map[string]string{"spark.driver.memory": "2g", "spark.driver.extraJavaOptions": "-XX:+UseParallelGC", "spark.sql.shuffle.partitions": "4"}
	maps.Copy(settings, pyspark.OnS3())
	if partitioning != "" { // Spark then sorts, instead of keeping a file of each partition open
		settings["spark.sql.catalog.lake.table-default.write.spark.fanout.enabled"] = "false"
	}
	m.spark = pyspark.Start(t, pyspark.Options{Catalog: m.catalog, Functions: hasKey, Settings: settings})
	m.staging = newStaging(t, events.value)
	m.key = events.key
	m.spark.SQL("CREATE NAMESPACE db")
	m.spark.SQL("CREATE TABLE db.changes (" + mergeColumns + ", _op string, _offset bigint)")
	for _, table := range []string{byForebay, "by_spark"} {
		m.spark.SQL(fmt.Sprintf("CREATE TABLE db.%s (%s) %s TBLPROPERTIES ('write.merge.mode' = 'merge-on-read')", table, mergeColumns, partitioning))
		m.spark.SQL(fmt.Sprintf("INSERT INTO db.%s "+mergeRows, table, events.rows))
	}
	return m
}

// start starts a gateway from a new topic into the table of that name.
func (m *merging) start(name, keys string) *live {
	m.createTopic(name, orderPartitions)
	j := m.job(m.t, scenario{partitions: orderPartitions}, name)
	path, err := configure(j.Dir, "forebay/merge.toml", struct {
		job
		HTTP, Catalog, Keys string
		Memory              int
	}{j, j.address(1), m.catalog, keys, mergeMemory})
	m.check(err)
	l := startWith(m.t, j, path)
	m.t.Cleanup(l.stop)
	l.until(m.t, "the start", l.has(0))
	return l
}

const hasKey = `def has_key(table): return ["forebay.key" in catalog.load_table("db." + table).properties]`

// awaitKeyCheck keeps the sink's search for repeated keys out of the first round.
func (m *merging) awaitKeyCheck(l *live) {
	l.until(m.t, "the check of the keys", func(context.Context) (done bool) {
		m.spark.Ask("has_key "+l.Topic, &done)
		return done
	})
	m.checked = m.used(l.processes[0].PID())
}

// deliver measures one round, from Kafka to the commit. The drain ends the gathering.
func (m *merging) deliver(l *live, round int) copied {
	m.stage(l.Topic, round*m.events.perRound, m.events.perRound)
	offsets := (round + 1) * (m.events.perRound + orderPartitions) // with the transactions' markers
	ctx, cancel := context.WithTimeout(m.t.Context(), runTimeout)
	defer cancel()
	cost := m.measure(l.processes[0].PID(), func() {
		m.commit()
		l.until(m.t, "the intake", l.has(offsets))
		if d, err := l.client.DrainAndAwait(ctx, func(api.Drain) {}); !d.Drained {
			m.t.Fatalf("the drain ends with %+v: %v\n%s", d, err, l.processes[0].said())
		}
	})
	_, err := l.client.Drain(ctx, api.DrainOrder{Undo: true})
	m.check(err)
	return cost
}

func (m *merging) measure(pid int, work func()) copied {
	before, began := m.used(pid), time.Now()
	work()
	after := m.used(pid)
	return copied{seconds: time.Since(began).Seconds(), own: after.cpu - before.cpu, peak: after.peak}
}

func (m *merging) compare() {
	const digest = "SELECT sum(hash(id, customer, amount, status, round)) FROM db."
	if a, b := m.spark.SQL(digest+byForebay), m.spark.SQL(digest+"by_spark"); a != b {
		m.t.Fatalf("the rows have the hash %d by Forebay, and %d by Spark", a, b)
	}
	changed := m.spark.SQL(fmt.Sprint("SELECT count(*) FROM db.by_spark WHERE round = ", mergeRounds))
	if changed < int64(m.events.perRound)/2 {
		m.t.Fatalf("the last round has written only %d rows", changed)
	}
}

func (m *merging) report(ours, theirs [mergeRounds]copied) string {
	var out strings.Builder
	fmt.Fprintf(&out, "Each round has %d changes for a table of %d random keys. The tables end with the same rows.\n\n", m.events.perRound, m.events.rows)
	out.WriteString("| round | Forebay: seconds | CPU s | Spark: seconds | CPU s | Forebay's share of that CPU |\n|---|---|---|---|---|---|\n")
	for round, a := range ours {
		b := theirs[round]
		fmt.Fprintf(&out, "| %d | %.1f | %.1f | %.1f | %.1f | %.2f |\n", round+1, a.seconds, a.own, b.seconds, b.own, a.own/b.own)
	}
	fmt.Fprintf(&out, "\nForebay's peak memory is %d MiB, with a node.memory of %d MiB. Spark's is %d MiB, with a heap of 2 GiB.\n",
		ours[mergeRounds-1].peak>>20, mergeMemory, theirs[mergeRounds-1].peak>>20)
	fmt.Fprintf(&out, "Forebay's start, with its one check of another writer's keys, takes %.1f CPU s and %d MiB.\n", m.checked.cpu, m.checked.peak>>20)
	return out.String()
}
