package sqlsink

import (
	"context"
	"errors"
	"fmt"

	"forebay/sinks"
	"forebay/sinks/sqlsink/internal/ledger"
)

// Open claims the target for the lane and fences lower terms, in one transaction.
func (s *Sink) Open(ctx context.Context, id sinks.Identity) error {
	if s.ledger != nil {
		return errors.New("the sink is already open")
	}
	c := s.beginClaim(id)
	id = *s.ledger.Identity()
	n, err := s.conns.startClaim(ctx, s.ledger, func(n *session) error {
		if err := c.Run(ctx, n.conn); err != nil {
			return err
		}
		return n.conn.Step(ctx, "", func(ctx context.Context, tx Tx) error {
			if err := s.importNotices(ctx, tx); err != nil {
				return err
			}
			s.board.EndOutdated(max(id.Next.Seq, c.Result().FirstMissing))
			return s.refreshTables(ctx, tx, s.board.Tables())
		})
	})
	if err != nil {
		s.ledger = nil
		return fmt.Errorf("opening %s, table %q: %w", s.layout.Traits.Where, s.layout.Target.Table, s.layout.Explain(err))
	}
	s.conns.release(n)
	found := c.Result()
	s.fixed = found.Fixed
	s.owned = found.Owned
	s.changer.ForgetObstacles()
	s.hazards.EndIfInactive()
	s.progress.reset(id.Next.Seq, found.PrunedBelow)
	adopted := id.Positions != "" && !id.New && !id.Claimed // other lanes have its earlier records
	if found.IsNewLane && id.Next.Seq > 1 && !adopted {
		s.layout.Logger.Warn("sink is starting in a database that contains none of its earlier batches",
			"table", s.layout.Target.Table, "next", id.Next.String())
	}
	return nil
}

// beginClaim starts a claim for an identity, and makes the claim's lane the sink's ledger.
func (s *Sink) beginClaim(id sinks.Identity) *ledger.Claim {
	c := ledger.NewClaim(s.store, id, s.changer)
	s.ledger = c.Lane
	s.conns.forgetAbandoned()
	return c
}

// ForgetsBatches implements sinks.Forgetter.
func (*Sink) ForgetsBatches() {}
