package whole

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"forebay/bench/internal/orders"
	"forebay/internal/test/await"
	"forebay/internal/test/debezium"
)

const (
	// Each of these names a table. The first two also name its topic.
	byForebay, byJDBC, byClient = "by_forebay", "by_jdbc", "by_client"

	orderPartitions = 4

	// addedRoundTrip is typical of a database in another availability zone.
	addedRoundTrip = 2 * time.Millisecond
)

// TestJDBC copies records with Connect's schema into PostgreSQL, by Forebay and by Debezium's JDBC
// sink. These variables configure it:
//
//	FOREBAY_BENCH_RECORDS  the number of timed records; a quarter as many come first, to warm up
//	FOREBAY_BENCH_ROUNDS   the number of turns of each (default 3)
//	FOREBAY_BENCH_RELEASES a release, such as 0.6, that takes the place of the peer
//	FOREBAY_BENCH_PROFILE  a directory for Forebay's CPU profile
func TestJDBC(t *testing.T) {
	needJDBC(t)
	newCopying(t, encoding{record: orders.New().WithSchema().Append}, startPostgres(t)).measure("jdbc")
}

// TestJDBCAvro is [TestJDBC] with Avro and a schema registry.
func TestJDBCAvro(t *testing.T) {
	needJDBC(t)
	newCopying(t, avroOrders(t), startPostgres(t)).measure("jdbc-avro")
}

// TestJDBCUpserts is [TestJDBC] with Debezium's change events, which both apply as upserts.
func TestJDBCUpserts(t *testing.T) {
	needJDBC(t)
	newCopying(t, jsonChanges(t), startPostgres(t)).measure("jdbc-upserts")
}

// TestChanges is [TestJDBCUpserts] as people run it. The database is at a distance, and Forebay has
// the settings that `forebay init` writes, which include the continuous audit.
func TestChanges(t *testing.T) {
	needJDBC(t)
	for _, c := range []struct {
		name     string
		engine   func(*testing.T) *engine
		encoding func(*testing.T) encoding
	}{
		{"postgres-json", startPostgres, jsonChanges},
		{"postgres-avro", startPostgres, avroChanges},
		{"mysql-json", startMySQL, jsonChanges},
		{"mysql-avro", startMySQL, avroChanges},
	} {
		t.Run(c.name, func(t *testing.T) {
			run := newCopying(t, c.encoding(t), c.engine(t))
			run.address, run.asInit = atDistance(t, run.server.address, addedRoundTrip), true
			run.measure("changes-" + c.name)
		})
	}
}

func needJDBC(t *testing.T) {
	t.Helper()
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures Forebay beside Debezium's JDBC sink; run it with `make bench NAME=jdbc`")
	}
}

func (c *copying) measure(name string) {
	own := c.byForebay(c.program, byForebay)
	rivalName, rival := c.rival()
	c.limit(0, c.warm)
	middle, verdict := c.inTurns(c, [2]contender{own, rival}, c.warm, c.timed)
	c.compare(byJDBC)
	c.compare(byClient)
	var out strings.Builder
	fmt.Fprintf(&out, "%d records of about %d bytes, after %d to warm up. The tables are equal, row by row.\n\n",
		c.timed, len(c.record(nil, c.timed)), c.warm)
	fmt.Fprintf(&out, "| | records/s | seconds | own CPU s | %s's | Kafka's | peak MiB |\n|---|---|---|---|---|---|---|\n", c.server.name)
	row := func(name string, f copied) {
		fmt.Fprintf(&out, "| %s | %.0f | %.1f | %.1f | %.1f | %.1f | %d |\n",
			name, float64(c.timed)/f.seconds, f.seconds, f.own, f.database, f.kafka, f.peak>>20)
	}
	row("Forebay", middle.ours)
	row(rivalName, middle.theirs)
	row("a bare client", middle.limit)
	publish(c.t, name, out.String()+verdict)
}

// copying holds the servers that both programs use, in turns.
type copying struct {
	*staging
	server *engine
	// address is where the contenders connect to the server.
	address     string
	asInit      bool
	warm, timed int // records
}

func newCopying(t *testing.T, e encoding, server *engine) *copying {
	t.Helper()
	const step = 2 * orderPartitions // so many change events end with an insert in each partition
	warm := max(100, int(setting(t, "FOREBAY_BENCH_RECORDS", 600_000))) / 4 / step * step
	c := &copying{staging: newStaging(t, e.record), server: server, address: server.address, warm: warm, timed: 4 * warm}
	c.encoding = e
	server.exec(t, server.create(byClient))
	for _, name := range []string{byForebay, byJDBC} {
		server.exec(t, server.create(name))
		c.createTopic(name, orderPartitions)
		c.stage(name, 0, c.warm)
		c.commit()
	}
	return c
}

func (c *copying) upserts() bool { return c.key != nil }

func (c *copying) rival() (name string, _ contender) {
	if release, ok := c.rivalRelease(c.t); ok {
		return "Forebay " + release.name, c.byForebay(release.path, byJDBC)
	}
	return "Debezium's JDBC sink", c.byJDBC()
}

func (c *copying) byForebay(program, table string) contender {
	j := c.job(c.t, scenario{}, table)
	j.Forebay = program
	path, err := configure(j.Dir, "forebay/sql.toml", struct {
		job
		HTTP, Kind, DSN, Registry string
		Upserts, AsInit           bool
	}{j, j.address(1), c.server.kind, c.server.dsn(c.address), c.registry, c.upserts(), c.asInit})
	c.check(err)
	l := startWith(c.t, j, path)
	c.t.Cleanup(l.stop)
	l.until(c.t, "the warm-up", func(context.Context) bool { return c.arrived(table, c.warm) })
	return l.contender()
}

func (c *copying) byJDBC() contender {
	set := append(c.server.connector(c.address), "tasks.max=2", "batch.size=5000")
	if c.upserts() {
		set = append(set, "insert.mode=upsert", "primary.key.mode=record_key", "delete.enabled=true", "use.reduction.buffer=true")
	}
	w := c.worker(debezium.Sink(byJDBC, c.address, byJDBC, set...))
	c.t.Cleanup(w.Kill9)
	w.Await("the warm-up", func() bool { return c.arrived(byJDBC, c.warm) })
	c.awaitTasks(w, byJDBC, 2)
	return contender{table: byJDBC, pid: w.PID(), log: w.Log}
}

func (c *copying) stage(topic string, first, count int) {
	c.server.checkpoint()
	c.staging.stage(topic, first, count)
}

// drain measures from the commit of the staged records to their last row. It does not ask the
// program anything, because that would cost it time.
func (c *copying) drain(by contender, all int) copied {
	table, pid, broker := by.table, by.pid, c.cluster.PID(0)
	own, kafka := c.used(pid), c.used(broker)
	cost := c.timeServer(func() {
		c.commit()
		await.Within(c.t, "all rows of "+table, runTimeout, func() bool { return c.arrived(table, all) }, by.log)
	})
	now := c.used(pid)
	cost.own, cost.kafka, cost.peak = now.cpu-own.cpu, c.used(broker).cpu-kafka.cpu, now.peak
	if c.upserts() {
		all /= 2
	}
	if rows := c.count(table); rows != all {
		c.t.Fatalf("%s has %d rows, want %d", table, rows, all)
	}
	return cost
}

// limit writes over one connection, in groups of about the size of Forebay's.
func (c *copying) limit(first, count int) copied {
	const groupRecords = 8 << 10
	fields, id := orders.New(), func(number int) int { return number }
	if c.upserts() {
		fields, id = orderChanges.Rows(), orderChanges.ID
	}
	var groups []string
	for from := first; from < first+count; from += groupRecords {
		newest := map[int]int{}
		for number := from; number < min(from+groupRecords, first+count); number++ {
			newest[id(number)] = number
		}
		var rows []byte
		for _, key := range slices.Sorted(maps.Keys(newest)) {
			rows = fields.AppendSQL(append(rows, ','), newest[key])
		}
		groups = append(groups, string(rows[1:]))
	}
	write := c.server.bareClient(c.address, byClient, groups, c.upserts())
	c.server.checkpoint()
	syscall.Sync()
	return c.timeServer(write)
}

// timeServer measures the duration of some work, and the server's CPU time.
func (c *copying) timeServer(work func()) copied {
	before, began := c.server.cpu(), time.Now()
	work()
	cost := copied{seconds: time.Since(began).Seconds()}
	for process, cpu := range c.server.cpu() {
		cost.database += cpu - before[process]
	}
	return cost
}

// arrived looks up each partition's last record. Counting all rows would slow the server down.
func (c *copying) arrived(table string, records int) bool {
	return c.count(fmt.Sprintf("%s WHERE id BETWEEN %d AND %d", table, records-orderPartitions, records-1)) == orderPartitions
}

func (c *copying) count(from string) (rows int) {
	c.check(c.server.db.QueryRowContext(c.t.Context(), "SELECT count(*) FROM "+from).Scan(&rows))
	return rows
}

// compare fails the test unless a table has the same rows as Forebay's.
func (c *copying) compare(table string) {
	same := assignments("(a.%[1]s = b.%[1]s OR (a.%[1]s IS NULL AND b.%[1]s IS NULL))", " AND ")
	ours, theirs, equal := c.count(byForebay), c.count(table), c.count(byForebay+" a JOIN "+table+" b USING (id) WHERE "+same)
	if equal != ours || equal != theirs {
		c.t.Fatalf("%s has %d rows and %s has %d, but only %d are equal", byForebay, ours, table, theirs, equal)
	}
}
