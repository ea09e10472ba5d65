package ledger

import (
	"context"

	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// forget deletes the batches at and after the cursor from the ledger, and returns the lane's row
// with its progress lowered to match. It fails if the database contains batches that this log
// cannot have delivered.
func (c *Claim) forget(ctx context.Context, tx sqlmodel.Querier, row laneRow) (laneRow, error) {
	if err := c.id.CheckHeld(row.firstMissing()-1, c.store.elsewhere()); err != nil {
		return row, err
	}
	next := c.id.Next.Seq
	row.next = min(row.next, next)
	row.pruned = min(row.pruned, next)
	row.applied = min(row.applied, next-1)
	return row, tx.Exec(ctx, `DELETE FROM `+c.store.own("ledger")+ofLane+` AND seq >= ?`, append(c.withLane(), int64(next))...)
}
