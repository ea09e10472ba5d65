package sqlsink

import (
	"context"
	"errors"
	"slices"

	"forebay/sinks/sqlsink/internal/model"
	"forebay/sinks/sqlsink/internal/planning"
)

// writeOptions say how a rowWriter treats the rows that the database rejects.
type writeOptions struct {
	// careful is true if a bad row must leave the transaction open.
	careful bool
	// drops is true if a refused record is lost.
	drops bool
	// pipelines lets WriteChunk send the rows of several tables without waiting for each response.
	pipelines bool
}

// rowWriter writes the rows of one transaction in bulk, and finds the records that the database
// refuses. One goroutine uses it at a time.
type rowWriter struct {
	layout  *model.Layout
	options writeOptions
	// mergers has an entry for each table whose rows have changed a part of the stored rest column.
	mergers map[*Table]*restMerger
}

// newRowWriter returns the writer for one transaction.
func newRowWriter(l *model.Layout, options writeOptions) *rowWriter {
	return &rowWriter{layout: l, options: options}
}

func (w *rowWriter) mergerOf(t *Table) *restMerger {
	if w.mergers == nil {
		w.mergers = map[*Table]*restMerger{}
	}
	if w.mergers[t] == nil {
		w.mergers[t] = &restMerger{layout: w.layout, column: model.MergedColumn(t), window: maxMergedRows}
	}
	return w.mergers[t]
}

// WriteChunk writes the rows that are not refused, and sets Refused in those that the database rejects.
// After an error, the caller must roll back. [errCareful], [errPipeline] and a [tableError] say what the
// next transaction must do differently.
func (w *rowWriter) WriteChunk(ctx context.Context, tx Tx, c *planning.Chunk) error {
	groups := w.Groups(c)
	if pipeliner, ok := tx.(Pipeliner); ok && w.options.pipelines {
		if writes := tableWrites(groups); len(writes) > 1 {
			return writePipelined(ctx, pipeliner, writes)
		}
	}
	for _, rows := range groups {
		if err := w.WriteGroup(ctx, tx, rows); err != nil {
			return err
		}
		if err := checkDeferred(ctx, tx, model.InfoOf(rows[0]).Table); err != nil {
			return w.failure(err)
		}
	}
	return nil
}

// Groups divides the rows that are not refused, so that the order of the groups does not matter.
// Each group keeps the order of its records. Tables that may depend on each other share a group.
// So do all tables of a file, where a statement needs no round trip.
func (w *rowWriter) Groups(c *planning.Chunk) [][]*Row {
	server := w.layout.Traits.Server
	linked := server && slices.ContainsFunc(c.Rows, func(r Row) bool {
		return r.Refused == nil && model.InfoOf(&r).Table.Stored.Triggers && !model.InfoOf(&r).Table.Stored.OnlyRefers
	})
	var groups [][]*Row
	var last *Table
	index, at := map[*Table]int{}, 0
	for i := range c.Rows {
		row := &c.Rows[i]
		if row.Refused != nil {
			continue
		}
		if t := model.InfoOf(row).Table; t != last {
			last = t
			if !server || (linked && t.Stored.Triggers) {
				t = nil
			}
			var known bool
			if at, known = index[t]; !known {
				at, index[t] = len(groups), len(groups)
				groups = append(groups, nil)
			}
		}
		groups[at] = append(groups[at], row)
	}
	return groups
}

// tableError says that a table takes none of the sink's rows until an operator acts.
type tableError struct {
	table  string
	reason error
}

func (e *tableError) Error() string { return e.reason.Error() }
func (e *tableError) Unwrap() error { return e.reason }

// writeRows is [RowWriter.Write] for rows of one table.
func (w *rowWriter) writeRows(ctx context.Context, tx Tx, rows []*Row, careful bool) (n int, err error) {
	t := model.InfoOf(rows[0]).Table
	if model.MergedColumn(t) >= 0 {
		n, err = w.mergerOf(t).write(ctx, tx, rows, careful)
	} else {
		n, err = tx.Write(ctx, t, rows, careful)
	}
	if Misfit.Is(err) {
		err = &tableError{t.Name, err}
	}
	return n, err
}

// errCareful ends a transaction that a bad row has aborted. The next one is careful.
var errCareful = errors.New("the server rejected a row")
