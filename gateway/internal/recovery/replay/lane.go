package replay

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/delivery/logpoint"
	"forebay/gateway/internal/delivery/sinkbuild"
	"forebay/gateway/internal/recovery/waltool"
	"forebay/internal/base/hint"
	"forebay/internal/base/retry"
	"forebay/internal/record"
	"forebay/internal/record/provenance"
	"forebay/sinks"
)

// nodeName stands for the node in every run, so a replay can go on from another node's copy.
const nodeName = "replay"

// lane delivers one lane's span to one sink value.
type lane struct {
	source
	job    *job
	sink   *sinkbuild.Sink
	reader *waltool.BatchReader

	isOpen bool
	// next is the cursor that the sink knows. The destination must have all batches below held.
	next, held uint64
	// settled is the last batch whose write may have begun.
	settled uint64
}

func (l *lane) id(seq uint64) record.BatchID { return record.BatchID{Lane: l.span.Lane, Seq: seq} }

func (l *lane) identity() sinks.Identity {
	return sinks.Identity{
		Gateway: l.view.Form.Gateway, LogID: l.job.id.logID, Sink: l.job.Sink, Node: nodeName, Lane: l.span.Lane, Term: l.job.id.term,
	}
}

// opening is the identity for an opening at the lane's cursor.
func (l *lane) opening() sinks.Identity {
	id := l.identity()
	id.Next = l.id(l.next)
	id.Newest = l.id(l.view.LastSeq())
	id.Held = l.held
	return id
}

func (l *lane) open(ctx context.Context, claimed bool) error {
	id := l.opening()
	id.Claimed = claimed
	err := l.sink.Open(ctx, id)
	if l.isOpen = err == nil; !l.isOpen {
		_ = l.sink.Close() // the error of Open says more
	}
	return err
}

func (l *lane) close() error {
	l.reader.Close()
	if !l.isOpen {
		return nil
	}
	return l.sink.Close()
}

// begin opens the sink at the span's start, or where an earlier run has stopped.
func (l *lane) begin(ctx context.Context) error {
	l.next = l.span.first
	l.held = 0
	if l.job.id.continued {
		mark, err := destinations.ReadMark(ctx, l.sink, l.opening())
		if err != nil {
			return l.job.target.explain(err)
		}
		if err := l.continueAt(mark); err != nil {
			return err
		}
	}
	if err := l.open(ctx, false); err != nil {
		return l.job.target.explain(err)
	}
	return l.job.target.explain(l.passDelivered(ctx))
}

// continueAt sets the cursor for a destination of an earlier run. It fails if the log has since
// released batches that the destination lacks.
func (l *lane) continueAt(mark destinations.Mark) error {
	l.next = mark.Cursor
	if !l.span.moved {
		return nil
	}
	switch {
	case mark.Next >= l.span.first:
		l.held = l.span.first
	case mark.Next > 0:
		since, _ := l.view.Reach()
		return l.overtaken(&logpoint.ReleasedError{
			Wanted: "batch " + record.ShortBatch(l.id(mark.Next)), Oldest: l.id(l.span.first), Since: time.UnixMilli(since),
		})
	case l.span.released != nil: // no run has opened this lane, and its start is gone
		return l.overtaken(l.span.released)
	}
	return nil
}

func (l *lane) overtaken(err error) error {
	return sinks.Permanent(fmt.Errorf("the replay would be missing records: %w. Continue from an older copy of the data directory with --data-dir, or %s",
		err, l.job.target.elsewhere))
}

// run delivers the rest of the span. It holds one of turns during each batch.
func (l *lane) run(ctx context.Context, turns chan struct{}, began time.Time) error {
	v, j := l.view, l.job
	j.add(Counts{Found: min(v.Kept(l.next-1)-v.Kept(l.span.first-1), l.span.Batches)})
	for seq := v.After(l.next - 1); seq < l.span.end; seq = v.After(seq) {
		var got Counts
		turns <- struct{}{} // the holders end with ctx
		last := l.gatherFrom(ctx, seq)
		err := l.at(ctx, seq, func(ctx context.Context) (err error) {
			got, err = l.deliverUpTo(ctx, seq, &last)
			return err
		})
		<-turns
		if err != nil {
			return fmt.Errorf("batch %v: %w", record.ShortBatch(l.id(seq)), err)
		}
		seq, l.held = last, last+1
		if records, rate := j.add(got), j.settings().MaxRate; rate > 0 && v.After(seq) < l.span.end {
			due := began.Add(time.Duration(float64(records) / float64(rate) * float64(time.Second)))
			if err := retry.Sleep(ctx, time.Until(due)); err != nil {
				return err
			}
		}
	}
	return l.at(ctx, l.held, func(context.Context) error { return nil })
}

// at moves the sink's cursor up to seq, and calls then. After a failure it opens the sink anew.
func (l *lane) at(ctx context.Context, seq uint64, then func(context.Context) error) error {
	return l.job.retry(ctx, laterTries, func(ctx context.Context) (err error) {
		moves := seq > l.next
		l.next = max(l.next, seq)
		if !l.isOpen {
			err = l.open(ctx, l.held > 0)
		} else if moves {
			err = l.sink.Delivery.Advanced(ctx, l.id(seq), l.id(seq))
		}
		if err == nil {
			err = then(ctx)
		}
		if err != nil && l.isOpen {
			l.isOpen = false
			_ = l.sink.Close() // err says more
		}
		return l.job.target.explain(err)
	})
}

// deliver makes one attempt at consecutive batches, under the number of the last.
func (l *lane) deliver(ctx context.Context, first, last uint64) (Counts, error) {
	info, _ := l.view.Batch(last)
	a := &attempt{lane: l, first: first, batch: info.ID, listed: map[record.RecordID]bool{}, got: Counts{Found: last - first + 1}}
	for seq := first; seq <= last && l.job.refusals != nil; seq++ {
		listed, err := l.job.refusals.of(l.id(seq))
		if err != nil {
			return a.got, sinks.Permanent(err)
		}
		maps.Copy(a.listed, listed)
	}
	if l.delivered != nil {
		ctx = provenance.WithLetters(ctx, &l.delivered.isLetter)
	}
	err := l.sink.Deliver(ctx, record.Batch{
		ID: info.ID, Gateway: l.view.Form.Gateway, LogID: l.job.id.logID, Term: l.job.id.term, CutAt: info.CutAt, Read: a.read,
		Blocks: l.job.refusals == nil, Slot: func() record.Slot { return a.slot },
	}, a.settle)
	if a.failure != nil {
		return a.got, sinks.Permanent(a.failure)
	}
	return a.got, err
}

// attempt is one call of Deliver. It serves the sink's reads and its settle.
type attempt struct {
	*lane
	// The attempt has the batches from first up to batch.
	first uint64
	batch record.BatchID
	// listed are the batch's records that the file of refusals had before the attempt.
	listed map[record.RecordID]bool
	got    Counts
	slot   record.Slot // of the record that the sink is given
	// failure is an error that is not the sink's, and that another attempt would meet again.
	failure error
}

func (a *attempt) read(ctx context.Context, fn func(*record.Record) error) error {
	// A destination without an owner gets everything again, perhaps through a corrected mapping.
	leavesOut := len(a.listed) > 0 && a.job.target.claimant != nil
	got := Counts{Written: a.batch.Seq - a.first + 1}
	var ofSink error
	each := func(r *record.Record) error {
		a.slot.Index++
		if leavesOut && a.listed[record.IDOf(r)] {
			return nil
		}
		var isOmitted bool
		if isOmitted, ofSink = a.isOmitted(ctx, r); isOmitted || ofSink != nil {
			return ofSink
		}
		got.Records, got.Bytes = got.Records+1, got.Bytes+r.Size()
		ofSink = fn(r)
		return ofSink
	}
	var err error
	for seq := a.first; seq <= a.batch.Seq && err == nil; seq++ {
		info, _ := a.view.Batch(seq)
		a.slot = record.Slot{Seq: seq, CutAt: info.CutAt, Index: -1}
		err = a.records(ctx, a.reader, seq, each)
	}
	switch logFailed := ofSink == nil && ctx.Err() == nil; {
	case err == nil:
		a.got = got
	case logFailed && errors.Is(err, record.ErrReleased):
		a.failure = a.overtaken(err)
	case logFailed:
		a.failure = hint.Reword(err, hint.WithLane(err.Error(), a.batch.Lane))
	}
	return err
}

func (a *attempt) settle(ctx context.Context, refused []record.Refusal) error {
	if len(refused) > 0 && a.job.refusals == nil {
		r := refused[0]
		a.failure = fmt.Errorf("the sink refused %d records, starting with %s/%d offset %d: %s. The replay stopped at this batch. "+
			"To continue, correct the mapping or add --refused FILE", len(refused), r.Topic, r.Partition, r.Offset, r.Reason)
		return a.failure
	}
	a.settled = a.batch.Seq
	reasons := map[record.RecordID]string{}
	for _, r := range refused {
		if !a.listed[r.RecordID] {
			reasons[r.RecordID] = r.Reason
		}
	}
	if len(reasons) == 0 {
		return nil
	}
	// The timeout must not cut the list short, because a failed append ends the run.
	for seq := a.first; seq <= a.batch.Seq && a.failure == nil; seq++ {
		a.failure = a.job.refusals.add(a.id(seq), reasons, func(fn func(*record.Record) error) error {
			return a.records(context.WithoutCancel(ctx), a.reader, seq, fn)
		})
	}
	return a.failure
}
