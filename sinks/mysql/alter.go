package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"forebay/sinks/sqlsink"
)

const (
	// alterWait bounds the wait for a table's metadata lock, during which all other users of the table
	// queue behind the ALTER. MySQL counts it in whole seconds.
	alterWait = time.Second
	// rewriteWait replaces alterWait for a full rewrite, which needs the lock again when it has copied
	// all rows.
	rewriteWait = 3 * time.Second
	// maxWasted is the longest copy that is repeated if the lock at its end times out.
	maxWasted = sqlsink.AlterTimeLimit
)

var _ sqlsink.LiveAlterer = (*conn)(nil)

// Assess implements [sqlsink.LiveAlterer]. A view does not fix a column's type in MySQL.
func (c *conn) Assess(ctx context.Context, a *sqlsink.Alteration) (found sqlsink.Assessment, err error) {
	name := a.Table.Stored.Name
	// MySQL would otherwise report sizes that are up to a day old. MariaDB has no such variable.
	if err := unlessRefused(c.Exec(ctx, "/*!80003 SET SESSION information_schema_stats_expiry = 0 */ ")); err != nil {
		return found, err
	}
	sizes, err := c.Query(ctx, `SELECT COALESCE(MAX(data_length + index_length), 0) FROM information_schema.TABLES
		WHERE table_schema = DATABASE() AND table_name = ?`, name)
	if err != nil {
		return found, err
	}
	grants, err := c.Query(ctx, alterSQL, name)
	if unlessRefused(err) != nil {
		return found, err
	}
	found.MayBeDenied = len(grants) == 0
	found.Rewrites = a.Stored != nil && !extendsVarchar(a)
	found.TableBytes, err = strconv.ParseInt(sizes[0][0], 10, 64)
	return found, err
}

func extendsVarchar(a *sqlsink.Alteration) bool {
	return a.Stored != nil && a.Stored.Base == "varchar" && typeOf(fittedType(a.Table, a.Stored.Name, a.Column.SQL)).Base == "varchar"
}

// LockAlterations implements [sqlsink.LiveAlterer] with the lock that version 0.5 takes.
func (c *conn) LockAlterations(ctx context.Context, _ string, change func() error) error {
	return c.LockDefinitions(ctx, change)
}

// Alter implements [sqlsink.LiveAlterer].
func (c *conn) Alter(ctx context.Context, scope sqlsink.Scope, changes ...*sqlsink.Alteration) error {
	t := changes[0].Table
	var clauses []string
	for _, a := range changes {
		if a.Stored == nil {
			clauses = append(clauses, addClause(a.Column))
			continue
		}
		clause, isComplete := modifyClause(t, a.Stored, a.Column.SQL)
		if !isComplete {
			return sqlsink.Misfit.Mark(errors.New("the column's definition was not found in the output of SHOW CREATE TABLE"))
		}
		clauses = append(clauses, clause)
	}
	statement := "ALTER TABLE " + quote(t.Stored.Name) + " " + strings.Join(clauses, ", ")
	switch {
	case scope != sqlsink.CatalogOnly:
		return c.AlterWith(ctx, scope, t.Name, statement)
	case len(changes) == 1 && extendsVarchar(changes[0]): // MySQL changes only the catalog, but does not call that instant
		statement += ", ALGORITHM=INPLACE, LOCK=NONE"
	default:
		statement += ", ALGORITHM=INSTANT"
	}
	err := c.AlterWith(ctx, scope, t.Name, statement)
	if rejectsAlgorithm(err) {
		return sqlsink.ErrNeedsRewrite
	}
	return err
}

// AlterWith runs a statement that changes a table, within the time limit of a scope.
func (c *conn) AlterWith(ctx context.Context, scope sqlsink.Scope, table, statement string) error {
	// A connection learns of new privileges on its database only when it selects the database.
	if err := c.Exec(ctx, "USE "+quote(c.database)); err != nil {
		return err
	}
	// The server checks the defaults of all columns again, and all rows that it copies.
	return classifyAlter(allowZeroDates(ctx, c, func() error {
		if scope == sqlsink.FullRewrite {
			return c.rewrite(ctx, table, statement)
		}
		return c.withLockWait(ctx, alterWait, func() error { return c.defineWithin(ctx, sqlsink.AlterTimeLimit, statement) })
	}))
}

func rejectsAlgorithm(err error) bool {
	switch numberOf(err) {
	case 1800, 1845, 1846, // the server does not know the algorithm, or cannot use it for this change or table
		4080, 4092, 4157, 4158: // the table has had too many instant changes, or its rows would be too large
		return true
	}
	return false
}

func classifyAlter(err error) error {
	switch numberOf(err) {
	case 1213: // a deadlock on the metadata lock
		return sqlsink.LockWait.Mark(err)
	case errDuplicate: // the server's message quotes the key
		return sqlsink.Misfit.Mark(errors.New("several rows have the same key"))
	case 1061, 1503, 3152, 3728: // the name is taken, or a unique index does not suit the partitions or a column's type
		return sqlsink.Misfit.Mark(err)
	case errNoAccess, errTableDenied, errColumnDenied, 1227:
		return fmt.Errorf("%w: %w", sqlsink.ErrAlterDenied, err)
	}
	return err
}

// withLockWait runs statements with another lock_wait_timeout.
func (c *conn) withLockWait(ctx context.Context, wait time.Duration, run func() error) error {
	err := c.Exec(ctx, fmt.Sprintf("SET @forebay_wait = @@lock_wait_timeout, SESSION lock_wait_timeout = %d", wait/time.Second))
	if err != nil {
		return err
	}
	if err = run(); sqlsink.Lost.Is(err) || ctx.Err() != nil {
		return cmp.Or(err, context.Cause(ctx))
	}
	return cmp.Or(c.Exec(ctx, "SET SESSION lock_wait_timeout = @forebay_wait"), err)
}

// defineWithin is Define with a time limit. MySQL has none for ALTER TABLE, and does not stop it when the
// connection closes, so another connection cancels the statement at the limit or when ctx ends.
func (c *conn) defineWithin(ctx context.Context, limit time.Duration, statement string) error {
	rows, err := c.Query(ctx, "SELECT CONNECTION_ID()")
	if err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	killed := make(chan error, 1)
	spare := context.AfterFunc(limited, func() { killed <- c.killQuery(context.WithoutCancel(ctx), rows[0][0]) })
	err = c.Define(ctx, statement)
	if spare() {
		return err
	}
	const interrupted = 1317
	if <-killed == nil && numberOf(err) == interrupted {
		return sqlsink.ErrTooSlow
	}
	return err
}

// killQuery needs no privilege, because the other connection belongs to the same user.
func (d *dialect) killQuery(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(ctx, sqlsink.AlterTimeLimit)
	defer cancel()
	other, err := d.Dial(ctx, sqlsink.Mark{})
	if err != nil {
		return err
	}
	defer other.Close()
	return other.Step(ctx, "", func(ctx context.Context, tx sqlsink.Tx) error { return tx.Exec(ctx, "KILL QUERY "+id) })
}

func (c *conn) rewriteLock(table string) string {
	return "forebay rewrite " + sqlsink.Digest(c.database, table)
}

// rewrite holds a named lock, which the server releases only when the statement has ended, even if the
// client has gone. The server chooses the algorithm that blocks least.
func (c *conn) rewrite(ctx context.Context, table, statement string) error {
	// The comment is for MariaDB, whose limit on the time of a statement also applies to ALTER TABLE.
	statement = "/*M! SET STATEMENT max_statement_time = 0 FOR */ " + statement
	if err := unlessRefused(c.Exec(ctx, "DO GET_LOCK(?, 0)", c.rewriteLock(table))); err != nil {
		return err
	}
	began := time.Now()
	err := c.withLockWait(ctx, rewriteWait, func() error { return c.Define(ctx, statement) })
	if sqlsink.Lost.Is(err) || ctx.Err() != nil {
		return err
	}
	if sqlsink.LockWait.Is(classifyAlter(err)) && time.Since(began) > rewriteWait+maxWasted {
		err = errors.New("the rows were copied, but another transaction kept the server from replacing the table")
	}
	return cmp.Or(unlessRefused(c.Exec(ctx, "DO RELEASE_LOCK(?)", c.rewriteLock(table))), err)
}

// IsRewriting implements [sqlsink.LiveAlterer].
func (c *conn) IsRewriting(ctx context.Context, table string) (bool, error) {
	rows, err := c.Query(ctx, "SELECT IS_USED_LOCK(?)", c.rewriteLock(table))
	return len(rows) > 0 && rows[0][0] != "", unlessRefused(err)
}
