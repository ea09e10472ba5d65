package whole

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"forebay/bench/internal/orders"
	"forebay/internal/test/await"
	"forebay/internal/test/debezium"
	"forebay/internal/test/testserver"
)

const (
	// Each of these names a topic and its table.
	byForebay, byJDBC = "by_forebay", "by_jdbc"

	orderPartitions = 4
)

// TestJDBC copies records with Connect's schema into PostgreSQL, by Forebay and by Debezium's JDBC
// sink. These variables configure it:
//
//	FOREBAY_BENCH_RECORDS  the number of timed records; a quarter as many come first, to warm up
//	FOREBAY_BENCH_ROUNDS   the number of turns of each (default 3)
//	FOREBAY_BENCH_RELEASES a release, such as 0.6, that takes the place of the peer
//	FOREBAY_BENCH_PROFILE  a directory for Forebay's CPU profile
func TestJDBC(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures Forebay beside Debezium's JDBC sink; run it with `make bench-jdbc`")
	}
	newCopying(t, encoding{record: orders.New().WithSchema().Append}, nil).measure("jdbc")
}

// TestJDBCAvro is [TestJDBC] with Avro and a schema registry.
func TestJDBCAvro(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures Avro beside Debezium's JDBC sink; run it with `make bench-jdbc`")
	}
	newCopying(t, avroOrders(t), nil).measure("jdbc-avro")
}

// TestJDBCUpserts is [TestJDBC] with Debezium's change events, which both apply as upserts.
func TestJDBCUpserts(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures upserts beside Debezium's JDBC sink; run it with `make bench-jdbc`")
	}
	changes := orders.New().Changes(orderPartitions)
	newCopying(t, encoding{record: changes.Append}, changes.Key).measure("jdbc-upserts")
}

func (c *copying) measure(name string) {
	own := c.byForebay(c.program, byForebay)
	rivalName, rival := c.rival()
	ours, theirs, verdict := c.inTurns(c, [2]contender{own, rival}, c.warm, c.timed)
	c.compare()
	var out strings.Builder
	fmt.Fprintf(&out, "%d records of about %d bytes, after %d to warm up. The tables are equal, row by row.\n\n",
		c.timed, len(c.record(nil, c.timed)), c.warm)
	out.WriteString("| | records/s | seconds | own CPU s | PostgreSQL's | Kafka's | peak MiB |\n|---|---|---|---|---|---|---|\n")
	row := func(name string, f copied) {
		fmt.Fprintf(&out, "| %s | %.0f | %.1f | %.1f | %.1f | %.1f | %d |\n",
			name, float64(c.timed)/f.seconds, f.seconds, f.own, f.postgres, f.kafka, f.peak>>20)
	}
	row("Forebay", ours)
	row(rivalName, theirs)
	publish(c.t, name, out.String()+verdict)
}

// copying holds the servers that both programs use, in turns.
type copying struct {
	*staging
	address     string // of PostgreSQL
	db          *pgx.Conn
	warm, timed int // records
}

// newCopying takes a key only for upserts.
func newCopying(t *testing.T, e encoding, key func(int) []byte) *copying {
	t.Helper()
	const step = 2 * orderPartitions // so many change events end with an insert in each partition
	warm := max(100, int(setting(t, "FOREBAY_BENCH_RECORDS", 600_000))) / 4 / step * step
	c := &copying{staging: newStaging(t, e.record), warm: warm, timed: 4 * warm}
	c.encoding, c.key = e, key
	// A vacuum of the first table would fall into the second program's time.
	c.address = testserver.Postgres(t, testserver.Options{Args: []string{"-c", "autovacuum=off"}}).Addr
	var err error
	c.db, err = pgx.Connect(t.Context(), c.dsn())
	c.check(err)
	t.Cleanup(func() { _ = c.db.Close(context.WithoutCancel(t.Context())) })
	for _, name := range []string{byForebay, byJDBC} {
		_, err = c.db.Exec(t.Context(), createOrders(name))
		c.check(err)
		c.createTopic(name, orderPartitions)
		c.stage(name, 0, c.warm)
		c.commit()
	}
	return c
}

func (c *copying) upserts() bool { return c.key != nil }

func (c *copying) dsn() string { return "postgres://postgres@" + c.address + "/postgres" }

func (c *copying) rival() (name string, _ contender) {
	if release, ok := c.rivalRelease(c.t); ok {
		return "Forebay " + release.name, c.byForebay(release.path, byJDBC)
	}
	return "Debezium's JDBC sink", c.byJDBC()
}

func (c *copying) byForebay(program, table string) contender {
	j := c.job(c.t, scenario{}, table)
	j.Forebay = program
	path, err := configure(j.Dir, "forebay/postgres.toml", struct {
		job
		HTTP, DSN, Registry string
		Upserts             bool
	}{j, j.address(1), c.dsn(), c.registry, c.upserts()})
	c.check(err)
	l := startWith(c.t, j, path)
	c.t.Cleanup(l.stop)
	l.until(c.t, "the warm-up", func(context.Context) bool { return c.arrived(table, c.warm) })
	return l.contender()
}

func (c *copying) byJDBC() contender {
	set := []string{"tasks.max=2", "batch.size=5000"}
	if c.upserts() {
		set = append(set, "insert.mode=upsert", "primary.key.mode=record_key", "delete.enabled=true", "use.reduction.buffer=true")
	}
	w := c.worker(debezium.Sink(byJDBC, c.address, byJDBC, set...))
	c.t.Cleanup(w.Kill9)
	w.Await("the warm-up", func() bool { return c.arrived(byJDBC, c.warm) })
	c.awaitTasks(w, byJDBC, 2)
	return contender{table: byJDBC, pid: w.PID(), log: w.Log}
}

// stage also has PostgreSQL write what the warm-up has left.
func (c *copying) stage(topic string, first, count int) {
	_, err := c.db.Exec(c.t.Context(), "CHECKPOINT")
	c.check(err)
	c.staging.stage(topic, first, count)
}

// drain measures from the commit of the staged records to their last row. It does not ask the
// program anything, because that would cost it time.
func (c *copying) drain(by contender, all int) copied {
	table, pid, broker := by.table, by.pid, c.cluster.PID(0)
	own, kafka, postgres := c.used(pid), c.used(broker), c.postgresCPU()
	began := time.Now()
	c.commit()
	await.Within(c.t, "all rows of "+table, runTimeout, func() bool { return c.arrived(table, all) }, by.log)
	seconds, now := time.Since(began).Seconds(), c.used(pid)
	cost := copied{seconds: seconds, own: now.cpu - own.cpu, kafka: c.used(broker).cpu - kafka.cpu, peak: now.peak}
	for process, cpu := range c.postgresCPU() {
		cost.postgres += cpu - postgres[process]
	}
	if c.upserts() {
		all /= 2
	}
	if rows := c.count(table); rows != all {
		c.t.Fatalf("%s has %d rows, want %d", table, rows, all)
	}
	return cost
}

// arrived looks up each partition's last record. Counting all rows would slow the server down.
func (c *copying) arrived(table string, records int) bool {
	return c.count(fmt.Sprintf("%s WHERE id BETWEEN %d AND %d", table, records-orderPartitions, records-1)) == orderPartitions
}

func (c *copying) count(from string) (rows int) {
	c.check(c.db.QueryRow(c.t.Context(), "SELECT count(*) FROM "+from).Scan(&rows))
	return rows
}

// postgresCPU returns the CPU seconds of the server's processes, except the one that serves db.
func (c *copying) postgresCPU() map[int]float64 {
	var pids []int
	c.check(c.db.QueryRow(c.t.Context(), "SELECT array_agg(pid) FROM pg_stat_activity WHERE pid <> pg_backend_pid()").Scan(&pids))
	all := map[int]float64{}
	for _, pid := range pids {
		if cpu, err := cpuOf(pid); err == nil { // else it has just ended
			all[pid] = cpu
		}
	}
	return all
}

func (c *copying) compare() {
	const differing = byForebay + " a FULL JOIN " + byJDBC + " b USING (id) WHERE a::text IS DISTINCT FROM b::text"
	if rows := c.count(differing); rows > 0 {
		var pair string
		c.check(c.db.QueryRow(c.t.Context(), `SELECT concat(a, E'\n', b) FROM `+differing+" LIMIT 1").Scan(&pair))
		c.t.Fatalf("%d rows differ. One of them, by Forebay and by the JDBC sink:\n%s", rows, pair)
	}
}
