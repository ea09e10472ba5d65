package repair

import (
	"context"
	"fmt"
	"slices"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/ledger"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// Deleter implements [sinks.RowDeleter].
type Deleter struct {
	layout *sqlmodel.Layout
	store  ledger.Store
	dial   func(context.Context) (sqlmodel.Conn, error)
	read   func(context.Context, func(context.Context, sqlmodel.Tx) error) error
}

// NewDeleter returns the deleter of a sink. dial opens a connection for a transaction. read runs its
// argument on a connection of its own, outside a transaction.
func NewDeleter(
	l *sqlmodel.Layout,
	dial func(context.Context) (sqlmodel.Conn, error),
	read func(context.Context, func(context.Context, sqlmodel.Tx) error) error,
) Deleter {
	return Deleter{layout: l, store: ledger.NewStore(l), dial: dial, read: read}
}

// wrapError adds the table and the database to an error. It returns nil for nil.
func (d Deleter) wrapError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("table %q in %s: %w", d.layout.Target.Table, d.layout.Traits.Where, err)
}

// WrittenRows implements a part of [sinks.RowDeleter].
func (d Deleter) WrittenRows(ctx context.Context, logID string, batches []sinks.BatchRange) (int64, error) {
	var sum int64
	err := d.read(ctx, func(ctx context.Context, tx sqlmodel.Tx) error {
		lg, err := d.store.OpenLog(ctx, tx, logID)
		if err != nil {
			return err
		}
		sum, err = lg.WrittenRows(ctx, tx, batches)
		return err
	})
	if err != nil {
		return 0, d.wrapError(err)
	}
	return sum, nil
}

// CountRows implements a part of [sinks.RowDeleter].
func (d Deleter) CountRows(ctx context.Context, what sinks.Deletion) (sinks.RowCount, error) {
	var count sinks.RowCount
	err := d.read(ctx, func(ctx context.Context, tx sqlmodel.Tx) error {
		lg, err := d.store.OpenLog(ctx, tx, what.LogID)
		if err != nil {
			return err
		}
		selections, err := selectRows(ctx, d.layout, tx, what)
		if err != nil {
			return err
		}
		if count, err = describeSelections(ctx, tx, selections); err != nil {
			return err
		}
		if count.Casualties, err = casualtiesOf(ctx, d.layout, tx, selections, what); err != nil {
			return err
		}
		count.Inherited, err = lg.IsInherited(ctx, tx)
		return err
	})
	if err != nil {
		return sinks.RowCount{}, d.wrapError(err)
	}
	return count, nil
}

// CheckDelete implements a part of [sinks.RowDeleter]. It checks that the database user may delete
// from the tables. A database file has no privileges to check.
func (d Deleter) CheckDelete(ctx context.Context, what sinks.Deletion) error {
	if !d.layout.Traits.Server {
		return nil
	}
	return d.inTransaction(ctx, what, func(ctx context.Context, tx sqlmodel.Tx, selections []selection) error {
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
	return d.inTransaction(ctx, what, func(ctx context.Context, tx sqlmodel.Tx, selections []selection) error {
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
			if err := deleteChecked(ctx, d.layout, tx, &s, what); err != nil {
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
		return ledger.CommitFlushed(ctx, tx)
	})
}

// forgetRows clears the ledger's row counts when a backfill empties the table. A backfill keeps the
// ledger's entries, so a later backfill would otherwise count the deleted rows as rows of the sink.
func (d Deleter) forgetRows(ctx context.Context, tx sqlmodel.Tx, selections []selection, what sinks.Deletion) error {
	if !what.Renumbered || !slices.ContainsFunc(selections, func(s selection) bool { return s.empties != "" }) {
		return nil
	}
	lg, err := d.store.OpenLog(ctx, tx, what.LogID)
	if err != nil {
		return err
	}
	return lg.ClearWrittenRows(ctx, tx)
}

func (d Deleter) lockRewound(ctx context.Context, tx sqlmodel.Tx, what sinks.Deletion) error {
	lg, err := d.store.OpenLog(ctx, tx, what.LogID)
	if err != nil {
		return err
	}
	return lg.LockRewound(ctx, tx, what)
}

// inTransaction calls op with the selected rows, in a transaction on a new connection. The
// transaction is rolled back unless op commits it.
func (d Deleter) inTransaction(ctx context.Context, what sinks.Deletion, op func(context.Context, sqlmodel.Tx, []selection) error) error {
	conn, err := d.dial(ctx)
	if err != nil {
		return d.wrapError(err)
	}
	defer conn.Close()
	if err := conn.Begin(ctx); err != nil {
		return d.wrapError(err)
	}
	return d.wrapError(conn.Step(ctx, "delete", func(ctx context.Context, tx sqlmodel.Tx) error {
		selections, err := selectRows(ctx, d.layout, tx, what)
		if err != nil {
			return err
		}
		if server, ok := tx.(constraintSwitch); ok {
			for _, s := range selections {
				if err := server.DisableConstraints(ctx, s.stored); err != nil {
					return err
				}
			}
		}
		return op(ctx, tx, selections)
	}))
}

// constraintSwitch is a [sqlmodel.Tx] that applies the setting replica only once a table needs it.
type constraintSwitch interface {
	// DisableConstraints does that for a table that is changed without [sqlmodel.RowWriter.Prepare].
	DisableConstraints(ctx context.Context, stored *sqlmodel.Stored) error
}
