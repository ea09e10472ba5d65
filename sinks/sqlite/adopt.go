package sqlite

import (
	"context"
	"fmt"

	"forebay/sinks"
	"forebay/sinks/sqlsink"
)

var _ sinks.Adoptable = (*Sink)(nil)

// Marks implements [sinks.Adoptable].
func (s *Sink) Marks(ctx context.Context) ([]sinks.Mark, error) {
	var marks []sinks.Mark
	err := s.readOnly(ctx, func(ses *session) (err error) {
		marks, err = s.shared.ReadMarks(uncancelled(), ses, newestApplied)
		if sqlsink.NoTable.Is(err) { // version 0.2 has no column "had"
			marks, err = s.shared.ReadMarks(uncancelled(), ses, newestInLedger)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("reading the delivery progress of table %q in %s: %w", s.cfg.Table, s.cfg.Path, explain(err))
	}
	return marks, nil
}

// Fence implements [sinks.Adoptable].
func (s *Sink) Fence(ctx context.Context, id sinks.Identity) (sinks.Mark, error) {
	if !s.open {
		s.id, s.broken = id, true
		s.id.Claimed = true // so a missing file is not made
	}
	return s.shared.Fence(ctx, id)
}
