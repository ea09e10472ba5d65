package sqlsink

import (
	"context"
	"errors"
	"slices"

	"forebay/sinks/sqlsink/internal/model"
)

// errPipeline ends a pass whose pipelined writes have failed. The next pass writes one table at a
// time, and so finds the table and the row that are at fault.
var errPipeline = errors.New("the server rejected one of several pipelined writes")

// Pipeliner is an optional part of a server's Tx, which sends several statements without waiting
// for the response to each. Both methods are called in a transaction.
type Pipeliner interface {
	// ExecAll is Exec for each statement in order. It stops at the first error, and returns the
	// number of statements that succeeded.
	ExecAll(ctx context.Context, statements []Command) (succeeded int, err error)
	// WriteAll applies all rows of each write in order, as calls of Write that are not careful
	// would. After an error, the caller must roll back the transaction.
	WriteAll(ctx context.Context, writes []TableWrite) error
}

// Command holds the arguments of [Querier.Exec].
type Command struct {
	Query string
	Args  []any
}

// TableWrite holds consecutive rows of one table.
type TableWrite struct {
	Table *Table
	Rows  []*Row
	// CheckDeferred is true if the work of [Deferrer.CheckDeferred] must follow these rows.
	CheckDeferred bool
}

// tableWrites splits the groups of a chunk wherever the table changes. It returns nil if the rows
// of some table depend on a query, and so cannot be pipelined.
func tableWrites(groups [][]*Row) (writes []TableWrite) {
	for _, group := range groups {
		for rows := group; len(rows) > 0; {
			t := model.InfoOf(rows[0]).Table
			if model.MergedColumn(t) >= 0 {
				return nil
			}
			n := slices.IndexFunc(rows, func(r *Row) bool { return model.InfoOf(r).Table != t })
			if n < 0 {
				n = len(rows)
			}
			writes = append(writes, TableWrite{Table: t, Rows: rows[:n]})
			rows = rows[n:]
		}
		writes[len(writes)-1].CheckDeferred = model.InfoOf(group[0]).Table.Stored.Triggers
	}
	return writes
}

// writePipelined returns errPipeline for any error that a row or a table may have caused.
func writePipelined(ctx context.Context, tx Pipeliner, writes []TableWrite) error {
	err := tx.WriteAll(ctx, writes)
	if err != nil && !transient(ctx, err) {
		return errPipeline
	}
	return err
}

// statementQueue is a Querier that postpones each Exec until flush, so that a [Pipeliner] can send
// the statements in one round trip.
type statementQueue struct {
	tx      Querier
	pending []Command
}

func (q *statementQueue) Exec(_ context.Context, query string, args ...any) error {
	q.add(query, args...)
	return nil
}

func (q *statementQueue) Query(ctx context.Context, query string, args ...any) ([][]string, error) {
	if _, err := q.flush(ctx); err != nil {
		return nil, err
	}
	return q.tx.Query(ctx, query, args...)
}

func (q *statementQueue) Commit(ctx context.Context) error {
	if _, err := q.flush(ctx); err != nil {
		return err
	}
	return q.tx.Commit(ctx)
}

func (q *statementQueue) add(query string, args ...any) {
	q.pending = append(q.pending, Command{Query: query, Args: args})
}

// flush runs the pending statements up to the first error. onlyLastFailed is true if that error
// belongs to the last statement.
func (q *statementQueue) flush(ctx context.Context) (onlyLastFailed bool, err error) {
	statements := q.pending
	q.pending = nil
	if pipeliner, ok := q.tx.(Pipeliner); ok && len(statements) > 1 {
		succeeded, err := pipeliner.ExecAll(ctx, statements)
		return succeeded == len(statements)-1, err
	}
	for i, s := range statements {
		if err := q.tx.Exec(ctx, s.Query, s.Args...); err != nil {
			return i == len(statements)-1, err
		}
	}
	return false, nil
}
