package sqlsink

import (
	"context"
	"errors"
	"fmt"
	"time"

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
	claim := c.Run
	if probe := s.probe; probe.covers(&id) {
		claim = func(ctx context.Context, conn Conn) error { return c.Resume(ctx, conn, probe.claim) }
	}
	s.probe = nil
	n, err := s.conns.startClaim(ctx, s.ledger, func(n *session) error {
		if err := claim(ctx, n.conn); err != nil {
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
	if sinks.IsProbe(ctx) && s.layout.Traits.Server && s.layout.Pattern == nil {
		s.probe = &probedClaim{id: id, claim: c, ended: time.Now()}
	}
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

// probeValidity is how long after a probe the next opening may rely on it.
const probeValidity = 30 * time.Second

// probedClaim is the claim of a successful probe. A new leader probes each sink, and opens it again for
// the deliveries a moment later.
type probedClaim struct {
	id    sinks.Identity
	claim *ledger.Claim
	ended time.Time
}

// covers reports whether the probe has already stored the owner and the term of an opening. p may be nil.
func (p *probedClaim) covers(id *sinks.Identity) bool {
	if p == nil || time.Since(p.ended) > probeValidity {
		return false
	}
	isSameOwner := p.id.Gateway == id.Gateway && p.id.LogID == id.LogID && p.id.Sink == id.Sink && p.id.Generation == id.Generation
	return isSameOwner && p.id.Lane == id.Lane && p.id.Term == id.Term && !id.Forget && !id.Accepted
}

// beginClaim starts a claim for an identity, and makes the claim's lane the sink's ledger.
func (s *Sink) beginClaim(id sinks.Identity) *ledger.Claim {
	c := ledger.NewClaim(s.store, id, s.changer, func(tx Tx) Tx { return cachingTx{tx, &s.definitions} })
	s.ledger = c.Lane
	s.conns.forgetAbandoned()
	return c
}

// ForgetsBatches implements sinks.Forgetter.
func (*Sink) ForgetsBatches() {}
