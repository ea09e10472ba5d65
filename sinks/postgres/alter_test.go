package postgres

import (
	"context"
	"strconv"
	"strings"
	"testing"

	"forebay/internal/base/setting"
	"forebay/internal/notice"
	"forebay/internal/test/await"
	"forebay/sinks"
	"forebay/sinks/mapping"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

// growingSink returns the sink of the README for a user. It is not open.
func growingSink(t *testing.T, d *sqltest.DB, user, table string, rewrites bool) sinks.Sink {
	t.Helper()
	program, err := mapping.Compile(mapping.Config{Fields: "json", Rest: "_rest"})
	sqltest.Must(t, err)
	s := settingsFor(d.Addr, d.Space, sqlsink.Target{Table: table, Mode: sqlsink.Insert, Create: true, AddColumns: true, RewriteTables: rewrites})
	s.DSN = setting.Secret("postgres://" + user + "@" + d.Addr + "/postgres?sslmode=disable")
	sink, err := s.New(sinks.Env{Mapper: program})
	sqltest.Must(t, err)
	t.Cleanup(func() { _ = sink.Close() })
	return sink
}

func expectNotice(t *testing.T, sink sinks.Sink, part string) {
	t.Helper()
	if got := strings.Join(sink.(sinks.Notifier).Notices(), "\n"); !strings.Contains(got, part) || (part == "") != (got == "") {
		t.Errorf("the notices are %q, want %q", got, part)
	}
}

// slowIndex has an index whose rebuild counts itself. Under the time limit, the rebuild ends as it would
// at that limit. Otherwise it waits for the advisory lock 7.
func slowIndex(t *testing.T, d *sqltest.DB) {
	sink := sqltest.Open(t, growingSink(t, d, "postgres", "slow", false), 1, 1)
	sqltest.Deliver(t, sink, 1, 1, sqltest.Lines(`{"id":1,"price":10}`))
	d.Exec(t, "CREATE SEQUENCE builds", `CREATE FUNCTION crawl(id bigint) RETURNS bigint IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
		IF id = 1 THEN
			PERFORM nextval('`+d.Space+`.builds');
			IF current_setting('statement_timeout') = '5s' THEN RAISE query_canceled; END IF;
			PERFORM pg_advisory_xact_lock(7);
		END IF;
		RETURN id; END $$`, "CREATE INDEX ON slow (crawl(id))", "ALTER SEQUENCE builds RESTART")
	for term := uint64(2); term <= 3; term++ {
		sink = sqltest.Open(t, growingSink(t, d, "postgres", "slow", false), term, term)
		sqltest.Deliver(t, sink, term, term, sqltest.Lines(`{"id":2,"price":10.75}`))
		expectNotice(t, sink, `took too long`)
	}
	d.Expect(t, "SELECT last_value, (SELECT count(*) FROM slow WHERE _rest->>'price' = '10.75') FROM builds", "1|2")

	gate, err := d.SQL.BeginTx(t.Context(), nil)
	sqltest.Must(t, err)
	_, err = gate.ExecContext(t.Context(), "SELECT pg_advisory_xact_lock(7)")
	sqltest.Must(t, err)
	d.Exec(t, "ALTER FUNCTION crawl SET lock_timeout = 0")
	sink = sqltest.Open(t, growingSink(t, d, "postgres", "slow", true), 4, 4)
	const fraction = `{"id":3,"price":0.5}`
	sqltest.Temporary(t, <-sqltest.Start(t.Context(), sink, 4, 4, fraction))
	d.Await(t, "SELECT 1 FROM builds WHERE last_value = 2")
	expectNotice(t, sink, "is being rewritten")

	// The schema's other tables can be created and altered meanwhile.
	neighbour := sqltest.Open(t, growingSink(t, d, "postgres", "quick", false), 1, 1)
	sqltest.Deliver(t, neighbour, 1, 1, sqltest.Lines(`{"a":1}`))
	sqltest.Deliver(t, neighbour, 1, 2, sqltest.Lines(`{"a":1.5,"b":1}`))
	expectNotice(t, neighbour, "")

	// A new leader neither ends nor repeats the rewrite, however old it is.
	d.Exec(t, `UPDATE forebay_ledger SET sink = regexp_replace(sink, '"startedAt":"\d+', '"startedAt":"2000')`)
	next := growingSink(t, d, "postgres", "slow", true)
	sqltest.Temporary(t, next.Open(t.Context(), sqltest.Identity(5, 4)))
	expectNotice(t, next, "is being rewritten")
	sqltest.Must(t, gate.Rollback())
	await.Success(t, "the end of the rewrite", func() error { return next.Open(t.Context(), sqltest.Identity(5, 4)) })
	sqltest.Must(t, <-sqltest.Start(t.Context(), next, 5, 4, fraction))
	expectNotice(t, next, "")
	d.Expect(t, "SELECT last_value, price::text FROM builds, slow WHERE id = 3", "2|0.5")
}

func dial(t *testing.T, d *sqltest.DB) *conn {
	t.Helper()
	opened, err := settingsFor(d.Addr, d.Space, into("any")).config(sinks.Env{}).Dialect.Dial(t.Context(), sqlsink.Mark{})
	sqltest.Must(t, err)
	t.Cleanup(opened.Close)
	return opened.(*conn)
}

func widening(t *testing.T, c *conn, table string, column int, typ string) *sqlsink.Alteration {
	t.Helper()
	stored, err := c.Describe(t.Context(), table)
	sqltest.Must(t, err)
	is := &stored.Columns[column]
	return &sqlsink.Alteration{Table: &sqlsink.Table{Name: table, Stored: stored}, Column: &sqlsink.Column{Name: is.Name, Type: typeOf(typ)}, Stored: is}
}

// orphanedRewrite closes the connection of a running rewrite, as a stop or a reload does.
func orphanedRewrite(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE TABLE orphan (id bigint)", "INSERT INTO orphan VALUES (1)", "CREATE TABLE opened (n int)",
		`CREATE FUNCTION linger(id numeric) RETURNS boolean LANGUAGE plpgsql AS $$ BEGIN
			WHILE NOT EXISTS (SELECT FROM `+d.Space+`.opened) LOOP PERFORM pg_sleep(0.01); END LOOP; RETURN true; END $$`,
		"INSERT INTO opened VALUES (1)", "ALTER TABLE orphan ADD CHECK (linger(id))", "DELETE FROM opened")
	c := dial(t, d)
	a := widening(t, c, "orphan", 0, "numeric")
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- c.Alter(ctx, sqlsink.FullRewrite, a) }()
	d.Await(t, "SELECT 1 FROM pg_stat_activity WHERE application_name = 'forebay rewrite' AND wait_event = 'PgSleep'")
	cancel()
	sqltest.Temporary(t, <-done)
	c.Close()
	if running, err := dial(t, d).IsRewriting(t.Context(), "orphan"); !running || err != nil {
		t.Errorf("the rewrite is not running: %v", err)
	}
	d.Exec(t, "INSERT INTO opened VALUES (1)")
	d.Expect(t, "SELECT pg_typeof(id)::text FROM orphan", "numeric")
}

// predictions compares Assess with what the server does.
func predictions(t *testing.T, d *sqltest.DB) {
	c := dial(t, d)
	for _, tc := range [][3]string{
		{"varchar(9)", "text", "(v)"},
		{"varchar(9)", "text", "(lower(v))"},
		{"char(9)", "text", "(v)"},
		{"int", "bigint", "(v)"},
		{"numeric(5,2)", "numeric(9,2)", "(v)"},
		{"numeric(5,2)", "numeric(9,3)", "(v)"},
		{"numeric(5,2)", "numeric", "(v)"},
		{"timestamp(0)", "timestamp", "(v)"},
		{"timestamptz(3)", "timestamptz", "(v)"},
		{"date", "timestamp", "(v)"},
		{"time(0)", "time", "(v)"},
		{"varchar(9)[]", "text[]", "(v)"},
		{"real", "double precision", "(v)"},
	} {
		const files = "(SELECT array_agg(relfilenode ORDER BY relname) FROM pg_class WHERE oid IN ('guess'::regclass, 'guessed'::regclass))"
		d.Exec(t, "DROP TABLE IF EXISTS guess, files; CREATE TABLE guess (v "+tc[0]+"); CREATE INDEX guessed ON guess "+tc[2]+
			"; CREATE TABLE files AS SELECT "+files+" AS before")
		a := widening(t, c, "guess", 0, tc[1])
		found, err := c.Assess(t.Context(), a)
		sqltest.Must(t, err)
		d.Exec(t, c.AlterTypeSQL(a.Table, a.Stored, tc[1]))
		d.Expect(t, "SELECT before <> "+files+" FROM files -- "+strings.Join(tc[:], " "), strconv.FormatBool(found.Rewrites))
	}
}

func keptAttributes(t *testing.T, d *sqltest.DB) {
	d.Exec(t, `CREATE TABLE kept (v varchar(3) COMPRESSION pglz COLLATE "C" NOT NULL DEFAULT 'a')`,
		"COMMENT ON COLUMN kept.v IS 'mine'", "ALTER TABLE kept ALTER v SET STORAGE MAIN")
	c := dial(t, d)
	a := widening(t, c, "kept", 0, "text")
	sqltest.Must(t, c.LockAlterations(t.Context(), "kept", func() error { return c.Alter(t.Context(), sqlsink.CatalogOnly, a) }))
	d.Expect(t, `SELECT atttypid::regtype::text, attcollation::regcollation::text, attnotnull, attstorage::text, attcompression::text,
		col_description(attrelid, 1) FROM pg_attribute WHERE attrelid = 'kept'::regclass AND attnum = 1`, `text|"C"|true|m|p|mine`)
	d.Expect(t, "INSERT INTO kept DEFAULT VALUES RETURNING v", "a")
}

// blockedChanges: neither a view nor a missing privilege blocks a sink with a rest column.
func blockedChanges(t *testing.T, d *sqltest.DB) {
	sink := sqltest.Open(t, growingSink(t, d, "postgres", "viewed", false), 1, 1)
	sqltest.Deliver(t, sink, 1, 1, sqltest.Lines(`{"price":10}`))
	d.Exec(t, "CREATE VIEW report AS SELECT price FROM viewed")
	sqltest.Deliver(t, sink, 1, 2, sqltest.Lines(`{"price":10.75}`))
	saved := sink.(notice.Reporter).NoticeSet().Save()
	sink = growingSink(t, d, "postgres", "viewed", false)
	sink.(notice.Reporter).NoticeSet().Restore(saved)
	sqltest.Open(t, sink, 2, 3)
	expectNotice(t, sink, "view "+d.Space+".report depends on")
	d.Exec(t, "DROP VIEW report")
	sqltest.Must(t, sink.(sinks.Watcher).Watch(t.Context()))
	expectNotice(t, sink, "")

	d.Exec(t, "CREATE ROLE guest LOGIN", "GRANT USAGE, CREATE ON SCHEMA "+d.Space+" TO guest", "GRANT ALL ON ALL TABLES IN SCHEMA "+d.Space+" TO guest")
	sink = sqltest.Open(t, growingSink(t, d, "guest", "viewed", false), 3, 3)
	sqltest.Deliver(t, sink, 3, 3, sqltest.Lines(`{"price":0.5,"coupon":"a"}`))
	expectNotice(t, sink, `has no column "coupon", and the sink did not add it, because the database user has no permission`)
	d.Exec(t, "ALTER TABLE viewed OWNER TO guest")
	sqltest.Must(t, sink.(sinks.Watcher).Watch(t.Context()))
	expectNotice(t, sink, "")
	sqltest.Deliver(t, sink, 3, 4, sqltest.Lines(`{"price":1.5,"coupon":"b"}`))
	d.Expect(t, "SELECT price::text, coupon FROM viewed WHERE _rest IS NULL ORDER BY 1", "1.5|b 10|NULL")
}
