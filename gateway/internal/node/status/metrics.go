package status

import (
	"cmp"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/gateway/internal/config/resources"
	"forebay/gateway/internal/delivery/backfill"
	"forebay/gateway/internal/server/page"
	"forebay/internal/api"
	"forebay/internal/base/metrics"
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

// Gatherer returns all metrics for /metrics.
func (m *Metrics) Gatherer() prometheus.Gatherer {
	status := prometheus.NewRegistry()
	status.MustRegister(m)
	lagSeries := func() int { return m.Status.InForce.File().Node.LagSeries }
	return prometheus.Gatherers{metrics.Bounded(m.Registered, "forebay_receiver_lag_records", lagSeries, "partition", "topic"), status}
}

// Describe describes nothing, which makes the collector an unchecked one.
func (*Metrics) Describe(chan<- *prometheus.Desc) {}

// gauges sends gauges that have the same labels.
type gauges struct {
	to     chan<- prometheus.Metric
	labels prometheus.Labels
}

func (g gauges) with(label, value string) gauges {
	labels := prometheus.Labels{label: value}
	for name, value := range g.labels {
		labels[name] = value
	}
	return gauges{g.to, labels}
}

func (g gauges) set(name, help string, value float64) {
	g.to <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, nil, g.labels), prometheus.GaugeValue, value)
}

func (g gauges) setIfKnown(name, help string, value *float64) {
	if value != nil {
		g.set(name, help, *value)
	}
}

func (g gauges) flag(name, help string, on bool) {
	value := 0.0
	if on {
		value = 1
	}
	g.set(name, help, value)
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(to chan<- prometheus.Metric) {
	g, c := gauges{to: to}, m.Status.InForce.File()
	g.flag("forebay_ready", "1 while /-/ready responds with status 200.", len(m.Status.Ready()) == 0)
	g.set("forebay_batch_interval_seconds", "The value of batch.interval.", time.Duration(c.Batch.Interval).Seconds())
	g.set("forebay_log_limit_bytes", "The value of wal.maxBytes.", float64(c.WAL.MaxBytes))
	g.set("forebay_last_damage_timestamp_seconds", "Unix time at which this process last started to repair a lane, or 0 if it never has.", float64(m.DamagedAt()))
	if free, err := m.Disk.Free(c.Node.DataDir); err == nil {
		g.set("forebay_disk_free_bytes", "Free space on the disk that holds the data directory.", float64(free))
		g.set("forebay_disk_min_free_bytes", "Free disk space below which ingestion pauses.", float64(m.Disk.MinFree()))
	}
	for _, local := range m.Status.Lanes.All() {
		m.Status.lane(local).collect(g.with("lane", strconv.FormatUint(uint64(local.Number), 10)))
	}
	for name, traffic := range m.SinkTraffic() {
		collectTraffic(g.with("sink", name), traffic)
	}
}

// collectTraffic leaves out a time that is not known.
func collectTraffic(g gauges, t page.SinkTraffic) {
	own := prometheus.NewDesc("forebay_sink_own_records_total", "Number of records that the sink has processed in all lanes, counting only its own topics and the dead letters and redriven records addressed to it.", nil, g.labels)
	g.to <- prometheus.MustNewConstMetric(own, prometheus.CounterValue, float64(t.Total))
	if t.LastRecord != nil {
		g.set("forebay_sink_last_record_timestamp_seconds", "Unix time at which the batch containing the sink's most recent record was cut.", float64(t.LastRecord.UnixMilli())/1e3)
	}
	if since := cmp.Or(t.LastRecord, t.NoneSince); since != nil {
		g.set("forebay_sink_idle_seconds", "Age of the sink's most recent record, or a lower bound on that age if it is unknown.", max(time.Since(*since).Seconds(), 0))
	}
}

func (local laneStatus) collect(g gauges) {
	now := local.State()
	lane, lead, damage := now.Copy, now.Lead, now.Damage
	status := local.rawStatus()
	// A node that declines the lane stays Raft's leader until another one takes over.
	idle := status.Leader == local.of.InForce.First.Node.ID && lead == nil
	g.flag("forebay_lane_has_leader", "1 while this node knows of a leader for the lane. On the leader itself, 1 only while it is receiving and delivering.", status.Leader != "" && !idle)
	g.flag("forebay_log_damaged", "1 while a single node continues to run with a damaged log.", damage != "")
	if lane == nil {
		return
	}
	g.set("forebay_log_undelivered_bytes", "Size of the part of the log that at least one sink still needs.", float64(lane.UndeliveredBytes()))
	var lastGap int64
	for _, gap := range lane.Gaps() {
		lastGap = gap.At
	}
	for _, gap := range backfillGaps(local.Number, lane) {
		if gap.Reason != string(backfill.Dropped) { // those have their own alert
			lastGap = max(lastGap, gap.At.UnixMilli())
		}
	}
	g.set("forebay_last_gap_timestamp_seconds", "Unix time at which the most recent gap was recorded, or 0 if there is none.", float64(lastGap)/1e3)
	parked := lane.ParkedBySink()
	for _, s := range status.Sinks {
		sink := g.with("sink", s.Name)
		sink.set("forebay_sink_behind_seconds", "Age of the oldest batch that the sink has not received.", s.BehindSeconds)
		sink.set("forebay_sink_parked_records", "Number of records that are currently parked for the sink.", float64(parked[s.Name]))
		sink.set("forebay_sink_dropped_records", "Total number of records that the sink has dropped, as recorded in the log.", float64(s.Dropped))
		if lead != nil {
			sink.set("forebay_sink_retries", "Number of consecutive failed delivery attempts.", float64(s.Retries))
			collectBackfill(sink, s)
		}
	}
	if lead != nil {
		collectIntake(g, status)
	}
}

func collectIntake(g gauges, status api.Lane) {
	g.flag("forebay_intake_problem", "1 while the status reports a problem with a receiver.", status.Intake.Problem != "")
	states := map[string]float64{}
	for _, p := range status.Partitions {
		states[p.State]++
	}
	for state, count := range states {
		g.with("state", state).set("forebay_intake_partitions", "Number of partitions in each state.", count)
	}
}

// collectBackfill leaves out what is not known.
func collectBackfill(g gauges, s api.Sink) {
	g.flag("forebay_sink_detached", "1 while the sink is detached and receives nothing from the log.", s.Backfill != nil)
	g.set("forebay_sink_ahead_of_log_offsets", "Number of offsets that the sink already has and that the log must consume again after an adoption.", float64(s.AheadOfLog))
	b := s.Backfill
	if b == nil || b.Starting {
		return
	}
	g.set("forebay_backfill_left_offsets", "Number of offsets between the sink's position and the end of the log.", float64(b.Left))
	g.flag("forebay_backfill_stalled", "1 while the sink is not delivering or is not catching up.", !s.Works() || b.NotCatchingUp)
	g.setIfKnown("forebay_backfill_offsets_per_second", "Backfill rate in offsets per second.", b.OffsetsPerSecond)
	g.setIfKnown("forebay_backfill_left_seconds", "Estimated time until the backfill finishes and the sink joins the log.", b.SecondsToGo)
	if r := b.Retention; r != nil {
		g.set("forebay_backfill_retention_margin_offsets", "Number of offsets between Kafka's oldest offset and the sink's position, in the partition with the smallest margin.", float64(r.MarginOffsets))
		g.setIfKnown("forebay_backfill_retention_margin_seconds", "Time until Kafka may delete the sink's next record.", r.MarginSeconds)
		g.flag("forebay_backfill_retention_near", "1 while the sink is stalled within the last quarter of Kafka's retention period.", r.Near)
		g.set("forebay_backfill_expired_offsets", "Number of offsets that Kafka has deleted before the sink received them.", float64(r.Expired))
	}
}
