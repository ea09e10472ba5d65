package wal

import (
	"fmt"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/internal/base/metrics"
)

// logMetrics are the metrics of one log. They are always counted, and exported only if there is a
// registerer.
type logMetrics struct {
	unregister func() // lets a log of the same lane be opened again
	collectors []prometheus.Collector

	appendSeconds prometheus.Histogram
	syncSeconds   prometheus.Histogram
	appended      prometheus.Counter
	appendedBytes prometheus.Counter
	coldReads     prometheus.Counter
	tornTails     prometheus.Counter
}

func newMetrics(l *Log) *logMetrics {
	// From 50 µs to 6.5 s. Anything slower is a hung disk.
	buckets := prometheus.ExponentialBuckets(50e-6, 2, 18)
	m := &logMetrics{
		unregister: func() {},
		appendSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "forebay_wal_append_seconds", Help: "Time to write and sync one group of entries.", Buckets: buckets,
		}),
		syncSeconds: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "forebay_wal_sync_seconds", Help: "Time to sync one group of entries.", Buckets: buckets,
		}),
		appended: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "forebay_wal_appended_entries_total", Help: "Entries written and synced.",
		}),
		appendedBytes: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "forebay_wal_appended_bytes_total", Help: "Bytes of entries written and synced, including framing.",
		}),
		coldReads: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "forebay_wal_cold_reads_total", Help: "Entries read from disk instead of from memory.",
		}),
		tornTails: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "forebay_wal_torn_tails_total", Help: "Torn tails truncated when the log was opened. A torn tail was never acknowledged.",
		}),
	}
	gauge := func(name, help string, value func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value)
	}
	m.collectors = []prometheus.Collector{
		m.appendSeconds, m.syncSeconds, m.appended, m.appendedBytes, m.coldReads, m.tornTails,
		gauge("forebay_wal_bytes", "Total size of the segments on disk, in bytes.", func() float64 { return float64(l.Bytes()) }),
		gauge("forebay_wal_segments", "Number of segments on disk.", func() float64 { return float64(l.Stats().Segments) }),
		gauge("forebay_wal_first_index", "Index of the oldest entry, or 0 if the log is empty.",
			func() float64 { return float64(l.Stats().First) }),
		gauge("forebay_wal_last_index", "Index of the newest entry, or 0 if the log is empty.",
			func() float64 { return float64(l.Stats().Last) }),
		gauge("forebay_wal_floor_index", "Index of the first entry that is still needed.",
			func() float64 { return float64(l.Stats().Floor) }),
		gauge("forebay_wal_failed", "1 if a write or sync has failed or damage was found, otherwise 0.", func() float64 {
			if l.Err() != nil {
				return 1
			}
			return 0
		}),
	}
	return m
}

// register exports the metrics. The log must be open, because a scrape may come at once. reg may
// be nil.
func (m *logMetrics) register(reg prometheus.Registerer, lane string) error {
	if reg == nil {
		return nil
	}
	labelled := prometheus.WrapRegistererWith(prometheus.Labels{"lane": lane}, reg)
	var err error
	if m.unregister, err = metrics.Register(labelled, m.collectors...); err != nil {
		return fmt.Errorf("registering metrics of lane %q: %w", lane, err)
	}
	return nil
}
