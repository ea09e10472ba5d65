package mysql

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"forebay/sinks"
	"forebay/sinks/internal/connpool"
	"forebay/sinks/sqlsink"
)

// The timeouts for row locks and for locks on a table's definition. The server accepts no value
// below one second. A waiting ALTER TABLE blocks all users of its table, so it gives up early.
const (
	longLockWaits  = "innodb_lock_wait_timeout = 30, lock_wait_timeout = 5"
	briefLockWaits = "innodb_lock_wait_timeout = 1, lock_wait_timeout = 1"
)

var (
	_ sqlsink.PooledSettings = (*Settings)(nil)
	_ sqlsink.Pooler         = (*dialect)(nil)
	_ sqlsink.PooledTx       = (*conn)(nil)
)

// PoolKey implements [sqlsink.PooledSettings]. It uses the secrets that were loaded with the
// configuration, so that rotating them does not open a second pool.
func (s *Settings) PoolKey() (sqlsink.PoolKey, error) { return s.poolKey(sinks.Env{}) }

func (s *Settings) poolKey(env sinks.Env) (sqlsink.PoolKey, error) {
	config, err := s.driverConfig(env)
	if err != nil {
		return sqlsink.PoolKey{}, err
	}
	return sqlsink.PoolKey{Server: config.Addr, Database: config.DBName, User: config.User}, nil
}

// PoolKey implements [sqlsink.Pooler].
func (d *dialect) PoolKey() (sqlsink.PoolKey, error) {
	if key, err := d.settings.PoolKey(); err == nil {
		return key, nil
	}
	return d.settings.poolKey(d.env) // the loaded DSN may name a file that has been rotated away
}

// Variant implements [sqlsink.Pooler]. The time zone is not part of it, because Detach resets that.
func (d *dialect) Variant() string {
	s := d.settings
	settings := []string{
		"mysql", d.env.Secret("dsn", s.DSN), s.Host, strconv.Itoa(s.Port), s.Database, s.User, d.env.Secret("password", s.Password), s.SSLMode,
	}
	if s.TLS == nil {
		return connpool.Variant(settings)
	}
	return connpool.Variant(append(settings, s.TLS.ServerName), s.TLS.CA, s.TLS.Cert, s.TLS.Key)
}

// Attach implements [sqlsink.Pooler].
func (d *dialect) Attach(ctx context.Context, tx sqlsink.Tx, mark sqlsink.Mark, brief bool) error {
	c := tx.(*conn)
	if c.dialect != d {
		c.dialect, c.zone = d, nil
	}
	if err := c.setLockWaits(ctx, brief); err != nil {
		return err
	}
	return c.label(ctx, mark)
}

func (c *conn) setLockWaits(ctx context.Context, brief bool) error {
	if brief == c.brief {
		return nil
	}
	c.brief = brief
	if brief {
		return c.Exec(ctx, "SET SESSION "+briefLockWaits)
	}
	return c.Exec(ctx, "SET SESSION "+longLockWaits)
}

// label takes the two named locks by which Evict finds the connection. On a server without named
// locks, the sink works without eviction.
func (c *conn) label(ctx context.Context, mark sqlsink.Mark) error {
	// Named locks belong to the whole server, so their names include the database.
	c.lane = "forebay " + sqlsink.Digest(c.database, mark.Lane) + " "
	if mark.Session == "" {
		return nil
	}
	c.warnOfServer()
	_, err := c.Query(ctx, "SELECT GET_LOCK(CONCAT(?, CONNECTION_ID()), 0), GET_LOCK(?, 0)", c.lane, c.lane+mark.Session)
	if err == nil {
		c.session = mark.Session
	}
	return unlessRefused(err)
}

// WaitLonger implements [sqlsink.PooledTx].
func (c *conn) WaitLonger(ctx context.Context) error { return c.setLockWaits(ctx, false) }

// Detach implements [sqlsink.PooledTx].
func (c *conn) Detach(ctx context.Context) error {
	if !c.raw.IsValid() {
		return errors.New("the connection is closed or has unread results")
	}
	if c.inTransaction {
		if err := c.Rollback(ctx); err != nil {
			return err
		}
	}
	c.referred = nil
	if err := c.resetZone(ctx); err != nil || c.session == "" {
		return err
	}
	_, err := c.Query(ctx, "SELECT RELEASE_LOCK(CONCAT(?, CONNECTION_ID())), RELEASE_LOCK(?)", c.lane, c.lane+c.session)
	c.session = ""
	return err
}

// ListTables implements [sqlsink.PooledTx].
func (c *conn) ListTables(ctx context.Context) (func(string) bool, error) {
	rows, err := c.Query(ctx, "SELECT table_name, @@lower_case_table_names FROM information_schema.TABLES WHERE table_schema = DATABASE()")
	normalize := func(name string) string { return name }
	if len(rows) > 0 && rows[0][1] != "0" {
		normalize = strings.ToLower
	}
	found := map[string]bool{}
	for _, row := range rows {
		found[normalize(row[0])] = true
	}
	return func(table string) bool { return found[normalize(table)] }, err
}

// ConnectionLimits implements [sqlsink.PooledTx]. The session's max_user_connections is the
// account's own limit if the account has one.
func (c *conn) ConnectionLimits(ctx context.Context) (limits []sqlsink.ConnectionLimit, err error) {
	rows, err := c.Query(ctx, "SELECT @@max_connections, @@max_user_connections")
	if len(rows) == 0 {
		return nil, err
	}
	for i, limit := range []sqlsink.ConnectionLimit{
		{Scope: sqlsink.OfServer, Setting: "max_connections"},
		{Scope: sqlsink.OfUser, Setting: "max_user_connections"},
	} {
		if limit.Connections, err = strconv.Atoi(rows[0][i]); err == nil && limit.Connections > 0 {
			limits = append(limits, limit)
		}
	}
	return limits, nil
}
