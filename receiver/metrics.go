package receiver

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"forebay/internal/base/metrics"
)

// laneMetrics are those of one lane's receiver. Later terms reuse the registered collectors.
type laneMetrics struct {
	records, bytes, blocks  prometheus.Counter
	sessions, commits       prometheus.Counter
	commitFailures, refused prometheus.Counter
	held                    prometheus.Counter
	limit                   prometheus.Gauge
	joined, blocked         prometheus.Gauge
	unkeepable              prometheus.Counter
	lag                     *prometheus.GaugeVec
	gaps, skipped           *prometheus.CounterVec
	errors                  prometheus.Counter
	topicChanges            prometheus.Counter
	rewinds, rewound        prometheus.Counter
	followerBytes           prometheus.Counter
	throttled               prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, lane uint32) (*laneMetrics, error) {
	labels := prometheus.Labels{"lane": strconv.FormatUint(uint64(lane), 10)}
	shared := &metrics.Shared{Registerer: reg}
	counter := func(name, help string) prometheus.Counter {
		opts := prometheus.CounterOpts{Name: "forebay_receiver_" + name, Help: help, ConstLabels: labels}
		return metrics.Share(shared, prometheus.NewCounter(opts))
	}
	gauge := func(name, help string) prometheus.Gauge {
		opts := prometheus.GaugeOpts{Name: "forebay_receiver_" + name, Help: help, ConstLabels: labels}
		return metrics.Share(shared, prometheus.NewGauge(opts))
	}
	counters := func(name, help string, by ...string) *prometheus.CounterVec {
		opts := prometheus.CounterOpts{Name: "forebay_receiver_" + name, Help: help, ConstLabels: labels}
		return metrics.Share(shared, prometheus.NewCounterVec(opts, by))
	}
	m := &laneMetrics{
		records:        counter("records_total", "Records consumed from Kafka and added to blocks."),
		bytes:          counter("bytes_total", "Bytes of keys, values and headers consumed from Kafka and added to blocks."),
		blocks:         counter("blocks_total", "Blocks accepted by the log."),
		refused:        counter("blocks_refused_total", "Blocks rejected by the log. Their partitions resumed from the offsets in the log."),
		sessions:       counter("sessions_total", "Consumer group sessions started. Every rebalance starts a new session."),
		commits:        counter("commits_total", "Attempts to commit offsets to Kafka."),
		commitFailures: counter("commit_failures_total", "Errors that Kafka returned for offset commits."),
		held:           counter("held_seconds_total", "Time during which the log paused ingestion, in seconds."),
		errors:         counter("kafka_errors_total", "Errors reported by the Kafka consumer."),
		topicChanges:   counter("topic_changes_total", "Times that a topic was found to have been deleted and recreated."),
		rewinds:        counter("rewinds_total", "Times that consumption moved back because Kafka had lost already consumed records at the end of a partition."),
		rewound:        counter("rewound_records_total", "Already consumed offsets that Kafka lost or reassigned to other records."),
		throttled:      counter("throttled_seconds_total", "Time during which brokers throttled fetch requests to enforce a quota, in seconds."),
		followerBytes:  counter("follower_bytes_total", "Bytes of record batches fetched from followers instead of leaders (see node.rack)."),
		limit:          gauge("rate_limit_records_per_second", "This lane's share of the record rate limit. 0 if there is no limit or the lane has no partitions."),
		joined:         gauge("joined", "1 while the lane is a member of the consumer group."),
		blocked:        gauge("blocked_partitions", "Partitions blocked by a record that cannot be stored in the log. See forebay status and forebay gaps skip."),
		unkeepable:     counter("unkeepable_records_total", "Records that cannot be stored in the log because they are too large or have too many headers."),
		gaps:           counters("gaps_total", "Gaps recorded in the log.", "reason"),
		skipped:        counters("gap_records_total", "Offsets covered by recorded gaps.", "reason"),
		lag: metrics.Share(shared, prometheus.NewGaugeVec(prometheus.GaugeOpts{
			Name: "forebay_receiver_lag_records", Help: "Consumer lag: the number of offsets between the log's next offset and the end of the Kafka partition.", ConstLabels: labels,
		}, []string{"topic", "partition"})),
	}
	return m, shared.Err()
}
