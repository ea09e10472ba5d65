package mysql

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"forebay/sinks/sqlsink"
)

// driverConn is a connection of the driver. The sink does without database/sql, which would
// replace a broken connection silently.
type driverConn interface {
	driver.Conn
	driver.ExecerContext
	driver.QueryerContext
	driver.Validator
}

// conn is one connection.
type conn struct {
	*dialect
	raw driverConn
	// lane is the prefix of the names of the locks that mark this connection. session ends the name
	// of one of them, and is "" unless the connection holds the locks.
	lane, session string
	// brief is true if the session has briefLockWaits.
	brief bool
	// inTransaction is true from Begin until Commit or Rollback has succeeded.
	inTransaction bool
	// skipsForeignKeys is true while the session has foreign_key_checks = 0, which is only inside a transaction.
	skipsForeignKeys bool
	// serverZone is the server's default time zone, or "" if that is UTC.
	serverZone string
	// skipsSyncs is true if the server does not sync its commits to disk.
	skipsSyncs bool
	// collation is that of new tables. maxPacket bounds a statement, in bytes.
	collation string
	maxPacket int
	buffer    []byte
	database  string
	version   string
	// zone is nil before the first row. offset is the session's distance from UTC.
	zone   *time.Location
	offset time.Duration
	// referred holds the tables that foreign keys refer to, once this transaction has asked.
	referred map[string]bool
}

var _ sqlsink.ServerTx = (*conn)(nil)

func (c *conn) Begin(ctx context.Context) error {
	c.referred, c.inTransaction = nil, true
	if c.settings.Replica {
		c.skipsForeignKeys = true
		if err := c.Exec(ctx, "SET SESSION foreign_key_checks = 0"); err != nil {
			return err
		}
	}
	return c.Exec(ctx, "START TRANSACTION")
}

func (c *conn) Commit(ctx context.Context) error   { return c.endTransaction(ctx, "COMMIT") }
func (c *conn) Rollback(ctx context.Context) error { return c.endTransaction(ctx, "ROLLBACK") }
func (c *conn) Close()                             { _ = c.raw.Close() }

// endTransaction also restores the checks of foreign keys, for changes of definitions and for the next
// sink that leases the connection. If that fails, Detach tries again or the pool closes the connection.
func (c *conn) endTransaction(ctx context.Context, statement string) error {
	err := c.Exec(ctx, statement)
	if err == nil && c.skipsForeignKeys {
		err = c.Exec(ctx, "SET SESSION foreign_key_checks = 1")
		c.skipsForeignKeys = err != nil
	}
	c.inTransaction = err != nil
	return err
}

func (c *conn) Step(ctx context.Context, _ string, op func(context.Context, sqlsink.Tx) error) error {
	return op(ctx, c)
}

func named(args []any) []driver.NamedValue {
	values := make([]driver.NamedValue, len(args))
	for i, arg := range args {
		values[i] = driver.NamedValue{Ordinal: i + 1, Value: arg}
	}
	return values
}

func (c *conn) Exec(ctx context.Context, query string, args ...any) error {
	_, err := c.raw.ExecContext(ctx, query, named(args))
	return classify(ctx, err, false)
}

func (c *conn) Query(ctx context.Context, query string, args ...any) ([][]string, error) {
	return c.query(ctx, "", query, args...)
}

// query is Query with another text for NULL.
func (c *conn) query(ctx context.Context, null, query string, args ...any) ([][]string, error) {
	rows, err := c.raw.QueryContext(ctx, query, named(args))
	if err != nil {
		return nil, classify(ctx, err, false)
	}
	return readTexts(ctx, rows, null)
}

// readTexts reads all rows and closes them.
func readTexts(ctx context.Context, rows driver.Rows, null string) (all [][]string, err error) {
	values := make([]driver.Value, len(rows.Columns()))
	for err = rows.Next(values); err == nil; err = rows.Next(values) {
		texts := make([]string, len(values))
		for i, v := range values {
			texts[i] = null
			if b, ok := v.([]byte); ok {
				texts[i] = string(b)
			} else if v != nil {
				texts[i] = fmt.Sprint(v)
			}
		}
		all = append(all, texts)
	}
	closing := rows.Close()
	if errors.Is(err, io.EOF) {
		err = closing
	}
	return all, classify(ctx, err, false)
}

// Lock locks a row of forebay_locks. Named locks cannot be shared, and outlast a transaction.
func (c *conn) Lock(ctx context.Context, name string, shared bool) error {
	if shared {
		rows, err := c.Query(ctx, "SELECT 1 FROM forebay_locks WHERE name = ? LOCK IN SHARE MODE", name)
		if err != nil || len(rows) > 0 {
			return err
		}
	}
	return c.Exec(ctx, "INSERT INTO forebay_locks (name) VALUES (?) ON DUPLICATE KEY UPDATE name = name", name)
}

// Evict finds connections by the named locks that label has taken.
func (c *conn) Evict(ctx context.Context, session string) error {
	query := "SELECT IS_USED_LOCK(?)"
	if session == "" {
		query = "SELECT id FROM information_schema.PROCESSLIST WHERE id <> CONNECTION_ID() AND IS_USED_LOCK(CONCAT(?, id)) = id"
	}
	rows, err := c.Query(ctx, query, c.lane+session)
	for _, row := range rows {
		if id, none := strconv.ParseUint(row[0], 10, 64); none == nil && err == nil {
			err = c.kill(ctx, id)
		}
	}
	return unlessRefused(err)
}

// kill ends a connection if it still serves the lane. The statement looks at the label again,
// because the connection may have moved to another sink since it was found.
func (c *conn) kill(ctx context.Context, id uint64) error {
	const errSyntax = 1064
	err := c.Exec(ctx, "KILL IS_USED_LOCK(?)", fmt.Sprint(c.lane, id))
	if numberOf(err) == errSyntax { // a proxy may accept only a number
		err = c.Exec(ctx, fmt.Sprint("KILL ", id))
	}
	return unlessRefused(err) // the connection may be gone
}

func (c *conn) Define(ctx context.Context, statement string) error {
	err := c.Exec(ctx, statement)
	if sqlsink.Deadlock.Is(err) && strings.HasPrefix(statement, "CREATE TABLE") {
		// Sessions that create the same table can deadlock, and the survivor then creates it.
		err = c.Exec(ctx, statement)
	}
	switch numberOf(err) {
	case errTableExists:
		return nil
	case errColumnExists:
		if strings.HasPrefix(statement, "CREATE TABLE") { // such as for a column of the mapping named forebay_id
			return sqlsink.Misfit.Mark(err)
		}
		return nil
	case 1064, 1273: // syntax, collation
		if old := tooOld(c.version); old != "" {
			return fmt.Errorf("%s: %w", old, err)
		}
	case errWrongTableName, errNameTooLong, errPathTooLong, errNoBaseTable,
		1117, 1118, 1166, // too many columns, or a name that InnoDB keeps
		1063, 1067, 1071, 1101, 1170, 1294, 1659, 1832, 1833, 3780:
		// AUTO_INCREMENT, a default, an index, partitions or a foreign key need the old type.
		return sqlsink.Misfit.Mark(err)
	}
	return err
}
