package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"forebay/sinks"
)

var _ sinks.Adoptable = ServerSink{}

// Marks implements [sinks.Adoptable].
func (s ServerSink) Marks(ctx context.Context) (marks []sinks.Mark, err error) {
	err = s.askBriefly(ctx, func(ctx context.Context, tx Tx) (err error) {
		marks, err = s.ReadMarks(ctx, tx, s.layout.Traits.Applied)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("reading the delivery progress of table %q in %s: %w", s.layout.Target.Table, s.layout.Traits.Where, err)
	}
	return marks, nil
}

// ReadMarks reads the marks of the owner's log, outside a transaction. applied stands for
// [Traits.Applied]. The error is [sinks.ErrAbsent] if the owner or the table is missing.
func (s *Sink) ReadMarks(ctx context.Context, tx Querier, applied string) ([]sinks.Mark, error) {
	owner, err := s.Owner(ctx, tx, "0")
	if err != nil {
		return nil, err
	}
	key, err := s.store.findKey(ctx, tx, &sinks.Identity{})
	if err != nil {
		return nil, err
	}
	// One statement reads both tables, because a batch may commit between two.
	read := func(positions string) ([][]string, error) {
		return tx.Query(ctx, `SELECT lane, term, next, `+applied+`, `+positions+` FROM `+s.store.own("lanes")+
			` WHERE target = ? AND log_id = ? ORDER BY lane`, key, owner.LogID)
	}
	from := ` FROM ` + s.store.own("positions") +
		` p WHERE p.target = forebay_lanes.target AND p.log_id = forebay_lanes.log_id AND p.lane = forebay_lanes.lane`
	rows, err := read(`coalesce((SELECT p.next` + from + `), 0), (SELECT p.positions` + from + `)`)
	if unread := err; unread != nil && !transient(ctx, unread) {
		if rows, err = read(`0, ''`); err == nil && !NoTable.Is(unread) {
			s.layout.Logger.Warn("failed to read the stored positions from forebay_positions", "table", s.layout.Target.Table, "reason", unread)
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

// Fence stores a term in the lane's row, and returns the lane's mark. See [sinks.Adoptable].
func (s *Sink) Fence(ctx context.Context, id sinks.Identity) (sinks.Mark, error) {
	if s.ledger != nil {
		return sinks.Mark{}, errors.New("cannot fence a sink that is open")
	}
	id.Claimed = true // a fence never claims
	c := s.newClaim(id)
	defer func() { _ = s.Close() }() // it cannot fail
	var marks []sinks.Mark
	n, err := s.startClaim(ctx, func(n *session) error {
		if err := c.prepare(ctx, n.conn); err != nil {
			return err
		}
		if err := n.conn.Begin(ctx); err != nil {
			return err
		}
		return n.conn.Step(ctx, "fence", func(ctx context.Context, tx Tx) (err error) {
			if err = c.fence(ctx, tx); err == nil {
				marks, err = s.ReadMarks(ctx, tx, s.layout.Traits.Applied)
			}
			return err
		})
	})
	if err == nil {
		s.release(n)
		if i := slices.IndexFunc(marks, func(m sinks.Mark) bool { return m.Lane == id.Lane }); i >= 0 {
			return marks[i], nil
		}
		err = errors.New("the lane's row in forebay_lanes was deleted concurrently")
	}
	return sinks.Mark{}, fmt.Errorf("fencing lane %d in %s, table %q: %w", id.Lane, s.layout.Traits.Where, s.layout.Target.Table, s.layout.Explain(err))
}

// fence runs the transaction that raises the lane's term and leaves its mark alone.
func (c *claim) fence(ctx context.Context, tx Tx) error {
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
	case row.term > c.id.Term:
		err = fenced(row.term, c.id.Term)
	default:
		row.term = c.id.Term
		err = c.writeLane(ctx, tx, row)
	}
	if err != nil {
		return err
	}
	return commitFlushed(ctx, tx)
}

// CheckTerm returns sinks.ErrFenced if a higher term holds the lane of the open sink. It leaves
// other faults to the next delivery.
func (s *Sink) CheckTerm(ctx context.Context, tx Querier) error {
	if _, err := s.ledger.checkLane(ctx, tx, s.known(), unlocked); errors.Is(err, sinks.ErrFenced) {
		return err
	}
	return nil
}
