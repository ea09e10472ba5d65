# Alerting rules, which depend on the recording rules in rules.yml. Each alert's "runbook" annotation
# points to the runbook entry that explains how to respond.
groups:
  - name: forebay-alerts
    rules:
      - alert: ForebayGatewayDown
        expr: max by (job) (up{job=~"forebay.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Gateway {{ $labels.job }} is down: none of its nodes responds to Prometheus."
          runbook: ops/RUNBOOK.md#a-node-is-down

      - alert: ForebayNodeDown
        expr: up{job=~"forebay.*"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} is down or unreachable: it does not respond to Prometheus."
          runbook: ops/RUNBOOK.md#a-node-is-down

      - alert: ForebayNodeNotReady
        expr: forebay_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.instance }} is not ready. Run `forebay status` to see why."
          runbook: ops/RUNBOOK.md#the-node-is-not-ready

      - alert: ForebayPeerUnreachable
        expr: min by (job, peer) (forebay_peer_reachable) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.peer }} is unreachable from at least one other node."
          runbook: ops/RUNBOOK.md#a-node-is-down

      - alert: ForebayLaneWithoutLeader
        expr: job_lane:forebay_lane_has_leader:max == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Lane {{ $labels.lane }} has no leader, so it cannot ingest or deliver records."
          runbook: ops/RUNBOOK.md#a-lane-has-no-leader

      # The second part is for nodes older than 0.7, which report only their cluster certificate.
      - alert: ForebayCertificateExpires
        expr: |
          max without (code, severity, subject, acknowledged) (forebay_problems{code="certificateExpiring"})
          or (
            (forebay_peer_certificate_valid_until_timestamp_seconds > 0) - time() < 30 * 86400
            unless on (job, instance) forebay_certificate_valid_until_timestamp_seconds
          )
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A certificate of node {{ $labels.instance }} expires soon or has expired. Run `forebay status` to see which one."
          runbook: ops/RUNBOOK.md#certificates

      - alert: ForebayLogDamaged
        expr: |
          time() - (forebay_last_damage_timestamp_seconds > 0) < 3600
          or max by (job, instance) (forebay_log_damaged) == 1
        labels: { severity: critical }
        annotations:
          summary: "Damage was detected in the log on node {{ $labels.instance }}: data on its disk was corrupted."
          runbook: ops/RUNBOOK.md#the-log-is-damaged

      - alert: ForebayReceiverInTrouble
        expr: max by (job) (forebay_intake_problem) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "A receiver of gateway {{ $labels.job }} is reporting a problem. Run `forebay status` to see the cause."
          runbook: ops/RUNBOOK.md#the-node-is-not-ready

      - alert: ForebayPartitionStopped
        expr: sum by (job) (forebay_intake_partitions{state!~"consuming|paused"}) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Partitions that are not being consumed: {{ $value }}. Run `forebay status` to see why."
          runbook: ops/RUNBOOK.md#a-partition-is-not-consumed

      - alert: ForebayKafkaLagGrows
        expr: |
          job:forebay_receiver_lag_records:sum > 10000
          and deriv(job:forebay_receiver_lag_records:sum[10m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The consumer lag of gateway {{ $labels.job }} exceeds 10,000 records and is growing."
          runbook: ops/RUNBOOK.md#ingestion-is-stalled

      - alert: ForebayGapRecorded
        expr: time() - (max by (job) (forebay_last_gap_timestamp_seconds) > 0) < 3600
        labels: { severity: critical }
        annotations:
          summary: "Gateway {{ $labels.job }} recorded a gap: some records were never consumed, or were skipped by a backfill. Run `forebay gaps list` for details."
          runbook: ops/RUNBOOK.md#records-are-lost

      - alert: ForebayLogFillsUp
        expr: instance:forebay_log_undelivered:ratio > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The log on node {{ $labels.instance }} is filling up: undelivered batches use more than half of wal.maxBytes."
          runbook: ops/RUNBOOK.md#the-log-or-the-disk-fills-up

      - alert: ForebayDiskFillsUp
        expr: instance:forebay_disk_available_bytes:sum < on (job, instance) 2 * forebay_disk_min_free_bytes
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The disk of node {{ $labels.instance }} is filling up: the available space is less than twice wal.minFree."
          runbook: ops/RUNBOOK.md#the-log-or-the-disk-fills-up

      - alert: ForebayLimitNear
        expr: max by (job, code) (forebay_problems{code=~"parkedNearLimit|batchesNearLimit|valuesNearLimit"})
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Gateway {{ $labels.job }} is close to a limit ({{ $labels.code }}). Run `forebay status` to see what uses it."
          runbook: ops/RUNBOOK.md#a-limit-is-near

      - alert: ForebayIntakeHeld
        expr: max by (job, reason) (max_over_time(forebay_intake_held[1m])) == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "Ingestion is paused because a storage limit was reached ({{ $labels.reason }}). New records are waiting in Kafka."
          runbook: ops/RUNBOOK.md#ingestion-is-stalled

      # Clients retry after 408, 429 and 503, so those codes trigger the alert only while they persist.
      - alert: ForebayPostsRefused
        expr: |
          sum by (job, receiver, code) (increase(forebay_posts_refused_total{code!~"408|429|503"}[1h])) > 0
          or sum by (job, receiver, code) (increase(forebay_posts_refused_total[2m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Receiver {{ $labels.receiver }} has rejected HTTP requests with status {{ $labels.code }}."
          runbook: ops/RUNBOOK.md#http-requests-are-rejected

      - alert: ForebayLeftDrained
        expr: max by (job) (max_over_time(forebay_intake_drained[1m])) == 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Gateway {{ $labels.job }} is still drained, so it is not ingesting records."
          runbook: ops/RUNBOOK.md#ingestion-is-stalled

      - alert: ForebaySinkStopped
        expr: max by (job, sink, state) (forebay_sink_state{state=~"blocked|failed"}) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Sink {{ $labels.sink }} is in the {{ $labels.state }} state and needs an operator. Run `forebay status` to see the cause."
          runbook: ops/RUNBOOK.md#a-sink-is-blocked-or-failing

      - alert: ForebaySinkFailing
        expr: max by (job, sink) (forebay_sink_retries) > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "Deliveries to sink {{ $labels.sink }} keep failing and are being retried. Run `forebay status` to see the error."
          runbook: ops/RUNBOOK.md#a-sink-is-blocked-or-failing

      - alert: ForebaySinkBehind
        expr: |
          job_sink:forebay_sink_behind_seconds:max
          > on (job) group_left () clamp_min(3 * max by (job) (forebay_batch_interval_seconds), 10)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Sink {{ $labels.sink }} is {{ $value | humanizeDuration }} behind."
          runbook: ops/RUNBOOK.md#a-sink-is-behind

      - alert: ForebayBackfillStalled
        expr: max by (job, sink) (forebay_backfill_stalled) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Sink {{ $labels.sink }} is detached from the log and is not catching up."
          runbook: ops/RUNBOOK.md#a-backfill-does-not-finish

      - alert: ForebayBackfillNearRetention
        expr: |
          max by (job, sink) (forebay_backfill_retention_near) == 1
          or max by (job, sink) (forebay_backfill_expired_offsets and forebay_backfill_stalled == 1) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Kafka is about to delete, or has already deleted, records that sink {{ $labels.sink }} has not received."
          runbook: ops/RUNBOOK.md#a-backfill-does-not-finish

      - alert: ForebayAuditFailed
        expr: max by (job, sink, state) (forebay_audit_state{state=~"differs|stalled"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The continuous audit of sink {{ $labels.sink }} is in the state {{ $labels.state }}. Run `forebay status` to see the cause and the next step."
          runbook: ops/RUNBOOK.md#the-audit-has-failed

      # The label code is dropped, because sinkRefusing and sinkParked can alternate for one cause.
      - alert: ForebayDataAtRisk
        expr: |
          max by (job, subject) (forebay_problems{
            acknowledged="false",
            code=~"sinkRefusing|sinkParked|sinkSkipped|sinkDeletesMissed|sinkUnit|sinkQuotedJSON|tableLost|tableMismatch|keyTooShort|keyMismatch|keySpelling|duplicateKeys|staleRows|unstoredField|unknownField|fieldSpellings|columnsReset|valuesRounded|undecodedEvents|keyRuleChanged|hiddenValueStored|maskUnfit|truncateRefused|tablesMerged|constraintsActive|uniqueIndex|rowSecurity|keyCollation|unloggedCascades|partitionsOverlap|replicaIdentity|columnLeftEvents|versionMissing|columnType|columnPrecision|columnTooNarrow|eventsWithoutSchema|ambiguousNumbers|ambiguousUnion|schemaHistory|doubtfulRename|encryptedFields|deleteNotFound|topicRetention"
          })
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The destination of sink {{ $labels.subject }} may have missing or wrong data. Run `forebay status` to see the cause and the next step."
          runbook: ops/RUNBOOK.md#data-is-missing-or-wrong

      - alert: ForebayRecordsParked
        expr: job_sink:forebay_sink_parked_records:sum > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Sink {{ $labels.sink }} has parked records ({{ $value }}). Run `forebay parked list` to review them."
          runbook: ops/RUNBOOK.md#records-are-parked

      - alert: ForebayRecordsDropped
        expr: |
          sum by (job, sink) (delta(job_sink_lane:forebay_sink_dropped_records:max[1h]) > 0)
          or sum by (job, sink) (increase(forebay_sink_lost_batches_total[1h]) > 0)
        labels: { severity: warning }
        annotations:
          summary: "Sink {{ $labels.sink }} has dropped records."
          runbook: ops/RUNBOOK.md#records-are-lost
