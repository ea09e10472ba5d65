package postgres

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"forebay/sinks/sqlsink"
)

// LockDefinitions implements [sqlsink.DefinitionLocker]. All changes are one transaction.
func (c *conn) LockDefinitions(ctx context.Context, change func() error) error {
	return c.transact(ctx, c.lockSQL("define", false), change)
}

// transact runs change in a transaction that begins with the statements in lock.
func (c *conn) transact(ctx context.Context, lock string, change func() error) error {
	if err := c.Begin(ctx); err != nil {
		return err
	}
	_, err := c.run(ctx, lock)
	if err == nil {
		err = change()
	}
	if err != nil {
		return cmp.Or(c.Rollback(ctx), err)
	}
	return c.Commit(ctx)
}

// runAtomically runs statements all or none. Their failure does not end an open transaction.
func (c *conn) runAtomically(ctx context.Context, statements string) error {
	const idle = 'I'
	if c.pg.TxStatus() == idle { // several statements in one message are one transaction
		_, err := c.run(ctx, statements)
		return err
	}
	_, err := c.run(ctx, "SAVEPOINT forebay; "+statements+"; RELEASE forebay")
	if err != nil && !sqlsink.Lost.Is(err) {
		return cmp.Or(c.Exec(ctx, "ROLLBACK TO forebay"), err)
	}
	return err
}

// Define takes a lock first, because two CREATE TABLE IF NOT EXISTS at once can fail.
func (c *conn) Define(ctx context.Context, statement string) error {
	schemas, err := c.Query(ctx, `SELECT 1 FROM pg_namespace WHERE nspname = ?`, c.settings.Schema)
	if err != nil {
		return err
	}
	if len(schemas) == 0 && c.settings.Create { // even IF NOT EXISTS needs the CREATE privilege
		statement = "CREATE SCHEMA IF NOT EXISTS " + quote(c.settings.Schema) + "; " + statement
	}
	err = c.runAtomically(ctx, "SET LOCAL lock_timeout = '"+defineWait+"'; "+c.lockSQL("define", false)+"; "+statement)
	if state := stateOf(err); state == "42710" || state == "42809" || state == "54011" {
		// The name is taken, or the table takes no further column.
		return sqlsink.Misfit.Mark(err)
	}
	return err
}

func (d *dialect) OwnTables() []sqlsink.OwnTable {
	own := func(name, columns string) sqlsink.OwnTable {
		return sqlsink.OwnTable{Name: name, SQL: "CREATE TABLE IF NOT EXISTS " + d.Qualify(name) + " (" + columns + ")"}
	}
	const lane = "target text, log_id text, lane bigint, "
	return []sqlsink.OwnTable{
		own("forebay_sinks", `target text PRIMARY KEY, format integer NOT NULL, gateway text NOT NULL, log_id text NOT NULL,
			sink text NOT NULL, node text, generation bigint NOT NULL, renamed integer NOT NULL DEFAULT 0`),
		own("forebay_lanes", lane+`term bigint NOT NULL, next bigint NOT NULL, pruned_below bigint NOT NULL,
			had bigint NOT NULL DEFAULT 0, writes bigint NOT NULL DEFAULT 0, PRIMARY KEY (target, log_id, lane)`),
		own("forebay_ledger", lane+`seq bigint, gateway text NOT NULL, sink text NOT NULL, term bigint NOT NULL,
			at bigint NOT NULL, "rows" bigint NOT NULL, PRIMARY KEY (target, log_id, lane, seq)`),
	}
}

func (c *conn) CreateSQL(t *sqlsink.Table) string {
	columns := sqlsink.List(t.Columns, func(_ int, c *sqlsink.Column) string {
		if c.NotNull() {
			return quote(c.Name) + " " + c.SQL + " NOT NULL"
		}
		return columnSQL(c)
	})
	if t.Mode != sqlsink.Insert {
		columns += ", PRIMARY KEY (" + keyNames(t) + ")"
	}
	create := "CREATE TABLE IF NOT EXISTS " + c.Qualify(t.Name) + " (" + columns + ")"
	return c.createSchemaSQL(t.Name) + create + c.commentSQL(t, t.Columns...) + c.auditIndexSQL(t)
}

// commentSQL returns the statements that follow the one which makes some columns.
func (c *conn) commentSQL(t *sqlsink.Table, columns ...sqlsink.Column) string {
	var sql strings.Builder
	for _, column := range columns {
		if column.Comment != "" {
			fmt.Fprintf(&sql, "; COMMENT ON COLUMN %s.%s IS '%s'", c.Qualify(t.Name), quote(column.Name), column.Comment)
		}
	}
	return sql.String()
}

func (c *conn) AddSQL(t *sqlsink.Table, column *sqlsink.Column) string {
	return "ALTER TABLE " + c.Qualify(t.Name) + " " + addClause(column) + c.commentSQL(t, *column)
}

func addClause(c *sqlsink.Column) string { return "ADD COLUMN IF NOT EXISTS " + columnSQL(c) }

// columnSQL defines a column in a form that a table with rows accepts.
func columnSQL(c *sqlsink.Column) string {
	if c.MarksDeleted {
		return quote(c.Name) + " " + c.SQL + " NOT NULL DEFAULT false"
	}
	return quote(c.Name) + " " + c.SQL
}

// AlterKeySQL implements [sqlsink.Alterer].
func (d *dialect) AlterKeySQL(t *sqlsink.Table, old *sqlsink.Index, columns []string) string {
	return "ALTER TABLE " + d.Qualify(t.Name) + " DROP CONSTRAINT " + quote(old.Name) + ", ADD PRIMARY KEY (" + strings.Join(columns, ", ") + ")"
}
