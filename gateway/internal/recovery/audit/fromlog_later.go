package audit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"forebay/internal/record"
	"forebay/internal/selection"
	"forebay/sinks"
)

// replicationWait is how long this node's log gets to receive a batch that a leader has delivered.
const replicationWait = 2 * time.Second

// clockSkew is how far the clocks of two lanes' leaders are assumed to differ at most.
const clockSkew = 5 * time.Second

// readLater reads the log again, from the cursor at the start of the audit to the newest batch.
func (s *logSource) readLater(ctx context.Context, each func(given) error) error {
	views, err := s.currentViews(ctx)
	if err != nil {
		return err
	}
	for k, v := range views {
		err := s.readOutside(ctx, v, Span{First: max(s.undelivered[k], 1), End: v.LastSeq() + 1}, each)
		if err != nil {
			return fmt.Errorf("reading the batches that were cut during the audit: %w", err)
		}
	}
	if live := s.audit.live; live != nil && live.window.LooksBack && len(views) > 1 {
		return s.readEarlier(ctx, views, each)
	}
	return nil
}

// currentViews returns states that have every batch which the destination has.
func (s *sinkCheck) currentViews(ctx context.Context) ([]*view, error) {
	views, err := s.audit.openViews()
	if err != nil || !s.audit.File.SeveralNodes() {
		return views, err
	}
	marks, _ := s.marks(ctx) // without them, the whole wait has to do
	behind := func(views []*view) bool {
		return slices.ContainsFunc(marks, func(m sinks.Mark) bool { return int(m.Lane) < len(views) && m.Next > views[m.Lane].LastSeq()+1 })
	}
	if live := s.audit.live; live != nil && len(marks) == 0 && !live.window.LooksBack {
		return views, nil // a difference is verified again before it counts
	}
	deadline := time.Now().Add(replicationWait)
	views, err = s.audit.watch(ctx, views, func(views []*view) bool { return (len(marks) > 0 && !behind(views)) || time.Now().After(deadline) })
	if err == nil && behind(views) {
		err = errors.New("the destination contains batches that are not in this node's log yet: run the audit on a node that has caught up")
	}
	return views, err
}

// marks returns none for a destination that keeps none, or has none yet.
func (s *sinkCheck) marks(ctx context.Context) ([]sinks.Mark, error) {
	if s.built.Ownership.Adoptable == nil {
		return nil, nil
	}
	marks, err := s.built.Ownership.Adoptable.Marks(ctx)
	if errors.Is(err, sinks.ErrAbsent) {
		return nil, nil
	}
	return marks, err
}

func (s *logSource) deliveredBy(_ context.Context, marks []sinks.Mark) (func(given) bool, error) {
	return func(g given) bool {
		return slices.ContainsFunc(marks, func(m sinks.Mark) bool { return m.Lane == g.batch.Lane && g.batch.Seq < m.Next })
	}, nil
}

// readEarlier passes on the records from before the range whose deliveries may have ended after
// the range's first delivery had begun.
func (s *logSource) readEarlier(ctx context.Context, views []*view, each func(given) error) error {
	began := int64(never)
	for k, v := range views {
		if b, kept := v.Batch(s.log.firsts[k]); kept && b.ID.Seq < s.undelivered[k] {
			began = min(began, b.CutAt-clockSkew.Milliseconds())
		}
	}
	for k, v := range views {
		span := Span{First: s.log.firsts[k], End: s.log.firsts[k]}
		for doneOf(v, s.Sink, span.First-1).DoneAt >= began {
			span.First--
		}
		err := s.readOutside(ctx, v, span, func(g given) error {
			g.earlier = true
			return each(g)
		})
		if err != nil {
			return fmt.Errorf("reading the batches before the range: %w", err)
		}
	}
	return nil
}

// readOutside passes on the records of batches that are not compared.
func (s *logSource) readOutside(ctx context.Context, v *view, span Span, each func(given) error) error {
	lane := v.Form.Lane
	rules, err := s.rulesIn(v)
	if err != nil {
		return err
	}
	if !span.IsEmpty() && v.FirstSeq() > max(span.First, s.epochs[lane].firstKept) {
		return fmt.Errorf("%w (see wal.retention)", record.ErrReleased)
	}
	reader := v.newReader()
	defer reader.Close()
	for seq := v.After(span.First - 1); seq < span.End; seq = v.After(seq) {
		s.audit.Progress("reading newer batches for sink %s: lane %d, batch %d of %d", s.Sink, lane, seq, span.End-1)
		d := s.newDelivery(v, rules, seq)
		err := d.selection.Read(ctx, reader, func(it selection.Item) error {
			if it.Refused {
				return nil
			}
			g := d.given(it)
			g.later = true
			return each(g)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
