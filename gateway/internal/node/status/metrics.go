package status

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"forebay/gateway/internal/config"
	"forebay/gateway/internal/config/resources"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/server/page"
	"forebay/internal/api"
	"forebay/internal/base/metrics"
	"forebay/replicate"
)

// Metrics exports what the alerts need of the status. It reads the state at each scrape, so the
// values outlast restarts and fail-overs. All fields are required.
type Metrics struct {
	Status *Reporter
	// Registered has the metrics that the other parts of the node have registered.
	Registered prometheus.Gatherer
	Disk       resources.Disk
	// DamagedAt returns the Unix time of the last damage that closed a lane, or 0.
	DamagedAt func() int64
	// SinkTraffic counts the records of each sink, by its name.
	SinkTraffic func() map[string]page.SinkTraffic
}

// Gatherer returns all metrics for /metrics. Each scrape follows the configuration in force.
func (m *Metrics) Gatherer() prometheus.Gatherer {
	lagSeries := func() int { return m.Status.InForce.File().Node.LagSeries }
	registered, rules := metrics.Bounded(m.Registered, "forebay_receiver_lag_records", lagSeries, "partition", "topic"), SinkRules()
	full := prometheus.Gatherers{m.withoutRemovedSinks(registered), m.derived(config.FullSinkSeries)}
	compact := prometheus.Gatherers{m.withoutRemovedSinks(metrics.OverLanes(registered, rules)), metrics.OverLanes(m.derived(config.CompactSinkSeries), rules)}
	return prometheus.GathererFunc(func() ([]*dto.MetricFamily, error) {
		if m.Status.InForce.File().Node.SinkSeries == config.CompactSinkSeries {
			return compact.Gather()
		}
		return full.Gather()
	})
}

// Describe describes the metrics that are derived from the status.
func (*Metrics) Describe(to chan<- *prometheus.Desc) { declare().Describe(to) }

func (m *Metrics) derived(series config.SinkSeries) prometheus.Gatherer {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector{declared: declare(), of: m, compact: series == config.CompactSinkSeries})
	return registry
}

// collector derives metrics from the status.
type collector struct {
	*declared
	of *Metrics
	// compact is true if the series of a sink will be aggregated over the lanes. gateway/DESIGN.md
	// explains which lanes may contribute to them.
	compact bool
}

// gauges sends gauges that have the same label values.
type gauges struct {
	to     chan<- prometheus.Metric
	labels []string
}

// with adds the value of the next label.
func (g gauges) with(value string) gauges { return gauges{g.to, append(slices.Clip(g.labels), value)} }

func (g gauges) set(desc *prometheus.Desc, value float64) {
	g.to <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value, g.labels...)
}

func (g gauges) setIfKnown(desc *prometheus.Desc, value *float64) {
	if value != nil {
		g.set(desc, *value)
	}
}

func (g gauges) flag(desc *prometheus.Desc, on bool) {
	value := 0.0
	if on {
		value = 1
	}
	g.set(desc, value)
}

// scrapedLane is what one scrape has read of a lane.
type scrapedLane struct {
	api.Lane
	// log is nil while the lane is closed.
	log *replicate.Lane
	// leading is true while this node is ingesting and delivering.
	leading bool
	damaged bool
}

func (l scrapedLane) label() string { return strconv.FormatUint(uint64(l.Lane.Lane), 10) }

func (l scrapedLane) closed() bool { return l.log == nil || l.Role == api.RoleClosed }

// Collect implements prometheus.Collector.
func (c collector) Collect(to chan<- prometheus.Metric) {
	g, status := gauges{to: to}, c.of.Status
	c.collectNode(g)
	var all []scrapedLane
	for _, local := range status.Lanes.All() {
		now := local.State()
		l := scrapedLane{Lane: status.lane(local).rawStatus(), log: now.Copy, leading: now.Lead != nil, damaged: now.Damage != ""}
		all = append(all, l)
		c.collectLane(g.with(l.label()), l)
	}
	c.collectDropped(g, all)
	c.collectProblems(g, all)
	for name, traffic := range c.of.SinkTraffic() {
		c.collectTraffic(g.with(name), traffic)
	}
}

func (c collector) collectNode(g gauges) {
	file := c.of.Status.InForce.File()
	g.flag(c.ready, len(c.of.Status.Ready()) == 0)
	g.set(c.interval, time.Duration(file.Batch.Interval).Seconds())
	g.set(c.logLimit, float64(file.WAL.MaxBytes))
	parked := c.of.Status.parkedUse()
	g.set(c.parkedBytes, float64(parked.bytes))
	g.set(c.parkedLimit, float64(parked.limit))
	for path, at := range c.of.Status.Certificates.validUntil() {
		g.with(path).set(c.validUntil, float64(at.Unix()))
	}
	g.set(c.lastDamage, float64(c.of.DamagedAt()))
	if free, err := c.of.Disk.Free(file.Node.DataDir); err == nil {
		g.set(c.diskFree, float64(free))
		g.set(c.diskMinFree, float64(c.of.Disk.MinFree()))
	}
}

// collectTraffic leaves out a time that is not known.
func (c collector) collectTraffic(g gauges, t page.SinkTraffic) {
	g.to <- prometheus.MustNewConstMetric(c.ownRecords, prometheus.CounterValue, float64(t.Total), g.labels...)
	if t.LastRecord != nil {
		g.set(c.lastRecord, float64(t.LastRecord.UnixMilli())/1e3)
	}
	if since := cmp.Or(t.LastRecord, t.NoneSince); since != nil {
		g.set(c.idle, max(time.Since(*since).Seconds(), 0))
	}
}

func (c collector) collectLane(g gauges, l scrapedLane) {
	elected := l.Leader == c.of.Status.InForce.First.Node.ID
	// A node that declines the lane stays Raft's leader until another one takes over.
	idle := elected && !l.leading
	g.flag(c.hasLeader, l.Leader != "" && !idle)
	g.flag(c.damaged, l.damaged)
	if l.closed() {
		return
	}
	g.set(c.undelivered, float64(l.log.UndeliveredBytes()))
	g.set(c.waitingBatches, float64(l.Batches.Active))
	g.set(c.spareValues, float64(spareValues(l.log, l.Sinks)))
	g.set(c.lastGap, float64(l.lastGap())/1e3)
	// Without the label lane, a query could not distinguish a follower's stale values.
	if elected || !c.compact {
		parked := l.log.ParkedBySink()
		for _, s := range l.Sinks {
			sink := g.with(s.Name)
			sink.set(c.behind, s.BehindSeconds)
			sink.set(c.parked, float64(parked[s.Name]))
		}
	}
	if l.leading {
		c.collectIntake(g, l.Lane)
		for _, s := range l.Sinks {
			c.collectDelivery(g.with(s.Name), s)
			c.collectAudit(gauges{to: g.to}.with(s.Name), s.Audit)
		}
	}
}

// lastGap returns the time of the most recent gap in Unix milliseconds, or 0.
func (l scrapedLane) lastGap() (at int64) {
	for _, gap := range l.log.Gaps() {
		at = gap.At
	}
	for _, gap := range backfillGaps(l.Lane.Lane, l.log) {
		if gap.Reason != string(backfill.Dropped) { // those have their own alert
			at = max(at, gap.At.UnixMilli())
		}
	}
	return at
}

// collectDropped includes the lanes that this node follows, because an alert fires whenever the
// value rises. For the same reason, it sends nothing for a sum that would lack a closed lane.
func (c collector) collectDropped(g gauges, all []scrapedLane) {
	if c.compact && slices.ContainsFunc(all, scrapedLane.closed) {
		return
	}
	for _, l := range all {
		lane := g.with(l.label())
		for _, s := range l.Sinks {
			lane.with(s.Name).set(c.dropped, float64(s.Dropped))
		}
	}
}

func (c collector) collectIntake(g gauges, status api.Lane) {
	g.flag(c.intakeProblem, status.Intake.Problem != "")
	states := map[string]float64{}
	for _, p := range status.Partitions {
		states[p.State]++
	}
	for state, count := range states {
		g.with(state).set(c.partitions, count)
	}
}

// collectDelivery sends what only the lane's leader knows of a sink. It leaves out what is not known.
func (c collector) collectDelivery(g gauges, s api.Sink) {
	g.set(c.retries, float64(s.Retries))
	g.flag(c.detached, s.Backfill != nil)
	g.set(c.aheadOfLog, float64(s.AheadOfLog))
	b := s.Backfill
	if b == nil || b.Starting {
		return
	}
	g.set(c.backfill.leftOffsets, float64(b.Left))
	g.flag(c.backfill.stalled, !s.Works() || b.NotCatchingUp)
	g.setIfKnown(c.backfill.rate, b.OffsetsPerSecond)
	g.setIfKnown(c.backfill.leftSeconds, b.SecondsToGo)
	if r := b.Retention; r != nil {
		g.set(c.backfill.marginOffsets, float64(r.MarginOffsets))
		g.setIfKnown(c.backfill.marginSeconds, r.MarginSeconds)
		g.flag(c.backfill.nearRetention, r.Near)
		g.set(c.backfill.expired, float64(r.Expired))
	}
}

// collectAudit sends series without the label lane, because one node audits a sink in all lanes.
func (c collector) collectAudit(g gauges, a *api.SinkAudit) {
	if a == nil {
		return
	}
	state := a.State
	if a.Stalled && state != api.AuditDiffers {
		state = "stalled"
	}
	g.with(state).set(c.audit.state, 1)
	g.set(c.audit.different, float64(a.DifferentRecords()))
	g.set(c.audit.coverage, a.Coverage())
	if a.VerifiedTo != nil {
		g.set(c.audit.verified, float64(a.VerifiedTo.UnixMilli())/1e3)
	}
	if a.VerifiedSince != nil {
		g.set(c.audit.since, float64(a.VerifiedSince.UnixMilli())/1e3)
	}
	if a.RecheckedAt != nil {
		g.set(c.audit.rechecked, float64(a.RecheckedAt.UnixMilli())/1e3)
	}
}
