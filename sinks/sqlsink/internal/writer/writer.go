package writer

import (
	"context"
	"errors"
	"slices"

	"forebay/sinks/sqlsink/internal/planning"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Options say how a Writer treats the rows that the database rejects.
type Options struct {
	// Careful is true if a bad row must leave the transaction open.
	Careful bool
	// Drops is true if a refused record is dropped, and therefore lost.
	Drops bool
	// Pipelines lets WriteChunk send the rows of several tables without waiting for each response.
	Pipelines bool
}

// Writer writes the rows of one transaction in bulk, and finds the records that the database
// rejects. Only one goroutine uses it at a time.
type Writer struct {
	layout  *sqlmodel.Layout
	options Options
	// mergers has an entry for each table whose rows have changed a part of the stored rest column.
	mergers map[*sqlmodel.Table]*restMerger
}

// New returns the writer for one transaction.
func New(l *sqlmodel.Layout, options Options) *Writer {
	return &Writer{layout: l, options: options}
}

func (w *Writer) mergerOf(t *sqlmodel.Table) *restMerger {
	if w.mergers == nil {
		w.mergers = map[*sqlmodel.Table]*restMerger{}
	}
	if w.mergers[t] == nil {
		w.mergers[t] = &restMerger{layout: w.layout, column: sqlmodel.MergedColumn(t), window: maxMergedRows}
	}
	return w.mergers[t]
}

// WriteChunk writes the rows that are not refused, and sets Refused in those that the database rejects.
// After an error, the caller must roll back. [ErrCareful], [ErrPipeline] and a [TableError] say what the
// next transaction must do differently.
func (w *Writer) WriteChunk(ctx context.Context, tx sqlmodel.Tx, c *planning.Chunk) error {
	groups := w.Groups(c)
	if pipeliner, ok := tx.(sqlmodel.Pipeliner); ok && w.options.Pipelines {
		if writes := tableWrites(groups); len(writes) > 1 {
			return writePipelined(ctx, pipeliner, writes)
		}
	}
	for _, rows := range groups {
		if err := regroup(ctx, tx, rows); err != nil {
			return err
		}
		if err := w.WriteGroup(ctx, tx, rows); err != nil {
			return err
		}
		if err := checkDeferred(ctx, tx, sqlmodel.InfoOf(rows[0]).Table); err != nil {
			return w.failure(err)
		}
	}
	return nil
}

// Groups divides the rows that are not refused into groups that can be written in any order. Each
// group keeps the order of its records. Tables that may depend on each other share a group. All
// tables of a database file also share a group, because a statement needs no round trip there.
func (w *Writer) Groups(c *planning.Chunk) [][]*sqlmodel.Row {
	server := w.layout.Traits.Server
	linked := server && slices.ContainsFunc(c.Rows, func(r sqlmodel.Row) bool {
		return r.Refused == nil && sqlmodel.InfoOf(&r).Table.Stored.Triggers && !sqlmodel.InfoOf(&r).Table.Stored.OnlyRefers
	})
	var groups [][]*sqlmodel.Row
	var last *sqlmodel.Table
	index := map[*sqlmodel.Table]int{}
	at := 0
	for i := range c.Rows {
		row := &c.Rows[i]
		if row.Refused != nil {
			continue
		}
		if t := sqlmodel.InfoOf(row).Table; t != last {
			last = t
			if !server || (linked && t.Stored.Triggers) {
				t = nil
			}
			var known bool
			if at, known = index[t]; !known {
				at = len(groups)
				index[t] = len(groups)
				groups = append(groups, nil)
			}
		}
		groups[at] = append(groups[at], row)
	}
	return groups
}

// TableError reports that a table accepts none of the sink's rows until an operator intervenes.
type TableError struct {
	Table  string
	Reason error
}

func (e *TableError) Error() string { return e.Reason.Error() }

func (e *TableError) Unwrap() error { return e.Reason }

// writeRows is like [sqlmodel.RowWriter.Write]. All rows must belong to the same table.
func (w *Writer) writeRows(ctx context.Context, tx sqlmodel.Tx, rows []*sqlmodel.Row, careful bool) (n int, err error) {
	t := sqlmodel.InfoOf(rows[0]).Table
	if sqlmodel.MergedColumn(t) >= 0 {
		n, err = w.mergerOf(t).write(ctx, tx, rows, careful)
	} else {
		n, err = tx.Write(ctx, t, rows, careful)
	}
	if sqlmodel.Misfit.Is(err) {
		err = &TableError{t.Name, err}
	}
	return n, err
}

// ErrCareful ends a transaction that a bad row has aborted. The caller must repeat the transaction
// with [Options.Careful] set.
var ErrCareful = errors.New("the server rejected a row")
