package replicate

import (
	"errors"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/internal/base/hold"
	"forebay/internal/base/metrics"
	"forebay/replicate/keep"
)

// The reasons that [Term.Held] gives for holding intake.
const (
	HeldMaxBytes   = keep.HeldMaxBytes
	HeldMinFree    = keep.HeldMinFree
	HeldMaxBatches = keep.HeldMaxBatches
	HeldOthers     = keep.HeldOthers // followed by a colon and the nodes
)

var heldReasons = [...]string{HeldMaxBytes, HeldMinFree, HeldMaxBatches, HeldOthers}

// laneMetrics are the metrics of one lane.
type laneMetrics struct {
	// unregister removes the metrics, so that the lane can be opened again.
	unregister func()

	appends   prometheus.Histogram
	inFlight  prometheus.Gauge
	refused   prometheus.Counter
	applied   prometheus.Gauge
	floor     prometheus.Gauge
	snapshots *prometheus.CounterVec
	held      *prometheus.GaugeVec
	leading   prometheus.Gauge
	drained   prometheus.Gauge
	copied    prometheus.Counter
}

// newMetrics declares the metrics and registers them; reg may be nil.
func newMetrics(reg prometheus.Registerer, lane uint32, store Store) (*laneMetrics, error) {
	labels := prometheus.Labels{"lane": strconv.FormatUint(uint64(lane), 10)}
	gauge := func(name, help string) prometheus.Gauge {
		return prometheus.NewGauge(prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: labels})
	}
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help, ConstLabels: labels})
	}
	read := func(name, help string, fn func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: labels}, fn)
	}
	m := &laneMetrics{
		appends: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "forebay_log_append_seconds", Help: "Time from proposing a block to receiving its outcome, in seconds.", ConstLabels: labels,
			Buckets: prometheus.ExponentialBuckets(0.0005, 2, 16),
		}),
		inFlight: gauge("forebay_log_in_flight_bytes", "Bytes of proposed blocks that have no outcome yet."),
		refused:  counter("forebay_log_refused_entries_total", "Log entries rejected by the state machine."),
		applied:  gauge("forebay_log_applied_index", "Index of the last log entry applied to the state machine."),
		floor:    gauge("forebay_log_floor_index", "Index of the oldest log entry that is still needed (the floor of the log)."),
		snapshots: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "forebay_log_snapshots_total", Help: "Snapshots taken of the state machine, by result.", ConstLabels: labels,
		}, []string{"result"}),
		held: prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "forebay_intake_held", Help: "1 while ingestion is paused for lack of space, by reason.", ConstLabels: labels,
		}, []string{"reason"}),
		leading: gauge("forebay_lane_leading", "1 while this node is the leader of the lane."),
		drained: gauge("forebay_intake_drained", "1 while ingestion is paused by a drain."),
		copied:  counter("forebay_log_parked_copied_bytes_total", "Bytes of parked records that were copied to the end of the log."),
	}
	m.snapshots.WithLabelValues("ok")
	m.snapshots.WithLabelValues("error")
	m.setHeld("")
	all := []prometheus.Collector{
		m.appends, m.inFlight, m.refused, m.applied, m.floor, m.snapshots, m.held, m.drained, m.leading, m.copied,
		read("forebay_log_bytes", "Size of the log on disk, in bytes.", func() float64 { return float64(store.Bytes()) }),
		read("forebay_log_first_index", "Index of the first entry in the log.", func() float64 { return indexOrZero(store.FirstIndex) }),
		read("forebay_log_last_index", "Index of the last entry in the log.", func() float64 { return indexOrZero(store.LastIndex) }),
	}
	var err error
	if m.unregister, err = metrics.Register(reg, all...); err != nil {
		return nil, errors.Join(errors.New("registering the lane's metrics"), err)
	}
	return m, nil
}

func indexOrZero(fn func() (uint64, error)) float64 {
	i, err := fn()
	if err != nil {
		return 0
	}
	return float64(i)
}

// setHeld shows why intake is held. "" means that it is open.
func (m *laneMetrics) setHeld(reason string) {
	show := func(gauge prometheus.Gauge, limit string) {
		v := 0.0
		if limit == hold.Parse(reason).Limit {
			v = 1
		}
		gauge.Set(v)
	}
	show(m.drained, hold.Drain)
	for _, r := range heldReasons {
		show(m.held.WithLabelValues(r), r)
	}
}
