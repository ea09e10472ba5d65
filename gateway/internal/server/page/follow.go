package page

import (
	"cmp"
	"context"
	"iter"
	"math"
	"time"

	"forebay/internal/record"
)

// readAtOnce bounds the batches that are read under one lock of the log's state.
const readAtOnce = 256

// laneProgress is how far the history has read a lane.
type laneProgress struct {
	cuts  progress
	sinks map[string]progress
}

// progress is the next batch to read, and the time of the cut or delivery before it.
type progress struct {
	next uint64
	at   int64
	// reached is the highest value that next has had. A cursor goes back when a sink gets batches
	// again, and when a copy of the log is rebuilt. Only the first case causes new deliveries.
	reached uint64
	// began is the start of the sink's oldest known delivery, or 0 if there is none.
	began int64
}

// follow adds the cuts and deliveries that the logs have gained. The first call reads all that
// they keep, so a restart loses none of it.
func (h *history) follow(ctx context.Context, at time.Time, logs []Log) {
	if h.interval == 0 { // no lane was open at the sample; only this goroutine writes the field
		return
	}
	for len(h.lanes) < len(logs) {
		h.lanes = append(h.lanes, laneProgress{})
	}
	now := at.UnixMilli()
	for k, log := range logs {
		if log == nil {
			continue
		}
		lane := &h.lanes[k]
		for b := range batchesFrom(ctx, log, lane.cuts.next) {
			h.addCut(now, b, lane.cuts)
			lane.cuts = progress{next: b.ID.Seq + 1, at: b.CutAt}
		}
		sinks := map[string]progress{}
		for _, s := range log.Sinks() {
			sinks[s.Name] = h.followSink(ctx, now, log, s, lane.sinks[s.Name])
		}
		if len(sinks) > 0 { // a copy that is being rebuilt has none for a moment
			lane.sinks = sinks
		}
	}
}

// batchesFrom yields the kept batches from a number on.
func batchesFrom(ctx context.Context, log Log, from uint64) iter.Seq[record.BatchInfo] {
	return batchesBetween(ctx, log, from, math.MaxUint64)
}

// batchesBetween yields the kept batches from a number on, up to but not including end.
func batchesBetween(ctx context.Context, log Log, from, end uint64) iter.Seq[record.BatchInfo] {
	return func(yield func(record.BatchInfo) bool) {
		for from < end && ctx.Err() == nil {
			page := log.Batches(from, int(min(end-from, readAtOnce)))
			for _, b := range page {
				if b.ID.Seq >= end || !yield(b) {
					return
				}
				from = b.ID.Seq + 1
			}
			if len(page) < readAtOnce {
				return
			}
		}
	}
}

// addCut spreads a batch's records over the time in which they arrived. No other records arrived
// between two consecutive batches, so all the time between their cuts counts as known.
func (h *history) addCut(now int64, b record.BatchInfo, before progress) {
	h.mu.Lock()
	defer h.mu.Unlock()
	from := max(before.at, b.CutAt-h.interval)
	h.records.spread(now, from, b.CutAt, b.Records)
	if b.ID.Seq == before.next {
		from = before.at
	}
	h.covered.add(now, from, b.CutAt, 1)
}

// followSink adds a sink's new deliveries. A sink is not late for a batch that it receives again, or
// that was cut before the sink existed. The log's state does not record when a sink was added, so
// the sink's oldest delivery stands in for that time.
func (h *history) followSink(ctx context.Context, now int64, log Log, s record.SinkState, p progress) progress {
	for b := range batchesBetween(ctx, log, p.next, s.Cursor) {
		d, delivered := log.DoneOf(s.Name, b.ID.Seq)
		isRepeat := b.ID.Seq < p.reached
		if !delivered || (isRepeat && d.DoneAt <= p.at) {
			continue
		}
		p.began = cmp.Or(p.began, d.StartedAt)
		if !isRepeat && b.CutAt >= p.began-h.interval {
			h.addDelays(now, b, d)
		}
		h.addOutput(now, b, d, p.at)
		p.at = d.DoneAt
	}
	p.next, p.reached = s.Cursor, max(p.reached, s.Cursor)
	return p
}

// addDelays plots the delays of a delivery at the time of its batch, as in Spark.
func (h *history) addDelays(now int64, b record.BatchInfo, d record.Done) {
	h.mu.Lock()
	defer h.mu.Unlock()
	total := max(d.DoneAt-b.CutAt, 0)
	waited := min(max(d.StartedAt-b.CutAt, 0), total)
	for _, s := range []*sinkSeries{&h.all, h.sink(d.Sink)} {
		if s != nil {
			from := b.CutAt - h.interval
			s.scheduling.add(now, from, b.CutAt, float64(waited)/1000)
			s.processing.add(now, from, b.CutAt, float64(total-waited)/1000)
			s.total.add(now, from, b.CutAt, float64(total)/1000)
		}
	}
}

// addOutput spreads the records of a delivery over the time in which the sink received them.
func (h *history) addOutput(now int64, b record.BatchInfo, d record.Done, doneBefore int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s := h.sink(d.Sink); s != nil {
		s.records.spread(now, max(doneBefore, min(d.StartedAt, d.DoneAt-h.interval)), d.DoneAt, b.Records)
	}
}
