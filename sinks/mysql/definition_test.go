package mysql

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"forebay/internal/test/testserver"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func cachedDefinition(t *testing.T, d *sqltest.DB) {
	t.Run("FixedTable", func(t *testing.T) { changedDefinitions(t, d.New(t), "t") })
	t.Run("Pattern", func(t *testing.T) { changedDefinitions(t, d.New(t), sqltest.ScriptTable) })
	t.Run("Outcomes", d.CachedDefinitions)
	t.Run("Costs", func(t *testing.T) { costs(t, d.New(t)) })
	t.Run("UnsafeLedger", func(t *testing.T) {
		d.New(t).UnsafeLedger(t, "ALTER TABLE %s ENGINE=MyISAM", "ALTER TABLE %s ENGINE=InnoDB")
	})
	t.Run("QuickLedgerCheck", func(t *testing.T) { d.New(t).QuickLedgerCheck(t, "`forebay_lanes` LIMIT 0") })
	t.Run("Locks", func(t *testing.T) { lockedDefinitions(t, d.New(t)) })
}

// changedDefinitions: the batch after each change reads the columns again, and no other does.
func changedDefinitions(t *testing.T, d *sqltest.DB, table string) {
	d.Exec(t, "CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, v SMALLINT)", "CREATE TABLE parent (id INT PRIMARY KEY)")
	feed := &sqltest.Feed{Sink: d.Scripted(t, sqlsink.Target{Table: table, Mode: sqlsink.Insert}, "v")}
	rereads := func() bool {
		before := serverCount(t, d, "Com_show_fields")
		feed.Next(t, "t:1")
		return serverCount(t, d, "Com_show_fields") > before
	}
	rereads()
	changes := []string{
		"ALTER TABLE t MODIFY v INT",
		"ALTER TABLE t MODIFY v INT NOT NULL",
		"ALTER TABLE t ALTER v SET DEFAULT 1",
		"ALTER TABLE t MODIFY v INT NOT NULL DEFAULT 1 COMMENT 'note'",
		"ALTER TABLE t ADD s VARCHAR(9)",
		"ALTER TABLE t MODIFY s VARCHAR(9) COLLATE utf8mb4_bin",
		"ALTER TABLE t CHANGE s word VARCHAR(9) COLLATE utf8mb4_bin",
		"ALTER TABLE t ADD UNIQUE by_word (word)",
		"ALTER TABLE t DROP INDEX by_word, ADD UNIQUE by_word (word(3))",
		"ALTER TABLE t ADD doc LONGTEXT COLLATE utf8mb4_bin",
		"ALTER TABLE t MODIFY doc JSON",
		"ALTER TABLE t ADD twice INT AS (2 * v), ADD up INT",
		"CREATE TRIGGER fires BEFORE UPDATE ON t FOR EACH ROW SET NEW.v = 1",
		"DROP TRIGGER fires",
		"ALTER TABLE t ADD CONSTRAINT link FOREIGN KEY (up) REFERENCES parent (id)",
		"ALTER TABLE t DROP FOREIGN KEY link",
		"ALTER TABLE t ADD FOREIGN KEY (up) REFERENCES t (id)",
		"RENAME TABLE t TO earlier; CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, v BIGINT)",
	}
	if table == sqltest.ScriptTable { // these would not matter to a fixed table, or would stop its sink
		changes = append(changes, "CREATE TABLE child (id INT, FOREIGN KEY (id) REFERENCES t (id))", "DROP TABLE child",
			"ALTER TABLE t ENGINE=MyISAM")
	}
	for _, change := range changes {
		d.Exec(t, strings.Split(change, "; ")...)
		if !rereads() {
			t.Errorf("%s: the sink used its stale definition", change)
		}
		if !strings.Contains(change, "MyISAM") && rereads() {
			t.Errorf("%s: the sink read the unchanged definition again", change)
		}
	}
}

// costs: a further table adds only the statement with its rows. Each statement is a round trip.
func costs(t *testing.T, d *sqltest.DB) {
	const tables = 20
	all := d.ManyTables(t, tables)
	var queries atomic.Int64
	d.Proxy(t).Judge(func(_ context.Context, sent []byte) testserver.Verdict {
		// After its length, a query's packet has the sequence number 0 and the command 3.
		if len(sent) > 4 && sent[3] == 0 && sent[4] == 3 {
			queries.Add(1)
		}
		return testserver.Pass
	})
	for _, c := range []struct {
		table, records string
		want           int64
	}{{"t0", "1,1", 16}, {sqltest.ScriptTable, all, 15 + tables}} {
		feed := &sqltest.Feed{Sink: d.Scripted(t, sqltest.ByID(c.table), "id", "v")}
		feed.Next(t, c.records)
		queries.Store(0)
		feed.Next(t, c.records)
		if got := queries.Load(); got != c.want {
			t.Errorf("table = %s: a batch took %d statements, want %d", c.table, got, c.want)
		}
	}
}

// lockedDefinitions: a batch locks the tables for which it has rows, and only those.
func lockedDefinitions(t *testing.T, d *sqltest.DB) {
	records := d.ManyTables(t, 3)
	sink := d.Scripted(t, sqltest.ByID(sqltest.ScriptTable), "id", "v")
	sqltest.Play(t, sink, 1, records)
	other, err := d.SQL.Conn(t.Context())
	sqltest.Must(t, err)
	defer func() { _ = other.Close() }()
	exec := func(statement string) {
		_, err := other.ExecContext(t.Context(), statement)
		sqltest.Must(t, err)
	}
	exec("LOCK TABLES t1 WRITE")
	sqltest.Play(t, sink, 2, "t0:3,3 t2:3,3")

	done := sqltest.Start(t.Context(), sink, 1, 3, "t1:3,word")
	d.Await(t, "SELECT 1 FROM information_schema.PROCESSLIST WHERE state LIKE 'Waiting for table metadata lock'")
	exec("ALTER TABLE t1 MODIFY v TEXT")
	exec("UNLOCK TABLES")
	sqltest.Must(t, <-done)
	d.Expect(t, "SELECT v FROM t1 WHERE id = 3", "word")
}
