package whole

import (
	"bytes"
	"context"
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	_ "github.com/go-sql-driver/mysql" // the driver "mysql"
	"github.com/jackc/pgx/v5"
	_ "github.com/jackc/pgx/v5/stdlib" // the driver "pgx"

	"forebay/bench/internal/orders"
	"forebay/internal/test/testserver"
)

// An engine is a running SQL server, with what differs between PostgreSQL and MySQL.
type engine struct {
	// name is for people, and kind is Forebay's kind of sink.
	name, kind string
	address    string
	// db is the benchmark's own connection.
	db *sql.DB
	// dsn and connector return Forebay's and the JDBC sink's settings for a connection to an address.
	dsn       func(address string) string
	connector func(address string) []string
	create    func(table string) string
	// checkpoint makes the server write what earlier work has left in memory.
	checkpoint func()
	// cpu returns the CPU seconds of each of the server's processes.
	cpu func() map[int]float64
	// bareClient connects to an address, and prepares the messages that write groups of rows in one
	// transaction. A group is a VALUES list in which no two rows have the same key. The result sends
	// the messages.
	bareClient func(address, table string, groups []string, upserts bool) (write func())
}

func openEngine(t *testing.T, driver, dsn string) *sql.DB {
	t.Helper()
	db, err := sql.Open(driver, dsn)
	must(t, err)
	db.SetMaxOpenConns(1)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

func (e *engine) exec(t *testing.T, statement string) {
	t.Helper()
	_, err := e.db.ExecContext(t.Context(), statement)
	must(t, err)
}

// assignments returns a list with one item for each field of the orders except the key. The format
// receives the field's name.
func assignments(format, separator string) string {
	var all []string
	for _, f := range orders.New()[1:] {
		all = append(all, fmt.Sprintf(format, f.Name))
	}
	return strings.Join(all, separator)
}

func startPostgres(t *testing.T) *engine {
	t.Helper()
	// A vacuum of the first table would fall into the second program's time.
	server := testserver.Postgres(t, testserver.Options{Args: []string{"-c", "autovacuum=off", "-c", "timezone=UTC"}})
	e := &engine{name: "PostgreSQL", kind: "postgres", address: server.Addr, create: createOrders}
	e.dsn = func(address string) string { return "postgres://postgres@" + address + "/postgres" }
	e.connector = func(string) []string { return nil }
	e.db = openEngine(t, "pgx", e.dsn(e.address))
	e.checkpoint = func() { e.exec(t, "CHECKPOINT") }
	e.cpu = func() map[int]float64 {
		var pids string
		const others = "SELECT string_agg(pid::text, ' ') FROM pg_stat_activity WHERE pid <> pg_backend_pid()"
		must(t, e.db.QueryRowContext(t.Context(), others).Scan(&pids))
		return cpuOfEach(pids)
	}
	e.bareClient = func(address, table string, groups []string, upserts bool) func() {
		return barePostgres(t, e.dsn(address), table, groups, upserts)
	}
	return e
}

// barePostgres lets the server encode the rows for a binary COPY. Upserts pass through a temporary table.
func barePostgres(t *testing.T, dsn, table string, groups []string, upserts bool) (write func()) {
	t.Helper()
	ctx := t.Context()
	client, err := pgx.Connect(ctx, dsn)
	must(t, err)
	t.Cleanup(func() { _ = client.Close(context.WithoutCancel(ctx)) })
	conn := client.PgConn()
	run := func(statement string) { must(t, conn.Exec(ctx, statement).Close()) }
	run("CREATE TEMP TABLE stage (LIKE " + table + ")")
	encoded := make([]bytes.Buffer, len(groups))
	for i, rows := range groups {
		run("INSERT INTO stage VALUES " + rows)
		_, err := conn.CopyTo(ctx, &encoded[i], "COPY stage TO STDOUT (FORMAT binary); TRUNCATE stage")
		must(t, err)
	}
	statement := "COPY " + table + " FROM STDIN (FORMAT binary)"
	if upserts {
		statement = "COPY stage FROM STDIN (FORMAT binary); INSERT INTO " + table + " SELECT * FROM stage ORDER BY id " +
			"ON CONFLICT (id) DO UPDATE SET " + assignments("%[1]s = excluded.%[1]s", ", ") + "; TRUNCATE stage"
	}
	return func() {
		run("BEGIN")
		for i := range encoded {
			_, err := conn.CopyFrom(ctx, &encoded[i], statement)
			must(t, err)
		}
		run("COMMIT")
	}
}

func startMySQL(t *testing.T) *engine {
	t.Helper()
	// The default buffer pool and redo log are meant for a small machine, and would make both
	// programs wait for the disk.
	server := testserver.MySQL(t, testserver.Options{Args: []string{"--innodb-buffer-pool-size=4G", "--innodb-redo-log-capacity=4G"}})
	e := &engine{name: "MySQL", kind: "mysql", address: server.Addr}
	e.dsn = func(address string) string { return "mysql://root@" + address + "/shop" }
	e.connector = func(address string) []string {
		return []string{"connection.url=jdbc:mysql://" + address + "/shop?rewriteBatchedStatements=true", "connection.username=root", "connection.password="}
	}
	e.create = func(table string) string {
		return strings.ReplaceAll(createOrders(table), "TIMESTAMPTZ", "DATETIME(3)")
	}
	e.db = openEngine(t, "mysql", "root@tcp("+e.address+")/")
	e.exec(t, "CREATE DATABASE shop")
	e.db = openEngine(t, "mysql", "root@tcp("+e.address+")/shop")
	e.checkpoint = func() {} // the redo log is large enough for a whole run
	pid, err := os.ReadFile(filepath.Join(server.Dir, "pid"))
	must(t, err)
	e.cpu = func() map[int]float64 { return cpuOfEach(string(pid)) }
	e.bareClient = func(address, table string, groups []string, _ bool) func() {
		return bareMySQL(t, address, table, groups)
	}
	return e
}

// bareMySQL sends one upsert for each group.
func bareMySQL(t *testing.T, address, table string, groups []string) (write func()) {
	t.Helper()
	tx, err := openEngine(t, "mysql", "root@tcp("+address+")/shop").BeginTx(t.Context(), nil)
	must(t, err)
	var statements []string
	for _, rows := range groups {
		statements = append(statements, "INSERT INTO "+table+" VALUES "+rows+" ON DUPLICATE KEY UPDATE "+assignments("%[1]s = VALUES(%[1]s)", ", "))
	}
	return func() {
		for _, statement := range statements {
			_, err := tx.ExecContext(t.Context(), statement)
			must(t, err)
		}
		must(t, tx.Commit())
	}
}

// cpuOfEach takes process IDs with spaces between them, and omits the processes that have just ended.
func cpuOfEach(pids string) map[int]float64 {
	all := map[int]float64{}
	for text := range strings.FieldsSeq(pids) {
		pid, _ := strconv.Atoi(text) // there is no process 0
		if cpu, err := cpuOf(pid); err == nil {
			all[pid] = cpu
		}
	}
	return all
}
