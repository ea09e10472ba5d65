package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"forebay/sinks"
)

// Deleter implements [sinks.RowDeleter].
type Deleter struct {
	sink *Sink
	read func(context.Context, func(context.Context, Tx) error) error
}

// DeleterBy returns the sink's Deleter. read runs its argument on a connection of its own, outside
// a transaction.
func (s *Sink) DeleterBy(read func(context.Context, func(context.Context, Tx) error) error) Deleter {
	return Deleter{s, read}
}

// Deleter returns the part that counts and deletes rows for a rewind.
func (s ServerSink) Deleter() sinks.RowDeleter { return s.DeleterBy(s.ask) }

func (d Deleter) about(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("table %q in %s: %w", d.sink.layout.Target.Table, d.sink.layout.Traits.Where, err)
}

// ledgerOf returns the ledger of a log, in lane 0.
func (st store) ledgerOf(ctx context.Context, tx Querier, logID string) (*ledger, error) {
	key, err := st.findKey(ctx, tx, &sinks.Identity{})
	if err == nil {
		_, err = st.ownerOf(ctx, tx, key, "0")
	}
	if errors.Is(err, errNoRow) || NoTable.Is(err) {
		return nil, sinks.ErrAbsent
	}
	return &ledger{store: st, id: sinks.Identity{LogID: logID}, key: key}, err
}

// queryNumber runs a query for one number.
func queryNumber(ctx context.Context, tx Querier, query string, args ...any) (int64, error) {
	rows, err := tx.Query(ctx, query, args...)
	if err != nil {
		return 0, err
	}
	var n uint64
	err = numbers(rows[0], &n)
	return int64(n), err
}

// WrittenRows implements a part of [sinks.RowDeleter].
func (d Deleter) WrittenRows(ctx context.Context, logID string, batches []sinks.BatchRange) (int64, error) {
	var sum int64
	err := d.read(ctx, func(ctx context.Context, tx Tx) error {
		lg, err := d.sink.store.ledgerOf(ctx, tx, logID)
		if err != nil {
			return err
		}
		query := `SELECT COALESCE(SUM(` + lg.layout.Dialect.Quote("rows") + `), 0) FROM ` + lg.own("ledger") + ofLane + ` AND seq >= ? AND seq < ?`
		for _, b := range batches {
			n, err := queryNumber(ctx, tx, query, lg.key, logID, int64(b.Lane), int64(b.From), int64(b.Until))
			if err != nil {
				return err
			}
			sum += n
		}
		return nil
	})
	if err != nil {
		return 0, d.about(err)
	}
	return sum, nil
}

// CountRows implements a part of [sinks.RowDeleter].
func (d Deleter) CountRows(ctx context.Context, what sinks.Deletion) (sinks.RowCount, error) {
	var count sinks.RowCount
	err := d.read(ctx, func(ctx context.Context, tx Tx) error {
		lg, err := d.sink.store.ledgerOf(ctx, tx, what.LogID)
		if err != nil {
			return err
		}
		selections, err := selectRows(ctx, lg.layout, tx, what)
		if err != nil {
			return err
		}
		if count, err = describeSelections(ctx, tx, selections); err != nil {
			return err
		}
		if count.Casualties, err = casualtiesOf(ctx, lg.layout, tx, selections, what); err != nil {
			return err
		}
		count.Inherited, err = lg.inherited(ctx, tx)
		return err
	})
	if err != nil {
		return sinks.RowCount{}, d.about(err)
	}
	return count, nil
}

// inherited tells whether another log has written into the target, or a sink of totals has found
// rows there.
func (lg *ledger) inherited(ctx context.Context, tx Querier) (bool, error) {
	others, err := tx.Query(ctx, `SELECT 1 FROM `+lg.own("lanes")+` WHERE target = ? AND log_id <> ? AND `+lg.layout.Traits.Applied+` > 0`, lg.key, lg.id.LogID)
	if len(others) > 0 || err != nil {
		return true, err
	}
	return lg.Notes().hasFound(ctx, tx, lg.key, foundUnrestorableRows)
}

// CheckDelete implements a part of [sinks.RowDeleter]. A file has no privileges.
func (d Deleter) CheckDelete(ctx context.Context, what sinks.Deletion) error {
	if !d.sink.layout.Traits.Server {
		return nil
	}
	return d.inTransaction(ctx, what, func(ctx context.Context, tx Tx, selections []selection) error {
		for _, s := range selections {
			if err := tx.Exec(ctx, "DELETE FROM "+s.table+" WHERE 1 = 0"); err != nil {
				return err
			}
		}
		return nil
	})
}

// DeleteRows implements a part of [sinks.RowDeleter].
func (d Deleter) DeleteRows(ctx context.Context, what sinks.Deletion, limit int64) error {
	return d.inTransaction(ctx, what, func(ctx context.Context, tx Tx, selections []selection) error {
		if err := d.lockRewound(ctx, tx, what); err != nil {
			return err
		}
		switch n, err := countSelected(ctx, tx, selections); {
		case err != nil:
			return err
		case n > limit:
			return fmt.Errorf("%d rows match now, but only %d matched a moment ago: another client is writing to the table", n, limit)
		}
		for _, s := range selections {
			if err := deleteSparing(ctx, d.sink.layout, tx, &s, what); err != nil {
				return err
			}
		}
		switch n, err := countSelected(ctx, tx, selections); {
		case err != nil:
			return err
		case n > 0:
			return fmt.Errorf("%d rows remain after the DELETE: another client has just changed them, "+
				"or a trigger or a row-level security policy prevents their deletion", n)
		}
		if err := d.forgetRows(ctx, tx, selections, what); err != nil {
			return err
		}
		return commitFlushed(ctx, tx)
	})
}

// forgetRows clears the ledger's counts after a backfill has emptied the table. A backfill keeps the
// ledger's entries, so a later one would otherwise count the deleted rows as the sink's.
func (d Deleter) forgetRows(ctx context.Context, tx Tx, selections []selection, what sinks.Deletion) error {
	if !what.Renumbered || !slices.ContainsFunc(selections, func(s selection) bool { return s.empties != "" }) {
		return nil
	}
	lg, err := d.sink.store.ledgerOf(ctx, tx, what.LogID)
	if err != nil {
		return err
	}
	return tx.Exec(ctx, `UPDATE `+lg.own("ledger")+` SET `+lg.layout.Dialect.Quote("rows")+` = 0 WHERE target = ? AND log_id = ?`, lg.key, what.LogID)
}

// lockRewound keeps all lanes from writing until the transaction ends. It fails if one has gone on.
func (d Deleter) lockRewound(ctx context.Context, tx Tx, what sinks.Deletion) error {
	lg, err := d.sink.store.ledgerOf(ctx, tx, what.LogID)
	if err != nil {
		return err
	}
	for _, b := range what.Batches {
		lg.id.Lane = b.Lane
		switch row, err := lg.readLane(ctx, tx, locked); {
		case errors.Is(err, errNoRow):
		case err != nil:
			return err
		case row.firstMissing() > b.From:
			return errors.New("another command has resumed the sink or undone its rewind")
		}
	}
	return lg.retainTables(ctx, tx, what.Tables)
}

// inTransaction rolls back unless op commits.
func (d Deleter) inTransaction(ctx context.Context, what sinks.Deletion, op func(context.Context, Tx, []selection) error) error {
	conn, err := d.sink.dial(ctx)
	if err != nil {
		return d.about(err)
	}
	defer conn.Close()
	if err := conn.Begin(ctx); err != nil {
		return d.about(err)
	}
	return d.about(conn.Step(ctx, "delete", func(ctx context.Context, tx Tx) error {
		selections, err := selectRows(ctx, d.sink.layout, tx, what)
		if err != nil {
			return err
		}
		return op(ctx, tx, selections)
	}))
}
