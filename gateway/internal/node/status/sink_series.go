package status

import "forebay/internal/base/metrics"

// SinkRules returns the rules by which node.sinkSeries = "compact" aggregates the gauges and
// histograms that have the labels lane and sink, in whichever package they are declared. A test of
// package node fails if such a metric has no rule. docs/reference/metrics.md lists the rules.
func SinkRules() metrics.Rules {
	return metrics.Rules{
		"forebay_batch_scheduling_delay_seconds": metrics.SumOverSinks,
		"forebay_batch_processing_seconds":       metrics.SumOverSinks,
		"forebay_batch_total_delay_seconds":      metrics.SumOverSinks,
		"forebay_sink_delivery_seconds":          metrics.SumWithoutBuckets,

		"forebay_sink_cursor":                         metrics.Omit,
		"forebay_sink_state":                          metrics.Max,
		"forebay_sink_retries":                        metrics.Max,
		"forebay_sink_behind_seconds":                 metrics.Max,
		"forebay_sink_last_success_timestamp_seconds": metrics.Max,
		"forebay_sink_unstored_fields":                metrics.Max, // the lanes mostly see the same fields
		"forebay_sink_detached":                       metrics.Max,
		"forebay_sink_lag_batches":                    metrics.Sum,
		"forebay_sink_in_flight_batches":              metrics.Sum,
		"forebay_sink_rate_limit_records_per_second":  metrics.Sum,
		"forebay_sink_parked_records":                 metrics.Sum,
		"forebay_sink_dropped_records":                metrics.Sum,
		"forebay_sink_ahead_of_log_offsets":           metrics.Sum,

		"forebay_backfill_left_offsets":             metrics.Sum,
		"forebay_backfill_offsets_per_second":       metrics.Sum,
		"forebay_backfill_expired_offsets":          metrics.Sum,
		"forebay_backfill_left_seconds":             metrics.Max,
		"forebay_backfill_stalled":                  metrics.Max,
		"forebay_backfill_retention_near":           metrics.Max,
		"forebay_backfill_retention_margin_offsets": metrics.Min,
		"forebay_backfill_retention_margin_seconds": metrics.Min,

		"forebay_backpressure_limit_records_per_second": metrics.Sum,
	}
}
