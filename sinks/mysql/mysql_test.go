package mysql

import (
	"database/sql"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/internal/crosstest"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func flavor(server *testserver.Server) *sqltest.Flavor {
	return &sqltest.Flavor{
		Kind: Kind(), Server: server, Millis: `TIMESTAMPDIFF(MICROSECOND, '1970-01-01', "timestamp") DIV 1000`, MaxRecord: 16 << 20,
		Poison: `CREATE TRIGGER forgetful BEFORE INSERT ON raw FOR EACH ROW CASE WHEN NEW."key" <> 'poison' THEN SET @seen = 1; END CASE`,
		Connect: func(t testing.TB, space string) *sql.DB {
			admin, err := sql.Open("mysql", "root@tcp("+server.Addr+")/")
			sqltest.Must(t, err)
			defer admin.Close()
			_, err = admin.ExecContext(t.Context(), "CREATE DATABASE "+space)
			sqltest.Must(t, err)
			db, err := sql.Open("mysql", "root@tcp("+server.Addr+")/"+space+"?sql_mode=ANSI_QUOTES&interpolateParams=true")
			sqltest.Must(t, err)
			return db
		},
		Config: func(addr, space string, target sqlsink.Target, env sinks.Env) sqlsink.Config {
			return (&Settings{DSN: setting.Secret("root@tcp(" + addr + ")/" + space), Target: target}).config(env)
		},
	}
}

// lax is a server whose defaults the sink must not rely on.
func lax() testserver.Options {
	return testserver.Options{Args: []string{"--sql-mode=NO_BACKSLASH_ESCAPES", "--character-set-server=latin1", "--max-allowed-packet=16M"}}
}

func TestMariaDB(t *testing.T) {
	options, file := withTLS(t, lax())
	f := flavor(testserver.MariaDB(t, options))
	t.Run("Cases", f.Cases)
	t.Run("TLS", func(t *testing.T) { secured(t, f.New(t), file) })
	t.Run("Spellings", func(t *testing.T) { spellings(t, f.New(t)) })
	t.Run("Password", func(t *testing.T) { password(t, f.New(t)) })
	t.Run("Serials", func(t *testing.T) { serialAtItsEnd(t, f.New(t)) })
	t.Run("TypeTable", func(t *testing.T) { typeTable(t, f.New(t)) })
	t.Run("AcrossFormats", func(t *testing.T) { crosstest.Run(t, crosstest.Seeds{First: 4000, Count: 2}, crosstest.Server(f)) })
	t.Run("UnfitTables", func(t *testing.T) { unfitTables(t, f.New(t)) })
	t.Run("ApplicationTables", func(t *testing.T) { applicationTables(t, f) })
	t.Run("RightsOf03", func(t *testing.T) { rightsOf03(t, f.New(t)) })
	t.Run("Restricted", func(t *testing.T) { restricted(t, f.New(t)) })
	t.Run("Conformance", f.Conformance)
}

func TestMySQL(t *testing.T) {
	f := flavor(testserver.MySQL(t, lax()))
	f.FloatJSON = true
	t.Run("Cases", f.Cases)
	t.Run("TLS", func(t *testing.T) { stockCertificate(t, f.New(t)) })
	t.Run("Limit", func(t *testing.T) { overTheLimit(t, f.New(t), binlogLimit, "1048576") })
	t.Run("Password", func(t *testing.T) { password(t, f.New(t)) })
	t.Run("Serials", func(t *testing.T) { serialAtItsEnd(t, f.New(t)) })
	t.Run("TypeTable", func(t *testing.T) { typeTable(t, f.New(t)) })
	t.Run("AcrossFormats", func(t *testing.T) { crosstest.Run(t, crosstest.Seeds{First: 5000, Count: 2}, crosstest.Server(f)) })
	t.Run("UnfitTables", func(t *testing.T) { unfitTables(t, f.New(t)) })
	t.Run("ApplicationTables", func(t *testing.T) { applicationTables(t, f) })
	t.Run("RightsOf03", func(t *testing.T) { rightsOf03(t, f.New(t)) })
	t.Run("Restricted", func(t *testing.T) { restricted(t, f.New(t)) })
	t.Run("Conformance", f.Conformance)
}

func unfitTables(t *testing.T, d *sqltest.DB) {
	for definition, want := range map[string]string{
		"(page VARCHAR(9) PRIMARY KEY, score INT) ENGINE=MyISAM": "does not support transactions",
		"(page VARCHAR(9), score INT, UNIQUE (page(3)))":         "needs a primary key",
	} {
		d.Exec(t, "DROP TABLE IF EXISTS pages", "CREATE TABLE pages "+definition)
		if err := d.Totals(t).Open(t.Context(), sqltest.Identity(1, 1)); !sinks.IsPermanent(err) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", definition, err, want)
		}
	}
}

// serialAtItsEnd: no record is at fault if the table has run out of ids.
func serialAtItsEnd(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE TABLE raw (id INT AUTO_INCREMENT PRIMARY KEY, v TEXT)", "INSERT INTO raw VALUES (2147483647, 'last')")
	sink := sqltest.Open(t, d.Sink(t, sqltest.Raw(), "v=string(value)"), 1, 1)
	sqltest.Temporary(t, <-sqltest.Start(t.Context(), sink, 1, 1, "a"))
	d.Exec(t, "ALTER TABLE raw MODIFY id BIGINT AUTO_INCREMENT")
	sqltest.Deliver(t, sink, 1, 1, sqltest.Lines("a"))
	d.Expect(t, "SELECT v FROM raw ORDER BY id", "last a")
}

func TestMariaDBOnAFullDisk(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("a small disk needs root")
	}
	flavor(testserver.MariaDB(t, testserver.Options{DiskBytes: 192 << 20})).FullDisk(t)
}

func TestSpeed(t *testing.T) {
	sqltest.Bench(t)
	d := flavor(testserver.MariaDB(t, testserver.Options{})).New(t)
	d.Speed(t, func(r *record.Record, n int) {
		tx, err := d.SQL.BeginTx(t.Context(), nil)
		sqltest.Must(t, err)
		row := []any{r.Topic, r.Partition, r.Offset, time.UnixMilli(r.Timestamp), r.Key, r.Value, "[]"}
		for ; n > 0; n -= 1000 {
			rows := min(n, 1000)
			_, err := tx.ExecContext(t.Context(), "INSERT INTO raw VALUES "+strings.Repeat(",(?,?,?,?,?,?,?)", rows)[1:], slices.Repeat(row, rows)...)
			sqltest.Must(t, err)
		}
		sqltest.Must(t, tx.Commit())
	})
}
