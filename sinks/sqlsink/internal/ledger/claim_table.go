package ledger

import (
	"context"
	"errors"
	"fmt"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/model"
)

// table checks the table of a sink that has only one. It makes or changes the table if the
// settings allow that.
func (c *Claim) table(ctx context.Context, tx model.Tx, owned bool) error {
	name := c.layout.Target.Table
	if c.layout.Pattern != nil && c.layout.Traits.Server {
		return nil
	}
	if err := c.tables.CheckRewrites(ctx, tx); err != nil {
		return err
	}
	stored, gone, err := c.store.FindFixed(ctx, tx)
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
	isOfFields := takesOver && c.layout.HasFields && looksMade(stored)
	if err == nil && isOfFields {
		err = c.Notes().putFound(ctx, tx, foundTable)
	}
	if err == nil && takesOver && c.layout.Target.Mode != model.Insert {
		err = c.noteFilled(ctx, tx)
	}
	if err != nil {
		return err
	}
	return c.tables.ReadyTable(ctx, tx, c.Lane, stored)
}

// beginEmpty decides whether a missing table may be made. The new table has none of the batches
// that were applied to the old one, so it forgets them.
func (c *Claim) beginEmpty(ctx context.Context, tx model.Tx, owned bool) error {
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

// looksMade tells whether a table has the columns that the sink gives to each of its own.
func looksMade(stored *model.Stored) bool {
	return model.FindStored(stored, sinks.TopicColumn) != nil && model.FindStored(stored, sinks.PartitionColumn) != nil && model.FindStored(stored, sinks.OffsetColumn) != nil
}

// noteFilled remembers that a table with a key has rows which no batch of this log explains. A count
// of its rows would not show that.
func (c *Claim) noteFilled(ctx context.Context, tx model.Querier) error {
	rows, err := tx.Query(ctx, `SELECT 1 FROM `+c.layout.Dialect.Qualify(c.layout.Target.Table)+` LIMIT 1`)
	if len(rows) == 0 {
		return err
	}
	if c.layout.Target.Mode == model.Upsert {
		return c.Notes().putFound(ctx, tx, foundUpsertedRows)
	}
	return c.Notes().putFound(ctx, tx, foundUnrestorableRows)
}
