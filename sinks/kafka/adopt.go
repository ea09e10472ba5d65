package kafka

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"forebay/sinks"
)

// maxLanes is the most lanes that a gateway can have.
const maxLanes = 64

func (m *mark) ofLane(lane uint32) sinks.Mark {
	return sinks.Mark{Lane: lane, Term: m.Term, Next: m.seq + 1, Positions: m.Positions}
}

// probeLane reads the mark of a lane that may not exist. Lane 0 must have one. ACLs may name only
// the groups of the gateway's lanes, so a forbidden group counts as one without a mark.
func (s *Sink) probeLane(ctx context.Context, c *client, lane uint32) (*mark, error) {
	var found *mark
	err := c.diagnosed(ctx, s.cfg.groupOf(lane), func(ctx context.Context) (err error) {
		found, err = c.readMark(ctx, s.cfg.groupOf(lane), s.cfg.Topic, false)
		return err
	})
	switch {
	case lane > 0 && errors.Is(err, kerr.GroupAuthorizationFailed):
	case err != nil:
		return nil, fmt.Errorf("querying %s: %w", s.brokers(), c.explain(err))
	case found == nil && lane == 0:
		return nil, fmt.Errorf("%w: consumer group %q has no committed offset", sinks.ErrAbsent, s.cfg.groupOf(0))
	}
	return found, nil
}

// Marks implements [sinks.Adoptable]. It asks for every possible lane, because a mark between two
// others may have expired. It does not wait for the transaction of a dead gateway.
func (s *Sink) Marks(ctx context.Context) ([]sinks.Mark, error) {
	c, err := s.newClient()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	var marks []sinks.Mark
	var logID string
	for lane := range uint32(maxLanes) {
		found, err := s.probeLane(ctx, c, lane)
		switch {
		case err != nil:
			return nil, err
		case lane == 0:
			logID = found.LogID
		case found == nil || found.LogID != logID:
			continue
		}
		if err := c.joinParts(ctx, s.cfg.groupOf(lane), s.cfg.Topic, found, false); err != nil {
			return nil, fmt.Errorf("querying %s: %w", s.brokers(), c.explain(err))
		}
		marks = append(marks, found.ofLane(lane))
	}
	return marks, nil
}

// Fence implements [sinks.Adoptable].
func (s *Sink) Fence(ctx context.Context, id sinks.Identity) (sinks.Mark, error) {
	if s.open {
		return sinks.Mark{}, errors.New("cannot fence a sink that is open")
	}
	s.id = id
	defer s.disconnect()
	if err := s.raiseTerm(ctx); err != nil {
		return sinks.Mark{}, fmt.Errorf("fencing lane %d of topic %q at %s: %w", id.Lane, s.cfg.Topic, s.brokers(), s.giveUp(ctx, err))
	}
	return s.mark.ofLane(id.Lane), nil
}

// raiseTerm writes the lane's mark again, with our term. A lane without a mark gets one of no
// batch.
func (s *Sink) raiseTerm(ctx context.Context) error {
	found, err := s.takeOver(ctx)
	if err != nil {
		return err
	}
	if found == nil {
		first, err := s.probeLane(ctx, s.producer.client, 0)
		if err != nil {
			return err
		}
		if err := s.checkOwner(first); err != nil {
			return err
		}
		found = &mark{Format: markFormat, Gateway: first.Gateway, LogID: first.LogID, Sink: first.Sink, Generation: first.Generation}
	}
	if err := s.recallPositions(ctx, found); err != nil {
		return err
	}
	found.Term, s.cursor = s.id.Term, found.Cursor
	return s.commit(ctx, *found)
}
