package page

import (
	"context"
	"maps"
	"math"
	"sync/atomic"
	"time"

	"forebay/internal/api"
	"forebay/internal/record"
)

// traffic counts the records of each topic and sink, from this node's copy of each lane. One
// goroutine calls follow, and any may read latest.
type traffic struct {
	began   int64
	history *history
	lanes   []laneCounter
	latest  atomic.Pointer[tally]
}

type laneCounter struct {
	topics topicCounter
	sinks  map[string]*sinkCounter
}

// tally is the traffic of one moment. It never changes.
type tally struct {
	topics map[string]api.Traffic
	sinks  map[string]SinkTraffic
	// received is empty unless all lanes were read.
	received map[string]api.Received
}

// SinkTraffic describes a sink's own records, in all lanes.
type SinkTraffic struct {
	api.Traffic
	// Total counts them since the node started.
	Total int64
}

func newTraffic(h *history) *traffic {
	t := &traffic{began: time.Now().UnixMilli(), history: h}
	t.latest.Store(&tally{})
	return t
}

// follow counts what the logs have gained. The first call reads all that they keep.
func (t *traffic) follow(ctx context.Context, at time.Time, logs []Log, sinks map[string]Sink) {
	interval := t.history.interval // only this goroutine writes the field
	if interval == 0 {
		return
	}
	for len(t.lanes) < len(logs) {
		t.lanes = append(t.lanes, laneCounter{sinks: map[string]*sinkCounter{}})
	}
	whole := true
	for k, log := range logs {
		if log == nil || !log.Current() {
			whole = false
			continue
		}
		p := &pass{ctx: ctx, log: log, now: at.UnixMilli(), interval: interval, began: t.began, counted: map[uint64][]record.TopicCount{}}
		t.followLane(p, &t.lanes[k], sinks)
	}
	shown := ratePeriod(at.UnixMilli(), interval)
	latest := &tally{topics: t.sumTopics(shown, whole), sinks: t.sumSinks(shown, whole)}
	if whole {
		latest.received = t.sumReceived()
	}
	t.latest.Store(latest)
}

// followLane gives the searches only the time that the new batches leave.
func (t *traffic) followLane(p *pass, lane *laneCounter, configured map[string]Sink) {
	lane.topics.follow(p)
	passes := map[string]sinkPass{}
	for _, s := range p.log.Sinks() {
		if lane.sinks[s.Name] == nil {
			lane.sinks[s.Name] = &sinkCounter{}
		}
		passes[s.Name] = sinkPass{
			pass: p, SinkState: s, routes: lazyRoutes(p.log, s.Name), gather: configured[s.Name].Gather.Milliseconds(),
			plot: func(over period, records int64, known bool) { t.history.addOwn(p.now, s.Name, over, records, known) },
		}
		lane.sinks[s.Name].follow(passes[s.Name])
	}
	maps.DeleteFunc(lane.sinks, func(name string, _ *sinkCounter) bool { return passes[name].pass == nil })
	for name, c := range lane.sinks {
		c.search(passes[name])
	}
	lane.topics.search(p)
}

// lazyRoutes reads the routes of a sink at the first call. That parses and compiles them, which a
// pass without new batches does not need.
func lazyRoutes(log Log, sink string) func(seq uint64) func(topic string) bool {
	var routes func(uint64) func(string) bool
	return func(seq uint64) func(string) bool {
		if routes == nil {
			routes = log.Routes(sink)
		}
		return routes(seq)
	}
}

// sum adds up a topic or a sink over the lanes.
type sum struct {
	newest
	rate  float64
	blind bool // some records of the shown period were not counted
}

func (s *sum) addRate(m *meter, shown period) {
	rate, known := m.rate(shown)
	s.rate, s.blind = s.rate+rate, s.blind || !known
}

// traffic knows nothing unless all lanes were read, because any of them may have newer records.
func (s *sum) traffic(whole bool) (t api.Traffic) {
	if !whole {
		return t
	}
	if !s.blind {
		t.RecordsPerSecond = new(math.Round(s.rate*1000) / 1000)
	}
	s.show(&t)
	return t
}

func (t *traffic) sumTopics(shown period, whole bool) map[string]api.Traffic {
	sums := map[string]sum{}
	for _, lane := range t.lanes {
		for name, c := range lane.topics.topics {
			s := sums[name]
			s.add(c.found, lane.topics.blind)
			s.addRate(&c.meter, shown)
			s.blind = s.blind || lane.topics.blindUntil > shown.from
			sums[name] = s
		}
	}
	all := make(map[string]api.Traffic, len(sums))
	for name, s := range sums {
		all[name] = s.traffic(whole)
	}
	return all
}

func (t *traffic) sumSinks(shown period, whole bool) map[string]SinkTraffic {
	sums, totals := map[string]sum{}, map[string]int64{}
	detached := map[string]bool{}
	for _, lane := range t.lanes {
		for name, c := range lane.sinks {
			s := sums[name]
			s.add(c.found, c.blind)
			s.addRate(&c.meter, shown)
			sums[name] = s
			totals[name] += c.total
			detached[name] = detached[name] || c.detached
		}
	}
	all := make(map[string]SinkTraffic, len(sums))
	for name, s := range sums {
		all[name] = SinkTraffic{s.traffic(whole && !detached[name]), totals[name]}
	}
	return all
}

func (t *traffic) sumReceived() map[string]api.Received {
	all := map[string]api.Received{}
	for _, lane := range t.lanes {
		for name, c := range lane.sinks {
			all[name] = api.Received{Records: all[name].Records + c.received.Records, Partial: all[name].Partial || c.received.Partial}
		}
	}
	return all
}
