package sqlite

import (
	"database/sql"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"forebay/sinks/mapping"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

// SQLite rejects ADD COLUMN for the names of the row ID, but releases up to 0.6 added such columns.
func TestAColumnMayHaveANameOfTheRowID(t *testing.T) {
	for _, name := range []string{"oid", "RowID", "_rowid_"} {
		for source, config := range map[string]mapping.Config{
			"field":  {Fields: "json"},
			"column": {Columns: []mapping.Column{{Name: "n", Value: "int(json(value).n)"}, {Name: name, Value: "string(json(value)." + name + ")"}}},
		} {
			t.Run(source+" "+name, func(t *testing.T) {
				path := dbPath(t)
				run(t, path, `PRAGMA journal_mode = WAL`, `CREATE TABLE orders (n INTEGER) /* by hand */`, `INSERT INTO orders VALUES (1)`)
				reader, err := sql.Open("sqlite", path)
				sqltest.Must(t, err)
				defer func() { _ = reader.Close() }()
				read := func(query string) (text string) {
					sqltest.Must(t, reader.QueryRowContext(t.Context(), query).Scan(&text))
					return text
				}
				read(`SELECT n FROM orders`) // the connection now has the old definition

				mapper, err := mapping.Compile(config)
				sqltest.Must(t, err)
				s := newSink(t, Config{Path: path, Table: "orders", Mode: Insert, AddColumns: true, Mapper: mapper})
				open(t, s, identity(1, 1))
				if refused := deliver(t, s, batch(1, 1, lines(0, fmt.Sprintf(`{"n":2,%q:"A-17"}`, name))...)); refused != nil {
					t.Fatal(refused)
				}

				if got := read(`SELECT group_concat(n || '=' || quote(` + name + `)) FROM orders`); got != "1=NULL,2='A-17'" {
					t.Errorf("the table contains %s", got)
				}
				expect(t, path, `SELECT name FROM pragma_table_info('orders')`, "n\n"+name)
				expect(t, path, `PRAGMA integrity_check`, "ok")
				if _, err := reader.ExecContext(t.Context(), `UPDATE orders SET `+name+` = x'00'`); err == nil {
					t.Error("the column accepts a value of another type")
				}
			})
		}
	}
}

// An edit that would leave an unreadable definition must fail while it can still be rolled back.
func TestAnInvalidDefinitionIsNoticedBeforeTheCommit(t *testing.T) {
	path := dbPath(t)
	run(t, path, `CREATE TABLE orders (oid TEXT)`)
	ses, err := dial(&Config{Path: path}, false)
	sqltest.Must(t, err)
	defer ses.close()
	sqltest.Must(t, ses.exec("BEGIN IMMEDIATE"))
	if err := ses.Define(t.Context(), `ALTER TABLE "orders" ADD COLUMN "oid" TEXT`); err == nil || sqlsink.Misfit.Is(err) {
		t.Fatalf("adding the column twice returned %v, which lets the transaction commit", err)
	}
	sqltest.Must(t, ses.exec("ROLLBACK"))
	expect(t, path, `SELECT sql FROM sqlite_schema`, `CREATE TABLE orders (oid TEXT)`)
}

func TestUsersOfTheRowIDAreReportedAndIndexesRebuilt(t *testing.T) {
	path := dbPath(t)
	run(t, path, `CREATE TABLE orders (n INTEGER)`, `INSERT INTO orders VALUES (1), (2)`,
		`CREATE INDEX later ON orders (n) WHERE oid > 1`, `CREATE VIEW numbered AS SELECT n FROM Orders ORDER BY OID`,
		`CREATE VIEW unrelated AS SELECT n AS void FROM orders`)
	var log strings.Builder
	ses, err := dial(&Config{Path: path, Logger: slog.New(slog.NewTextHandler(&log, nil))}, false)
	sqltest.Must(t, err)
	defer ses.close()
	sqltest.Must(t, ses.exec("BEGIN IMMEDIATE"))
	sqltest.Must(t, ses.Define(t.Context(), `ALTER TABLE "orders" ADD COLUMN "oid" INTEGER`))
	sqltest.Must(t, ses.exec("COMMIT"))
	expect(t, path, `SELECT count(*) FROM orders INDEXED BY later WHERE oid > 1`, "0")
	expect(t, path, `PRAGMA integrity_check`, "ok")
	if got := log.String(); !strings.Contains(got, "index later") || !strings.Contains(got, "view numbered") || strings.Contains(got, "unrelated") {
		t.Errorf("the warnings must name only the index and the first view:\n%s", got)
	}
}
