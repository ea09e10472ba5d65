package batcher

import (
	"github.com/prometheus/client_golang/prometheus"

	"forebay/internal/base/metrics"
)

// laneMetrics are those of one lane. Counters and histograms outlive a term. A sink's state,
// cursor and lag end with the term, so that a follower shows no stale values.
type laneMetrics struct {
	cuts        *prometheus.CounterVec // lane, cause
	cutFailures prometheus.Counter
	lastCut     prometheus.Gauge

	batches, records, bytes  *prometheus.CounterVec // lane, sink
	written, leftOut         *prometheus.CounterVec
	attempts, failures, lost *prometheus.CounterVec
	refused                  *prometheus.CounterVec // lane, sink, policy
	state                    *prometheus.GaugeVec   // lane, sink, state
	cursor, lag, lastSuccess *prometheus.GaugeVec
	unstored                 *prometheus.GaugeVec
	delivery                 *prometheus.HistogramVec
	scheduling, processing   *prometheus.HistogramVec
	total                    *prometheus.HistogramVec

	// These have series only for the sinks that use the feature.
	speculated, speculationWon, held *prometheus.CounterVec // lane, sink
	restValues, memoryWait           *prometheus.CounterVec
	concurrent, rateLimit            *prometheus.GaugeVec
}

func newLaneMetrics(reg prometheus.Registerer, lane string) (*laneMetrics, error) {
	shared := &metrics.Shared{Registerer: reg}
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		opts := prometheus.CounterOpts{Name: name, Help: help}
		return metrics.Share(shared, prometheus.NewCounterVec(opts, labels))
	}
	gauge := func(name, help string, labels ...string) *prometheus.GaugeVec {
		opts := prometheus.GaugeOpts{Name: name, Help: help}
		return metrics.Share(shared, prometheus.NewGaugeVec(opts, labels))
	}
	// Histograms are by lane and sink, with buckets from 1 ms to an hour.
	histogram := func(name, help string) *prometheus.HistogramVec {
		opts := prometheus.HistogramOpts{Name: name, Help: help, Buckets: []float64{
			.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300, 900, 3600,
		}}
		return metrics.Share(shared, prometheus.NewHistogramVec(opts, []string{"lane", "sink"}))
	}
	cutFailures := counter("forebay_batch_cut_failures_total", "Failed attempts to cut a batch.", "lane")
	lastCut := gauge("forebay_batch_last_cut", "Sequence number of the last batch that this process cut.", "lane")
	m := &laneMetrics{
		cuts:        counter("forebay_batch_cuts_total", "Batches cut, by the cause of the cut.", "lane", "cause"),
		cutFailures: cutFailures.WithLabelValues(lane),
		lastCut:     lastCut.WithLabelValues(lane),

		batches:     counter("forebay_sink_delivered_batches_total", "Batches delivered.", "lane", "sink"),
		records:     counter("forebay_sink_delivered_records_total", "Records delivered, excluding redeliveries.", "lane", "sink"),
		written:     counter("forebay_sink_written_records_total", "Delivered records that the sink's mapping kept.", "lane", "sink"),
		leftOut:     counter("forebay_sink_left_out_records_total", "Delivered records that the sink's mapping filtered out.", "lane", "sink"),
		bytes:       counter("forebay_sink_delivered_bytes_total", "Bytes of keys, values and headers delivered.", "lane", "sink"),
		attempts:    counter("forebay_sink_attempts_total", "Attempts to open the sink or to deliver a batch.", "lane", "sink"),
		failures:    counter("forebay_sink_failures_total", "Failed attempts to open the sink or to deliver a batch.", "lane", "sink"),
		lost:        counter("forebay_sink_lost_batches_total", "Batches lost because delivery to an at-most-once sink failed.", "lane", "sink"),
		refused:     counter("forebay_sink_refused_records_total", "Records refused by the sink, by policy. A blocked sink counts them again on every attempt.", "lane", "sink", "policy"),
		state:       gauge("forebay_sink_state", "1 for the sink's current state.", "lane", "sink", "state"),
		cursor:      gauge("forebay_sink_cursor", "Sequence number of the next batch that the sink needs.", "lane", "sink"),
		lag:         gauge("forebay_sink_lag_batches", "Batches that have been cut but not yet delivered to the sink.", "lane", "sink"),
		lastSuccess: gauge("forebay_sink_last_success_timestamp_seconds", "Unix timestamp of the last successful batch delivery.", "lane", "sink"),
		unstored:    gauge("forebay_sink_unstored_fields", "Fields of delivered records that the sink did not store and reports in a warning.", "lane", "sink"),
		delivery:    histogram("forebay_sink_delivery_seconds", "Duration of an attempt to deliver a batch, excluding any time before the batch was cut, in seconds."),
		scheduling:  histogram("forebay_batch_scheduling_delay_seconds", "Time from cutting a batch until the sink receives it (or the remainder of it, if delivery started before the cut), in seconds."),
		processing:  histogram("forebay_batch_processing_seconds", "Time from the end of the scheduling delay until the delivery is recorded as done, across all attempts, in seconds."),
		total:       histogram("forebay_batch_total_delay_seconds", "Time from cutting a batch until its delivery is recorded as done, in seconds."),

		speculated:     counter("forebay_sink_speculative_attempts_total", "Speculative attempts started in parallel with a slow attempt.", "lane", "sink"),
		speculationWon: counter("forebay_sink_speculative_wins_total", "Batches that the speculative attempt delivered first.", "lane", "sink"),
		held:           counter("forebay_sink_rate_held_seconds_total", "Time during which batches were throttled by the sink's maxRate, in seconds.", "lane", "sink"),
		restValues:     counter("forebay_sink_rest_values_total", "Values stored in the mapping.rest column because their own column cannot store them.", "lane", "sink"),
		memoryWait:     counter("forebay_sink_memory_wait_seconds_total", "Time that batches with a large record spent waiting for memory, in seconds.", "lane", "sink"),
		concurrent:     gauge("forebay_sink_in_flight_batches", "Batches in progress for a sink that uses concurrency.", "lane", "sink"),
		rateLimit:      gauge("forebay_sink_rate_limit_records_per_second", "This lane's share of the sink's maxRate.", "lane", "sink"),
	}
	return m, shared.Err()
}

// sinkMetrics are those of one sink.
type sinkMetrics struct {
	all                                     *laneMetrics
	lane, sink                              string
	batches, records, bytes                 prometheus.Counter
	written, leftOut                        prometheus.Counter
	attempts, failures, lost                prometheus.Counter
	delivery, scheduling, processing, total prometheus.Observer
}

func (m *laneMetrics) forSink(lane, sink string) *sinkMetrics {
	return &sinkMetrics{
		all: m, lane: lane, sink: sink,
		batches: m.batches.WithLabelValues(lane, sink), records: m.records.WithLabelValues(lane, sink),
		written: m.written.WithLabelValues(lane, sink), leftOut: m.leftOut.WithLabelValues(lane, sink),
		bytes: m.bytes.WithLabelValues(lane, sink), attempts: m.attempts.WithLabelValues(lane, sink),
		failures: m.failures.WithLabelValues(lane, sink), lost: m.lost.WithLabelValues(lane, sink),
		delivery: m.delivery.WithLabelValues(lane, sink), scheduling: m.scheduling.WithLabelValues(lane, sink),
		processing: m.processing.WithLabelValues(lane, sink), total: m.total.WithLabelValues(lane, sink),
	}
}

func (s *sinkMetrics) refused(p Policy, n int) {
	s.all.refused.WithLabelValues(s.lane, s.sink, string(p)).Add(float64(n))
}

// inState replaces the series of the previous state with that of the current one.
func (s *sinkMetrics) inState(before, now State) {
	if before != now {
		s.all.state.DeleteLabelValues(s.lane, s.sink, string(before))
	}
	s.all.state.WithLabelValues(s.lane, s.sink, string(now)).Set(1)
}

func (s *sinkMetrics) at(cursor, lag uint64) {
	s.all.cursor.WithLabelValues(s.lane, s.sink).Set(float64(cursor))
	s.all.lag.WithLabelValues(s.lane, s.sink).Set(float64(lag))
}

func (s *sinkMetrics) succeeded(unixSeconds float64) {
	s.all.lastSuccess.WithLabelValues(s.lane, s.sink).Set(unixSeconds)
}

// add adds to this sink's series of a counter.
func (s *sinkMetrics) add(counter *prometheus.CounterVec, n float64) {
	counter.WithLabelValues(s.lane, s.sink).Add(n)
}

// set sets this sink's series of a gauge.
func (s *sinkMetrics) set(gauge *prometheus.GaugeVec, n float64) {
	gauge.WithLabelValues(s.lane, s.sink).Set(n)
}

// end removes the gauges that only hold while this node leads the lane.
func (s *sinkMetrics) end() {
	s.all.state.DeletePartialMatch(prometheus.Labels{"lane": s.lane, "sink": s.sink})
	s.all.cursor.DeleteLabelValues(s.lane, s.sink)
	s.all.lag.DeleteLabelValues(s.lane, s.sink)
	s.all.unstored.DeleteLabelValues(s.lane, s.sink)
	s.all.concurrent.DeleteLabelValues(s.lane, s.sink)
	s.all.rateLimit.DeleteLabelValues(s.lane, s.sink)
}
