package iceberg

import (
	"context"
	"maps"
	"slices"

	"forebay/sinks"
)

// Claim implements [sinks.Claimant].
func (s *Sink) Claim(ctx context.Context) (sinks.Claim, error) {
	v, err := s.table.loadOwned(ctx)
	if err != nil {
		return sinks.Claim{}, err
	}
	return v.owner.claim(), nil
}

// Marks implements [sinks.Adoptable].
func (s *Sink) Marks(ctx context.Context) (all []sinks.Mark, err error) {
	v, err := s.table.loadOwned(ctx)
	if err != nil {
		return nil, err
	}
	for _, lane := range slices.Sorted(maps.Keys(v.marks)) {
		all = append(all, v.marks[lane].of(lane))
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
	l := lane{id: id, uuid: v.UUID, format: marksFormat}
	err = s.table.fence(ctx, v, func(v *view) (change, error) {
		c, err := l.take(v)
		final = c.mark.of(id.Lane)
		return c, s.table.about(err)
	})
	return final, err
}
