package status

import (
	"cmp"
	"math"
	"slices"

	"forebay/batcher"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/api"
	"forebay/internal/record"
	"forebay/replicate"
)

// Batches lists batches that the log holds, newest first.
func (v *Reporter) Batches(lane uint32, before uint64, limit int) (api.BatchPage, error) {
	page := api.BatchPage{Batches: []api.Batch{}}
	local, err := v.Lanes.At(lane)
	if err != nil {
		return page, err
	}
	l, lead, err := local.Opened()
	if err != nil {
		return page, err
	}
	before = cmp.Or(before, math.MaxUint64)
	infos := l.BatchesBefore(before, limit)
	failing := failingSinks(lead)
	for _, info := range slices.Backward(infos) {
		page.Batches = append(page.Batches, completeBatch(local, batchOf(l, lead, info, failing)))
	}
	if len(infos) > 0 && infos[0].ID.Seq > l.FirstSeq() {
		page.Next = &infos[0].ID.Seq
	}
	return page, nil
}

// failingSinks returns the sinks whose last attempt failed, by name. It has only states that a
// delivery can have too, so it leaves out a paused sink. A nil lead knows of none.
func failingSinks(l *lanes.Lead) map[string]batcher.SinkStatus {
	if l == nil {
		return nil
	}
	failing := map[string]batcher.SinkStatus{}
	states := []batcher.State{batcher.StateDelivering, batcher.StateRetrying, batcher.StateBlocked, batcher.StateFailed}
	for _, s := range l.Batcher.Status() {
		if s.LastError != "" && slices.Contains(states, s.State) {
			failing[s.Name] = s
		}
	}
	return failing
}

// deliveriesOf returns this term's deliveries of a batch, by sink. A nil lead knows of none.
func deliveriesOf(lead *lanes.Lead, seq uint64) map[string]batcher.Delivery {
	deliveries := map[string]batcher.Delivery{}
	if lead != nil {
		for _, d := range lead.Batcher.Deliveries(seq) {
			deliveries[d.Sink] = d
		}
	}
	return deliveries
}

func batchOf(l *replicate.Lane, lead *lanes.Lead, info record.BatchInfo, failing map[string]batcher.SinkStatus) api.Batch {
	b := api.Batch{
		ID: info.ID.String(), Lane: info.ID.Lane, Seq: info.ID.Seq, CutAt: millis(info.CutAt),
		Records: info.Records, Bytes: info.Bytes, Ranges: append([]record.Range{}, info.Ranges...), Sinks: []api.BatchSink{},
		Letters: info.Letters,
	}
	underWay := deliveriesOf(lead, info.ID.Seq)
	done := map[string]bool{}
	for _, d := range l.Dones(info.ID.Seq) {
		started, finished := millis(d.StartedAt), millis(d.DoneAt)
		shown := api.BatchSink{Name: d.Sink, State: "done", Attempts: int(d.Attempts), StartedAt: &started, DoneAt: &finished}
		// The cursor moved before the write failed.
		if u := underWay[d.Sink]; u.State == batcher.StateLost {
			shown.State, shown.Error, shown.DoneAt = string(u.State), u.Error, nil
		}
		b.Sinks = append(b.Sinks, shown)
		done[d.Sink] = true
	}
	for _, s := range l.Sinks() {
		if done[s.Name] || s.Needs() > info.ID.Seq {
			continue
		}
		shown := api.BatchSink{Name: s.Name, State: "waiting"}
		if d, ok := underWay[s.Name]; ok {
			shown.State, shown.Attempts, shown.Error, shown.StartedAt = string(d.State), d.Attempts, d.Error, Instant(d.StartedAt)
		} else if f, ok := failing[s.Name]; ok && f.Cursor.Seq == info.ID.Seq {
			// The sink cannot open its destination, so it never gets to this batch.
			shown.State, shown.Error = string(f.State), f.LastError
		}
		b.Sinks = append(b.Sinks, shown)
	}
	slices.SortFunc(b.Sinks, func(x, y api.BatchSink) int { return cmp.Compare(x.Name, y.Name) })
	return b
}

// completeBatch completes the commands in the errors of a batch's deliveries.
func completeBatch(local *lanes.Lane, b api.Batch) api.Batch {
	for i := range b.Sinks {
		b.Sinks[i].Error = local.Complete(b.Sinks[i].Error)
	}
	return b
}
