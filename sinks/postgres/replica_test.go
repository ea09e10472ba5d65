package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/base/preflight"
	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/internal/replica"
	"forebay/sinks/internal/replica/replicatest"
	"forebay/sinks/sinktest"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func TestReplica(t *testing.T) {
	f := flavor(testserver.Postgres(t, quick()))
	t.Run("Constraints", func(t *testing.T) { replicaConstraints(t, f.New(t)) })
	t.Run("Warnings", func(t *testing.T) { replicaWarnings(t, f.New(t)) })
	t.Run("Privilege", func(t *testing.T) { replicaPrivilege(t, f.New(t)) })
	t.Run("View", func(t *testing.T) { replicaView(t, f.New(t)) })
	t.Run("Rewind", func(t *testing.T) { replicaRewind(t, f.New(t)) })
	t.Run("Prepare", func(t *testing.T) { prepareAndCutOver(t, f.New(t)) })
	t.Run("OtherSinks", func(t *testing.T) { prepareBesideOtherSinks(t, f.New(t)) })
	t.Run("Schemas", func(t *testing.T) { prepareSchemas(t, f.New(t)) })
	t.Run("RowSecurity", func(t *testing.T) { rowSecurity(t, f.New(t)) })
	t.Run("Collation", func(t *testing.T) { keyCollation(t, f.New(t)) })
}

const touchSQL = `CREATE FUNCTION touch() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.note = 'touched'; RETURN NEW; END $$`

func shop(t *testing.T, d *sqltest.DB) {
	d.Exec(t, touchSQL,
		`CREATE TABLE customers (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, note text, loud text GENERATED ALWAYS AS (upper(note)) STORED)`,
		`CREATE TABLE orders (id int PRIMARY KEY, customer int, note text) PARTITION BY RANGE (id)`,
		`CREATE TABLE orders_1 PARTITION OF orders DEFAULT`,
		`ALTER TABLE orders_1 ADD CONSTRAINT buyer FOREIGN KEY (customer) REFERENCES customers ON DELETE CASCADE`,
		`CREATE TRIGGER touch BEFORE INSERT OR UPDATE ON orders_1 FOR EACH ROW EXECUTE FUNCTION touch()`,
		`CREATE TABLE plain (id int PRIMARY KEY)`)
}

func copyAs(t *testing.T, d *sqltest.DB, user string, target sqlsink.Target) *replicatest.Copy {
	settings := settingsFor(d.Addr, d.Space, target)
	settings.DSN = setting.Secret("postgres://" + user + "@" + d.Addr + "/postgres?sslmode=disable")
	return replicatest.New(t, settings)
}

func psql(t *testing.T, d *sqltest.DB, script string) {
	t.Helper()
	replicatest.Pipe(t, script, testserver.Program(t, "psql"), "-X", "-v", "ON_ERROR_STOP=1", dsn(d.Addr))
}

func replicaConstraints(t *testing.T, d *sqltest.DB) {
	shop(t, d)
	c := copyAs(t, d, "postgres", replicatest.Target(true)).Open()
	c.Apply(`c plain 1`, `r orders 10 "customer":1,"note":"a"`, `r customers 1 "note":"x","loud":"X"`, `r customers 2 "note":"y","loud":"Y"`)
	c.Apply(`d customers 1`, `u customers 2 "note":"z"`, `c orders 11 "customer":7,"note":"b"`) // with cached definitions
	d.Expect(t, "SELECT * FROM orders ORDER BY id", "10|1|a 11|7|b")
	d.Expect(t, "SELECT * FROM customers", "2|z|Z")
	c.Warns()

	conn, err := settingsFor(d.Addr, d.Space, replicatest.Target(true)).config(sinks.Env{}).Dialect.Dial(t.Context(), sqlsink.Mark{})
	sqltest.Must(t, err)
	defer conn.Close()
	stored, err := conn.(sqlsink.Tx).Describe(t.Context(), "orders")
	sqltest.Must(t, err)
	if stored.Triggers || stored.Detail.(*detail).triggers {
		t.Error("a table whose triggers are off is not written in bulk")
	}

	var plan preflight.SinkPlan
	sqltest.Must(t, c.Sink.(preflight.Checker).Plan(t.Context(), preflight.Sample{Topics: []string{"db.shop.orders", "db.shop.plain"}}, &plan))
	want := []preflight.Disabled{{Table: "orders", Constraints: []string{`foreign key "buyer"`, `trigger "touch"`}}}
	if diff := cmp.Diff(want, preflight.DisabledIn(&plan)); diff != "" {
		t.Error(diff)
	}

	d.Exec(t, "ALTER TABLE orders_1 ENABLE ALWAYS TRIGGER touch")
	c.Apply(`u orders 10 "customer":2,"note":"c"`)
	d.Expect(t, "SELECT note FROM orders WHERE id = 10", "touched")
	c.Warns("constraintsActive orders")
	d.Exec(t, "ALTER TABLE orders_1 ENABLE TRIGGER touch")
	c.Warns()
}

func replicaWarnings(t *testing.T, d *sqltest.DB) {
	shop(t, d)
	c := copyAs(t, d, "postgres", replicatest.Target(false)).Open()
	replicatest.Contains(t, c.Validate(), `warning table "orders" has foreign key "buyer" and trigger "touch"`, "set replica = true")
	c.Warns("constraintsActive customers", "constraintsActive orders", "constraintsActive orders_1")

	// Once records arrive, only their tables count, also for the next leader.
	c.Connector = "mysql"
	c.Apply(`c orders 1 "customer":null`)
	c.Warns("constraintsActive orders", "unloggedCascades orders")
	d.Exec(t, "DROP TRIGGER touch ON orders_1", "CREATE UNIQUE INDEX ON orders_1 (note)")
	c.Open().Warns("constraintsActive orders", "uniqueIndex orders", "unloggedCascades orders")
	d.Exec(t, "ALTER TABLE orders_1 DROP CONSTRAINT buyer", "DROP INDEX orders_1_note_idx")
	c.Warns()
}

func replicaPrivilege(t *testing.T, d *sqltest.DB) {
	shop(t, d)
	d.Exec(t, "CREATE ROLE copier LOGIN")
	psql(t, d, copyAs(t, d, "copier", replicatest.Target(false)).Prepare())
	c := copyAs(t, d, "copier", replicatest.Target(true)).Open()
	c.Apply("c plain 1")
	replicatest.Contains(t, c.Validate(), `failed table "orders" the user has no permission to turn off`)
	expectBlocked := func(seq uint64, change string) {
		t.Helper()
		err := c.Sink.Deliver(t.Context(), sinktest.NewBatch(1, seq, c.Events(change)), func(context.Context, []record.Refusal) error {
			return errors.New("the batch was settled")
		})
		if !errors.Is(err, replica.ErrNoPrivilege) || sinks.IsPermanent(err) {
			t.Fatalf("got %v, want a temporary lack of the privilege", err)
		}
	}
	expectBlocked(2, `c orders 1 "customer":9`)
	psql(t, d, c.Prepare())
	c.Apply(`c orders 1 "customer":9`)
	replicatest.Contains(t, c.Prepare(), "nothing to do")

	// A cached definition must not demand the privilege after the constraints are gone.
	d.Exec(t, "REVOKE SET ON PARAMETER session_replication_role FROM copier")
	expectBlocked(3, `c orders 2 "customer":9`)
	d.Exec(t, "DROP TRIGGER touch ON orders_1", "ALTER TABLE orders_1 DROP CONSTRAINT buyer")
	c.Apply(`c orders 2 "customer":9`)
}

func replicaView(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE TABLE base (v text)", "CREATE VIEW raw AS SELECT v || '' AS v FROM base",
		"CREATE RULE store AS ON INSERT TO raw DO INSTEAD INSERT INTO base VALUES (NEW.v)")
	sink := copyAs(t, d, "postgres", sqlsink.Target{Table: "raw", Mode: sqlsink.Insert, Replica: true}).Sink
	replicatest.Contains(t, fmt.Sprint(sink.Open(t.Context(), sqltest.Identity(1, 1))), "refers to a view")
}

func replicaRewind(t *testing.T, d *sqltest.DB) {
	d.Exec(t, `CREATE TABLE parents (id int PRIMARY KEY, _partition int, _offset bigint)`,
		`CREATE TABLE children (parent int REFERENCES parents ON DELETE CASCADE)`)
	c := copyAs(t, d, "postgres", sqlsink.Target{Table: "parents", Mode: sqlsink.Insert, Replica: true}).Open()
	c.Apply("c parents 1")
	d.Exec(t, "INSERT INTO children VALUES (1)")
	what := sinks.Deletion{Filled: map[string][]string{"parents": {"id"}}, SparesReferred: true}
	what.Topics, what.Spans = []string{"parents"}, []sinks.Span{{Topic: "parents"}}
	sqltest.Must(t, c.Sink.(sqlsink.ServerSink).Deleter().DeleteRows(t.Context(), what, 1))
	d.Expect(t, "SELECT (SELECT count(*) FROM parents), (SELECT count(*) FROM children)", "0|1")
}

func prepareAndCutOver(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE ROLE preparer LOGIN", "CREATE SEQUENCE numbers",
		`CREATE TABLE users (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, email text NOT NULL UNIQUE, nick text, seat int UNIQUE DEFERRABLE,
			stay int4range, EXCLUDE USING gist (stay WITH &&), UNIQUE (id, nick))`,
		`CREATE UNIQUE INDEX "odd ON ONLY ""name"";`+"\n"+`x" ON users (lower(nick)) INCLUDE (seat) WHERE nick <> 'it''s'`,
		`COMMENT ON CONSTRAINT users_email_key ON users IS 'one'`, `ALTER TABLE users REPLICA IDENTITY USING INDEX users_email_key`,
		`CREATE TABLE mails (id bigint PRIMARY KEY DEFAULT nextval('numbers'), email text REFERENCES users (email) ON UPDATE CASCADE)`,
		`CREATE TABLE visits (id int, day int, code int, ticket int, PRIMARY KEY (id, day), UNIQUE (code, day)) PARTITION BY LIST (day)`,
		`CREATE TABLE visits_1 PARTITION OF visits DEFAULT`, `CREATE UNIQUE INDEX ON visits_1 (ticket)`, `CREATE UNIQUE INDEX ON visits (ticket, day)`,
		`CREATE TABLE "key`+"\n"+`less" (id int UNIQUE)`)
	dump := func() string {
		dumped := replicatest.Pipe(t, "", testserver.Program(t, "pg_dump"), "--schema-only", "--no-acl", "-n", d.Space, "-T", "*.forebay_*", dsn(d.Addr))
		return dumped[strings.Index(dumped, "CREATE SCHEMA"):strings.Index(dumped, "dump complete")]
	}
	before := dump()
	replicatest.Contains(t, copyAs(t, d, "postgres", replicatest.Target(true)).Validate(), `and deferrable constraint "users_seat_key"`)
	target := replicatest.Target(true)
	target.AddColumns = true
	c := copyAs(t, d, "preparer", target)
	script := c.Prepare()
	psql(t, d, script)
	replicatest.Contains(t, c.Prepare(), "nothing to do", "setval")
	d.Expect(t, `SELECT replace(relname, E'\n', ''), count(*) FROM pg_index JOIN pg_class c ON c.oid = indrelid WHERE (indisunique OR indisexclusion)
		AND relnamespace = current_schema()::regnamespace AND relname NOT LIKE 'forebay%' GROUP BY 1 ORDER BY 1`, "keyless|1 mails|1 users|2 visits|1 visits_1|1")

	c.Open().Apply(`c users 7 "email":"a","nick":"n","seat":1`, `c users 8 "email":"a","nick":"N","seat":1`, `c mails 30 "email":"b"`)
	c.Apply(`u users 7 "email":"b","nick":"m","seat":2`)
	c.Warns()

	psql(t, d, replicatest.Cutover(script))
	if diff := cmp.Diff(before, dump()); diff != "" {
		t.Errorf("the cutover did not restore the schema:\n%s\n%s", diff, script)
	}
	d.Expect(t, "INSERT INTO users (email) VALUES ('c') RETURNING id, nextval('numbers')", "9|31")
}

func prepareBesideOtherSinks(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE TABLE ours (id int PRIMARY KEY, v int UNIQUE)", "CREATE TABLE theirs (id int PRIMARY KEY, v int UNIQUE)",
		"CREATE TABLE keyless (id int UNIQUE, v int UNIQUE)")
	other := copyAs(t, d, "postgres", sqlsink.Target{Table: "theirs", Mode: sqlsink.Upsert}).Open()
	other.Apply(`c theirs 1 "v":1`)
	other.Refuse(`c theirs 2 "v":1`, "forebay sinks prepare")
	script := copyAs(t, d, "postgres", replicatest.Target(true)).Prepare()
	replicatest.Contains(t, script, "DROP CONSTRAINT ours_v_key", `Table "keyless" keeps the unique indexes`)
	if strings.Contains(script, "theirs") || strings.Contains(script, "forebay_") || strings.Contains(script, "DROP CONSTRAINT keyless") {
		t.Errorf("the script covers too much:\n%s", script)
	}
}

func prepareSchemas(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE ROLE roaming LOGIN", "CREATE SCHEMA far", "CREATE TABLE far.far_users (id int PRIMARY KEY, boss int REFERENCES far.far_users, v int UNIQUE)",
		"CREATE TABLE far_taken (id int PRIMARY KEY, v int UNIQUE)")
	copyAs(t, d, "postgres", sqlsink.Target{Table: "far_taken", Mode: sqlsink.Upsert}).Open()
	target := replicatest.Target(true)
	target.Table = `{source.table == "users" ? "far" : "other"}.far_{source.table}`
	c := copyAs(t, d, "roaming", target)

	// Until the user can read the ledger, any table may be another sink's.
	script := c.Prepare()
	replicatest.Contains(t, script, "covers 0 existing tables", "run this command again")
	psql(t, d, script)
	script = c.Prepare()
	replicatest.Contains(t, script, "covers 1 existing table", `"far.far_users"`)
	psql(t, d, script)
	replicatest.Contains(t, c.Prepare(), "nothing to do")
	c.Open().Apply(`c users 1 "boss":9,"v":1`, `c users 2 "v":1`)
	d.Expect(t, "SELECT count(*) FROM far.far_users", "2")
	c.Warns()
}

func rowSecurity(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE ROLE tenant LOGIN", "CREATE TABLE notes (id int PRIMARY KEY)")
	c := copyAs(t, d, "tenant", replicatest.Target(true))
	psql(t, d, c.Prepare())
	d.Exec(t, "ALTER TABLE notes ENABLE ROW LEVEL SECURITY", "CREATE POLICY reads ON notes FOR SELECT USING (true)",
		"CREATE POLICY adds ON notes FOR INSERT WITH CHECK (true)")
	c.Open().Warns("rowSecurity notes")
	d.Exec(t, "CREATE POLICY removes ON notes FOR DELETE TO tenant USING (true)")
	c.Warns()
	d.Exec(t, "CREATE POLICY some_only ON notes AS RESTRICTIVE USING (id > 5)")
	c.Apply("c notes 6")
	c.Warns("rowSecurity notes")
	psql(t, d, c.Prepare())
	c.Warns()
}

func keyCollation(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE EXTENSION citext", "CREATE TABLE links (id citext PRIMARY KEY)")
	c := copyAs(t, d, "postgres", replicatest.Target(true)).Open()
	replicatest.Contains(t, c.Validate(), `warning table "links" ignores differences such as case in key column "id"`)
	c.Apply(`c links "aB"`)
	c.Warns()
	c.Connector = "oracle"
	c.Open().Apply(`c links "aB"`)
	c.Warns("keyCollation links")
}
