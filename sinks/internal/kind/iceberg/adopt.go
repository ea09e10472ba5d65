package iceberg

import (
	"context"
	"maps"
	"slices"

	"forebay/sinks"
	"forebay/sinks/internal/kind/iceberg/state"
)

// Claim implements [sinks.Claimant].
func (s *Sink) Claim(ctx context.Context) (sinks.Claim, error) {
	v, err := s.table.loadOwned(ctx)
	if err != nil {
		return sinks.Claim{}, err
	}
	return v.Owner.Claim(), nil
}

// Marks implements [sinks.Adoptable].
func (s *Sink) Marks(ctx context.Context) (all []sinks.Mark, err error) {
	v, err := s.table.loadOwned(ctx)
	if err != nil {
		return nil, err
	}
	for _, lane := range slices.Sorted(maps.Keys(v.Marks)) {
		all = append(all, v.Marks[lane].ForLane(lane))
	}
	return all, nil
}

// Fence implements [sinks.Adoptable].
func (s *Sink) Fence(ctx context.Context, id sinks.Identity) (final sinks.Mark, err error) {
	v, err := s.table.loadOwned(ctx)
	if err != nil {
		return final, err
	}
	id.Claimed = true
	l := lane{id: id, uuid: v.UUID, format: state.MarksFormat}
	err = s.table.fence(ctx, v, func(v *state.View) (state.Change, error) {
		c, err := l.claim(v)
		final = c.Mark.ForLane(id.Lane)
		return c, s.table.wrap(err)
	})
	return final, err
}
