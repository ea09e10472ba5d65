package sqlite

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"slices"
	"strings"

	"forebay/sinks/internal/bykey"
	"forebay/sinks/sqlsink"
)

// integerColumnOf returns the index of the INTEGER column that refused a number. It returns -1 if
// err means something else.
func (t *table) integerColumnOf(err error, args []driver.NamedValue) int {
	said := bare(err).Error()
	for i, c := range t.cols {
		c.kind = "INTEGER"
		if !strings.EqualFold(said, checkFailed+c.check()) &&
			!strings.EqualFold(said, "cannot store REAL value in INTEGER column "+t.name+"."+c.name) {
			continue
		}
		switch args[i].Value.(type) {
		case int64, float64:
			return i
		}
	}
	return -1
}

// wantsWider tells whether the configured type would take the number that the column refused.
func (c *column) wantsWider(v any) bool {
	_, decimal := v.(float64)
	return c.kind == "REAL" || (c.kind == "ANY" && decimal)
}

// notWhole returns the advice for a number that an INTEGER column refused.
func (c *column) notWhole(v any) error {
	if c.wantsWider(v) {
		return fmt.Errorf("column %q has type INTEGER in the table, and the sink cannot widen it: convert the number to an integer with scaled(x, places)", c.name)
	}
	return fmt.Errorf(`column %q is INTEGER, but the number is not a 64-bit integer: use scaled(x, places), or declare the column as "REAL" in types`, c.name)
}

// Widen implements [sqlsink.Widener].
func (ses *session) Widen(_ context.Context, t *sqlsink.Table, c *sqlsink.Column) error {
	done, err := ses.widen(t.Name, columnOf(c))
	if err == nil && !done {
		return sqlsink.Misfit.Mark(fmt.Errorf("the sink only widens columns in tables that it created: change column %q to %s manually", c.Name, c.SQL))
	}
	return err
}

// maxSmallDatabase is the size in bytes up to which a table is rebuilt in the batch's transaction.
const maxSmallDatabase = 32 << 20

// widen changes an INTEGER column to the configured type. It does nothing if the sink did not create
// the table, if somebody altered it, or if the new type would round a stored number.
//
// A large table may take longer than the sink's timeout, whose rollback would undo the work in every
// attempt. So widen then gives up the open transaction, commits the new table on its own, and fails.
func (ses *session) widen(name string, want column) (done bool, err error) {
	statements, err := ses.rebuildSQL(name, want)
	if err != nil || len(statements) == 0 {
		return false, err
	}
	large, err := ses.Query(uncancelled(), `SELECT 1 FROM pragma_page_count, pragma_page_size WHERE page_count * page_size > ?`, maxSmallDatabase)
	if err != nil {
		return false, err
	}
	if len(large) == 0 {
		err := ses.rebuild(want, statements)
		return err == nil, err
	}
	if err := ses.widenAlone(name, want); err != nil {
		return false, err
	}
	return false, fmt.Errorf("table %q was rebuilt to widen column %q; the batch will be retried", name, want.name)
}

// widenAlone reads the table again, because another writer may change it between the two transactions.
func (ses *session) widenAlone(name string, want column) error {
	ses.cfg.Logger.Info("rebuilding a table to widen a column; this may outlast the sink's timeout", "table", name, "column", want.name, "type", want.kind)
	if err := ses.exec("ROLLBACK; BEGIN IMMEDIATE"); err != nil {
		return err
	}
	statements, err := ses.rebuildSQL(name, want)
	if err != nil {
		return err
	}
	if err := ses.rebuild(want, statements); err != nil {
		return err
	}
	if err := ses.CheckFile(); err != nil {
		return err
	}
	return ses.exec("COMMIT")
}

func (ses *session) rebuild(want column, statements []string) error {
	for _, q := range statements {
		if err := ses.exec(q); err != nil {
			return fmt.Errorf("changing column %q to %s: %w", want.name, want.kind, err)
		}
	}
	return nil
}

// rebuildSQL returns no statements for a column that widen must leave alone.
func (ses *session) rebuildSQL(name string, want column) ([]string, error) {
	is, definition, err := ses.describe(name)
	if err != nil {
		return nil, err
	}
	at := slices.IndexFunc(is.cols, func(c column) bool { return sqlsink.SameName(c.name, want.name) })
	if at < 0 || definition != is.createSQL() {
		return nil, nil
	}
	table, col := quote(is.name), quote(is.cols[at].name)
	if want.kind == "REAL" {
		rounded, err := ses.Query(uncancelled(), `SELECT 'x' FROM `+table+` WHERE `+col+` <> CAST(`+col+` AS REAL) LIMIT 1`)
		if err != nil || len(rounded) > 0 {
			return nil, err
		}
	}
	attached, err := ses.Query(uncancelled(), `SELECT sql FROM sqlite_schema WHERE tbl_name = ? COLLATE NOCASE AND type IN ('index', 'trigger') AND sql IS NOT NULL ORDER BY rowid`, name)
	if err != nil {
		return nil, err
	}
	is.cols[at].kind = want.kind
	names := make([]string, len(is.cols))
	for i, c := range is.cols {
		names[i] = quote(c.name)
	}
	// The rows are copied out and back, because a rename would rewrite the views that name the
	// table. The columns of the copy have no type, so each value stays as it is.
	columns := strings.Join(names, ", ")
	statements := []string{
		`CREATE TABLE forebay_widening (forebay_rowid, ` + columns + `)`,
		`INSERT INTO forebay_widening SELECT _rowid_, ` + columns + ` FROM ` + table,
		`DROP TABLE ` + table,
		is.createSQL(),
		`INSERT INTO ` + table + ` (_rowid_, ` + columns + `) SELECT * FROM forebay_widening`,
		`DROP TABLE forebay_widening`,
	}
	for _, row := range attached {
		statements = append(statements, row[0])
	}
	return statements, nil
}

// describe reads the columns of an existing table, and the statement that made it.
func (ses *session) describe(name string) (t table, definition string, err error) {
	err = ses.conn.QueryRowContext(uncancelled(), `SELECT name, sql FROM sqlite_schema WHERE type IN ('table', 'view') AND name = ? COLLATE NOCASE`, name).
		Scan(&t.name, &definition)
	if err != nil {
		return t, "", err
	}
	t.strict = strings.HasSuffix(definition, " STRICT")
	rows, err := ses.conn.QueryContext(uncancelled(), `SELECT name, iif(type = '', 'ANY', type), "notnull", pk > 0 FROM pragma_table_info(?) ORDER BY cid`, name)
	if err != nil {
		return t, "", err
	}
	defer func() { err = errors.Join(err, rows.Close()) }()
	for rows.Next() {
		var c column
		if err := rows.Scan(&c.name, &c.kind, &c.notNull, &c.key); err != nil {
			return t, "", err
		}
		c.comment = commentIn(definition, c.name)
		c.marksDeleted = bykey.IsFlagComment(c.comment)
		t.cols = append(t.cols, c)
	}
	return t, definition, rows.Err()
}
