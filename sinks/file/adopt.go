package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"forebay/sinks"
)

var _ sinks.Adoptable = (*Sink)(nil)

// Marks implements [sinks.Adoptable]. A split batch whose publication is unfinished counts as
// delivered.
func (s *Sink) Marks(ctx context.Context) ([]sinks.Mark, error) {
	visitor, err := s.visit(ctx, sinks.Identity{})
	if err != nil {
		return nil, err
	}
	hasLockFile, err := visitor.dir.lanes(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing %s: %w", s.cfg.Dir, err)
	}
	var marks []sinks.Mark
	for _, lane := range slices.Sorted(maps.Keys(hasLockFile)) {
		reader := s.detached(sinks.Identity{Lane: lane})
		reader.dir.nested = visitor.dir.nested
		m, err := reader.peek(ctx, hasLockFile[lane])
		if err = errors.Join(err, reader.closeLane()); err != nil {
			return nil, fmt.Errorf("reading lane %d of %s: %w", lane, s.cfg.Dir, err)
		}
		marks = append(marks, m)
	}
	return marks, nil
}

// Fence implements [sinks.Adoptable].
func (s *Sink) Fence(ctx context.Context, id sinks.Identity) (sinks.Mark, error) {
	visitor, err := s.visit(ctx, id)
	if err != nil {
		return sinks.Mark{}, err
	}
	if err := errors.Join(visitor.shutOut(ctx), visitor.closeLane()); err != nil {
		return sinks.Mark{}, fmt.Errorf("fencing lane %d of %s: %w", id.Lane, s.cfg.Dir, explain(err))
	}
	return visitor.laneMark(id.Term), nil
}

// visit returns a detached sink that has read the directory's owner and layout.
func (s *Sink) visit(ctx context.Context, id sinks.Identity) (visitor *Sink, err error) {
	visitor = s.detached(id)
	if visitor.identity, err = visitor.owner().load(ctx); errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w: %w", sinks.ErrAbsent, err)
	}
	return visitor, err
}

// shutOut fences the lane, and makes its set of batches final and durable.
func (s *Sink) shutOut(ctx context.Context) error {
	want := s.owner().wanted()
	if err := s.owner().compare(&s.identity, &want); err != nil {
		return fmt.Errorf("%s: %w", s.cfg.Dir, err)
	}
	if _, err := s.takeLane(ctx); err != nil {
		return err
	}
	if err := s.finishAttempts(ctx); err != nil {
		return err
	}
	return s.dir.sync(ctx, s.cfg.Dir) // the old leader may have died right after its rename
}

// peek reads the lane's mark without changing anything. It reads the positions last, because a
// leader that is still delivering writes them first.
func (s *Sink) peek(ctx context.Context, hasLock bool) (sinks.Mark, error) {
	var term uint64
	if hasLock {
		if err := s.openLockFile(ctx); err != nil {
			return sinks.Mark{}, err
		}
		lane := s.lane
		err := s.dir.stubborn.Do(ctx, func() (err error) {
			term, err = heldTerm(lane)
			return err
		})
		if err == nil {
			err = s.readMark(ctx)
		}
		if err != nil {
			return sinks.Mark{}, err
		}
	}
	if _, err := s.readCursors(ctx); err != nil {
		return sinks.Mark{}, err
	}
	if err := s.scan(ctx, func(string) {}); err != nil {
		return sinks.Mark{}, err
	}
	list, _, err := s.splits().readList(ctx)
	if list != nil {
		s.published[list.Seq] = struct{}{}
	}
	if err == nil && hasLock {
		err = s.readPositions(ctx)
	}
	return s.laneMark(term), err
}

// laneMark describes the state that was read for the lane. It omits the positions if a batch is
// missing from the sequence, because no positions describe such a directory.
func (s *Sink) laneMark(term uint64) sinks.Mark {
	m := sinks.Mark{Lane: s.id.Lane, Term: term, Next: s.aboveHeld()}
	if from := s.firstMissing(s.firstUnmarked(), m.Next); from == m.Next || s.slots.jump(from, m.Next) {
		_, m.Positions = s.slots.find(m.Next)
	}
	return m
}
