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
			Help: "Bytes of finished segments read from the disk and checked.",
		}),
		rounds: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "forebay_scrub_rounds_total",
			Help: "Times that all finished segments were read.",
		}),
		last: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "forebay_scrub_last_round_timestamp_seconds",
			Help: "When all finished segments had last been read, in Unix time; 0 before the first time.",
		}),
		found: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "forebay_scrub_found_total",
			Help: "What was found: damage, an entry that differs from the majority of nodes, or one that differs elsewhere.",
		}, []string{"kind"}),
	}
	for _, kind := range []string{"damage", "differs", "elsewhere"} {
		m.found.WithLabelValues(kind)
	}
	var err error
	if m.unregister, err = metrics.Register(reg, m.bytes, m.rounds, m.last, m.found); err != nil {
		return nil, fmt.Errorf("registering the metrics of the scrub: %w", err)
	}
	return m, nil
}

func (m *scrubMetrics) round() {
	m.rounds.Inc()
	m.last.Set(float64(time.Now().Unix()))
}
