package sqlite

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"strings"
	"unsafe"

	lib "modernc.org/sqlite/lib"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/internal/bykey"
	"forebay/sinks/sqlsink"
)

// checkFailed begins SQLite's message for a row that a CHECK refused.
const checkFailed = "CHECK constraint failed: "

// saidOverflow is SQLite's message for an integer that does not fit 64 bits.
const saidOverflow = "integer overflow"

// statement is a prepared statement of the driver.
type statement interface {
	driver.Stmt
	driver.StmtExecContext
	driver.StmtQueryContext
}

func prepareOn(conn driver.Conn, query string) (statement, error) {
	stmt, err := conn.Prepare(query)
	if err != nil {
		return nil, err
	}
	if stmt, ok := stmt.(statement); ok {
		return stmt, nil
	}
	return nil, errors.Join(errors.New("the SQLite driver does not implement StmtExecContext"), stmt.Close())
}

// Prepare compiles the statements that insert and delete a row.
func (ses *session) Prepare(_ context.Context, from *sqlsink.Table) error {
	t := tableOf(from)
	from.Prepared, ses.prepared = t, append(ses.prepared, t)
	err := ses.raw(func(conn driver.Conn) (err error) {
		if t.insert, err = prepareOn(conn, t.insertSQL()); err == nil && from.Deletes {
			t.remove, err = prepareOn(conn, t.deleteSQL())
		}
		return err
	})
	return asMisfit(err)
}

// unprepare closes the statements of the open transaction.
func (ses *session) unprepare() {
	for _, t := range ses.prepared {
		for _, stmt := range []statement{t.insert, t.remove, t.sparse, t.lookup} {
			if stmt != nil {
				_ = ses.raw(func(driver.Conn) error { return stmt.Close() })
			}
		}
	}
	ses.prepared = nil
}

// Write applies the rows one by one, and notes those that the table refuses.
func (ses *session) Write(_ context.Context, to *sqlsink.Table, rows []*sqlsink.Row, _ bool) (int, error) {
	t := to.Prepared.(*table)
	args := make([]driver.NamedValue, 0, len(t.cols)+1)
	for at := 0; ; {
		var refused error
		err := ses.raw(func(conn driver.Conn) error {
			for ; at < len(rows); at++ {
				args = t.arguments(args[:0], rows[at])
				stmt, all, err := t.statementFor(conn, rows[at], args)
				if err != nil {
					return err
				} else if stmt == nil {
					continue
				}
				if _, refused = stmt.ExecContext(uncancelled(), all); refused != nil {
					return checkRowError(conn, refused)
				}
			}
			return nil
		})
		if err != nil || refused == nil {
			return len(rows), err
		}
		again, err := ses.tryWiden(t, refused, args)
		if err != nil {
			return len(rows), err
		}
		if again {
			continue
		}
		rows[at].Refused = t.reason(refused, args)
		if errors.Is(rows[at].Refused, errOverflow) {
			rows[at].Refused = bykey.Overflow(ses.overflowing(to, rows[at]), errOverflow)
		}
		at++
	}
}

// arguments appends the values of a row for its statement.
func (t *table) arguments(args []driver.NamedValue, row *sqlsink.Row) []driver.NamedValue {
	for i := range row.Values {
		arg := driver.NamedValue{Ordinal: len(args) + 1}
		switch v := &row.Values[i]; {
		case v.Class == sqlsink.Int:
			arg.Value = v.Int
		case v.Class == sqlsink.Float:
			arg.Value = v.Float
		case v.Class == sqlsink.Text:
			arg.Value = unsafe.String(unsafe.SliceData(v.Bytes), len(v.Bytes)) // SQLite copies it
		case v.Class == sqlsink.Bytes && v.Bytes == nil:
			arg.Value = []byte{} // SQLite would take nil for NULL
		case v.Class == sqlsink.Bytes:
			arg.Value = v.Bytes
		}
		args = append(args, arg)
	}
	return args
}

// statementFor returns the statement that applies a row, and all its arguments. The statement is
// nil if the row is to change nothing.
func (t *table) statementFor(conn driver.Conn, row *sqlsink.Row, args []driver.NamedValue) (statement, []driver.NamedValue, error) {
	admitted, err := t.admit(conn, row, args)
	switch {
	case err != nil || !admitted:
		return nil, nil, err
	case row.Delete:
		return t.remove, args, nil
	}
	shape := t.shapeOf(row)
	if shape == "" {
		return t.insert, args, nil
	}
	if t.sparse == nil {
		t.sparse, err = prepareOn(conn, t.writeSQL(true))
	}
	return t.sparse, append(args, driver.NamedValue{Ordinal: len(args) + 1, Value: shape}), err
}

// checkRowError returns nil if err concerns only the row. Any other result ends the attempt.
// SQLITE_ERROR concerns the row, because the statement has compiled in this transaction.
func checkRowError(conn driver.Conn, err error) error {
	if code(err) != lib.SQLITE_ERROR && !isRowError(err) {
		return err
	}
	// A trigger can end the transaction with RAISE(ROLLBACK). Each further row would then be
	// committed alone. BEGIN detects that, because it succeeds only outside a transaction.
	begin, err := prepareOn(conn, "BEGIN")
	if err != nil {
		return err
	}
	_, inside := begin.ExecContext(uncancelled(), nil)
	if err := begin.Close(); err != nil {
		return err
	}
	if inside == nil {
		return sinks.Permanent(errors.New("a trigger on the table rolls back the entire transaction, so the sink cannot deliver to the table: " +
			"use RAISE(ABORT) instead of RAISE(ROLLBACK) in the trigger"))
	}
	return nil
}

// tryWiden widens the column that refused a number, if the settings ask for a wider type. It tells
// whether to try the row again. A session does not repeat a try that was in vain.
func (ses *session) tryWiden(t *table, refused error, args []driver.NamedValue) (bool, error) {
	i := t.integerColumnOf(refused, args)
	if i < 0 || !ses.cfg.Create || !t.cols[i].wantsWider(args[i].Value) {
		return false, nil
	}
	key := [2]string{t.name, t.cols[i].name}
	if ses.tried[key] {
		return false, nil
	}
	if ses.tried == nil {
		ses.tried = map[[2]string]bool{}
	}
	done, err := ses.widen(t.name, t.cols[i])
	ses.tried[key] = !done
	if done { // a savepoint may undo it
		t.widened = append(t.widened, t.cols[i])
	}
	return done, err
}

// reason explains why the table refused a row. SQLite's constraints name columns, never values.
// But a function or a trigger may quote the row, so their messages are marked as private.
func (t *table) reason(err error, args []driver.NamedValue) error {
	if i := t.integerColumnOf(err, args); i >= 0 {
		return t.cols[i].notWhole(args[i].Value)
	}
	said := bare(err).Error()
	for _, c := range t.cols {
		if said == checkFailed+c.check() {
			return fmt.Errorf("column %q is %s, but the value has a different type: convert it in the mapping", c.name, c.kind)
		}
	}
	switch {
	case said == saidOverflow:
		return errOverflow
	case extendedCode(err) == lib.SQLITE_CONSTRAINT_TRIGGER:
		return fmt.Errorf("a trigger on the table rejected the row: %s", record.Private(said))
	case code(err) == lib.SQLITE_ERROR:
		return fmt.Errorf("an SQL expression in the update setting or in the table definition failed for the row: %s", record.Private(said))
	}
	return bare(err)
}

var errOverflow = errors.New("a total does not fit in 64 bits")

// overflowing computes a row's totals one at a time, and lists those that overflow.
func (ses *session) overflowing(to *sqlsink.Table, row *sqlsink.Row) (columns []string) {
	t := to.Prepared.(*table)
	excluded := sqlsink.List(to.Columns, func(i int, c *sqlsink.Column) string { return literal(&row.Values[i]) + " AS " + quote(c.Name) })
	for _, c := range t.cols {
		if c.update == "" {
			continue
		}
		total := "SELECT " + c.assignment() + " FROM " + quote(t.name) + " WHERE " + ses.KeySQL(to, row)
		_, err := ses.Query(uncancelled(), "SELECT ("+total+") FROM (SELECT "+excluded+") AS excluded")
		if err != nil && bare(err).Error() == saidOverflow {
			columns = append(columns, c.name)
		}
	}
	return columns
}

// assignment returns the SQL for the new value of an accumulated column.
//
// SQLite turns an integer that overflows into a float, and a column that takes floats would keep
// it. So the statement fails the row instead. It takes abs of the lowest integer, which raises
// SQLite's "integer overflow".
func (c *column) assignment() string {
	if c.kind == "REAL" || c.kind == "TEXT" || c.kind == "BLOB" {
		return "(" + c.update + ")"
	}
	return strings.NewReplacer("$new", "("+c.update+")", "$column", quote(c.name)).Replace(
		`CASE WHEN typeof($new) = 'real' AND abs($new) >= 9223372036854775808.0 AND typeof($column) = 'integer' ` +
			`AND typeof(excluded.$column) = 'integer' THEN abs(-9223372036854775807 - ($column NOTNULL)) ELSE $new END`)
}
