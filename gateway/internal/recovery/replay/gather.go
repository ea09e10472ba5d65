package replay

import (
	"context"
	"errors"
	"strings"

	"forebay/internal/record"
	"forebay/sinks"
)

// adoptable returns the sink if it can tell exactly which batches it has.
func (l *lane) adoptable() (sinks.Adoptable, bool) {
	sink := l.sink.Ownership.Adoptable
	return sink, sink != nil && l.job.settings().Delivery == sinks.ExactlyOnce.String()
}

// passDelivered moves the cursor of the open sink past all that the destination has. An earlier
// run may have delivered gathered batches beyond its cursor, with bounds that nobody has stored.
func (l *lane) passDelivered(ctx context.Context) error {
	sink, ok := l.adoptable()
	if !ok || !l.job.id.continued {
		return nil
	}
	l.isOpen = false
	if err := l.sink.Close(); err != nil {
		return err
	}
	mark, err := sink.Fence(ctx, l.identity())
	if err != nil {
		return err
	}
	if mark.Next > l.next {
		l.next, l.held = mark.Next, mark.Next
	}
	return l.open(ctx, false)
}

// gatherFrom returns the last of the batches that the sink gets together with first.
func (l *lane) gatherFrom(ctx context.Context, first uint64) uint64 {
	if l.delivered != nil {
		return l.delivered.lastOf(first)
	}
	settings := l.job.settings()
	plan := record.RunPlan{MaxBytes: int64(settings.Gathering().Bytes)}
	if _, ok := l.adoptable(); plan.MaxBytes == 0 || (!ok && settings.Delivery == sinks.ExactlyOnce.String()) {
		return first
	}
	for seq := first; seq < l.span.end && !plan.Full; seq = l.view.After(seq) {
		info, _ := l.view.Batch(seq)
		ranges, err := l.rangesOf(ctx, &info)
		if err != nil {
			break // its own delivery reports that
		}
		plan.Add(record.RunPart{Seq: seq, Bytes: info.Bytes, Ranges: ranges, Want: l.job.want})
	}
	return max(first, plan.Last)
}

// rangesOf reads a batch if the state has forgotten its offsets.
func (l *lane) rangesOf(ctx context.Context, info *record.BatchInfo) (ranges []record.Range, err error) {
	if len(info.Ranges) > 0 {
		return info.Ranges, nil
	}
	at := map[record.RecordID]int{} // by topic and partition
	err = l.reader.ReadBatch(ctx, info.ID.Seq, l.job.want, func(r *record.Record) error {
		key := record.RecordID{Topic: r.Topic, Partition: r.Partition}
		if i, seen := at[key]; seen {
			ranges[i].Last = r.Offset
			return nil
		}
		key.Topic = strings.Clone(r.Topic)
		at[key] = len(ranges)
		ranges = append(ranges, record.Range{Topic: key.Topic, Partition: r.Partition, First: r.Offset, Last: r.Offset})
		return nil
	})
	return ranges, err
}

// deliverUpTo delivers the batches from first to *last as one. It lowers *last while they have too
// many refusals. Such an attempt has found nothing under its number, and has written nothing.
func (l *lane) deliverUpTo(ctx context.Context, first uint64, last *uint64) (Counts, error) {
	for {
		got, err := l.deliver(ctx, first, *last)
		fixed := l.delivered != nil || l.settled == *last
		if *last == first || fixed || !errors.Is(err, sinks.ErrTooManyRefusals) {
			return got, err
		}
		*last = first + (*last-first)/2
	}
}
