package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"forebay/internal/record"
	"forebay/sinks"
)

const (
	// watchEvery is how often empty batches check the store. The batcher calls Watch as often.
	watchEvery = 10 * time.Second
	// reviewEvery is how often an idle sink lists its objects, and moves its cursor.
	reviewEvery = 5 * time.Minute
	// renewEvery is well below a day, the shortest age that a lifecycle rule can name.
	renewEvery = 6 * time.Hour
)

// idling is what a sink remembers while it has nothing to write.
type idling struct {
	// next is above the newest batch that got no manifest. positions are those of that batch.
	next      uint64
	positions string
	// told is the log's cursor, if Advanced has not put it.
	told uint64
	// Each of these says when a task is due.
	watchAt, reviewAt, renewAt time.Time
}

// skip delivers an empty batch without a manifest, if the log takes note of that.
func (s *Sink) skip(ctx context.Context, b *record.Batch, m *manifest) (skipped bool, err error) {
	at := s.progress()
	// After a refusal, a manifest must decide against a deposed leader's, which may hold the
	// record.
	if b.Unmarked == nil || len(m.Files) > 0 || m.LastRefusal > 0 || m.seq <= at.offered {
		return false, nil
	}
	if !time.Now().Before(at.idle.watchAt) {
		if err := s.Watch(ctx); err != nil {
			return false, err
		}
	}
	if err := b.Unmarked(ctx); err != nil {
		return false, err
	}
	s.update(func(p *progress) {
		if m.seq >= p.idle.next {
			p.idle.next, p.idle.positions = m.seq+1, m.Positions
		}
	})
	return true, nil
}

// Watch checks the store while nothing is delivered. It mostly just reads the cursor's object,
// which is cheaper than a listing. A copy that lacks a batch also lacks that object.
func (s *Sink) Watch(ctx context.Context) (err error) {
	if !s.open {
		return sinks.ErrNotOpen
	}
	at, now := s.progress(), time.Now()
	due := at.whole > at.cursor || !now.Before(at.idle.reviewAt)
	if !due {
		err = s.read(ctx, s.cursorEntry(at.cursor).name(), new(standing))
	}
	if due || errors.Is(err, ErrNotFound) || errors.Is(err, ErrNoBucket) {
		err = s.review(ctx)
	}
	if err == nil {
		s.update(func(p *progress) { p.idle.watchAt = now.Add(watchEvery) })
	}
	return err
}

// review verifies the store. It moves a cursor that lags, or else renews it.
func (s *Sink) review(ctx context.Context) error {
	v, err := s.verify(ctx, 0)
	switch at := s.progress(); {
	case err != nil:
	case at.idle.told > at.cursor:
		err = s.advance(ctx, v, at.idle.told)
	case v.cursorExpired || !time.Now().Before(at.idle.renewAt):
		err = s.renew(ctx, v)
	}
	if err == nil {
		s.update(func(p *progress) { p.idle.reviewAt = time.Now().Add(reviewEvery) })
	}
	return err
}

// renew puts a new positions object, which stands in for the cursor if a rule expires that.
func (s *Sink) renew(ctx context.Context, v *view) error {
	positions, err := s.positionsAtCursor(ctx, v)
	if err == nil {
		err = s.putStanding(ctx, s.entryAt(positionsKind, v.cursor, v.highest(positionsKind)+1), positions)
	}
	if err == nil && v.cursorExpired {
		err = s.putStanding(ctx, s.cursorEntry(v.cursor), positions)
	}
	if err == nil {
		err = s.remove(ctx, v, func(e entry) bool { return e.kind == positionsKind })
	}
	if err != nil {
		return fmt.Errorf("renewing the cursor in %s: %w", s.cfg.Destination, err)
	}
	s.update((*progress).renewed)
	return nil
}

// catchUp moves a cursor that lags, so that a clean stop leaves current positions.
func (s *Sink) catchUp() {
	if at := s.progress(); at.idle.told > at.cursor {
		ctx, cancel := context.WithTimeout(context.Background(), undoTimeout)
		defer cancel()
		_ = s.review(ctx) // the next Open moves it otherwise
	}
}
