package whole

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"

	"forebay/internal/test/testserver"
)

// auditedEngine is a server on which the benchmark creates the databases "shop" and "copy".
type auditedEngine struct {
	kind string
	// url lacks the name of a database. open takes that name, or "".
	url  string
	open func(database string) (*sql.DB, error)
	// fill inserts the rows from %[1]d to %[2]d, and analyze prepares the table for queries.
	fill, analyze string
	// checksum is the peer. It reads the whole table in one statement.
	checksum string
}

func auditedPostgres(t *testing.T) auditedEngine {
	url := "postgres://postgres@" + testserver.Postgres(t, testserver.Options{Args: []string{"-c", "fsync=off"}}).Addr + "/"
	return auditedEngine{
		kind: "postgres", url: url, open: func(database string) (*sql.DB, error) { return sql.Open("pgx", url+database) },
		fill: `INSERT INTO orders SELECT g, g %% 9973, concat('customer', g, '@example.com'), g %% 100000 / 100.0,
			timestamp '2026-01-01' + g * interval '1 second' FROM generate_series(%d, %d) g`,
		analyze:  "VACUUM ANALYZE orders",
		checksum: "SELECT count(*), sum(('x' || left(md5(orders::text), 16))::bit(64)::bigint) FROM orders",
	}
}

func auditedMySQL(t *testing.T) auditedEngine {
	address := testserver.MySQL(t, testserver.Options{Args: []string{"--skip-log-bin", "--cte-max-recursion-depth=1000000"}}).Addr
	return auditedEngine{
		kind: "mysql", url: "mysql://root@" + address + "/",
		open: func(database string) (*sql.DB, error) { return sql.Open("mysql", "root@tcp("+address+")/"+database) },
		fill: `INSERT INTO orders WITH RECURSIVE s (g) AS (SELECT %d UNION ALL SELECT g + 1 FROM s WHERE g < %d)
			SELECT g, g %% 9973, concat('customer', g, '@example.com'), g %% 100000 / 100.0, '2026-01-01' + INTERVAL g SECOND FROM s`,
		analyze:  "ANALYZE TABLE orders",
		checksum: "CHECKSUM TABLE orders",
	}
}

// TestSourceAudit measures `audit --source` for a table of 10 million rows, beside a checksum of the
// whole table in each database. FOREBAY_BENCH_SCALE scales the rows.
func TestSourceAudit(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures audit --source; run it with `make bench NAME=tables ONLY=SourceAudit`")
	}
	rows := scaled(t, 10_000_000, 1000)
	table := fmt.Sprintf("\n| %d rows | equal rows | peak memory | all rows differ | peak memory | a checksum of both tables |\n|---|---|---|---|---|---|\n", rows)
	defer func() { publish(t, "source-audit", table) }()
	for _, start := range []func(*testing.T) auditedEngine{auditedPostgres, auditedMySQL} {
		t.Run("", func(t *testing.T) { table += measureSourceAudit(t, start(t), rows) })
	}
}

func measureSourceAudit(t *testing.T, e auditedEngine, rows int) string {
	run := func(database, statement string) {
		db, err := e.open(database)
		must(t, err)
		defer db.Close()
		_, err = db.ExecContext(t.Context(), statement)
		must(t, err)
	}
	inBoth := func(statement string) time.Duration {
		began := time.Now()
		run("shop", statement)
		run("copy", statement)
		return time.Since(began)
	}
	run("", "CREATE DATABASE shop")
	run("", "CREATE DATABASE copy")
	inBoth("CREATE TABLE orders (id bigint PRIMARY KEY, customer bigint, email varchar(40), total decimal(10,2), paid_at timestamp(6) NULL)")
	const rowsPerInsert = 500_000
	for first := 1; first <= rows; first += rowsPerInsert {
		inBoth(fmt.Sprintf(e.fill, first, min(first+rowsPerInsert-1, rows)))
	}
	inBoth(e.analyze)

	// The only event deletes a row that does not exist. It tells the audit that the table is captured.
	schema := map[string]string{"postgres": `"schema":"public",`}[e.kind]
	event := func(dst []byte, _ int) []byte {
		return fmt.Appendf(dst, `{"op":"d","before":{"id":0},"source":{"name":"dbz","db":"shop",%s"table":"orders"}}`, schema)
	}
	w := newWorkload(t, event, spread{topics: 1, partitions: 1, topicOf: func(int) int { return 0 }})
	keys := fmt.Sprintf("mapping.unwrap = \"debezium\"\n%s = { dsn = %q, table = \"orders\", mode = \"upsert\" }", e.kind, e.url+"copy")
	node := w.deploy(deployment{nodes: 1, Sinks: []sinkTable{{Name: "orders", Keys: keys}}}).commands[0]

	audit := func(wantEqual int) string {
		command := exec.CommandContext(t.Context(), node.Path, "audit", "-c", node.Args[len(node.Args)-1], "--source", e.url+"shop", "--json", "--wait", "2s")
		began := time.Now()
		output, err := command.Output()
		took := time.Since(began)
		var report struct{ Checks []struct{ Equal int } }
		if err != nil || json.Unmarshal(output, &report) != nil || report.Checks[0].Equal != wantEqual {
			t.Fatalf("the audit has not found %d equal rows: %v\n%.2000s", wantEqual, err, output)
		}
		return fmt.Sprintf("%.1f s | %d MiB", took.Seconds(), command.ProcessState.SysUsage().(*syscall.Rusage).Maxrss>>10)
	}
	equal, peer := audit(rows), inBoth(e.checksum)
	// No Debezium is attached, so the audit reports the differing rows as not verified.
	run("copy", "ALTER TABLE orders DROP COLUMN customer")
	run("copy", "ALTER TABLE orders ADD COLUMN customer bigint")
	return fmt.Sprintf("| %s | %s | %s | %.1f s |\n", e.kind, equal, audit(0), peer.Seconds())
}
