package ledger

import (
	"context"
	"errors"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/sqlmodel"
)

// ReadMarks reads the mark of each lane of the owner's log. It must be called outside a
// transaction. applied is the SQL expression that selects the newest applied batch. The error is
// [sinks.ErrAbsent] if the owner or the table is missing.
func (st Store) ReadMarks(ctx context.Context, tx sqlmodel.Querier, applied string) ([]sinks.Mark, error) {
	owner, err := st.Owner(ctx, tx, "0")
	if err != nil {
		return nil, err
	}
	key, err := st.findKey(ctx, tx, &sinks.Identity{})
	if err != nil {
		return nil, err
	}
	// A single statement reads both tables, because a batch could commit between two statements.
	read := func(positions string) ([][]string, error) {
		return tx.Query(ctx, `SELECT lane, term, next, `+applied+`, `+positions+` FROM `+st.own("lanes")+
			` WHERE target = ? AND log_id = ? ORDER BY lane`, key, owner.LogID)
	}
	from := ` FROM ` + st.own("positions") +
		` p WHERE p.target = forebay_lanes.target AND p.log_id = forebay_lanes.log_id AND p.lane = forebay_lanes.lane`
	rows, err := read(`coalesce((SELECT p.next` + from + `), 0), (SELECT p.positions` + from + `)`)
	if unread := err; unread != nil && !sqlmodel.IsTransient(ctx, unread) {
		if rows, err = read(`0, ''`); err == nil && !sqlmodel.NoTable.Is(unread) {
			st.layout.Logger.Warn("failed to read the stored positions from forebay_positions", "table", st.layout.Target.Table, "reason", unread)
		}
	}
	if err != nil {
		return nil, err
	}
	marks := make([]sinks.Mark, len(rows))
	for i, texts := range rows {
		var row laneRow
		var lane, storedWith uint64
		if err := numbers(texts, &lane, &row.term, &row.next, &row.applied, &storedWith); err != nil {
			return nil, err
		}
		marks[i] = sinks.Mark{Lane: uint32(lane), Term: row.term, Next: row.firstMissing()}
		if storedWith == marks[i].Next {
			marks[i].Positions = texts[5]
		}
	}
	return marks, nil
}

// Fence stores the identity's term in the lane's row, and returns the marks of all lanes.
func (c *Claim) Fence(ctx context.Context, conn sqlmodel.Conn) ([]sinks.Mark, error) {
	if err := c.prepare(ctx, conn); err != nil {
		return nil, err
	}
	if err := conn.Begin(ctx); err != nil {
		return nil, err
	}
	var marks []sinks.Mark
	err := conn.Step(ctx, "fence", func(ctx context.Context, tx sqlmodel.Tx) (err error) {
		if err = c.fence(ctx, tx); err == nil {
			marks, err = c.store.ReadMarks(ctx, tx, c.layout.Traits.Applied)
		}
		return err
	})
	if err != nil {
		return nil, err // the step may still be running, so marks must not be read
	}
	return marks, nil
}

// fence runs the transaction that raises the lane's term without changing its mark.
func (c *Claim) fence(ctx context.Context, tx sqlmodel.Tx) error {
	if err := c.lock(ctx, tx); err != nil {
		return err
	}
	if _, _, err := c.checkOwner(ctx, tx); err != nil {
		return err
	}
	row, err := c.readLane(ctx, tx, locked)
	switch {
	case errors.Is(err, errNoRow):
		err = c.addLane(ctx, tx)
	case err != nil:
		return err
	case row.term > c.id.Term:
		err = fenced(row.term, c.id.Term)
	default:
		row.term = c.id.Term
		err = c.writeLane(ctx, tx, row)
	}
	if err != nil {
		return err
	}
	return CommitFlushed(ctx, tx)
}
