package postgres

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"forebay/sinks/sqlsink"
)

// Bounds of the waits for a lock. A waiting ALTER TABLE blocks all users of its table, so it gives
// up early.
const (
	lockWait   = "30s"
	defineWait = "5s"
)

// closeWait bounds the graceful close of a connection.
const closeWait = 100 * time.Millisecond

// conn is one connection. It keeps no settings at the server between transactions.
type conn struct {
	*dialect
	pg *pgconn.PgConn
	// lane and session make up the application_name of each transaction.
	lane, session string
	// staged counts the bytes that this transaction has copied into each temporary table.
	staged map[string]int
	buffer []byte
}

var (
	_ sqlsink.ServerTx = (*conn)(nil)
	_ sqlsink.Widener  = (*conn)(nil)
	_ sqlsink.Deferrer = (*conn)(nil)
)

// Begin turns synchronous_commit on, unless it is stronger already.
func (c *conn) Begin(ctx context.Context) error {
	clear(c.staged)
	_, err := c.run(ctx, `BEGIN ISOLATION LEVEL READ COMMITTED; SET CONSTRAINTS ALL DEFERRED;
		SET LOCAL application_name = `+literal(c.lane+c.session)+`; SET LOCAL lock_timeout = '`+lockWait+`'; SET LOCAL jit = off;
		SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') <> 'remote_apply'`)
	return err
}

func (c *conn) Step(ctx context.Context, _ string, op func(context.Context, sqlsink.Tx) error) error {
	return op(ctx, c)
}

func (c *conn) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeWait)
	defer cancel()
	_ = c.pg.Close(ctx)     // the server rolls back either way
	_ = c.pg.Conn().Close() // after a timeout the driver would wait for the server
}

// run sends statements without arguments, in one round trip. It returns the rows of each.
func (c *conn) run(ctx context.Context, statements string) ([][][]string, error) {
	results, err := c.pg.Exec(ctx, statements).ReadAll()
	if err != nil {
		return nil, classify(ctx, err, false)
	}
	all := make([][][]string, len(results))
	for i, result := range results {
		all[i] = texts(result)
	}
	return all, nil
}

func texts(result *pgconn.Result) [][]string {
	rows := make([][]string, len(result.Rows))
	for i, row := range result.Rows {
		for _, value := range row {
			rows[i] = append(rows[i], string(value))
		}
	}
	return rows
}

func (c *conn) Exec(ctx context.Context, query string, args ...any) error {
	_, err := c.Query(ctx, query, args...)
	return err
}

func (c *conn) Query(ctx context.Context, query string, args ...any) ([][]string, error) {
	values := make([][]byte, len(args))
	for i, arg := range args {
		if arg != nil {
			values[i] = fmt.Append([]byte{}, arg)
		}
	}
	result := c.pg.ExecParams(ctx, numbered(query), values, nil, nil, nil).Read()
	if result.Err != nil {
		return nil, classify(ctx, result.Err, false)
	}
	return texts(result), nil
}

// numbered turns each ? outside a quoted name into $1, $2 and so on.
func numbered(query string) string {
	var out []byte
	quoted, n := false, int64(0)
	for _, c := range []byte(query) {
		if quoted = quoted != (c == '"'); c == '?' && !quoted {
			n++
			out = strconv.AppendInt(append(out, '$'), n, 10)
		} else {
			out = append(out, c)
		}
	}
	return string(out)
}

func (c *conn) Commit(ctx context.Context) error {
	results, err := c.pg.Exec(ctx, "COMMIT").ReadAll()
	if err != nil {
		return classify(ctx, err, false)
	}
	// The server answers the COMMIT of a failed transaction without an error.
	if len(results) != 1 || results[0].CommandTag.String() != "COMMIT" {
		return errors.New("the server has rolled the transaction back")
	}
	return nil
}

func (c *conn) Rollback(ctx context.Context) error { return c.Exec(ctx, "ROLLBACK") }

// lockSQL returns the statement that takes an advisory lock until the transaction ends.
func (c *conn) lockSQL(name string, shared bool) string {
	function := "pg_advisory_xact_lock"
	if shared {
		function += "_shared"
	}
	return "SELECT " + function + "(x'" + sqlsink.Digest("forebay", c.settings.Schema, name) + "'::bigint)"
}

func (c *conn) Lock(ctx context.Context, name string, shared bool) error {
	return c.Exec(ctx, c.lockSQL(name, shared))
}

// Evict finds open transactions by their application_name. An idle connection holds no lock.
func (c *conn) Evict(ctx context.Context, session string) error {
	err := c.Exec(ctx, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
		WHERE datname = current_database() AND usename = session_user AND pid <> pg_backend_pid() AND application_name LIKE ?`, c.lane+session+"%")
	if stateOf(err) == stateNoPrivilege {
		return nil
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
	// Several statements in one message are one transaction.
	_, err = c.run(ctx, "SET LOCAL lock_timeout = '"+defineWait+"'; "+c.lockSQL("define", false)+"; "+statement)
	if state := stateOf(err); state == "42710" || state == "42809" { // the name is taken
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
		return quote(c.Name) + " " + c.SQL
	})
	if t.Mode != sqlsink.Insert {
		columns += ", PRIMARY KEY (" + keyNames(t) + ")"
	}
	return "CREATE TABLE IF NOT EXISTS " + c.Qualify(t.Name) + " (" + columns + ")"
}

func (c *conn) AddSQL(t *sqlsink.Table, column *sqlsink.Column) string {
	return "ALTER TABLE " + c.Qualify(t.Name) + " ADD COLUMN IF NOT EXISTS " + quote(column.Name) + " " + column.SQL
}

// Widen implements [sqlsink.Widener]. It rewrites the table, unless another lane was faster.
func (c *conn) Widen(ctx context.Context, t *sqlsink.Table, column *sqlsink.Column) error {
	if detailOf(t).columns[column.Name].domain {
		return sqlsink.Misfit.Mark(fmt.Errorf("column %q would lose the rules of its domain", column.Name))
	}
	err := c.Define(ctx, "ALTER TABLE "+c.Qualify(t.Name)+" ALTER COLUMN "+quote(column.Name)+" TYPE "+column.SQL)
	switch stateOf(err) {
	case "0A000", "22023", "42804", "42P16":
		// A view, an identity, a foreign key or a partition needs it.
		return sqlsink.Misfit.Mark(err)
	}
	return err
}
