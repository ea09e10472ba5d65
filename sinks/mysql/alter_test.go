package mysql

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"forebay/internal/base/setting"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func widening(t *testing.T, c *conn, table, column, typ string) *sqlsink.Alteration {
	t.Helper()
	stored, err := c.Describe(t.Context(), table)
	sqltest.Must(t, err)
	a := &sqlsink.Alteration{Table: &sqlsink.Table{Name: table, Stored: stored}, Column: &sqlsink.Column{Name: column, Type: typeOf(typ)}}
	for i := range stored.Columns {
		if stored.Columns[i].Name == column {
			a.Stored = &stored.Columns[i]
		}
	}
	return a
}

func dial(t *testing.T, d *sqltest.DB) *conn {
	t.Helper()
	dialed, err := d.Config(d.Addr, d.Space, sqltest.Raw(), sinks.Env{}).Dialect.Dial(t.Context(), sqlsink.Mark{})
	sqltest.Must(t, err)
	t.Cleanup(dialed.Close)
	return dialed.(*conn)
}

func alterations(t *testing.T, d *sqltest.DB) {
	for name, test := range map[string]func(*testing.T, *sqltest.DB){
		"Attributes": keptAttributes, "Algorithms": algorithms, "TimeLimit": timeLimit, "OrphanedRewrite": orphanedRewrite, "Denied": deniedChanges,
	} {
		t.Run(name, func(t *testing.T) { test(t, d) })
	}
}

// keptAttributes runs the statements that the sink prints.
func keptAttributes(t *testing.T, d *sqltest.DB) {
	d.Exec(t, `CREATE TABLE kept (v VARCHAR(3) COLLATE utf8mb4_bin NOT NULL DEFAULT 'a' COMMENT 'it''s, COLLATE x DEFAULT NULL',
		at DATETIME(3) DEFAULT CURRENT_TIMESTAMP(3) ON UPDATE CURRENT_TIMESTAMP(3), n VARCHAR(3) COLLATE utf8mb4_bin DEFAULT '7' INVISIBLE)`)
	c := dial(t, d)
	for column, typ := range map[string]string{"v": "LONGTEXT", "at": "DATETIME(6)", "n": "BIGINT"} {
		a := widening(t, c, "kept", column, typ)
		sqltest.Must(t, c.Exec(t.Context(), c.AlterTypeSQL(a.Table, a.Stored, typ)))
	}
	d.Exec(t, "INSERT INTO kept () VALUES ()")
	d.Expect(t, "SELECT v, at IS NULL, n FROM kept", "a|0|7")
	d.Expect(t, `SELECT column_type, collation_name, is_nullable, column_comment, lower(extra) LIKE '%on update%', extra LIKE '%INVISIBLE%'
		FROM information_schema.COLUMNS WHERE table_schema = DATABASE() AND table_name = 'kept' AND column_name <> 'n' ORDER BY ordinal_position`,
		"longtext|utf8mb4_bin|NO|it's, COLLATE x DEFAULT NULL|0|0 datetime(6)|NULL|YES||1|0")
}

func algorithms(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE TABLE plain (n INT, v VARCHAR(300))", "CREATE TABLE packed (n INT) ROW_FORMAT=COMPRESSED")
	c := dial(t, d)
	for _, tc := range []struct {
		table, column, typ string
		want               error
	}{
		{"plain", "added", "BIGINT", nil},
		{"plain", "v", "VARCHAR(700)", nil},
		{"plain", "n", "BIGINT", sqlsink.ErrNeedsRewrite},
		{"packed", "added", "BIGINT", sqlsink.ErrNeedsRewrite},
	} {
		if err := c.Alter(t.Context(), sqlsink.CatalogOnly, widening(t, c, tc.table, tc.column, tc.typ)); !errors.Is(err, tc.want) {
			t.Errorf("%+v: got %v", tc, err)
		}
	}
}

// holdReader keeps an ALTER of a table from finishing, until the returned function is called.
func holdReader(t *testing.T, d *sqltest.DB, table string) (release func()) {
	tx, err := d.SQL.BeginTx(t.Context(), nil)
	sqltest.Must(t, err)
	sqltest.Must(t, tx.QueryRowContext(t.Context(), "SELECT count(*) FROM "+table).Scan(new(int)))
	return func() { sqltest.Must(t, tx.Rollback()) }
}

func timeLimit(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE TABLE limited (n INT)")
	defer holdReader(t, d, "limited")()
	c := dial(t, d)
	if err := c.defineWithin(t.Context(), 200*time.Millisecond, "ALTER TABLE limited MODIFY n BIGINT"); !errors.Is(err, sqlsink.ErrTooSlow) {
		t.Errorf("got %v, want the time limit", err)
	}
	sqltest.Must(t, c.Exec(t.Context(), "DO 1"))
}

// orphanedRewrite closes the connection of a rewrite that is copying rows, as a stop or a reload does.
func orphanedRewrite(t *testing.T, d *sqltest.DB) {
	const thousand = "WITH RECURSIVE s(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 1000) SELECT a.n FROM s a, s b WHERE b.n <= 50"
	d.Exec(t, "CREATE TABLE orphan (n INT)", "INSERT INTO orphan "+thousand)
	c, observer := dial(t, d), dial(t, d)
	a := widening(t, c, "orphan", "n", "DECIMAL(30,2)")
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- c.Alter(ctx, sqlsink.FullRewrite, a) }()
	const widened = "SELECT 1 FROM information_schema.COLUMNS WHERE table_schema = DATABASE() AND table_name = 'orphan' AND data_type = 'decimal'"
	d.Await(t, "SELECT 1 FROM information_schema.PROCESSLIST WHERE state = 'copy to tmp table' UNION "+widened)
	cancel()
	_ = <-done // a fast server may have finished
	c.Close()
	d.Await(t, widened)
	d.Await(t, "SELECT 1 FROM DUAL WHERE IS_FREE_LOCK('"+observer.rewriteLock("orphan")+"')")
}

func deniedChanges(t *testing.T, d *sqltest.DB) {
	const guest = "guest@'127.0.0.1'"
	d.Exec(t, "CREATE USER "+guest, "GRANT SELECT, INSERT, UPDATE, DELETE, CREATE ON "+d.Space+".* TO "+guest)
	program, err := mapping.Compile(mapping.Config{Fields: "json", Rest: "_rest"})
	sqltest.Must(t, err)
	target := sqlsink.Target{Table: "denied", Mode: sqlsink.Insert, Create: true, AddColumns: true}
	sink, err := (&Settings{DSN: setting.Secret("guest@tcp(" + d.Addr + ")/" + d.Space), Target: target}).New(sinks.Env{Mapper: program})
	sqltest.Must(t, err)
	defer func() { _ = sink.Close() }()
	notices := func() string {
		sqltest.Must(t, sink.(sinks.Watcher).Watch(t.Context()))
		return strings.Join(sink.(sinks.Notifier).Notices(), "\n")
	}
	sqltest.Deliver(t, sqltest.Open(t, sink, 1, 1), 1, 1, sqltest.Lines(`{"price":10}`))
	sqltest.Deliver(t, sink, 1, 2, sqltest.Lines(`{"price":0.5,"coupon":"a"}`))
	if got := notices(); strings.Count(got, "no permission to alter") != 2 {
		t.Errorf("the notices are %q, want two about the privilege", got)
	}
	d.Exec(t, "GRANT ALTER ON "+d.Space+".* TO "+guest)
	if got := notices(); got != "" {
		t.Errorf("the notices are %q after the grant", got)
	}
	sqltest.Deliver(t, sink, 1, 3, sqltest.Lines(`{"price":1.5,"coupon":"b"}`))
	d.Expect(t, "SELECT coupon FROM denied WHERE price = 1.5", "b")
}
