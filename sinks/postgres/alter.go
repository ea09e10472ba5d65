package postgres

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"forebay/internal/base/retry"
	"forebay/internal/typed"
	"forebay/sinks/sqlsink"
)

const (
	// alterWait bounds the wait for a table's exclusive lock, during which all other users of the table
	// queue behind the ALTER.
	alterWait = "1s"
	// turnWait bounds the wait for another lane that is altering the same table.
	turnWait = "20s"
	// holderWait is how long the sink watches a table's users without delaying them. It exceeds the default
	// deadlock_timeout, after which autovacuum gives way.
	holderWait = 2 * time.Second
	holderPoll = 50 * time.Millisecond

	stateCanceled = "57014"
)

var _ sqlsink.LiveAlterer = (*conn)(nil)

// treeSQL lists a table with its partitions and children. Its argument is the table's identifier.
const treeSQL = `WITH RECURSIVE tree(id) AS (SELECT to_regclass(?)::oid UNION SELECT inhrelid FROM pg_inherits JOIN tree ON inhparent = id)`

// assessSQL returns whether the user may alter a table, the table's size, an object that prevents a
// new type for one column, and whether even a compatible type would rebuild an index or check all rows.
const assessSQL = treeSQL + `, users AS (SELECT d.classid, d.objid FROM pg_depend d
	JOIN pg_attribute a ON a.attrelid = d.refobjid AND a.attnum = d.refobjsubid
	WHERE d.refclassid = 'pg_class'::regclass AND a.attrelid IN (SELECT id FROM tree) AND a.attname = ?)
SELECT pg_has_role(relowner, 'USAGE'), (SELECT coalesce(sum(pg_total_relation_size(id)), 0) FROM tree),
	(SELECT min(coalesce(pg_describe_object('pg_class'::regclass, r.ev_class, 0), pg_describe_object(classid, objid, 0)))
		FROM users LEFT JOIN pg_rewrite r ON classid = 'pg_rewrite'::regclass AND r.oid = objid AND r.rulename = '_RETURN'
		WHERE classid IN ('pg_rewrite'::regclass, 'pg_trigger'::regclass, 'pg_policy'::regclass)),
	EXISTS (SELECT FROM users JOIN pg_index i ON classid = 'pg_class'::regclass AND i.indexrelid = objid
		WHERE i.indexprs IS NOT NULL OR i.indpred IS NOT NULL OR t.relkind = 'p')
	OR EXISTS (SELECT FROM users JOIN pg_constraint k ON classid = 'pg_constraint'::regclass AND k.oid = objid
		WHERE k.contype = 'c' OR (t.relkind = 'p' AND k.contype IN ('p', 'u')))
FROM pg_class t WHERE t.oid = to_regclass(?)`

// Assess implements [sqlsink.LiveAlterer]. A new column never rewrites its table, because the only
// default that the sink sets is a constant.
func (c *conn) Assess(ctx context.Context, a *sqlsink.Alteration) (found sqlsink.Assessment, err error) {
	table := c.Qualify(a.Table.Name)
	rows, err := c.Query(ctx, assessSQL, table, a.Column.Name, table)
	if err != nil || len(rows) == 0 {
		return found, err
	}
	owns, size, dependent, rechecks := rows[0][0] == "t", rows[0][1], rows[0][2], rows[0][3] == "t"
	found.Denied = !owns
	if a.Stored != nil {
		found.Dependent, found.Rewrites = dependent, rechecks || !keepsStorage(&a.Stored.Type, &a.Column.Type)
		if detailOf(a.Table).columns[a.Stored.Name].domain {
			found.Dependent = "the rule of a domain"
		}
	}
	found.TableBytes, err = strconv.ParseInt(size, 10, 64)
	return found, err
}

// keepsStorage tells whether the server can give a column a wider type without converting its values.
func keepsStorage(from, to *sqlsink.Type) bool {
	if from.Class != to.Class || from.Base != to.Base || from.Element != nil || to.Element != nil {
		return false
	}
	switch name, _ := sqlsink.SplitType(from.SQL); from.Class {
	case sqlsink.Text:
		return name == "character varying"
	case sqlsink.Decimal:
		return to.Digits == 0 || to.Places == from.Places
	case sqlsink.Time, typed.Local:
		return true
	}
	return from.Base == "time"
}

// LockAlterations implements [sqlsink.LiveAlterer]. All changes are one transaction. Version 0.5 takes
// another lock, but each version's Describe locks the table against the other's ALTER until it commits.
func (c *conn) LockAlterations(ctx context.Context, table string, change func() error) error {
	return c.transact(ctx, "SET LOCAL lock_timeout = '"+turnWait+"'; "+c.lockSQL("alter "+table, false), change)
}

// Alter implements [sqlsink.LiveAlterer].
func (c *conn) Alter(ctx context.Context, scope sqlsink.Scope, changes ...*sqlsink.Alteration) error {
	for _, a := range changes {
		if scope != sqlsink.CatalogOnly || a.Stored == nil {
			continue
		}
		if found, err := c.Assess(ctx, a); err != nil || found.Rewrites {
			return cmp.Or(err, sqlsink.ErrNeedsRewrite)
		}
	}
	return c.AlterWith(ctx, scope, changes[0].Table.Name, c.alterSQL(changes))
}

// AlterWith runs a statement that changes a table, within the time limit of a scope.
func (c *conn) AlterWith(ctx context.Context, scope sqlsink.Scope, table, statement string) error {
	if scope == sqlsink.FullRewrite {
		return classifyAlter(c.rewrite(ctx, table, statement))
	}
	if err := c.awaitHolders(ctx, table); err != nil {
		return classifyAlter(err)
	}
	// Before PostgreSQL 13, a limit applies only from the next message on.
	_, err := c.run(ctx, fmt.Sprintf("SET LOCAL lock_timeout = '%s'; SET LOCAL statement_timeout = %d", alterWait, sqlsink.AlterTimeLimit.Milliseconds()))
	if err != nil {
		return err
	}
	err = c.runAtomically(ctx, statement)
	if stateOf(err) == stateCanceled {
		return fmt.Errorf("%w: %w", sqlsink.ErrTooSlow, err)
	}
	return classifyAlter(err)
}

// alterSQL puts all changes into one statement, so that they cost at most one rewrite.
func (c *conn) alterSQL(changes []*sqlsink.Alteration) string {
	t := changes[0].Table
	var clauses []string
	var added []sqlsink.Column
	for _, a := range changes {
		if a.Stored == nil {
			clauses, added = append(clauses, addClause(a.Column)), append(added, *a.Column)
		} else {
			clauses = append(clauses, retypeClause(t, a.Stored, a.Column.SQL))
		}
	}
	return "ALTER TABLE " + c.Qualify(t.Name) + " " + strings.Join(clauses, ", ") + c.commentSQL(t, added...)
}

func classifyAlter(err error) error {
	if sqlsink.Deadlock.Is(err) {
		return sqlsink.LockWait.Mark(err)
	}
	switch stateOf(err) {
	case stateNoPrivilege:
		return fmt.Errorf("%w: %w", sqlsink.ErrAlterDenied, err)
	case stateDuplicate:
		return sqlsink.Misfit.Mark(fmt.Errorf("several rows have the same key: %w", err))
	case "42710", "42P07", "42809", "54011", // the name is taken, it is not a table, or it has too many columns
		"42704", "54000", // an index does not support a column's type, or the size of a value
		"0A000", "22023", "42804", "42883", "42P16": // a generated column, an identity, a check, a foreign key or a partition
		return sqlsink.Misfit.Mark(err)
	}
	return err
}

// holdersSQL lists the transactions that use a table, except for the batches of sinks. pg_locks needs no
// privilege, whereas the age of another user's transaction does.
const holdersSQL = treeSQL + ` SELECT DISTINCT l.virtualtransaction FROM pg_locks l
WHERE l.locktype = 'relation' AND l.granted AND l.mode <> 'SIReadLock' AND l.relation IN (SELECT id FROM tree)
	AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database()) AND l.pid IS DISTINCT FROM pg_backend_pid()
	AND NOT EXISTS (SELECT FROM pg_stat_activity a WHERE a.pid = l.pid AND a.application_name ~ '^forebay [0-9a-f]{16} .')`

// awaitHolders waits until the transactions that now use a table have ended, without making anybody
// queue. If one of them outlasts holderWait, an ALTER would only delay the table's other users.
func (c *conn) awaitHolders(ctx context.Context, table string) error {
	// This mode conflicts with no reader or writer, but makes autovacuum give way.
	err := c.runAtomically(ctx, fmt.Sprintf("SET LOCAL lock_timeout = %d; LOCK TABLE %s IN SHARE UPDATE EXCLUSIVE MODE", holderWait.Milliseconds(), c.Qualify(table)))
	if sqlsink.LockWait.Is(err) {
		return sqlsink.ErrTableBusy
	} else if err != nil {
		return err
	}
	deadline := time.Now().Add(holderWait)
	waiting, err := c.holders(ctx, table)
	for err == nil && len(waiting) > 0 {
		if time.Now().After(deadline) {
			return sqlsink.ErrTableBusy
		}
		if err := retry.Sleep(ctx, holderPoll); err != nil {
			return err
		}
		var current []string
		current, err = c.holders(ctx, table)
		waiting = slices.DeleteFunc(waiting, func(id string) bool { return !slices.Contains(current, id) })
	}
	return err
}

func (c *conn) holders(ctx context.Context, table string) ([]string, error) {
	if err := c.Exec(ctx, "SELECT pg_stat_clear_snapshot()"); err != nil {
		return nil, err
	}
	rows, err := c.Query(ctx, holdersSQL, c.Qualify(table))
	return slices.Concat(rows...), err
}

// rewriteSettings lets a statement outlast all limits and its client. The transaction is idle only before
// that statement, and must not keep its locks if the node is lost at that moment.
const rewriteSettings = `SET LOCAL application_name = 'forebay rewrite'; SET LOCAL idle_in_transaction_session_timeout = '30s';
	SELECT set_config(name, '0', true) FROM pg_settings WHERE name IN ('statement_timeout', 'transaction_timeout', 'client_connection_check_interval')`

// rewrite sends the statement together with its COMMIT, so that the server needs nothing more from the
// client. The application_name keeps a new leader from ending the connection.
func (c *conn) rewrite(ctx context.Context, table, statement string) error {
	if err := c.Begin(ctx); err != nil {
		return err
	}
	_, err := c.run(ctx, rewriteSettings+"; SET LOCAL lock_timeout = '"+alterWait+"'; "+c.lockSQL("rewrite "+table, false))
	if err == nil {
		err = c.awaitHolders(ctx, table)
	}
	if err == nil {
		err = c.runUncanceled(ctx, "SET LOCAL lock_timeout = '"+alterWait+"'; "+statement+"; COMMIT")
	}
	if err == nil || ctx.Err() != nil || sqlsink.Lost.Is(err) {
		return err
	}
	return cmp.Or(c.Rollback(ctx), err)
}

// runUncanceled is run, except that the driver does not cancel the statements when ctx ends.
func (c *conn) runUncanceled(ctx context.Context, statements string) error {
	c.pg.Frontend().SendQuery(&pgproto3.Query{String: statements})
	if err := c.pg.Frontend().Flush(); err != nil {
		return classify(ctx, err, false)
	}
	var failure error
	for {
		message, err := c.pg.ReceiveMessage(ctx)
		if err != nil {
			return classify(ctx, err, false)
		}
		switch message := message.(type) {
		case *pgproto3.ErrorResponse:
			failure = classify(ctx, pgconn.ErrorResponseToPgError(message), false)
		case *pgproto3.ReadyForQuery:
			return failure
		}
	}
}

// IsRewriting implements [sqlsink.LiveAlterer].
func (c *conn) IsRewriting(ctx context.Context, table string) (bool, error) {
	rows, err := c.Query(ctx, `SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND objsubid = 1
		AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
		AND lpad(to_hex(classid::bigint), 8, '0') || lpad(to_hex(objid::bigint), 8, '0') = ?`, sqlsink.Digest("forebay", c.settings.Schema, "rewrite "+table))
	return len(rows) > 0, err
}
