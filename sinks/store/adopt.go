package store

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"forebay/sinks"
)

// Marks implements [sinks.Adoptable]. A batch with a manifest counts as held. Only Fence finds out
// whether the store has lost one of its uploads.
func (s *Sink) Marks(ctx context.Context) ([]sinks.Mark, error) {
	got, v, err := s.findOwner(ctx)
	if err != nil {
		return nil, asAbsent(err)
	}
	var marks []sinks.Mark
	for _, lane := range slices.Sorted(maps.Keys(v.lanes)) {
		m, err := s.visitor(sinks.Identity{Gateway: got.Gateway, LogID: got.LogID, Lane: lane}).peek(ctx)
		if err != nil {
			return nil, fmt.Errorf("reading lane %d of %s: %w", lane, s.cfg.Destination, err)
		}
		if m.Term > 0 || m.Next > 0 {
			marks = append(marks, m)
		}
	}
	return marks, nil
}

// Fence implements [sinks.Adoptable].
func (s *Sink) Fence(ctx context.Context, id sinks.Identity) (m sinks.Mark, err error) {
	id.Claimed = true
	lane := s.visitor(id)
	if err = lane.shutOut(ctx); err == nil {
		m, err = lane.peek(ctx)
	}
	if err != nil {
		return m, fmt.Errorf("fencing lane %d of %s: %w", id.Lane, s.cfg.Destination, err)
	}
	return m, nil
}

// visitor returns another sink on the store, which is never opened.
func (s *Sink) visitor(id sinks.Identity) *Sink {
	lane := New(s.cfg)
	lane.reset(id)
	return lane
}

// shutOut fences the lane, and moves its cursor past the batches that can be completed. The seal
// then voids all other manifests of lower terms, even one that is still on its way.
func (s *Sink) shutOut(ctx context.Context) error {
	if err := s.claim(ctx); err != nil {
		return err
	}
	v, err := s.fence(ctx)
	if err != nil {
		return err
	}
	next, err := s.completeAll(ctx, v, v.first(), v.newest()+1)
	if err != nil {
		return err
	}
	if err := s.moveCursor(ctx, v, next, ""); err != nil {
		return err
	}
	if err := s.put(ctx, s.entryAt(sealKind, next, s.id.Term)); err != nil {
		return err
	}
	_, err = s.completeAll(ctx, v, next, v.newest()+1) // removes the files of void manifests
	return err
}

// peek reads the lane's mark. A leader that still delivers may delete what was just listed.
func (s *Sink) peek(ctx context.Context) (sinks.Mark, error) {
	for range maxLooks {
		v, err := s.look(ctx)
		if err != nil {
			return sinks.Mark{}, err
		}
		if m, err := s.markOf(ctx, v); !errors.Is(err, ErrNotFound) {
			return m, err
		}
	}
	return sinks.Mark{}, errChanging
}

func (s *Sink) markOf(ctx context.Context, v *view) (mark sinks.Mark, err error) {
	mark = sinks.Mark{Lane: s.id.Lane, Term: v.term, Next: v.cursor}
	unbroken := v.cursor
	for _, seq := range slices.Sorted(maps.Keys(v.manifests)) {
		if seq < v.cursor {
			continue
		}
		m := manifest{seq: seq}
		if err := s.read(ctx, s.manifestName(seq, v.manifests[seq]), &m); err != nil {
			return mark, err
		}
		if m.follows(unbroken) {
			unbroken = seq + 1
		} else {
			m.Positions = "" // no positions describe batches with a hole
		}
		if !v.voids(&m) {
			mark.Next, mark.Positions = seq+1, m.Positions
		}
	}
	if mark.Next == v.cursor {
		mark.Positions, err = s.positionsAtCursor(ctx, v)
	}
	return mark, err
}

// voids tells whether an adoption has sealed the lane against a manifest at or above the cursor.
func (v *view) voids(m *manifest) bool { return m.Term < v.highest(sealKind) }

// first returns the cursor. If that has expired, it returns the oldest batch with a manifest.
func (v *view) first() uint64 {
	if v.cursor > 0 || len(v.manifests) == 0 {
		return v.cursor
	}
	return slices.Min(slices.Collect(maps.Keys(v.manifests)))
}
