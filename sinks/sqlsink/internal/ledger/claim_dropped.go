package ledger

import (
	"context"
	"errors"

	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// clearDropped lets a new sink reuse the name of a dropped table. It commits in a separate
// transaction, so that an operator can afterwards create the table by hand.
func (c *Claim) clearDropped(ctx context.Context, conn sqlmodel.Conn) error {
	if !c.id.New || c.layout.Pattern != nil {
		return nil
	}
	if err := conn.Step(ctx, "", c.lookForTable); err != nil || c.isTablePresent {
		return err
	}
	if err := conn.Begin(ctx); err != nil {
		return err
	}
	return conn.Step(ctx, "clear", func(ctx context.Context, tx sqlmodel.Tx) error {
		switch err := c.deleteMarksOfDropped(ctx, tx); {
		case sqlmodel.NoTable.Is(err): // no sink has used the database yet
			return tx.Exec(ctx, `ROLLBACK`)
		case err != nil:
			return err
		}
		return tx.Commit(ctx)
	})
}

// lookForTable sets isTablePresent, if the dialect can do so without reading the table's definition.
func (c *Claim) lookForTable(ctx context.Context, tx sqlmodel.Tx) (err error) {
	if checker, ok := tx.(sqlmodel.DurabilityChecker); ok {
		c.isTablePresent, err = checker.AreDurable(ctx, []string{c.layout.Target.Table})
	}
	return err
}

// deleteMarksOfDropped deletes the owner and the rows of all lanes if the table no longer exists.
// Only the first lane to open finds such rows, because a lane stores its row only after the new
// table exists or is awaited.
func (c *Claim) deleteMarksOfDropped(ctx context.Context, tx sqlmodel.Tx) error {
	name := c.layout.Target.Table
	if lanes, err := tx.Query(ctx, `SELECT 1 FROM `+c.store.own("lanes")+` WHERE target = ?`, name); len(lanes) == 0 {
		return err
	}
	if err := c.lock(ctx, tx); err != nil {
		return err
	}
	is, err := c.store.readOwner(ctx, tx, "generation")
	isOurs := err == nil && is.format == format && is.Gateway == c.id.Gateway
	if !isOurs && !errors.Is(err, errNoRow) {
		return err // err is nil for a foreign owner, which checkOwner rejects later
	}
	switch stored, gone, err := c.store.FindFixed(ctx, tx); {
	case err != nil || stored != nil:
		return err
	case !gone && is.Sink == c.id.Sink:
		return c.deleteOwnMarks(ctx, tx)
	case !gone && is.Sink != "":
		return nil // another sink awaits the table
	}
	for _, table := range []string{"sinks", "lanes", "ledger"} {
		if err := tx.Exec(ctx, `DELETE FROM `+c.store.own(table)+` WHERE target = ?`, name); err != nil {
			return err
		}
	}
	c.layout.Logger.Info("the table of an earlier sink was dropped; this sink is starting a new table", "table", name)
	return nil
}

// deleteOwnMarks deletes this lane's rows that remain from an earlier sink of the same name, which
// never created the table. It leaves the rows of other lanes alone, because they may already belong
// to the new sink.
func (c *Claim) deleteOwnMarks(ctx context.Context, tx sqlmodel.Querier) error {
	for _, table := range []string{"lanes", "ledger"} {
		if err := tx.Exec(ctx, `DELETE FROM `+c.store.own(table)+ofLane+` AND term <= ?`, append(c.withLane(), int64(c.id.Term))...); err != nil {
			return err
		}
	}
	return nil
}
