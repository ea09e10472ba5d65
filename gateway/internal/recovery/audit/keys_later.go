package audit

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/record"
	"forebay/sinks"
)

// replicationWait is how long this node's log gets to receive a batch that a leader has delivered.
const replicationWait = 2 * time.Second

// addLater follows the scan. It adds the changes of all batches that the sink may have delivered
// since the audit began.
func (k *keyCheck) addLater(ctx context.Context) error {
	views, err := k.currentViews(ctx)
	if err != nil {
		return err
	}
	for _, v := range views {
		if err := k.addLaterOf(ctx, v); err != nil {
			return fmt.Errorf("reading the batches that came during the audit: %w", err)
		}
	}
	return nil
}

// currentViews returns states that have every batch which the destination has.
func (k *keyCheck) currentViews(ctx context.Context) ([]*waltool.View, error) {
	views, err := waltool.OpenViews(k.audit.File.Node.DataDir)
	if err != nil || !k.audit.File.SeveralNodes() {
		return views, err
	}
	var marks []sinks.Mark
	if k.built.Ownership.Adoptable != nil {
		marks, _ = k.built.Ownership.Adoptable.Marks(ctx) // without them, the whole wait has to do
	}
	behind := func(views []*waltool.View) bool {
		return slices.ContainsFunc(marks, func(m sinks.Mark) bool { return int(m.Lane) < len(views) && m.Next > views[m.Lane].LastSeq()+1 })
	}
	views, err = k.audit.watch(ctx, views, replicationWait, func(views []*waltool.View) bool { return len(marks) > 0 && !behind(views) })
	if err == nil && behind(views) {
		err = errors.New("it has batches that this node's log lacks: run the audit on a node that has caught up")
	}
	return views, err
}

func (k *keyCheck) addLaterOf(ctx context.Context, v *waltool.View) error {
	lane := v.Form.Lane
	first := k.undelivered[lane]
	if v.FirstSeq() > max(first, k.audit.views[lane].FirstSeq()) {
		return fmt.Errorf("they are %w (see wal.retention)", record.ErrReleased)
	}
	reader := v.NewBatchReader()
	defer reader.Close()
	for seq := v.After(max(first, 1) - 1); seq <= v.LastSeq(); seq = v.After(seq) {
		k.audit.Progress("reading newer batches for sink %s: lane %d, batch %d of %d", k.Sink, lane, seq, v.LastSeq())
		if err := k.addLaterBatch(ctx, reader, k.newDelivery(v, record.BatchID{Lane: lane, Seq: seq})); err != nil {
			return err
		}
	}
	return nil
}

func (k *keyCheck) addLaterBatch(ctx context.Context, reader *waltool.BatchReader, d *delivery) error {
	add := func(g given) error {
		if d.refuses(g.Record) {
			return nil
		}
		if _, err := k.try(ctx, g); err != nil {
			return err
		}
		return k.addChanges(g, true)
	}
	err := reader.ReadBatch(ctx, d.batch.Seq, d.gets, func(rec *record.Record) error {
		if d.omits(rec) {
			return nil
		}
		return add(d.take(rec, false))
	})
	if err != nil {
		return err
	}
	return reader.ReadLetters(ctx, d.batch.Seq, k.Sink, func(rec *record.Record) error { return add(d.take(rec, true)) })
}
