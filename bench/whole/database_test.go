package whole

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"forebay/bench/internal/orders"
	"forebay/internal/test/testserver"
)

// A database is a PostgreSQL server with a table for each topic. It measures the load that the
// user "postgres" causes. The benchmark itself connects as "observer", which is not counted.
type database struct {
	t          *testing.T
	server     *testserver.Server
	observer   *pgx.Conn
	postmaster int // process id
}

func newDatabase(t *testing.T, tables []string) *database {
	t.Helper()
	var args []string
	for _, parameter := range []string{
		"autovacuum=off", // a vacuum after one phase would be charged to the next
		"shared_preload_libraries=pg_stat_statements", "pg_stat_statements.track_utility=on", "pg_stat_statements.max=50000",
		"log_connections=on", "log_disconnections=on", "logging_collector=on", "log_filename=server.log",
	} {
		args = append(args, "-c", parameter)
	}
	d := &database{t: t, server: testserver.Postgres(t, testserver.Options{Args: args})}
	owner, err := pgx.Connect(t.Context(), d.dsn("postgres"))
	must(t, err)
	_, err = owner.Exec(t.Context(), "CREATE ROLE observer SUPERUSER LOGIN; CREATE EXTENSION pg_stat_statements")
	must(t, err)
	must(t, owner.Close(t.Context()))
	d.observer, err = pgx.Connect(t.Context(), d.dsn("observer"))
	must(t, err)
	t.Cleanup(func() { _ = d.observer.Close(context.WithoutCancel(t.Context())) })
	d.exec("SET max_parallel_workers_per_gather = 0") // its workers would count as the server's CPU time
	for _, table := range tables {
		d.exec(createOrders(table))
	}
	pid, _, _ := strings.Cut(d.file("postmaster.pid"), "\n")
	d.postmaster, err = strconv.Atoi(pid)
	must(t, err)
	return d
}

// createOrders returns the statement that creates a table for the records of package orders.
func createOrders(table string) string {
	var columns string
	for _, f := range orders.New() {
		columns += f.Name + " " + f.SQL + ", "
	}
	return "CREATE TABLE " + table + " (" + columns + "PRIMARY KEY (id))"
}

func (d *database) dsn(user string) string {
	return "postgres://" + user + "@" + d.server.Addr + "/postgres"
}

// sinkKeys configures a sink that inserts records with Connect's schema into a table.
func (d *database) sinkKeys(table string) string {
	return fmt.Sprintf("mapping = { unwrap = \"connect\" }\npostgres = { dsn = %q, table = %q }", d.dsn("postgres"), table)
}

func (d *database) exec(statement string) {
	_, err := d.observer.Exec(d.t.Context(), statement)
	must(d.t, err)
}

func (d *database) number(query string, args ...any) (result int) {
	must(d.t, d.observer.QueryRow(d.t.Context(), query, args...).Scan(&result))
	return result
}

// file reads a file in the server's data directory.
func (d *database) file(name string) string {
	text, err := os.ReadFile(filepath.Join(d.server.Dir, "data", name))
	must(d.t, err)
	return string(text)
}

func (*database) target(topic string) string { return topic }

func (d *database) contains(table string, numbers []int64) bool {
	return d.number("SELECT count(*) FROM "+table+" WHERE id = ANY($1)", numbers) == len(numbers)
}

func (d *database) numbers(table string) (all []int64) {
	must(d.t, d.observer.QueryRow(d.t.Context(), "SELECT array_agg(id) FROM "+table).Scan(&all))
	return all
}

// databaseWork is what the server has done since it started.
type databaseWork struct {
	cpu        float64 // seconds
	statements int     // including utility statements, such as BEGIN, SET and COPY
	// transactions counts the explicit ones. A statement outside of them counts only as a statement.
	transactions int
}

func (d *database) work() databaseWork {
	if d.number("SELECT dealloc FROM pg_stat_statements_info") > 0 {
		d.t.Fatal("pg_stat_statements has discarded entries, so its counts are too low: increase pg_stat_statements.max")
	}
	const calls = "SELECT coalesce(sum(calls), 0)::bigint FROM pg_stat_statements WHERE userid = 'postgres'::regrole"
	return databaseWork{
		cpu: d.cpu(), statements: d.number(calls),
		transactions: d.number(calls + ` AND query ~* '^\s*(begin|start transaction)'`),
	}
}

func (w databaseWork) since(before databaseWork) databaseWork {
	return databaseWork{w.cpu - before.cpu, w.statements - before.statements, w.transactions - before.transactions}
}

// processes returns the server's running processes, except the one that serves the observer.
func (d *database) processes() []int {
	children, err := childrenOf(d.postmaster)
	must(d.t, err)
	all := []int{d.postmaster}
	for _, pid := range children {
		if pid != int(d.observer.PgConn().PID()) {
			all = append(all, pid)
		}
	}
	return all
}

// cpu includes the processes of connections that have been closed. If a process ends during the
// summation, its time could be counted twice or not at all, so cpu starts again.
func (d *database) cpu() float64 {
	for {
		ended, err := endedChildrenCPU(d.postmaster)
		must(d.t, err)
		sum := ended
		for _, pid := range d.processes() {
			if cpu, err := cpuOf(pid); err == nil {
				sum += cpu
			}
		}
		endedNow, err := endedChildrenCPU(d.postmaster)
		must(d.t, err)
		if endedNow == ended {
			return sum
		}
	}
}

// memory returns the bytes that the server's processes currently use outside of shared memory.
func (d *database) memory() (sum int64) {
	for _, pid := range d.processes() {
		if kib, err := procField(pid, "status", "RssAnon:"); err == nil { // else it has just ended
			sum += kib << 10
		}
	}
	return sum
}

// connections are counted from the server's log, because sampling would miss a short peak.
type connections struct{ peak, opened, rejected int }

func (d *database) connections() (c connections) {
	open := 0
	for line := range strings.Lines(d.file("log/server.log")) {
		switch {
		case strings.Contains(line, "connection authorized: user=observer"):
			c = connections{} // the earlier connections have set up the server
		case strings.Contains(line, "connection authorized: user=postgres"):
			open++
			c.opened++
			c.peak = max(c.peak, open)
		case strings.Contains(line, "disconnection: ") && strings.Contains(line, "user=postgres"):
			open--
		case strings.Contains(line, "too many clients"):
			c.rejected++
		}
	}
	return c
}
