package backpressure

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sync"
	"time"
)

// Report is what a lane's leader knows of its sinks. It travels as JSON, and fields are only
// added.
type Report struct {
	Lane uint32 `json:"lane"`
	// Rate is the lane's present limit, or 0. A new governor starts from it.
	Rate  float64 `json:"rate"`
	Sinks []Load  `json:"sinks"`
	// DebtSeconds is how long the intake must wait at that rate for records that it has taken.
	DebtSeconds float64 `json:"debtSeconds"`
}

// Load is one sink in one lane. batcher.Load explains the fields.
type Load struct {
	Sink         string  `json:"sink"`
	AtWork       bool    `json:"atWork"`
	Speed        float64 `json:"speed"`
	Delivered    uint64  `json:"delivered"`
	DelaySeconds float64 `json:"delaySeconds"`
	Next         int64   `json:"next"`
}

// Decision is the answer to a Report. A rate of 0 means no limit.
type Decision struct {
	// Rate is the gateway's limit, and LaneRate is the reporting lane's part of it.
	Rate     float64 `json:"rate"`
	LaneRate float64 `json:"laneRate"`
	// Sink is the sink that sets the lane's rate, or "" if none is at work.
	Sink string `json:"sink"`
	// Measured is false while that sink's speed is unknown.
	Measured bool `json:"measured"`
}

// Initial is the decision before the first report.
func (s Settings) Initial() Decision {
	rate := s.capped(max(s.InitialRate, s.MinRate))
	return Decision{Rate: rate, LaneRate: rate / float64(s.Lanes)}
}

func (s Settings) capped(rate float64) float64 {
	if s.MaxRate > 0 {
		return min(rate, s.MaxRate)
	}
	return rate
}

// Period is the time between two reports of a lane.
func (s Settings) Period() time.Duration {
	return min(max(s.Interval/4, 50*time.Millisecond), time.Second)
}

// patience is how long a lane keeps its rate while no sink is at work. It is also the least time
// that a sink gets for its first batch.
func (s Settings) patience() time.Duration { return max(30*time.Second, 6*s.Interval) }

// silence is the age at which a lane's report no longer counts.
const silence = 10 * time.Second

// Governor decides for all lanes. The zero value is ready, and it is safe for concurrent use.
type Governor struct {
	mu    sync.Mutex
	lanes map[uint32]*lane
	sinks map[string]*estimate
}

// lane is the last report of a lane, and what was decided for it.
type lane struct {
	at       time.Time
	loads    map[string]*load
	decision Decision
	// speed is the speed of the sink that last set the rate. worked is when it set the rate.
	speed  float64
	worked time.Time
}

type load struct {
	Load
	// waiting is the time at which a batch began to wait for a sink that is not measured yet.
	waiting time.Time
	// weight is the lane's part of the sink's rate, from 0 to 1. It is 0 until the next step.
	weight float64
}

// estimate is the rate that one sink can take from all lanes.
type estimate struct {
	pid
	// fresh says that a step is due: the sink has delivered a batch, or is idle during a debt.
	fresh bool
}

// Decide takes a lane's report and returns the lane's rate.
func (g *Governor) Decide(s Settings, now time.Time, r Report) Decision {
	g.mu.Lock()
	defer g.mu.Unlock()
	l := g.note(s, now, r)
	for name := range l.loads {
		g.step(s, now, name)
	}
	l.decision = g.slowest(s, now, l)
	if l.decision.LaneRate == 0 {
		return Decision{}
	}
	l.decision.LaneRate = s.capped(l.decision.LaneRate)
	d := l.decision
	for _, other := range g.lanes {
		switch {
		case now.Sub(other.at) > silence:
		case other.decision.LaneRate == 0:
			d.Rate = 0
			return d
		default:
			d.Rate += other.decision.LaneRate
		}
	}
	d.Rate = s.capped(d.Rate)
	return d
}

// note stores a report.
func (g *Governor) note(s Settings, now time.Time, r Report) *lane {
	if g.lanes == nil {
		g.lanes, g.sinks = map[uint32]*lane{}, map[string]*estimate{}
	}
	l := g.lanes[r.Lane]
	if l == nil {
		l = &lane{worked: now, decision: Decision{LaneRate: r.Rate}}
		g.lanes[r.Lane] = l
	}
	loads := make(map[string]*load, len(r.Sinks))
	for _, told := range r.Sinks {
		known := cmp.Or(l.loads[told.Sink], &load{})
		if g.sinks[told.Sink] == nil {
			g.sinks[told.Sink] = &estimate{}
		}
		// No batch is cut while the intake pays off a long debt. So no delivery would raise the
		// rate at which the debt is paid.
		starved := told.AtWork && told.Next == 0 && r.DebtSeconds > s.Interval.Seconds()
		if told.Speed > 0 && (told.Delivered != known.Delivered || known.weight == 0 || starved) {
			g.sinks[told.Sink].fresh = true
		}
		if told.Speed == 0 { // a new leader has measured nothing yet
			told.Speed, told.DelaySeconds = known.Speed, known.DelaySeconds
		}
		if told.Next == 0 || known.waiting.IsZero() {
			known.waiting = now
		}
		known.Load, loads[told.Sink] = told, known
	}
	l.at, l.loads = now, loads
	return l
}

// step updates a sink's rate, and divides it among the lanes. It does so about once in an
// interval, and only if the estimate is fresh. So a sink that hangs keeps the rate that it had.
func (g *Governor) step(s Settings, now time.Time, name string) {
	e := g.sinks[name]
	if !e.fresh || now.Sub(e.at) < s.Interval*3/4 {
		return
	}
	var working []*load
	var speed, backlog, present float64
	for _, k := range slices.Sorted(maps.Keys(g.lanes)) {
		l := g.lanes[k]
		sink := l.loads[name]
		if sink == nil {
			continue
		}
		if !sink.AtWork || sink.Speed == 0 || now.Sub(l.at) > silence {
			sink.weight = 0
			continue
		}
		working = append(working, sink)
		speed, backlog = speed+sink.Speed, backlog+sink.Speed*sink.DelaySeconds
		present += cmp.Or(l.decision.LaneRate, sink.Speed)
	}
	if len(working) == 0 {
		return
	}
	if e.at.IsZero() {
		e.rate = present
	}
	e.step(s, now, speed, backlog/speed)
	e.fresh = false
	divide(s, working)
}

// leastRoom keeps a lane's share of the rate above 0, even if the lane is far behind.
const leastRoom = 0.01

// divide gives each lane a part by its speed. A lane that is further behind gets less.
func divide(s Settings, lanes []*load) {
	var sum float64
	for _, l := range lanes {
		l.weight = l.Speed * max(leastRoom, 1-s.Integral*l.DelaySeconds/s.Interval.Seconds())
		sum += l.weight
	}
	for _, l := range lanes {
		l.weight /= sum
	}
}

// slowest returns the lowest rate that a sink at work allows the lane.
func (g *Governor) slowest(s Settings, now time.Time, l *lane) Decision {
	d, least := Decision{LaneRate: math.Inf(1)}, s.MinRate/float64(s.Lanes)
	var speed float64
	for _, name := range slices.Sorted(maps.Keys(l.loads)) {
		sink := l.loads[name]
		if !sink.AtWork || sink.hangs(s, now, least) {
			continue
		}
		rate := g.sinks[name].rate * sink.weight
		switch {
		case sink.Speed == 0:
			rate = s.Initial().LaneRate
		case sink.weight == 0: // until the next step
			rate = min(cmp.Or(l.decision.LaneRate, sink.Speed), sink.Speed)
		}
		if rate < d.LaneRate {
			d, speed = Decision{LaneRate: rate, Sink: name, Measured: sink.Speed > 0}, sink.Speed
		}
	}
	switch {
	case d.Sink != "":
		d.LaneRate = max(d.LaneRate, least)
		l.speed, l.worked = speed, now
		return d
	case l.decision.LaneRate == 0 || now.Sub(l.worked) > s.patience():
		return Decision{}
	}
	// The sink may be back in a moment. Meanwhile, allow at least its last speed.
	return Decision{LaneRate: max(l.decision.LaneRate, l.speed)}
}

// hangs reports whether a sink's first batch has taken so long that the sink cannot be keeping up
// with the lowest rate. Such a sink would hold the intake at the initial rate until its timeout.
func (l *load) hangs(s Settings, now time.Time, least float64) bool {
	waited := now.Sub(l.waiting)
	return l.Speed == 0 && waited > s.patience() && float64(l.Next)/waited.Seconds() < least
}
