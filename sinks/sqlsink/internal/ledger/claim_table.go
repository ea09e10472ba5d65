package ledger

import (
	"context"
	"errors"
	"fmt"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// prepareTable checks the table of a single-table sink. It creates or alters the table if the
// settings allow that.
func (c *Claim) prepareTable(ctx context.Context, tx sqlmodel.Tx, owned bool) error {
	name := c.layout.Target.Table
	if c.layout.Pattern != nil && c.layout.Traits.Server {
		return nil
	}
	if err := c.tables.CheckRewrites(ctx, tx); err != nil {
		return err
	}
	stored, gone, err := c.store.FindFixed(ctx, c.cached(tx))
	// Version 0.2 treats braces as part of the name. If a database file has a table with that
	// literal name, the sink keeps using it.
	if err != nil || (stored == nil && c.layout.Pattern != nil) {
		return err
	}
	c.fixed = name
	if gone {
		err = c.beginEmpty(ctx, tx, owned)
	} else if stored != nil {
		err = c.Notes().deleteAwaited(ctx, tx)
	}
	takesOver := stored != nil && !owned
	looksSinkCreated := takesOver && c.layout.HasFields && hasOriginColumns(stored)
	if err == nil && looksSinkCreated {
		err = c.Notes().putFound(ctx, tx, foundTable)
	}
	if err == nil && takesOver && c.layout.Target.Mode != sqlmodel.Insert {
		err = c.noteExistingRows(ctx, tx)
	}
	if err != nil {
		return err
	}
	return c.tables.ReadyTable(ctx, tx, c.Lane, stored)
}

// beginEmpty fails unless the missing table may be created. The new table will contain none of the
// batches that were applied to the old one, so beginEmpty deletes them from the ledger.
func (c *Claim) beginEmpty(ctx context.Context, tx sqlmodel.Tx, owned bool) error {
	name := c.layout.Target.Table
	switch {
	case owned && !c.id.Accepted:
		return sinks.Reopen(fmt.Errorf("%w: the table no longer exists, and the rows delivered to it are missing. Restore the table, and the sink resumes automatically; "+
			"or run `%s` to continue with an empty table; or run `forebay sinks rewind %s --to oldest` to fill a new table from the log",
			sinks.ErrAbsent, c.id.AcceptCommand(), c.id.Sink))
	case !c.layout.Target.Create && c.layout.HasFields:
		return sinks.Permanent(errors.New("the table does not exist and create = false: create the table with a column for each field that you want to store"))
	case !c.layout.Target.Create:
		return sinks.Permanent(fmt.Errorf("the table does not exist and create = false: create the table with a statement such as: %s", tx.CreateSQL(c.layout.NewTable(name))))
	}
	if err := tx.Exec(ctx, `UPDATE `+c.store.own("lanes")+` SET had = 0 WHERE target = ?`, name); err != nil {
		return err
	}
	if err := tx.Exec(ctx, `DELETE FROM `+c.store.own("ledger")+` WHERE target = ?`, name); err != nil || !c.layout.HasFields {
		return err
	}
	return c.Notes().putAwaited(ctx, tx)
}

// hasOriginColumns reports whether a table has the topic, partition and offset columns that the
// sink adds to every table that it creates.
func hasOriginColumns(stored *sqlmodel.Stored) bool {
	return sqlmodel.FindStored(stored, sinks.TopicColumn) != nil && sqlmodel.FindStored(stored, sinks.PartitionColumn) != nil && sqlmodel.FindStored(stored, sinks.OffsetColumn) != nil
}

// noteExistingRows records that a keyed table already contains rows that no batch of this log has
// written. Counting the rows of such a table later would not reveal that.
func (c *Claim) noteExistingRows(ctx context.Context, tx sqlmodel.Querier) error {
	rows, err := tx.Query(ctx, `SELECT 1 FROM `+c.layout.Dialect.Qualify(c.layout.Target.Table)+` LIMIT 1`)
	if len(rows) == 0 {
		return err
	}
	if c.layout.Target.Mode == sqlmodel.Upsert {
		return c.Notes().putFound(ctx, tx, foundUpsertedRows)
	}
	return c.Notes().putFound(ctx, tx, foundUnrestorableRows)
}
