package node

import (
	"context"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/gateway/internal/cluster/forward"
	"forebay/gateway/internal/config"
	"forebay/gateway/internal/delivery/destinations"
	"forebay/gateway/internal/node/backpressure"
	"forebay/gateway/internal/node/inforce"
	"forebay/gateway/internal/node/lanes"
	"forebay/internal/api"
	"forebay/internal/base/metrics"
	"forebay/internal/base/retry"
)

// decideRate runs on the leader of lane 0, which decides for all lanes.
var decideRate = forward.New("decideRate", func(local *localLane, _ context.Context, r backpressure.Report) (backpressure.Decision, error) {
	return local.pressure.decide(local.pressureSettings(local.node.current()), r), nil
})

// decideAloneAfter is how long a lane keeps its rate without an answer from the leader of lane 0.
// Then it follows its own sinks.
const decideAloneAfter = 5 * time.Second

// lanePressure is a lane's part in back-pressure. gateway/DESIGN.md describes it.
type lanePressure struct {
	mu       sync.Mutex
	governor *backpressure.Governor
}

func (p *lanePressure) decide(s backpressure.Settings, r backpressure.Report) backpressure.Decision {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.governor == nil {
		p.governor = &backpressure.Governor{}
	}
	return p.governor.Decide(s, time.Now(), r)
}

// forget drops what was measured.
func (p *lanePressure) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.governor = nil
}

func (local *localLane) pressureSettings(c *config.File) backpressure.Settings {
	b := &c.Receiver.Backpressure
	return backpressure.Settings{
		InitialRate: float64(b.InitialRate), MinRate: float64(b.MinRate), MaxRate: inforce.GatewayMaxRate(c),
		Proportional: b.Proportional, Integral: b.Integral, Derived: b.Derived,
		Interval: time.Duration(c.Batch.Interval), Lanes: int(local.bootstrap.Lanes),
	}
}

// admitPost books the records of a POST with the throttle, or returns how long its client waits.
// That is at most an interval, because the rate may have risen by then.
func (local *localLane) admitPost(records int) (retryAfter time.Duration) {
	if wait := local.throttle.Admit(records); wait > 0 {
		return min(wait, time.Duration(local.node.current().Batch.Interval))
	}
	return 0
}

// laneMaxRate is the lane's part of the gateway's maximum rate, as its receivers enforce it. lead
// may be nil.
func (local *localLane) laneMaxRate(c *config.File, lead *lanes.Lead) (sum float64) {
	for _, from := range c.Sources() {
		share := 1 / float64(local.bootstrap.Lanes)
		if lead != nil {
			if s := lead.Intake.Named(from.Name); s != nil {
				if own, all := s.CountPartitions(nil); all > 0 {
					share = float64(own) / float64(all)
				}
			}
		}
		sum += float64(from.MaxRate) * share
	}
	return sum
}

// capRoom is how far above the receivers' caps the throttle stays while the sinks can take more.
// At the same rate, the throttle would limit the intake, and the status would blame a sink.
const capRoom = 2

// follower sets a lane's throttle during one term.
type follower struct {
	local    *localLane
	enabled  bool
	decision backpressure.Decision
	answered time.Time

	limit, holds *prometheus.GaugeVec
}

// followSinks sets the lane's throttle until stop is called. The initial rate is in force when it
// returns, so that the first batch is no flood.
func (local *localLane) followSinks(term context.Context) (stop func()) {
	shared := &metrics.Shared{Registerer: local.node.metrics}
	f := &follower{
		local: local,
		limit: metrics.Share(shared, prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "forebay_backpressure_limit_records_per_second",
			Help: "This lane's share of the ingestion rate that backpressure allows, labeled with the sink that determines the limit.",
		}, []string{"lane", "sink"})),
		holds: metrics.Share(shared, prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "forebay_backpressure_holding",
			Help: "1 while backpressure is throttling ingestion, so that records are waiting.",
		}, []string{"lane"})),
	}
	ctx, cancel := context.WithCancel(term)
	period := f.follow(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for retry.Sleep(ctx, period) == nil {
			period = f.follow(ctx)
		}
	})
	return func() {
		cancel()
		running.Wait()
		f.turnOff()
	}
}

// follow takes one step, and returns the time until the next.
func (f *follower) follow(ctx context.Context) time.Duration {
	c := f.local.node.current()
	s := f.local.pressureSettings(c)
	_, lead := f.local.View()
	switch {
	case !c.Receiver.Backpressure.Enabled:
		if f.enabled {
			f.turnOff()
		}
		return time.Second
	case !f.enabled:
		f.enabled, f.answered = true, time.Now()
		f.apply(s.Initial())
	case lead != nil:
		f.apply(f.ask(ctx, s, f.report(c, lead)))
	default:
		f.apply(f.decision) // the caps may have changed
	}
	return s.Period()
}

func (f *follower) report(c *config.File, lead *lanes.Lead) backpressure.Report {
	r := backpressure.Report{Lane: f.local.Number, Rate: f.decision.LaneRate, DebtSeconds: f.local.throttle.Debt().Seconds()}
	for _, l := range lead.Batcher.Loads() {
		if c.Sinks[l.Sink].Backpressure {
			known, _ := lead.Term.Sink(l.Sink)
			if destinations.ModeOf(lead.Term, known).InRewind() {
				l.AtWork = false // its backlog does not come from the intake
			}
			r.Sinks = append(r.Sinks, backpressure.Load{
				Sink: l.Sink, AtWork: l.AtWork, Speed: l.Speed, Delivered: l.Delivered,
				DelaySeconds: l.Delay.Seconds(), Next: l.Next,
			})
		}
	}
	return r
}

// ask gets the decision of lane 0's leader.
func (f *follower) ask(ctx context.Context, s backpressure.Settings, r backpressure.Report) backpressure.Decision {
	if f.local.Number == 0 {
		return f.local.pressure.decide(s, r)
	}
	ctx, cancel := context.WithTimeout(ctx, f.local.node.lanes.AskTimeout())
	defer cancel()
	d, err := decideRate.Call(ctx, f.local.node.router(), 0, r)
	switch {
	case err == nil:
		f.answered = time.Now()
		f.local.pressure.forget()
		return d
	case time.Since(f.answered) < decideAloneAfter+f.local.node.config.ExtraElectionTime():
		return f.decision
	}
	d = f.local.pressure.decide(s, r)
	d.Rate = 0 // the other lanes' rates are unknown
	return d
}

func (f *follower) turnOff() {
	f.enabled = false
	f.apply(backpressure.Decision{})
	f.local.pressure.forget()
}

// apply puts a decision in force, and shows it. What it shows is never above the caps.
func (f *follower) apply(d backpressure.Decision) {
	lane, before := strconv.FormatUint(uint64(f.local.Number), 10), f.decision
	f.decision = d
	shown, throttle := api.Backpressure{Rate: d.Rate, LaneRate: d.LaneRate, Sink: d.Sink, Measured: d.Measured}, d.LaneRate
	if c := f.local.node.current(); d.LaneRate > 0 && inforce.GatewayMaxRate(c) > 0 {
		_, lead := f.local.View()
		shown.Rate = min(d.Rate, inforce.GatewayMaxRate(c))
		if most := f.local.laneMaxRate(c, lead); d.LaneRate >= most {
			shown.LaneRate, throttle = most, max(d.LaneRate, capRoom*most)
		}
	}
	f.local.throttle.SetRate(throttle)
	if d.Sink != before.Sink || d.LaneRate == 0 {
		f.limit.DeleteLabelValues(lane, before.Sink)
	}
	if d.LaneRate == 0 {
		f.local.Backpressure.Store(nil)
		f.holds.DeleteLabelValues(lane)
		return
	}
	f.local.Backpressure.Store(&shown)
	f.limit.WithLabelValues(lane, d.Sink).Set(shown.LaneRate)
	holds := 0.0
	if f.local.throttle.Holds() {
		holds = 1
	}
	f.holds.WithLabelValues(lane).Set(holds)
}
