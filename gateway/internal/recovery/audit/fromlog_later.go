package audit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/record"
	"forebay/internal/selection"
	"forebay/sinks"
)

// replicationWait is how long this node's log gets to receive a batch that a leader has delivered.
const replicationWait = 2 * time.Second

// readLater reads the log again, from the cursor at the start of the audit to the newest batch.
func (s *logSource) readLater(ctx context.Context, each func(given) error) error {
	views, err := s.currentViews(ctx)
	if err != nil {
		return err
	}
	for _, v := range views {
		if err := s.readLaterOf(ctx, v, each); err != nil {
			return fmt.Errorf("reading the batches that were cut during the audit: %w", err)
		}
	}
	return nil
}

// currentViews returns states that have every batch which the destination has.
func (s *logSource) currentViews(ctx context.Context) ([]*waltool.View, error) {
	views, err := waltool.OpenViews(s.audit.File.Node.DataDir)
	if err != nil || !s.audit.File.SeveralNodes() {
		return views, err
	}
	var marks []sinks.Mark
	if s.built.Ownership.Adoptable != nil {
		marks, _ = s.built.Ownership.Adoptable.Marks(ctx) // without them, the whole wait has to do
	}
	behind := func(views []*waltool.View) bool {
		return slices.ContainsFunc(marks, func(m sinks.Mark) bool { return int(m.Lane) < len(views) && m.Next > views[m.Lane].LastSeq()+1 })
	}
	views, err = s.audit.watch(ctx, views, replicationWait, func(views []*waltool.View) bool { return len(marks) > 0 && !behind(views) })
	if err == nil && behind(views) {
		err = errors.New("the destination contains batches that are not in this node's log yet: run the audit on a node that has caught up")
	}
	return views, err
}

func (s *logSource) readLaterOf(ctx context.Context, v *waltool.View, each func(given) error) error {
	lane := v.Form.Lane
	first := s.undelivered[lane]
	if v.FirstSeq() > max(first, s.audit.views[lane].FirstSeq()) {
		return fmt.Errorf("%w (see wal.retention)", record.ErrReleased)
	}
	rules, err := s.rulesIn(v)
	if err != nil {
		return err
	}
	reader := v.NewBatchReader()
	defer reader.Close()
	for seq := v.After(max(first, 1) - 1); seq <= v.LastSeq(); seq = v.After(seq) {
		s.audit.Progress("reading newer batches for sink %s: lane %d, batch %d of %d", s.Sink, lane, seq, v.LastSeq())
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
