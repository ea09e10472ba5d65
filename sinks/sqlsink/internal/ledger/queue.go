package ledger

import (
	"context"

	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// statementQueue is a Querier that postpones each Exec until flush, so that a [sqlmodel.Pipeliner] can send
// the statements in one round trip.
type statementQueue struct {
	tx      sqlmodel.Querier
	pending []sqlmodel.Command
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
	q.pending = append(q.pending, sqlmodel.Command{Query: query, Args: args})
}

// flush runs the pending statements up to the first error. onlyLastFailed is true if that error
// belongs to the last statement.
func (q *statementQueue) flush(ctx context.Context) (onlyLastFailed bool, err error) {
	statements := q.pending
	q.pending = nil
	if pipeliner, ok := q.tx.(sqlmodel.Pipeliner); ok && len(statements) > 1 {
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
