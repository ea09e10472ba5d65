package status

import "github.com/prometheus/client_golang/prometheus"

// declared describes the metrics that are derived from the status. They are grouped by their labels.
type declared struct {
	all []*prometheus.Desc

	// no labels
	ready, interval, logLimit, lastDamage, diskFree, diskMinFree *prometheus.Desc
	parkedBytes, parkedLimit                                     *prometheus.Desc
	// file
	validUntil *prometheus.Desc
	// lane
	hasLeader, damaged, undelivered, lastGap, intakeProblem *prometheus.Desc
	waitingBatches, spareValues                             *prometheus.Desc
	// lane, state
	partitions *prometheus.Desc
	// code, severity, subject, acknowledged
	problems *prometheus.Desc
	// sink
	ownRecords, lastRecord, idle *prometheus.Desc
	audit                        declaredAudit
	// lane, sink
	behind, parked, dropped, retries, detached, aheadOfLog *prometheus.Desc
	backfill                                               declaredBackfill
}

type declaredAudit struct {
	// state also has the label state.
	state, different, coverage, verified, since, rechecked *prometheus.Desc
}

type declaredBackfill struct {
	leftOffsets, stalled, rate, leftSeconds              *prometheus.Desc
	marginOffsets, marginSeconds, nearRetention, expired *prometheus.Desc
}

func declare() *declared {
	var all []*prometheus.Desc
	by := func(labels ...string) func(name, help string) *prometheus.Desc {
		return func(name, help string) *prometheus.Desc {
			desc := prometheus.NewDesc(name, help, labels, nil)
			all = append(all, desc)
			return desc
		}
	}
	node, lane, laneAndState, sink, laneAndSink := by(), by("lane"), by("lane", "state"), by("sink"), by("lane", "sink")
	d := &declared{
		ready:       node("forebay_ready", "1 while /-/ready responds with status 200."),
		interval:    node("forebay_batch_interval_seconds", "The value of batch.interval."),
		logLimit:    node("forebay_log_limit_bytes", "The value of wal.maxBytes."),
		lastDamage:  node("forebay_last_damage_timestamp_seconds", "Unix time at which this process last started to repair a lane, or 0 if it never has."),
		diskFree:    node("forebay_disk_free_bytes", "Free space on the disk that holds the data directory."),
		diskMinFree: node("forebay_disk_min_free_bytes", "Free disk space below which ingestion pauses."),
		parkedBytes: node("forebay_parked_bytes", "Size of the parked records of all lanes, as parked.maxBytes counts it."),
		parkedLimit: node("forebay_parked_limit_bytes", "The value of parked.maxBytes, or a quarter of wal.maxBytes if that is less."),

		validUntil: by("file")("forebay_certificate_valid_until_timestamp_seconds", "Unix time at which the first certificate that this node needs from the file expires."),

		hasLeader:     lane("forebay_lane_has_leader", "1 while this node knows of a leader for the lane. On the leader itself, 1 only while it is receiving and delivering."),
		damaged:       lane("forebay_log_damaged", "1 while a single node continues to run with a damaged log."),
		undelivered:   lane("forebay_log_undelivered_bytes", "Size of the part of the log that at least one sink still needs."),
		lastGap:       lane("forebay_last_gap_timestamp_seconds", "Unix time at which the most recent gap was recorded, or 0 if there is none."),
		intakeProblem: lane("forebay_intake_problem", "1 while the status reports a problem with a receiver."),
		partitions:    laneAndState("forebay_intake_partitions", "Number of partitions in each state."),

		waitingBatches: lane("forebay_log_waiting_batches", "Number of batches that at least one sink still needs."),
		spareValues:    lane("forebay_log_spare_values", "Number of further administrative values that the lane can store."),

		problems: by("code", "severity", "subject", "acknowledged")("forebay_problems", "Number of problems with this code that this node has detected in itself or in the lanes that it leads."),

		ownRecords: sink("forebay_sink_own_records_total", "Number of records that the sink has processed in all lanes, counting only its own topics and the dead letters and redriven records addressed to it."),
		lastRecord: sink("forebay_sink_last_record_timestamp_seconds", "Unix time at which the batch containing the sink's most recent record was cut."),
		idle:       sink("forebay_sink_idle_seconds", "Age of the sink's most recent record, or a lower bound on that age if it is unknown."),

		audit: declaredAudit{
			state:     by("sink", "state")("forebay_audit_state", "1 for the current state of the sink's continuous audit: verified, differs, stalled or unverified."),
			different: sink("forebay_audit_different_records", "Number of records that currently differ in the sink's destination."),
			coverage:  sink("forebay_audit_coverage_ratio", "Share of the delivered records that the audit has compared instead of skipping them."),
			verified:  sink("forebay_audit_verified_timestamp_seconds", "Unix time up to which the sink's deliveries have been verified."),
			since:     sink("forebay_audit_verified_since_timestamp_seconds", "Unix time from which the sink's deliveries are verified. Absent unless older records are not covered."),
			rechecked: sink("forebay_audit_rechecked_timestamp_seconds", "Unix time at which the last complete recheck of older deliveries began."),
		},

		behind:     laneAndSink("forebay_sink_behind_seconds", "Age of the oldest batch that the sink has not received."),
		parked:     laneAndSink("forebay_sink_parked_records", "Number of records that are currently parked for the sink."),
		dropped:    laneAndSink("forebay_sink_dropped_records", "Total number of records that the sink has dropped, as recorded in the log."),
		retries:    laneAndSink("forebay_sink_retries", "Number of consecutive failed delivery attempts."),
		detached:   laneAndSink("forebay_sink_detached", "1 while the sink is detached and receives nothing from the log."),
		aheadOfLog: laneAndSink("forebay_sink_ahead_of_log_offsets", "Number of offsets that the sink already has and that the log must consume again after an adoption."),

		backfill: declaredBackfill{
			leftOffsets:   laneAndSink("forebay_backfill_left_offsets", "Number of offsets between the sink's position and the end of the log."),
			stalled:       laneAndSink("forebay_backfill_stalled", "1 while the sink is not delivering or is not catching up."),
			rate:          laneAndSink("forebay_backfill_offsets_per_second", "Backfill rate in offsets per second."),
			leftSeconds:   laneAndSink("forebay_backfill_left_seconds", "Estimated time until the backfill finishes and the sink joins the log."),
			marginOffsets: laneAndSink("forebay_backfill_retention_margin_offsets", "Number of offsets between Kafka's oldest offset and the sink's position, in the partition with the smallest margin."),
			marginSeconds: laneAndSink("forebay_backfill_retention_margin_seconds", "Time until Kafka may delete the sink's next record."),
			nearRetention: laneAndSink("forebay_backfill_retention_near", "1 while the sink is stalled within the last quarter of Kafka's retention period."),
			expired:       laneAndSink("forebay_backfill_expired_offsets", "Number of offsets that Kafka has deleted before the sink received them."),
		},
	}
	d.all = all
	return d
}

// Describe implements prometheus.Collector.
func (d *declared) Describe(to chan<- *prometheus.Desc) {
	for _, desc := range d.all {
		to <- desc
	}
}
