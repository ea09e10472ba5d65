package backpressure

import (
	"math"
	"math/rand/v2"
	"time"
)

// tick is the step of the simulation.
const tick = 10 * time.Millisecond

func defaults(lanes int) Settings {
	return Settings{InitialRate: 1000, MinRate: 100, Proportional: 1, Integral: 0.2, Interval: time.Second, Lanes: lanes}
}

// plant simulates a gateway whose Kafka always has more records.
type plant struct {
	Settings
	governor *Governor
	random   *rand.Rand
	now      time.Duration
	lanes    []*plantLane
	sinks    map[string]*destination
}

// destination is shared by the lanes that deliver to it at one time.
type destination struct {
	speed    float64       // records per second
	overhead time.Duration // of each batch
	noise    float64       // each batch takes up to this share more or less time
	dead     bool
}

type plantLane struct {
	supply   float64 // records per second that Kafka can give
	open     float64
	decision Decision
	queues   map[string]*queue
}

type plantBatch struct {
	records float64
	cut     time.Duration
}

// queue is one sink in one lane. It measures as package batcher does.
type queue struct {
	batches          []plantBatch
	left, setup      float64 // of the first batch: records, seconds
	begun, last      time.Duration
	working          bool
	records, seconds float64
	delivered        uint64
	totalDelay       time.Duration // of the last batch
}

func newPlant(s Settings, sinks map[string]*destination) *plant {
	p := &plant{Settings: s, governor: &Governor{}, sinks: sinks, random: rand.New(rand.NewPCG(1, 2))}
	for range s.Lanes {
		l := &plantLane{supply: 1e6, decision: s.Initial(), queues: map[string]*queue{}}
		for name := range sinks {
			l.queues[name] = &queue{}
		}
		p.lanes = append(p.lanes, l)
	}
	return p
}

// observed is what happened during one call of run.
type observed struct {
	least, most, mean float64 // of the intake
	delay             time.Duration
}

func (p *plant) run(d time.Duration) observed {
	o := observed{least: math.Inf(1)}
	for end := p.now + d; p.now < end; {
		p.now += tick
		var intake float64
		for k, l := range p.lanes {
			rate := l.supply
			if l.decision.LaneRate > 0 {
				rate = min(rate, l.decision.LaneRate)
			}
			intake += rate
			l.open += rate * tick.Seconds()
			if p.now%p.Interval == 0 && l.open >= 1 {
				for _, q := range l.queues {
					q.batches = append(q.batches, plantBatch{l.open, p.now})
				}
				l.open = 0
			}
			if p.now%p.Period() == 0 {
				l.decision = p.governor.Decide(p.Settings, time.Unix(1, 0).Add(p.now), p.report(k))
			}
		}
		for name, sink := range p.sinks {
			if !sink.dead {
				o.delay = max(o.delay, p.deliver(name, sink))
			}
		}
		o.least, o.most, o.mean = min(o.least, intake), max(o.most, intake), o.mean+intake*float64(tick)/float64(d)
	}
	return o
}

// deliver works for one tick, and returns the longest total delay of a batch that it finishes.
func (p *plant) deliver(name string, sink *destination) (delay time.Duration) {
	var busy []*queue
	for _, l := range p.lanes {
		if q := l.queues[name]; len(q.batches) > 0 {
			busy = append(busy, q)
		}
	}
	for _, q := range busy {
		if !q.working {
			q.left = q.batches[0].records * (1 + sink.noise*(2*p.random.Float64()-1))
			q.working, q.begun, q.setup = true, p.now-tick, sink.overhead.Seconds()
		}
		if q.setup > 0 {
			q.setup -= tick.Seconds()
			continue
		}
		q.left -= sink.speed / float64(len(busy)) * tick.Seconds()
		if q.left > 0 {
			continue
		}
		kept := math.Exp2(-float64(p.now-q.last) / float64(p.Interval))
		q.records, q.seconds = q.records*kept+q.batches[0].records, q.seconds*kept+(p.now-q.begun).Seconds()
		q.totalDelay, q.last, q.working = p.now-q.batches[0].cut, p.now, false
		q.batches = q.batches[1:]
		q.delivered++
		delay = max(delay, q.totalDelay)
	}
	return delay
}

func (p *plant) report(k int) Report {
	l := p.lanes[k]
	r := Report{Lane: uint32(k), Rate: l.decision.LaneRate}
	for name, q := range l.queues {
		load := Load{Sink: name, AtWork: !p.sinks[name].dead, Delivered: q.delivered}
		waiting := l.open
		for _, b := range q.batches {
			waiting += b.records
		}
		if len(q.batches) > 0 {
			load.Next = int64(q.batches[0].records)
		}
		if q.delivered > 0 {
			load.Speed = q.records / q.seconds
			work := waiting / load.Speed
			if q.working {
				work -= min((p.now - q.begun).Seconds(), float64(load.Next)/load.Speed)
			}
			load.DelaySeconds = max(0, work-p.Interval.Seconds())
		}
		r.Sinks = append(r.Sinks, load)
	}
	return r
}
