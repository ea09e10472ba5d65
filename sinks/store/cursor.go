package store

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"forebay/internal/record"
	"forebay/sinks"
	"forebay/sinks/format"
)

const (
	// undoTimeout bounds the cleanup after a failed attempt.
	undoTimeout = 2 * time.Second
	// sweepEvery is the number of batches after which a sweep runs without a known reason. It
	// finds the uploads that a deposed leader began after our Open.
	sweepEvery = 1000
)

// Advanced moves the cursor, and deletes the sink's own objects below it.
func (s *Sink) Advanced(ctx context.Context, next, _ record.BatchID) error {
	if !s.open {
		return sinks.ErrNotOpen
	}
	if next.Lane != s.id.Lane {
		return fmt.Errorf("cursor %v was passed to the sink of lane %d", record.ShortBatch(next), s.id.Lane)
	}
	leaveToReview := func(p *progress) { p.idle.told = max(p.idle.told, next.Seq) }
	switch at := s.progress(); {
	case next.Seq <= at.cursor:
		return nil
	case at.offered < at.cursor && next.Seq <= at.idle.next: // only empty batches
		s.update(leaveToReview)
		return nil
	}
	v, err := s.verify(ctx, 0)
	if err != nil {
		err = s.errMoving(next.Seq, err)
	} else {
		err = s.advance(ctx, v, next.Seq)
	}
	if err != nil {
		s.update(leaveToReview)
	}
	return err
}

func (s *Sink) errMoving(next uint64, err error) error {
	return fmt.Errorf("advancing the cursor in %s to %v: %w", s.cfg.Destination, record.ShortBatch(s.batchID(next)), err)
}

// advance makes the batches below next whole, and moves the cursor there.
func (s *Sink) advance(ctx context.Context, v *view, next uint64) error {
	at, positions := s.progress(), ""
	_, err := s.completeAll(ctx, v, v.firstUnsure(&at, next), next)
	switch {
	case err != nil:
	case next == at.idle.next:
		positions = at.idle.positions
	case next < at.idle.next:
		positions, err = s.positionsBelow(ctx, v, next)
	}
	if err == nil {
		err = s.moveCursor(ctx, v, next, positions)
	}
	if err != nil {
		return s.errMoving(next, err)
	}
	if s.takeLitter(next) || next/sweepEvery > at.cursor/sweepEvery {
		s.sweep(ctx, next, false)
	}
	return nil
}

// moveCursor puts a cursor, with the given positions or else those of the batch before it. Then it
// deletes the entries of the view that are no longer needed.
func (s *Sink) moveCursor(ctx context.Context, v *view, next uint64, positions string) (err error) {
	if v.cursor < next {
		if positions == "" {
			if positions, err = s.positionsAfter(ctx, v, next-1); err != nil {
				return err
			}
		}
		if err := s.putStanding(ctx, s.cursorEntry(next), positions); err != nil {
			return err
		}
		s.update((*progress).renewed)
	}
	s.update(func(p *progress) { p.movedTo(next) })
	below := map[string]uint64{
		cursorKind: next, manifestKind: next, positionsKind: next, sealKind: next,
		termKind: s.id.Term, probeKind: s.id.Term + 1,
	}
	if err = s.remove(ctx, v, func(e entry) bool { return e.number < below[e.kind] }); err == nil {
		s.update(func(p *progress) { p.tidied = max(p.tidied, next) })
	}
	return err
}

// remove deletes some of the view's entries.
func (s *Sink) remove(ctx context.Context, v *view, outdated func(entry) bool) error {
	return each(ctx, v.entries, func(ctx context.Context, e entry) error {
		if !outdated(e) {
			return nil
		}
		if err := s.state.Delete(ctx, e.name()); err != nil {
			return fmt.Errorf("deleting %s: %w", e.name(), err)
		}
		return nil
	})
}

// abandon aborts the uploads of an attempt, even if its context has ended. It keeps the uploads
// that the winning manifest also lists. first is that manifest, or nil. A later sweep aborts any
// upload that abandon misses.
func (s *Sink) abandon(ctx context.Context, m, first *manifest) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), undoTimeout)
	defer cancel()
	err := each(ctx, m.Files, func(ctx context.Context, u Upload) error {
		if u.ID == "" { // the store may have begun it without telling us
			s.noteLitter(m.seq)
			return nil
		}
		if first != nil && slices.ContainsFunc(first.Files, func(f Upload) bool { return f.ID == u.ID }) {
			return nil
		}
		return s.store.Abort(ctx, u)
	})
	if err != nil {
		s.noteLitter(m.seq)
	}
}

func (s *Sink) noteLitter(seq uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.littered[seq] = true
}

// takeLitter tells whether a batch below next may have left uploads behind, and forgets those.
func (s *Sink) takeLitter(next uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := len(s.littered)
	maps.DeleteFunc(s.littered, func(seq uint64, _ bool) bool { return seq < next })
	return len(s.littered) < before
}

// sweep aborts the lane's uploads for batches below the cursor. Later batches may still get a
// manifest, so their uploads stay. During Open, sweep notes them for a later sweep. Errors are
// only logged, because abandoned uploads cost money but do no other harm.
func (s *Sink) sweep(ctx context.Context, cursor uint64, opening bool) {
	var stale []Upload
	var failed error
	for u, err := range s.store.Unfinished(ctx) {
		switch id, ok := format.BatchOf(u.Name); {
		case err != nil:
			failed = s.redact(err)
		case !ok || id.Lane != s.id.Lane || !strings.Contains(u.Name, s.fileTag()):
		case id.Seq < cursor:
			stale = append(stale, u)
		case opening:
			s.noteLitter(id.Seq)
		}
	}
	if failed == nil {
		failed = each(ctx, stale, func(ctx context.Context, u Upload) error {
			return s.redact(s.store.Abort(ctx, u))
		})
	}
	switch {
	case failed != nil:
		s.cfg.Logger.WarnContext(ctx, "failed to remove abandoned uploads; grant the sink permission to list and abort uploads, or configure the store to expire them",
			"lane", s.id.Lane, "error", failed)
	case len(stale) > 0:
		s.cfg.Logger.InfoContext(ctx, "removed uploads left by unfinished delivery attempts", "lane", s.id.Lane, "files", len(stale))
	}
}
