package writer

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"forebay/sinks/sqlsink/internal/model"
)

// NoPartition marks the error of a row for which the table has no partition. It is a [model.BadRow],
// but the sink waits if the record would be dropped: the partition may only be late.
func NoPartition(err error) error { return model.BadRow.Mark(noPartitionError{err}) }

type noPartitionError struct{ error }

func (e noPartitionError) Unwrap() error { return e.error }

// maxHopeless is the number of refusals after which a search postpones no more records. Each try
// reads all remaining rows.
const maxHopeless = 1000

// WriteGroup applies rows in order. After a failed statement it bisects the rows to find the bad
// record. After a bad record it sends one, and doubles the count with each statement. So a bad
// record costs about 2 log₂ d statements, where d is its distance from the previous one.
func (w *Writer) WriteGroup(ctx context.Context, tx model.Tx, rows []*model.Row) error {
	window, suspects, refused := len(rows), 0, 0
	// left counts the rows that were unwritten when a record was last postponed.
	left := map[*model.Row]int{}
	linked := slices.ContainsFunc(rows, func(r *model.Row) bool {
		return model.InfoOf(r).Table != model.InfoOf(rows[0]).Table && model.InfoOf(r).Table.Stored.Triggers
	})
	for len(rows) > 0 {
		want := min(window, len(rows))
		if suspects > 0 {
			want = (suspects + 1) / 2
		}
		n, err := w.try(ctx, tx, rows[:wholeRecords(rows, want)])
		mayPostpone := linked && refused < maxHopeless
		switch first := rows[0]; {
		case err == nil && suspects > 0:
			rows = rows[n:]
			suspects = suspects - n
		case err == nil:
			window = min(2*window, len(rows))
			rows = rows[n:]
		case !w.goesOn(err):
			return w.failure(err)
		case n > wholeRecords(rows, 1):
			window = 1
			suspects = n
		case mayPostpone && left[first] != len(rows) && postpone(rows):
			left[first] = len(rows)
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

// postpone moves the first row behind those of other tables and partitions, and tells whether
// there are any. They may hold its parent. Each table and each partition keeps its order.
func postpone(rows []*model.Row) bool {
	type source struct {
		topic     string
		partition int32
	}
	tables, sources := map[*model.Table]bool{model.InfoOf(rows[0]).Table: true}, map[source]bool{}
	var held []*model.Row
	ahead := rows[:0]
	for _, row := range rows {
		if from := (source{model.InfoOf(row).ID.Topic, model.InfoOf(row).ID.Partition}); tables[model.InfoOf(row).Table] || sources[from] {
			tables[model.InfoOf(row).Table] = true
			sources[from] = true
			held = append(held, row)
		} else {
			ahead = append(ahead, row)
		}
	}
	copy(rows[len(ahead):], held)
	return len(ahead) > 0
}

// recovers tells whether the transaction survives a bad row.
func (w *Writer) recovers() bool { return w.options.Careful || !w.layout.Traits.Aborts }

func (w *Writer) waits(err error) bool {
	return w.options.Drops && errors.As(err, new(noPartitionError))
}

// goesOn tells whether err leads to a refusal in this transaction.
func (w *Writer) goesOn(err error) bool { return model.BadRow.Is(err) && w.recovers() && !w.waits(err) }

// failure returns the error with which err ends the transaction.
func (w *Writer) failure(err error) error {
	switch {
	case w.waits(err):
		return fmt.Errorf(`%w; the sink is waiting for the partition to be added, because refused = "drop" would lose the record`, err)
	case model.BadRow.Is(err):
		return errors.Join(ErrCareful, err)
	}
	return err
}

// wholeRecords rounds a count of rows down to the end of a record, or up to the end of the first.
func wholeRecords(rows []*model.Row, n int) int {
	for n > 1 && model.InfoOf(rows[n-1]).More {
		n--
	}
	for model.InfoOf(rows[n-1]).More {
		n++
	}
	return n
}

// try is [model.RowWriter.Write] for whole records, of any tables. A dialect may need several statements
// for one record, so a savepoint holds them together.
func (w *Writer) try(ctx context.Context, tx model.Tx, rows []*model.Row) (n int, err error) {
	t := model.InfoOf(rows[0]).Table
	if !slices.ContainsFunc(rows, func(r *model.Row) bool { return model.InfoOf(r).More || model.InfoOf(r).Table != t }) {
		return w.writeRows(ctx, tx, rows, w.options.Careful)
	}
	if !w.recovers() {
		return len(rows), w.writeAll(ctx, tx, rows)
	}
	if err := tx.Exec(ctx, "SAVEPOINT forebay_records"); err != nil {
		return 0, err
	}
	if err = w.writeAll(ctx, tx, rows); err == nil {
		err = checkDeferred(ctx, tx, t)
	}
	if model.BadRow.Is(err) {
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
func (w *Writer) writeAll(ctx context.Context, tx model.Tx, rows []*model.Row) error {
	for at, end := 0, 0; at < len(rows); {
		for end < len(rows) && model.InfoOf(rows[end]).Table == model.InfoOf(rows[at]).Table {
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
			hasSiblings := model.InfoOf(row).More || (at > 0 && model.InfoOf(rows[at-1]).More)
			if hasSiblings {
				return model.BadRow.Mark(row.Refused)
			}
		}
	}
	return nil
}

func checkDeferred(ctx context.Context, tx model.RowWriter, t *model.Table) error {
	if d, ok := tx.(model.Deferrer); ok && t.Stored.Triggers {
		return d.CheckDeferred(ctx)
	}
	return nil
}
