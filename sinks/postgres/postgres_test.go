package postgres

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	_ "github.com/jackc/pgx/v5/stdlib"

	"forebay/internal/base/setting"
	"forebay/internal/record"
	"forebay/internal/test/subprocess"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/internal/crosstest"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func dsn(addr string) string { return "postgres://postgres@" + addr + "/postgres?sslmode=disable" }

func settingsFor(addr, space string, target sqlsink.Target) *Settings {
	return &Settings{DSN: setting.Secret(dsn(addr)), Port: defaultPort, Schema: space, Target: target}
}

func flavor(server *testserver.Server) *sqltest.Flavor {
	return &sqltest.Flavor{
		Kind: Kind(), Server: server, Millis: `(extract(epoch FROM "timestamp") * 1000)::bigint`,
		Poison: `CREATE FUNCTION forgetful() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF NEW.key <> 'poison' THEN RETURN NEW; END IF; END $$;
			CREATE TRIGGER forgetful BEFORE INSERT ON raw FOR EACH ROW EXECUTE FUNCTION forgetful()`,
		Connect: func(t testing.TB, space string) *sql.DB {
			db, err := sql.Open("pgx", dsn(server.Addr)+"&search_path="+space)
			sqltest.Must(t, err)
			_, err = db.ExecContext(t.Context(), "CREATE SCHEMA IF NOT EXISTS "+space)
			sqltest.Must(t, err)
			return db
		},
		Config: func(addr, space string, target sqlsink.Target, env sinks.Env) sqlsink.Config {
			return settingsFor(addr, space, target).config(env)
		},
	}
}

// quick turns off syncs, because the tests kill processes and never the machine.
func quick() testserver.Options {
	return testserver.Options{Args: []string{"-c", "fsync=off"}}
}

func TestPostgres(t *testing.T) {
	f := flavor(testserver.Postgres(t, quick()))
	t.Run("Cases", f.Cases)
	t.Run("Types", func(t *testing.T) { types(t, f.New(t)) })
	t.Run("ChangeEvents", func(t *testing.T) { changeEvents(t, f.New(t)) })
	t.Run("Parsers", func(t *testing.T) { parsers(t, f.New(t)) })
	t.Run("Serials", func(t *testing.T) { serials(t, f.New(t)) })
	t.Run("TypeTable", func(t *testing.T) { typeTable(t, f.New(t)) })
	t.Run("AcrossFormats", func(t *testing.T) { crosstest.Run(t, crosstest.Seeds{First: 3000, Count: 2}, crosstest.Server(f)) })
	t.Run("Transaction", func(t *testing.T) { transaction(t, f.New(t)) })
	t.Run("TLS", func(t *testing.T) { secured(t, f.New(t)) })
	t.Run("Addresses", func(t *testing.T) { addresses(t, f.New(t)) })
	t.Run("RightsOf03", func(t *testing.T) { rightsOf03(t, f.New(t)) })
	t.Run("Restricted", func(t *testing.T) { restricted(t, f.New(t)) })
	t.Run("Writes", func(t *testing.T) { sqltest.Writes(t, f.New(t)) })
	t.Run("Model", f.Model(true).Run)
	t.Run("Tables", func(t *testing.T) { tables(t, f.New(t)) })
	t.Run("Conformance", f.Conformance)
}

func types(t *testing.T, d *sqltest.DB) {
	target := sqltest.Raw()
	target.Types = map[string]string{"n": "numeric", "at": "timestamptz", "day": "date", "doc": "jsonb", "ip": "inet"}
	sink := sqltest.Open(t, d.Sink(t, target, `n=json(value)[0]`, `at=json(value)[1]`, `day=json(value)[1]`,
		`doc=toJSON(json(value)[2])`, `ip=json(value)[3]`, `s=string(json(value)[4])`), 1, 1)
	sqltest.Deliver(t, sink, 1, 1, sqltest.Lines(
		`["-12345.678900", -1, {"a":1}, "10.0.0.1", "a"]`, `["1.5e-7", "2024-02-29T01:00:00+02:00", [], null, "b"]`, `["12e5", 0, 1, null, "c"]`,
		`[1, 0, "\u0000", null, "d"]`, `[1, 0, 1, "no address", "e"]`, `[1, 0, 1, null, "\u0000"]`, `["x", 0, 1, null, "g"]`), 3, 4, 5, 6)
	d.Expect(t, `SELECT n::text, (extract(epoch FROM at) * 1000)::bigint, day::text, doc::text, host(ip) FROM raw ORDER BY s`,
		`-12345.678900|-1|1969-12-31|{"a": 1}|10.0.0.1 0.00000015|1709161200000|2024-02-28|[]|NULL 1200000|0|1970-01-01|1|NULL`)
}

// parsers: some types report a bad value with the code of a bad statement.
func parsers(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE EXTENSION hstore", "CREATE EXTENSION ltree")
	for kind, values := range map[string][]string{
		"tsquery": {"a & b", "hush & &"}, "tsvector": {"a", "'hush"}, "jsonpath": {"$.a", "$.a hush"},
		"hstore": {"a=>1", "a hush"}, "ltree": {"a.b", "hush..b"},
	} {
		t.Run(kind, func(t *testing.T) {
			d.Exec(t, "CREATE TABLE of_"+kind+" (v "+kind+")")
			sink := sqltest.Open(t, d.Sink(t, sqlsink.Target{Table: "of_" + kind, Mode: sqlsink.Insert}, "v=string(value)"), 1, 1)
			if reason := sqltest.Deliver(t, sink, 1, 1, sqltest.Lines(values...), 1)[0].Reason; strings.Contains(record.Redact(reason), "hush") {
				t.Errorf("the reason quotes the record: %s", reason)
			}
			d.Expect(t, "SELECT count(*) FROM of_"+kind, "1")
		})
	}
}

// serials: no record is at fault if the table's sequence is behind, or at its end.
func serials(t *testing.T, d *sqltest.DB) {
	d.Exec(t, "CREATE TABLE raw (id smallserial PRIMARY KEY, v text)", "INSERT INTO raw VALUES (1, 'imported')")
	sink := sqltest.Open(t, d.Sink(t, sqltest.Raw(), "v=string(value)"), 1, 1)
	sqltest.Temporary(t, <-sqltest.Start(t.Context(), sink, 1, 1, "a"))
	d.Exec(t, "SELECT setval('raw_id_seq', 32767)")
	sqltest.Temporary(t, <-sqltest.Start(t.Context(), sink, 1, 1, "a"))
	d.Exec(t, "SELECT setval('raw_id_seq', 1)")
	sqltest.Deliver(t, sink, 1, 1, sqltest.Lines("a"))
	d.Expect(t, "SELECT * FROM raw ORDER BY 1", "1|imported 2|a")
}

// transaction: commits are synchronous, and a deferred constraint refuses its row in time.
func transaction(t *testing.T, d *sqltest.DB) {
	d.Exec(t, `CREATE TABLE raw (v text UNIQUE DEFERRABLE INITIALLY DEFERRED, sync text DEFAULT current_setting('synchronous_commit'))`,
		`ALTER ROLE postgres SET synchronous_commit = off`)
	defer d.Exec(t, `ALTER ROLE postgres RESET synchronous_commit`)
	sqltest.Deliver(t, sqltest.Open(t, d.Sink(t, sqltest.Raw(), "v=string(value)"), 1, 1), 1, 1, sqltest.Lines("a", "a"), 1)
	d.Expect(t, "SELECT * FROM raw", "a|on")
}

func secured(t *testing.T, d *sqltest.DB) {
	file := filepath.Join(d.Server.Dir, "server.pem")
	write := d.Server.Command(t.Context(), "sh", "-c", "umask 077; cat > server.pem")
	write.Stdin = bytes.NewReader(sqltest.Certificate(t))
	sqltest.Must(t, subprocess.Run(write))
	_, port, _ := net.SplitHostPort(d.Addr)
	connects := func(host, mode, root string) bool {
		s := settingsFor(host+":"+port, d.Space, sqltest.Raw())
		s.SSLMode, s.SSLRootCert = mode, root
		sink, err := s.New(sinks.Env{})
		sqltest.Must(t, err)
		_, err = sink.(sinks.Claimant).Claim(t.Context())
		return errors.Is(err, sinks.ErrAbsent)
	}
	if connects("127.0.0.1", "require", "") || !connects("127.0.0.1", "prefer", "") {
		t.Error("without TLS at the server, require must fail and prefer must not")
	}
	d.Exec(t, "ALTER SYSTEM SET ssl_cert_file = '"+file+"'", "ALTER SYSTEM SET ssl_key_file = '"+file+"'", "ALTER SYSTEM SET ssl = on", "SELECT pg_reload_conf()")
	d.Await(t, "SELECT 1 WHERE current_setting('ssl') = 'on'")
	for _, c := range []struct {
		host, mode, root string
		want             bool
	}{
		{"127.0.0.1", "require", "", true},
		{"127.0.0.1", "verify-full", file, true},
		{"127.0.0.1", "verify-ca", "", false},
		{"localhost", "verify-ca", file, true},
		{"localhost", "verify-full", file, false},
	} {
		if connects(c.host, c.mode, c.root) != c.want {
			t.Errorf("%+v: got the opposite", c)
		}
	}
}

// The standby lacks batch 2, whose answer is lost in the fail-over. It is applied there once.
func TestPromotedStandby(t *testing.T) {
	primary, standby := testserver.Postgres(t, quick()), testserver.Postgres(t, quick())
	d := flavor(primary).New(t)
	p := d.Proxy(t)
	sink := sqltest.Open(t, d.Totals(t), 1, 1)
	sqltest.Deliver(t, sink, 1, 1, sqltest.Lines("a|1"))
	promoted := flavor(standby).New(t)
	standby.Kill9()
	data := filepath.Join(standby.Dir, "data")
	sqltest.Must(t, os.RemoveAll(data))
	backup := testserver.Program(t, "pg_basebackup", "/usr/lib/postgresql/*/bin")
	sqltest.Must(t, subprocess.Run(standby.Command(t.Context(), backup, "-d", dsn(primary.Addr), "-D", data, "-c", "fast", "-N")))
	sqltest.Must(t, subprocess.Run(standby.Command(t.Context(), "touch", "data/standby.signal")))
	standby.Boot()
	sqltest.OnCommit(p, func(context.Context) testserver.Verdict { return testserver.LoseAnswers })
	done := sqltest.Start(t.Context(), sink, 1, 2, "a|10")
	d.Await(t, "SELECT 1 FROM pages WHERE score = 11")
	promoted.Expect(t, "SELECT pg_promote()::text", "true")
	p.Redirect(standby.Addr)
	primary.Kill9()
	sqltest.Temporary(t, <-done)
	sqltest.Deliver(t, sink, 1, 2, sqltest.Lines("a|10"))
	promoted.Expect(t, "SELECT * FROM pages", "a|11")
}

func TestPostgresOnAFullDisk(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("a small disk needs root")
	}
	flavor(testserver.Postgres(t, testserver.Options{DiskBytes: 96 << 20})).FullDisk(t)
}

func TestSecretsAreReadAgainAndNeverShow(t *testing.T) {
	s := settingsFor("127.0.0.1:1", "public", sqltest.Raw())
	config, err := s.connConfig(sinks.Env{Reread: func(key string) (setting.Secret, bool) { return "n&w '+", key == "password" }})
	if err != nil || config.Password != "n&w '+" {
		t.Errorf("the new password is not taken: %v", err)
	}
	for _, s.DSN = range []setting.Secret{"postgres://u:a@hush@127.0.0.1/d", "host=127.0.0.1 password=a hush b=c", "postgres://u:hush@127.0.0.1:x/d"} {
		if _, err := s.Check(t.Context(), sinks.Env{}); err == nil || strings.Contains(err.Error(), "hush") {
			t.Errorf("got %v, want an error without the password", err)
		}
	}
}

func TestPreviewNeedsNoServer(t *testing.T) {
	target := sqlsink.Target{Table: "of_{topic}", Mode: sqlsink.Upsert, Key: []string{"key"}, DeleteOnNil: true}
	sink, err := settingsFor("127.0.0.1:1", "public", target).New(sinks.Env{})
	sqltest.Must(t, err)
	preview, err := sink.(sinks.Previewer).Preview(t.Context())
	sqltest.Must(t, err)
	line, err := preview.Line(nil, &sinks.Row{Record: &record.Record{Topic: "t", Key: []byte{1}}})
	if want := `{"table":"of_t","delete":{"key":"x'01'"}}` + "\n"; err != nil || string(line) != want {
		t.Errorf("got %s, %v; want %s", line, err, want)
	}
}

func TestSpeed(t *testing.T) {
	sqltest.Bench(t)
	d := flavor(testserver.Postgres(t, testserver.Options{Args: []string{"-c", "max_wal_size=8GB"}})).New(t)
	client, err := pgx.Connect(t.Context(), dsn(d.Addr))
	sqltest.Must(t, err)
	defer func() { _ = client.Close(t.Context()) }()
	d.Speed(t, func(r *record.Record, n int) {
		row := []any{r.Topic, r.Partition, nil, time.UnixMilli(r.Timestamp), r.Key, r.Value, []byte("[]")}
		_, err := client.CopyFrom(t.Context(), pgx.Identifier{d.Space, "raw"}, []string{"topic", "partition", "offset", "timestamp", "key", "value", "headers"},
			pgx.CopyFromSlice(n, func(i int) ([]any, error) { row[2] = int64(i); return row, nil }))
		sqltest.Must(t, err)
	})
}
