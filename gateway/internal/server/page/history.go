package page

import (
	"math"
	"sync"
	"time"

	"forebay/internal/api"
)

const (
	// maxSinks bounds the sinks that have timelines of their own. The others count in "all sinks".
	maxSinks = 64
	// sampleReach is how far back a sample counts. A longer time without a sample leaves a hole in
	// the timeline.
	sampleReach = 2 * idleEvery
)

// history holds the timelines. One goroutine writes them, and any may read.
type history struct {
	lanes []laneProgress // only for the writer
	// addedAt has the time at which each sink first appeared in a sample, or 0 if it was in the first one.
	addedAt map[string]int64

	mu sync.Mutex
	// interval is batch.interval. observed is the time of the last sample.
	interval, observed int64
	laneCount          int
	// records counts what the batches hold. covered has a weight for each lane whose batches are
	// known at that time.
	records, covered series
	// These come from samples.
	rate, limit, lag, logBytes series
	all                        sinkSeries
	sinks                      map[string]*sinkSeries
}

// sinkSeries are the timelines of a sink. Delays are in seconds.
type sinkSeries struct {
	scheduling, processing, total, behind series
	// waited is behind, without the time before the sink was added.
	waited series
	// records counts all that the sink's batches hold, and own those that are for the sink.
	// uncounted has a weight where own lacks some.
	records, own, uncounted series
}

func newHistory() *history { return &history{sinks: map[string]*sinkSeries{}} }

// observe adds a sample. A sum over the lanes is left out unless the leader of each has answered.
func (h *history) observe(at time.Time, status api.Status) {
	h.mu.Lock()
	defer h.mu.Unlock()
	now, from := at.UnixMilli(), h.observed
	if from > now || now-from > sampleReach.Milliseconds() {
		from = now - watchedEvery.Milliseconds()
	}
	h.observed = now
	if len(status.Lanes) == 0 {
		return
	}
	var rate, lag, bytes, limit float64
	whole, lagKnown, behind := true, false, map[string]float64{}
	for _, l := range status.Lanes {
		if l.Batches.IntervalSeconds > 0 {
			h.interval = int64(l.Batches.IntervalSeconds * 1000)
		}
		whole = whole && l.Leader != "" && (l.From == "" || l.From == l.Leader)
		rate, bytes = rate+l.Intake.RecordsPerSecond, bytes+float64(l.Log.Bytes)
		limit = lowest(limit, float64(l.Intake.Limit))
		if pressure := l.Intake.Backpressure; pressure != nil {
			limit = lowest(limit, pressure.Rate)
		}
		for _, p := range l.Partitions {
			lag, lagKnown = lag+float64(max(lagOf(p), 0)), lagKnown || lagOf(p) >= 0
		}
		for _, s := range l.Sinks {
			behind[s.Name] = max(behind[s.Name], s.BehindSeconds)
		}
	}
	h.laneCount = len(status.Lanes)
	h.keepSinks(behind, whole)
	if !whole {
		return
	}
	h.addWaiting(period{from, now}, behind)
	h.rate.add(now, from, now, rate)
	h.logBytes.add(now, from, now, bytes)
	if limit > 0 {
		h.limit.add(now, from, now, limit)
	}
	if lagKnown {
		h.lag.add(now, from, now, lag)
	}
}

// addWaiting adds the age of each sink's oldest waiting batch, for a period that ends now.
func (h *history) addWaiting(over period, behind map[string]float64) {
	add := func(s *sinkSeries, behind, waited float64) {
		if s != nil {
			s.behind.add(over.to, over.from, over.to, behind)
			s.waited.add(over.to, over.from, over.to, waited)
		}
	}
	var mostBehind, mostWaited float64
	addedAt := make(map[string]int64, len(behind))
	for name, seconds := range behind {
		at, isKnown := h.addedAt[name]
		if !isKnown && len(h.addedAt) > 0 {
			at = over.to
		}
		addedAt[name] = at
		waited := min(seconds, float64(max(over.to-at, 0))/1000)
		add(h.sinks[name], seconds, waited)
		mostBehind, mostWaited = max(mostBehind, seconds), max(mostWaited, waited)
	}
	add(&h.all, mostBehind, mostWaited)
	h.addedAt = addedAt
}

// lowest returns the lowest of some limits. Zero means no limit.
func lowest(limits ...float64) (low float64) {
	for _, limit := range limits {
		if limit > 0 && (low == 0 || limit < low) {
			low = limit
		}
	}
	return low
}

// keepSinks gives timelines to new sinks. If the list is complete, it drops those of all others.
func (h *history) keepSinks(names map[string]float64, complete bool) {
	for name := range h.sinks {
		if _, there := names[name]; !there && complete {
			delete(h.sinks, name)
		}
	}
	for name := range names {
		h.sink(name)
	}
}

// sink returns the timelines of a sink, or nil if too many others have them.
func (h *history) sink(name string) *sinkSeries {
	if h.sinks[name] == nil && len(h.sinks) < maxSinks {
		h.sinks[name] = &sinkSeries{}
	}
	return h.sinks[name]
}

// addOwn adds records to a sink's timeline. Without known, it makes a hole.
func (h *history) addOwn(now int64, sink string, over period, records int64, known bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	switch s := h.sinks[sink]; {
	case s == nil:
	case known:
		s.own.spread(now, over.from, over.to, records)
	default:
		s.uncounted.spread(now, over.from, over.to, 1)
	}
}

// sinkRates returns the records per second of each sink over some whole intervals. It leaves out
// the newest interval, whose batch is not delivered yet.
func (h *history) sinkRates(at time.Time) map[string]float64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	window := max(2*h.interval, 10_000)
	k := tierFor(time.Duration(window+h.interval+2000) * time.Millisecond)
	step := tiers[k].step
	end, steps := (at.UnixMilli()-h.interval)/step, min(max(window/step, 1), tiers[k].points)
	rates := map[string]float64{}
	for name, s := range h.sinks {
		var records float64
		for slot := end - steps; slot < end; slot++ {
			records += float64(s.records.at(k, slot).sum)
		}
		rates[name] = records * 1000 / float64(steps*step)
	}
	return rates
}

// read returns the timelines of a span that ends now.
func (h *history) read(at time.Time, span time.Duration, sink string) api.History {
	h.mu.Lock()
	defer h.mu.Unlock()
	w := window{tier: tierFor(span)}
	step := tiers[w.tier].step
	w.points = min(span.Milliseconds()/step, tiers[w.tier].points)
	w.first = at.UnixMilli()/step - w.points + 1
	seconds := float32(step) / 1000
	covered := func(slot int64) bool {
		return h.laneCount > 0 && h.covered.at(w.tier, slot).weight > (float32(h.laneCount)-0.01)*seconds
	}
	of := &h.all
	if sink != "" {
		if of = h.sinks[sink]; of == nil {
			of = &sinkSeries{}
		}
	}
	lines := map[string]api.Timeline{
		"input": {Mean: w.line(func(slot int64) (float32, bool) {
			if covered(slot) {
				return h.records.at(w.tier, slot).sum / seconds, true
			}
			c := h.rate.at(w.tier, slot)
			return c.sum / c.weight, c.weight > 0
		})},
		"limit": {Mean: w.mean(&h.limit)}, "lag": {Mean: w.mean(&h.lag)}, "log": {Mean: w.mean(&h.logBytes)},
		"scheduling": w.both(&of.scheduling), "processing": w.both(&of.processing), "total": withWaiting(w.both(&of.total), w.both(&of.waited)),
		"behind": w.both(&of.behind),
	}
	if sink != "" {
		firstIncomplete := (at.UnixMilli() - h.interval) / step
		known := func(slot int64) bool {
			return (covered(slot) || h.rate.at(w.tier, slot).weight > 0) && slot < firstIncomplete && h.sinks[sink] != nil
		}
		lines["output"] = api.Timeline{Mean: w.line(func(slot int64) (float32, bool) {
			return of.records.at(w.tier, slot).sum / seconds, known(slot)
		})}
		lines["own"] = api.Timeline{Mean: w.line(func(slot int64) (float32, bool) {
			return of.own.at(w.tier, slot).sum / seconds, known(slot) && of.uncounted.at(w.tier, slot).weight == 0
		})}
	}
	return api.History{Start: time.UnixMilli(w.first * step).UTC(), StepSeconds: float64(seconds), Timelines: lines}
}

// withWaiting raises the total delay to the age of the oldest waiting batch, where that exceeds
// the latest deliveries. A sink that is stuck has no deliveries, and would otherwise not show.
func withWaiting(total, behind api.Timeline) api.Timeline {
	var slowest float32
	for i, waited := range behind.Mean {
		if total.Max[i] != nil {
			slowest = *total.Max[i]
		}
		if waited != nil && *waited > slowest {
			total.Mean[i], total.Max[i] = waited, behind.Max[i]
		}
	}
	return total
}

// window selects the points of a tier.
type window struct {
	tier          int
	first, points int64
}

// line rounds each value to a thousandth, which keeps the answer short.
func (w window) line(value func(slot int64) (v float32, known bool)) []*float32 {
	values, line := make([]float32, w.points), make([]*float32, w.points)
	for i := range line {
		if v, known := value(w.first + int64(i)); known {
			values[i] = float32(math.Round(float64(v)*1000) / 1000)
			line[i] = &values[i]
		}
	}
	return line
}

func (w window) mean(s *series) []*float32 {
	return w.line(func(slot int64) (float32, bool) {
		c := s.at(w.tier, slot)
		return c.sum / c.weight, c.weight > 0
	})
}

func (w window) both(s *series) api.Timeline {
	return api.Timeline{Mean: w.mean(s), Max: w.line(func(slot int64) (float32, bool) {
		c := s.at(w.tier, slot)
		return c.max, c.weight > 0
	})}
}
