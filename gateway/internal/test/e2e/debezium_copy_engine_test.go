package e2e_test

import (
	"bytes"
	"database/sql"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"forebay/internal/test/debezium"
	"forebay/internal/test/testserver"
)

// copyEngine is a server with the source database, another with both copies, and everything in
// which PostgreSQL and MySQL differ.
type copyEngine struct {
	t *testing.T
	// name is the scheme of the engine's URLs, and the prefix of its files in testdata/copy.
	name                 string
	sourceAddr, copyAddr string
	// auditURL has a user with only the privileges that `audit --source` requires.
	auditURL  string
	connector debezium.Connector
	// schema is that of the unqualified tables. schemas is a regular expression for all that are copied.
	schema, schemas string

	// client returns the command that runs SQL as an administrator. connect does the same for Go.
	client  func(host, port, database string) []string
	connect func(addr, database string) (*sql.DB, error)
	pools   map[string]*sql.DB

	// columnsQuery lists the table, the name and the type of each column, in the tables' order.
	columnsQuery string
	// asText has the expressions that compare a column %[1]s. The key is the source's type and the
	// column's own, or else only the source's type, or else "".
	asText map[string]string
	// unsent has the columns that are not in the events, as TABLE.COLUMN.
	unsent []string
	// reshaped has the tables that Forebay creates with other types or columns than the source has.
	// The audit may report them as not verified, but never as different.
	reshaped []string
}

func (e *copyEngine) addrOf(database string) string {
	if database == createdDatabase || database == restoredDatabase {
		return e.copyAddr
	}
	return e.sourceAddr
}

// sinkURL has a user who owns the copy, and has no other privilege until `sinks prepare` grants it.
func (e *copyEngine) sinkURL(database string) string {
	return e.name + "://forebay@" + e.copyAddr + "/" + database
}

func (e *copyEngine) open(database string) *sql.DB {
	if e.pools[database] == nil {
		db, err := e.connect(e.addrOf(database), database)
		must(e.t, err)
		e.t.Cleanup(func() { _ = db.Close() })
		e.pools[database] = db
	}
	return e.pools[database]
}

// pipe sends a script through the engine's own client.
func (e *copyEngine) pipe(database, script string) {
	e.t.Helper()
	e.pipeTo(e.addrOf(database), database, script)
}

func (e *copyEngine) pipeTo(addr, database, script string) {
	e.t.Helper()
	host, port, _ := net.SplitHostPort(addr)
	e.run(script, e.client(host, port, database)...)
}

func (e *copyEngine) run(stdin string, args ...string) (stdout string) {
	e.t.Helper()
	cmd := exec.CommandContext(e.t.Context(), testserver.Program(e.t, args[0], "/usr/lib/postgresql/*/bin"), args[1:]...)
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), &stderr
	out, err := cmd.Output()
	if err != nil {
		e.t.Fatalf("%s: %v\n%s\nits input:\n%s", strings.Join(args, " "), err, &stderr, stdin)
	}
	return string(out)
}

func copySQL(t *testing.T, names ...string) (script string) {
	for _, name := range names {
		script += read(t, filepath.Join("testdata", "copy", name+".sql"))
	}
	return script
}

func startPostgresEngine(t *testing.T) *copyEngine {
	source := testserver.Postgres(t, testserver.Options{Args: []string{"-c", "wal_level=logical"}}).Addr
	const fromEvent = "ST_SetSRID(ST_GeomFromEWKB(decode(%[1]s->>'wkb', 'base64')), (%[1]s->>'srid')::int)::text"
	e := &copyEngine{
		t: t, name: "postgres", schema: "public", schemas: "public|crm", pools: map[string]*sql.DB{},
		sourceAddr: source, copyAddr: testserver.Postgres(t, testserver.Options{}).Addr,
		auditURL: "postgres://auditor@" + source + "/" + sourceDatabase,
		// PostgreSQL 15 omits a generated column from its log, so only the snapshot would have it.
		connector: debezium.Source("pg", source, "database.dbname="+sourceDatabase,
			"table.exclude.list=public.spatial_ref_sys", "column.exclude.list=public.items.total"),
		unsent: []string{"public.items.total"}, reshaped: []string{"items", "places"},
		client: func(host, port, database string) []string {
			return []string{"psql", "-X", "-v", "ON_ERROR_STOP=1", "-h", host, "-p", port, "-U", "postgres", "dbname=" + database + " client_encoding=UTF8"}
		},
		connect: func(addr, database string) (*sql.DB, error) {
			return sql.Open("pgx", "postgres://postgres@"+addr+"/"+database+"?default_query_exec_mode=exec")
		},
		columnsQuery: `SELECT table_schema || '.' || table_name, column_name, udt_name FROM information_schema.columns
			WHERE table_schema IN ('public', 'crm') AND table_name NOT IN ('spatial_ref_sys', 'geometry_columns', 'geography_columns')
			ORDER BY ordinal_position`,
		asText: map[string]string{
			"": "to_jsonb(%[1]s)::text", "bit": "%[1]s::int::text",
			"geometry": "%[1]s::text", "geometry jsonb": fromEvent, "geography": "%[1]s::text", "geography jsonb": fromEvent,
			"point": "%[1]s::text", "point jsonb": "point((%[1]s->>'x')::float8, (%[1]s->>'y')::float8)::text",
		},
	}
	e.pipeTo(source, "postgres", "CREATE DATABASE shop; CREATE ROLE auditor LOGIN IN ROLE pg_read_all_data, pg_monitor")
	e.pipe(sourceDatabase, copySQL(t, "postgres", "rows"))
	e.pipeTo(e.copyAddr, "template1", `CREATE EXTENSION postgis; CREATE EXTENSION hstore; CREATE ROLE forebay LOGIN;
		CREATE DATABASE created OWNER forebay; CREATE DATABASE restored OWNER forebay`)
	e.pipe(restoredDatabase, "SET ROLE forebay;\n"+e.run("", "pg_dump", "--schema-only", "--no-owner", "--no-comments", "--exclude-schema=ops",
		"postgres://postgres@"+source+"/"+sourceDatabase))
	return e
}

func startMySQLEngine(t *testing.T) *copyEngine {
	const utc = "--default-time-zone=+00:00"
	// Only the source allows zero dates.
	source := testserver.MySQL(t, testserver.Options{Args: []string{utc, "--sql-mode=STRICT_TRANS_TABLES"}}).Addr
	host, port, _ := net.SplitHostPort(source)
	const (
		spatial   = "CONCAT(ST_SRID(%[1]s), ' ', HEX(SUBSTRING(%[1]s, 5)))"
		fromEvent = "CONCAT(COALESCE(JSON_VALUE(%[1]s, '$.srid'), 0), ' ', HEX(FROM_BASE64(%[1]s->>'$.wkb')))"
	)
	e := &copyEngine{
		t: t, name: "mysql", schema: sourceDatabase, schemas: sourceDatabase, pools: map[string]*sql.DB{},
		sourceAddr: source, copyAddr: testserver.MySQL(t, testserver.Options{Args: []string{utc}}).Addr,
		auditURL: "mysql://auditor@" + source + "/" + sourceDatabase,
		connector: debezium.Connector{Name: "my", Plugin: debezium.MySQLSource, Set: []string{
			"connector.class=io.debezium.connector.mysql.MySqlConnector", "topic.prefix=my", "database.server.id=101",
			"database.hostname=" + host, "database.port=" + port, "database.user=root", "database.password=",
			"database.include.list=shop,ops", "include.schema.changes=false", "bigint.unsigned.handling.mode=precise",
			"schema.history.internal=io.debezium.storage.file.history.FileSchemaHistory",
			"schema.history.internal.file.filename=" + filepath.Join(t.TempDir(), "history"),
		}},
		reshaped: []string{"customers", "places"},
		client: func(host, port, database string) []string {
			return []string{"mysql", "--no-defaults", "--default-character-set=utf8mb4", "-h", host, "-P", port, "-u", "root", database}
		},
		connect: func(addr, database string) (*sql.DB, error) { return sql.Open("mysql", "root@tcp("+addr+")/"+database) },
		columnsQuery: `SELECT table_name, column_name, data_type FROM information_schema.columns
			WHERE table_schema = DATABASE() ORDER BY ordinal_position`,
		asText: map[string]string{
			"": "CAST(%[1]s AS CHAR)", "bit": "%[1]s + 0", "datetime": "CAST(%[1]s AS DATETIME(6))",
			// A zero date and Debezium's substitute for it both give 0.
			"timestamp": "CAST(UNIX_TIMESTAMP(%[1]s) AS DECIMAL(20, 6))",
			"point":     spatial, "point json": fromEvent, "geometry": spatial, "geometry json": fromEvent,
		},
	}
	e.pipeTo(source, "mysql", "CREATE DATABASE shop; CREATE USER auditor; GRANT SELECT ON shop.* TO auditor; GRANT REPLICATION CLIENT, REPLICATION SLAVE, PROCESS ON *.* TO auditor")
	e.pipe(sourceDatabase, copySQL(t, "mysql", "rows"))
	e.pipeTo(e.copyAddr, "mysql", `CREATE DATABASE created; CREATE DATABASE restored; CREATE USER forebay;
		GRANT ALL ON created.* TO forebay; GRANT ALL ON restored.* TO forebay`)
	e.pipe(restoredDatabase, e.run("", "mysqldump", "--no-defaults", "--no-data", "-h", host, "-P", port, "-u", "root", sourceDatabase))
	return e
}
