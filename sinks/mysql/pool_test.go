package mysql

import (
	"fmt"
	"slices"
	"testing"

	"forebay/internal/base/setting"
	"forebay/internal/test/testserver"
	"forebay/sinks"
	"forebay/sinks/sqlsink"
	"forebay/sinks/sqlsink/sqltest"
)

func TestPooledConnection(t *testing.T) {
	d := flavor(testserver.MariaDB(t, testserver.Options{})).New(t)
	d.Exec(t, "CREATE TABLE raw (n INT)", "CREATE USER limited@'127.0.0.1' WITH MAX_USER_CONNECTIONS 7", "GRANT ALL ON "+d.Space+".* TO limited@'127.0.0.1'")
	ctx := t.Context()
	berlin := &dialect{settings: &Settings{DSN: setting.Secret("limited@tcp(" + d.Addr + ")/" + d.Space), TimeZone: "Europe/Berlin"}, env: sinks.Env{}}
	dialed, err := berlin.Dial(ctx, sqlsink.Mark{})
	sqltest.Must(t, err)
	defer dialed.Close()
	c := dialed.(*conn)
	session := func(want string) {
		t.Helper()
		rows, err := c.Query(ctx, `SELECT @@time_zone = '+00:00', @@in_transaction, @@innodb_lock_wait_timeout,
			IS_USED_LOCK(?) IS NOT NULL, IS_USED_LOCK(CONCAT(?, CONNECTION_ID())) IS NOT NULL`, c.lane+"session", c.lane)
		if got := fmt.Sprint(rows); err != nil || got != want {
			t.Errorf("the session is %s, want %s: %v", got, want, err)
		}
	}

	sqltest.Must(t, berlin.Attach(ctx, c, sqlsink.Mark{Lane: "lane", Session: "session"}, true))
	sqltest.Must(t, c.Begin(ctx))
	sqltest.Must(t, c.setZone(ctx))
	sqltest.Must(t, c.Exec(ctx, "INSERT INTO raw VALUES (1)"))
	session("[[0 1 1 1 1]]")
	sqltest.Must(t, c.WaitLonger(ctx))
	sqltest.Must(t, c.Detach(ctx))
	session("[[1 0 30 0 0]]")

	utc := &dialect{settings: &Settings{DSN: berlin.settings.DSN}}
	if utc.Variant() != berlin.Variant() {
		t.Error("sinks with different time zones do not share connections")
	}
	sqltest.Must(t, utc.Attach(ctx, c, sqlsink.Mark{}, false))
	sqltest.Must(t, c.setZone(ctx))
	session("[[1 0 30 0 0]]")

	limits, err := c.ConnectionLimits(ctx)
	if want := (sqlsink.ConnectionLimit{Scope: sqlsink.OfUser, Setting: "max_user_connections", Connections: 7}); err != nil || !slices.Contains(limits, want) {
		t.Errorf("the limits are %v: %v", limits, err)
	}
}
