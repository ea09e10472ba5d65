package writer

import (
	"context"
	"errors"
	"slices"

	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// ErrPipeline ends a transaction whose pipelined writes have failed. The next transaction writes
// one table at a time, so that it can identify the table and the row that caused the failure.
var ErrPipeline = errors.New("the server rejected one of several pipelined writes")

// tableWrites splits the groups of a chunk wherever the table changes. It returns nil if the rows
// of some table depend on a query, and so cannot be pipelined.
func tableWrites(groups [][]*sqlmodel.Row) (writes []sqlmodel.TableWrite) {
	for _, group := range groups {
		for rows := group; len(rows) > 0; {
			t := sqlmodel.InfoOf(rows[0]).Table
			if sqlmodel.MergedColumn(t) >= 0 {
				return nil
			}
			n := slices.IndexFunc(rows, func(r *sqlmodel.Row) bool { return sqlmodel.InfoOf(r).Table != t })
			if n < 0 {
				n = len(rows)
			}
			writes = append(writes, sqlmodel.TableWrite{Table: t, Rows: rows[:n]})
			rows = rows[n:]
		}
		writes[len(writes)-1].CheckDeferred = sqlmodel.InfoOf(group[0]).Table.Stored.Triggers
	}
	return writes
}

// writePipelined returns ErrPipeline for any error that a row or a table may have caused.
func writePipelined(ctx context.Context, tx sqlmodel.Pipeliner, writes []sqlmodel.TableWrite) error {
	err := tx.WriteAll(ctx, writes)
	if err != nil && !sqlmodel.IsTransient(ctx, err) {
		return ErrPipeline
	}
	return err
}
