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
	err = s.conns.askBriefly(ctx, func(ctx context.Context, tx Tx) (err error) {
		marks, err = s.ReadMarks(ctx, tx, s.layout.Traits.Applied)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("reading the delivery progress of table %q in %s: %w", s.layout.Target.Table, s.layout.Traits.Where, err)
	}
	return marks, nil
}

// ReadMarks reads the marks of the owner's log, outside a transaction. applied is used in place of
// [Traits.Applied]. The error is [sinks.ErrAbsent] if the owner or the table is missing.
func (s *Sink) ReadMarks(ctx context.Context, tx Querier, applied string) ([]sinks.Mark, error) {
	return s.store.ReadMarks(ctx, tx, applied)
}

// Fence stores a term in the lane's row, and returns the lane's mark. See [sinks.Adoptable].
func (s *Sink) Fence(ctx context.Context, id sinks.Identity) (sinks.Mark, error) {
	if s.ledger != nil {
		return sinks.Mark{}, errors.New("cannot fence a sink that is open")
	}
	id.Claimed = true // a fence never claims
	c := s.beginClaim(id)
	defer func() { _ = s.Close() }() // it cannot fail
	var marks []sinks.Mark
	n, err := s.conns.startClaim(ctx, s.ledger, func(n *session) (err error) {
		marks, err = c.Fence(ctx, n.conn)
		return err
	})
	if err == nil {
		s.conns.release(n)
		if i := slices.IndexFunc(marks, func(m sinks.Mark) bool { return m.Lane == id.Lane }); i >= 0 {
			return marks[i], nil
		}
		err = errors.New("the lane's row in forebay_lanes was deleted concurrently")
	}
	return sinks.Mark{}, fmt.Errorf("fencing lane %d in %s, table %q: %w", id.Lane, s.layout.Traits.Where, s.layout.Target.Table, s.layout.Explain(err))
}

// CheckTerm returns [sinks.ErrFenced] if a leader with a higher term has claimed the lane of the
// open sink. It ignores other errors, which the next delivery reports.
func (s *Sink) CheckTerm(ctx context.Context, tx Querier) error {
	if err := s.ledger.Check(ctx, tx, s.progress.known()); errors.Is(err, sinks.ErrFenced) {
		return err
	}
	return nil
}
