package continuous

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/recovery/audit"
	"forebay/internal/record"
	"forebay/internal/selection"
	"forebay/replicate"
)

// history is what the lanes say about one sink's deliveries.
type history struct {
	lanes []*replicate.Lane
	sink  string
	rules []selection.Rules
	// kept has the delivered batches that the log still has. comparable has those of them whose rows
	// must match the sink's present settings, because they had those settings or have passed a [trial].
	kept, comparable spans
	// starts has each lane's first kept delivery, and the later ones at which other settings began, in
	// order. From the last one on, the sink has had its present settings.
	starts [][]uint64
	// isSettled is false while a lane may still deliver with other settings.
	isSettled bool
	// knownTo is a time before which every batch that was cut has been delivered.
	knownTo time.Time
}

// readHistory leaves out of comparable the deliveries that began before since, in Unix milliseconds.
func readHistory(w *world, sink string, settings *config.Sink, since int64) (*history, error) {
	h := &history{lanes: w.lanes, sink: sink, knownTo: time.Now(), isSettled: time.Now().UnixMilli() >= since}
	topics := destinations.ConfiguredTopics(&w.setup.File.Config, sink)
	for _, lane := range w.lanes {
		rules, err := destinations.SelectionRules(lane, sink, topics)
		if err != nil {
			return nil, err
		}
		state, _ := lane.Sink(sink)
		end := max(audit.FirstUndelivered(lane, sink, settings), 1)
		if waiting, found := lane.Batch(end); found && waiting.CutAt < h.knownTo.UnixMilli() {
			h.knownTo = time.UnixMilli(waiting.CutAt)
		}
		kept := audit.Span{First: min(max(lane.FirstSeq(), state.Joined), end), End: end}
		used := destinations.MappingsOf(lane, sink)
		starts := []uint64{firstStartedAt(lane, sink, kept, 1)}
		if since > 0 {
			starts = append(starts, firstStartedAt(lane, sink, kept, since))
		}
		first := max(starts[len(starts)-1], audit.MappedSince(used, settings, end))
		for _, m := range used {
			if starts[0] < m.From && m.From < first {
				starts = append(starts, m.From)
			}
		}
		h.starts = append(h.starts, slices.Sorted(slices.Values(append(starts, first))))
		h.isSettled = h.isSettled && (len(used) == 0 || used[len(used)-1].Is(settings))
		h.rules, h.kept, h.comparable = append(h.rules, rules), append(h.kept, kept), append(h.comparable, audit.Span{First: first, End: end})
	}
	return h, nil
}

// firstStartedAt returns the first batch in a span whose delivery began at a time in Unix milliseconds
// or later. A batch from before the sink's start has no done entry, so it counts as 0.
func firstStartedAt(lane *replicate.Lane, sink string, in audit.Span, at int64) uint64 {
	return in.First + uint64(sort.Search(int(in.End-in.First), func(n int) bool {
		done, _ := lane.DoneOf(sink, lane.After(in.First+uint64(n)-1))
		return done.StartedAt >= at
	}))
}

// delivery is one batch, or the batches that a sink has received as one run.
type delivery struct {
	lane int
	audit.Span
	cutAt int64
	// records is an upper bound, because it counts offsets.
	records int64
}

// deliveries lists those within some spans that have records for the sink, oldest first. It stops in
// each lane once it has more records than limit.
func (h *history) deliveries(in spans, limit int64) (all []delivery) {
	for k, span := range in {
		all = append(all, h.deliveriesOf(k, span, limit)...)
	}
	slices.SortStableFunc(all, func(a, b delivery) int { return cmp.Compare(a.cutAt, b.cutAt) })
	return all
}

func (h *history) deliveriesOf(k int, span audit.Span, limit int64) (all []delivery) {
	const page = 256
	lane := h.lanes[k]
	var sum int64
	for next := span.First; next < span.End; {
		batches := lane.Batches(next, int(min(page, span.End-next)))
		if len(batches) == 0 {
			break
		}
		for i := range batches {
			b := &batches[i]
			next = b.ID.Seq + 1
			records := h.recordsIn(b)
			switch n := len(all); {
			case b.ID.Seq >= span.End, records == 0:
			case n > 0 && b.ID.Seq < all[n-1].End:
				all[n-1].records += records
			case sum > limit:
				return all
			default:
				first, last := lane.RunOf(h.sink, b.ID.Seq)
				run := audit.Span{First: max(first, span.First), End: min(last+1, span.End)}
				all = append(all, delivery{lane: k, Span: run, cutAt: b.CutAt, records: records})
			}
			sum += records
		}
	}
	return all
}

func (h *history) recordsIn(b *record.BatchInfo) (records int64) {
	selected := h.rules[b.ID.Lane].At(b.ID.Seq)
	for _, r := range selected.Ranges(b.Ranges) {
		records += r.Last - r.First + 1
	}
	if len(b.Ranges) == 0 || records > b.Records {
		records = b.Records
	}
	for _, letters := range b.Letters {
		if letters.Sink == h.sink {
			records += letters.DeadLetters + letters.Redriven
		}
	}
	return records
}

func recordsOf(all []delivery) (sum int64) {
	for _, d := range all {
		sum += d.records
	}
	return sum
}

// fitting counts the first deliveries that have at most limit records together. That is at least one.
func fitting(all []delivery, limit int64) int {
	for i, d := range all {
		limit -= d.records
		if limit < 0 && i > 0 {
			return i
		}
	}
	return len(all)
}

// newest returns the end of some spans that has at most limit records, but at least one delivery.
func newest(in spans, all []delivery, limit int64) (_ spans, records int64) {
	all = slices.Clone(all)
	slices.Reverse(all)
	all = all[:fitting(all, limit)]
	chosen := make(spans, len(in))
	for k, span := range in {
		chosen[k] = audit.Span{First: span.End, End: span.End}
	}
	for _, d := range all {
		chosen[d.lane].First = d.First
	}
	return chosen, recordsOf(all)
}

// oldest is newest for the start of the spans.
func oldest(in spans, all []delivery, limit int64) (_ spans, records int64) {
	all = all[:fitting(all, limit)]
	chosen := make(spans, len(in))
	for k, span := range in {
		chosen[k] = audit.Span{First: span.First, End: span.First}
	}
	for _, d := range all {
		chosen[d.lane].End = d.End
	}
	return chosen, recordsOf(all)
}
