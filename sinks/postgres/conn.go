package postgres

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"forebay/sinks/sqlsink"
)

// Bounds of the waits for a lock. defineWait applies when a table is created.
const (
	longLockWait = "30s"
	defineWait   = "5s"
)

// briefLockWait bounds the wait for a lock on a brief lease of the pool.
const briefLockWait = "250ms"

// maxSilence is how long the server keeps a transaction whose client has stopped, for example a
// suspended command. Such a transaction holds its locks, and keeps vacuum from removing dead rows.
const maxSilence = time.Hour

// closeWait bounds the graceful close of a connection.
const closeWait = 100 * time.Millisecond

// conn is one connection. It keeps no settings at the server between transactions.
type conn struct {
	*dialect
	pg *pgconn.PgConn
	// lane and session make up the application_name of each transaction.
	lane, session string
	// brief is true if the connection waits only for briefLockWait.
	brief bool
	// ownsSession is true if the latest transaction ran in the server process that accepted the
	// connection. A pooler reports a process ID of its own invention.
	ownsSession bool
	// hasReplicaRole is true if the latest transaction has set session_replication_role.
	hasReplicaRole bool
	// stages has the temporary tables that may exist on the connection. None is older than stagedSince.
	stages      map[string]bool
	stagedSince time.Time
	buffer      []byte
}

var (
	_ sqlsink.ServerTx = (*conn)(nil)
	_ sqlsink.Deferrer = (*conn)(nil)
)

// Begin turns synchronous_commit on, unless it is stronger already.
func (c *conn) Begin(ctx context.Context) error {
	c.hasReplicaRole = false
	results, err := c.run(ctx, `BEGIN ISOLATION LEVEL READ COMMITTED; SET CONSTRAINTS ALL DEFERRED;
		SELECT pg_backend_pid(), set_config('application_name', `+literal(c.lane+c.session)+`, true),
			set_config('lock_timeout', '`+c.lockTimeout()+`', true), set_config('jit', 'off', true), `+c.limitSilenceSQL(ctx, idleSetting)+`,
			CASE WHEN current_setting('synchronous_commit') <> 'remote_apply' THEN set_config('synchronous_commit', 'on', true) END`)
	if err != nil {
		return err
	}
	backend := results[len(results)-1][0][0]
	c.ownsSession = backend == strconv.FormatUint(uint64(c.pg.PID()), 10)
	return nil
}

// These settings limit the server's wait for the next statement, and for a client that does not read.
const (
	idleSetting   = "idle_in_transaction_session_timeout"
	unreadSetting = "tcp_user_timeout"
)

// limitSilenceSQL returns the expression that sets one of those limits for the transaction, unless the
// server has a limit already or lacks the setting. The limit never ends before ctx does.
func (c *conn) limitSilenceSQL(ctx context.Context, setting string) string {
	limit := c.maxSilence
	if deadline, ok := ctx.Deadline(); ok {
		limit = max(limit, time.Until(deadline))
	}
	return fmt.Sprintf("CASE WHEN current_setting('%s', true) = '0' THEN set_config('%[1]s', '%d', true) END",
		setting, min(limit.Milliseconds(), math.MaxInt32))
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
	added := 0
	if c.lacksLockTimeout() && !strings.HasPrefix(statements, "BEGIN") {
		statements, added = "SET LOCAL lock_timeout = '"+briefLockWait+"'; "+statements, 1
	}
	results, err := c.pg.Exec(ctx, statements).ReadAll()
	if err != nil {
		return nil, classify(ctx, err, false)
	}
	results = results[added:]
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
	values := textArguments(args)
	if c.lacksLockTimeout() {
		return c.queryBriefly(ctx, numbered(query), values)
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
		return errors.New("the server rolled back the transaction")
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

// Evict finds open transactions by their application_name. An idle connection holds no lock,
// and no longer has that name, so it is safe to lend to another sink.
func (c *conn) Evict(ctx context.Context, session string) error {
	err := c.Exec(ctx, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity
		WHERE datname = current_database() AND usename = session_user AND pid <> pg_backend_pid() AND application_name LIKE ?`, c.lane+session+"%")
	if stateOf(err) == stateNoPrivilege {
		return nil
	}
	return err
}
