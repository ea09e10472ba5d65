package writer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// NoPartition marks the error for a row that belongs to none of the table's partitions. The result
// is a BadRow fault. However, if refusing the record would drop it, the sink waits instead, because
// the partition may still be created.
func NoPartition(err error) error { return sqlmodel.BadRow.Mark(noPartitionError{err}) }

type noPartitionError struct{ error }

func (e noPartitionError) Unwrap() error { return e.error }

// maxRefusalsToPostpone is the number of refusals after which a search stops postponing records,
// because each postponement scans all remaining rows.
const maxRefusalsToPostpone = 1000

// WriteGroup applies rows in order. After a failed statement, it bisects the rows to find the bad
// record. After a bad record, it sends a single record, and doubles the count with each statement.
// A bad record therefore costs about 2 log₂ d statements, where d is its distance from the previous
// bad record.
func (w *Writer) WriteGroup(ctx context.Context, tx sqlmodel.Tx, rows []*sqlmodel.Row) error {
	window := len(rows)
	suspects := 0
	refused := 0
	// left holds, for each postponed row, the number of rows that were unwritten when it was last
	// postponed.
	left := map[*sqlmodel.Row]int{}
	var order rowOrder
	linked := slices.ContainsFunc(rows, func(r *sqlmodel.Row) bool {
		return sqlmodel.InfoOf(r).Table != sqlmodel.InfoOf(rows[0]).Table && sqlmodel.InfoOf(r).Table.Stored.Triggers
	})
	for len(rows) > 0 {
		want := min(window, len(rows))
		if suspects > 0 {
			want = (suspects + 1) / 2
		}
		n, err := w.writeRecords(ctx, tx, rows[:wholeRecords(rows, want)])
		mayPostpone := linked && refused < maxRefusalsToPostpone
		switch first := rows[0]; {
		case err == nil && suspects > 0:
			rows = rows[n:]
			suspects = suspects - n
		case err == nil:
			window = min(2*window, len(rows))
			rows = rows[n:]
		case !w.canRefuse(err):
			return w.failure(err)
		case n > wholeRecords(rows, 1):
			window = 1
			suspects = n
		case mayPostpone && left[first] != len(rows) && order.postpone(rows):
			left[first] = len(rows)
			window = 1
			suspects = 0
		case order.restore(rows):
			// The row may have failed only because it has overtaken its parent. That cannot apply to
			// the oldest row, so the oldest row is refused if it fails again.
			left[rows[0]] = len(rows)
			window = 1
			suspects = 0
		default:
			for _, row := range rows[:n] {
				row.Refused = err
			}
			rows = rows[n:]
			window = 1
			suspects = 0
			refused = refused + 1
		}
	}
	return nil
}

// survivesBadRow reports whether the transaction remains usable after a bad row.
func (w *Writer) survivesBadRow() bool { return w.options.Careful || !w.layout.Traits.Aborts }

// waitsForPartition reports whether err is about a missing partition, and refusing the record would
// lose it.
func (w *Writer) waitsForPartition(err error) bool {
	return w.options.Drops && errors.As(err, new(noPartitionError))
}

// canRefuse reports whether the writer can refuse the record that caused err, and continue in the
// same transaction.
func (w *Writer) canRefuse(err error) bool {
	return sqlmodel.BadRow.Is(err) && w.survivesBadRow() && !w.waitsForPartition(err)
}

// failure returns the error to report when err ends the transaction.
func (w *Writer) failure(err error) error {
	switch {
	case w.waitsForPartition(err):
		return fmt.Errorf(`%w; the sink is waiting for the partition to be added, because refused = "drop" would lose the record`, err)
	case sqlmodel.BadRow.Is(err):
		return errors.Join(ErrCareful, err)
	}
	return err
}

// wholeRecords rounds a number of rows down to the end of a record, or up to the end of the first
// record.
func wholeRecords(rows []*sqlmodel.Row, n int) int {
	for n > 1 && sqlmodel.InfoOf(rows[n-1]).More {
		n--
	}
	for sqlmodel.InfoOf(rows[n-1]).More {
		n++
	}
	return n
}

// writeRecords is like [sqlmodel.RowWriter.Write] for whole records, which may belong to several
// tables. A dialect may need several statements for one record, so a savepoint makes them atomic.
func (w *Writer) writeRecords(ctx context.Context, tx sqlmodel.Tx, rows []*sqlmodel.Row) (n int, err error) {
	t := sqlmodel.InfoOf(rows[0]).Table
	if !slices.ContainsFunc(rows, func(r *sqlmodel.Row) bool { return sqlmodel.InfoOf(r).More || sqlmodel.InfoOf(r).Table != t }) {
		return w.writeRows(ctx, tx, rows, w.options.Careful)
	}
	if !w.survivesBadRow() {
		return len(rows), w.writeAll(ctx, tx, rows)
	}
	if err := tx.Exec(ctx, "SAVEPOINT forebay_records"); err != nil {
		return 0, err
	}
	if err = w.writeAll(ctx, tx, rows); err == nil {
		err = checkDeferred(ctx, tx, t)
	}
	if sqlmodel.BadRow.Is(err) {
		if err := tx.Exec(ctx, "ROLLBACK TO SAVEPOINT forebay_records"); err != nil {
			return 0, err
		}
		for _, row := range rows {
			row.Refused = nil
		}
	} else if err != nil {
		return 0, err
	}
	if err := tx.Exec(ctx, "RELEASE SAVEPOINT forebay_records"); err != nil {
		return 0, err
	}
	return len(rows), err
}

// writeAll applies rows of any tables in order. After an error, some of them may be applied.
func (w *Writer) writeAll(ctx context.Context, tx sqlmodel.Tx, rows []*sqlmodel.Row) error {
	for at, end := 0, 0; at < len(rows); {
		for end < len(rows) && sqlmodel.InfoOf(rows[end]).Table == sqlmodel.InfoOf(rows[at]).Table {
			end++
		}
		n, err := w.writeRows(ctx, tx, rows[at:end], false)
		if err != nil {
			return err
		}
		for ; n > 0; at, n = at+1, n-1 {
			row := rows[at]
			if row.Refused == nil {
				continue
			}
			hasSiblings := sqlmodel.InfoOf(row).More || (at > 0 && sqlmodel.InfoOf(rows[at-1]).More)
			if hasSiblings {
				return sqlmodel.BadRow.Mark(row.Refused)
			}
		}
	}
	return nil
}

func checkDeferred(ctx context.Context, tx sqlmodel.RowWriter, t *sqlmodel.Table) error {
	if d, ok := tx.(sqlmodel.Deferrer); ok && t.Stored.Triggers {
		return d.CheckDeferred(ctx)
	}
	return nil
}
