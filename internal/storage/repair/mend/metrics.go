package mend

import (
	"fmt"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/internal/base/metrics"
)

// scrubMetrics are always counted, and exported only if there is a registerer.
type scrubMetrics struct {
	unregister func()

	bytes  prometheus.Counter
	rounds prometheus.Counter
	last   prometheus.Gauge
	found  *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer) (*scrubMetrics, error) {
	m := &scrubMetrics{
		bytes: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "forebay_scrub_bytes_total",
			Help: "Bytes of finished segments that the scrub has read from disk and verified.",
		}),
		rounds: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "forebay_scrub_rounds_total",
			Help: "Number of scrub rounds that read all finished segments.",
		}),
		last: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "forebay_scrub_last_round_timestamp_seconds",
			Help: "Unix time at which the last scrub round read all finished segments, or 0 before the first round.",
		}),
		found: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "forebay_scrub_found_total",
			Help: "Problems found by the scrub, by kind: damage, an entry on this node that differs from the majority (differs), " +
				"or such an entry on another node (elsewhere).",
		}, []string{"kind"}),
	}
	for _, kind := range []string{"damage", "differs", "elsewhere"} {
		m.found.WithLabelValues(kind)
	}
	var err error
	if m.unregister, err = metrics.Register(reg, m.bytes, m.rounds, m.last, m.found); err != nil {
		return nil, fmt.Errorf("registering the scrub metrics: %w", err)
	}
	return m, nil
}

func (m *scrubMetrics) round() {
	m.rounds.Inc()
	m.last.Set(float64(time.Now().Unix()))
}
