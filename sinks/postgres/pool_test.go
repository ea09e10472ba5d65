package postgres

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"forebay/internal/base/setting"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func TestPoolKeysAndVariants(t *testing.T) {
	identify := func(s Settings, env sinks.Env) (sqlsink.PoolKey, string) {
		d := &dialect{settings: &s, env: env}
		key, err := d.PoolKey()
		sqltest.Must(t, err)
		return key, d.Variant()
	}
	const base = "postgres://app@db:5432/shop"
	rotated := sinks.Env{Reread: func(key string) (setting.Secret, bool) { return "new", key == "password" }}
	wantKey, wantVariant := identify(Settings{DSN: base}, sinks.Env{})
	for name, c := range map[string]struct {
		settings           Settings
		env                sinks.Env
		sameKey, sameConns bool
	}{
		"schema":   {settings: Settings{DSN: base, Schema: "sales"}, sameKey: true, sameConns: true},
		"keys":     {settings: Settings{Host: "db", Port: 5432, User: "app", Database: "shop"}, sameKey: true},
		"TLS":      {settings: Settings{DSN: base, SSLMode: "require"}, sameKey: true},
		"options":  {settings: Settings{DSN: base + "?search_path=sales"}, sameKey: true},
		"rotated":  {settings: Settings{DSN: base}, env: rotated, sameKey: true},
		"user":     {settings: Settings{DSN: base, User: "other"}},
		"database": {settings: Settings{DSN: base + "2"}},
	} {
		if key, variant := identify(c.settings, c.env); (key == wantKey) != c.sameKey || (variant == wantVariant) != c.sameConns {
			t.Errorf("%s: same pool: %t, same connections: %t", name, key == wantKey, variant == wantVariant)
		}
	}
}

func TestPooledConnection(t *testing.T) {
	d := flavor(testserver.Postgres(t, quick())).New(t)
	dial := func(t *testing.T, s *Settings) *conn {
		dialed, err := s.config(sinks.Env{}).Dialect.Dial(t.Context(), sqlsink.Mark{})
		sqltest.Must(t, err)
		t.Cleanup(dialed.Close)
		return dialed.(*conn)
	}

	t.Run("BriefOutsideATransaction", func(t *testing.T) {
		d.Exec(t, "CREATE TABLE raw (n int)")
		migration, err := d.SQL.BeginTx(t.Context(), nil)
		sqltest.Must(t, err)
		defer func() { _ = migration.Rollback() }()
		_, err = migration.ExecContext(t.Context(), "LOCK TABLE raw")
		sqltest.Must(t, err)
		c := dial(t, settingsFor(d.Addr, d.Space, sqltest.Raw()))
		sqltest.Must(t, c.Attach(t.Context(), c, sqlsink.Mark{}, true))
		_, describing := c.Describe(t.Context(), "raw")
		_, querying := c.Query(t.Context(), "SELECT 1 FROM "+c.Qualify("raw"))
		if !sqlsink.LockWait.Is(describing) || !sqlsink.LockWait.Is(querying) {
			t.Errorf("got %v and %v, want lock timeouts", describing, querying)
		}
		sqltest.Must(t, c.Begin(t.Context()))
		sqltest.Must(t, c.WaitLonger(t.Context()))
		if rows, err := c.Query(t.Context(), "SHOW lock_timeout"); err != nil || rows[0][0] != longLockWait {
			t.Errorf("the commit has the timeout %v: %v", rows, err)
		}
	})

	t.Run("StagesAreBounded", func(t *testing.T) {
		var pools sqlsink.Pools
		defer pools.Close()
		for i := range maxStages + 2 {
			table, column := fmt.Sprint("t", i), fmt.Sprint("varchar(", i+1, ")")
			d.Exec(t, "CREATE TABLE "+table+" (id int PRIMARY KEY, v "+column+")")
			sink, err := settingsFor(d.Addr, d.Space, sqltest.ByID(table)).New(sinks.Env{Mapper: sqltest.Script{"id", "v"}})
			sqltest.Must(t, err)
			sink.(sqlsink.ServerSink).UsePools(&pools)
			sqltest.Deliver(t, sqltest.Open(t, sink, 1, 1), 1, 1, sqltest.Lines("1,a"))
			sqltest.Must(t, sink.Close())
		}
		d.Expect(t, "SELECT count(*) FROM pg_class WHERE relname LIKE 'forebay_stage%'", "1")
	})

	t.Run("Limits", func(t *testing.T) {
		d.Exec(t, "CREATE ROLE limited LOGIN CONNECTION LIMIT 7")
		s := settingsFor(d.Addr, d.Space, sqltest.Raw())
		s.User = "limited"
		var most int
		sqltest.Must(t, d.SQL.QueryRowContext(t.Context(), "SHOW max_connections").Scan(&most))
		got, err := dial(t, s).ConnectionLimits(t.Context())
		sqltest.Must(t, err)
		want := []sqlsink.ConnectionLimit{
			{Scope: sqlsink.OfServer, Setting: "max_connections", Connections: most - 3},
			{Scope: sqlsink.OfUser, Setting: "CONNECTION LIMIT", Connections: 7},
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
	})
}
