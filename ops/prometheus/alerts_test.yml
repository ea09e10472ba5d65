# Cases for `promtool test rules`. In each, the trouble lasts from minute 10 to minute 39.
rule_files: [rules.yml, alerts.yml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - series: 'up{job="forebay",instance="n1"}'
        values: 1x9 0x29 1x99
    alert_rule_test:
      - { alertname: ForebayGatewayDown, eval_time: 10m }
      - alertname: ForebayGatewayDown
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", severity: "critical" }
            exp_annotations:
              summary: "Gateway forebay is down: none of its nodes responds to Prometheus."
              runbook: ops/RUNBOOK.md#a-node-is-down
      - { alertname: ForebayGatewayDown, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'up{job="forebay",instance="n1"}'
        values: 1x9 0x29 1x99
    alert_rule_test:
      - { alertname: ForebayNodeDown, eval_time: 11m }
      - alertname: ForebayNodeDown
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", instance: "n1", severity: "warning" }
            exp_annotations:
              summary: "Node n1 is down or unreachable: it does not respond to Prometheus."
              runbook: ops/RUNBOOK.md#a-node-is-down
      - { alertname: ForebayNodeDown, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_ready{job="forebay",instance="n1"}'
        values: 1x9 0x29 1x99
    alert_rule_test:
      - { alertname: ForebayNodeNotReady, eval_time: 14m }
      - alertname: ForebayNodeNotReady
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", instance: "n1", severity: "warning" }
            exp_annotations:
              summary: "Node n1 is not ready. Run `forebay status` to see why."
              runbook: ops/RUNBOOK.md#the-node-is-not-ready
      - { alertname: ForebayNodeNotReady, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_peer_reachable{job="forebay",instance="n1",peer="n2"}'
        values: 1x9 0x29 1x99
    alert_rule_test:
      - { alertname: ForebayPeerUnreachable, eval_time: 14m }
      - alertname: ForebayPeerUnreachable
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", peer: "n2", severity: "warning" }
            exp_annotations:
              summary: "Node n2 is unreachable from at least one other node."
              runbook: ops/RUNBOOK.md#a-node-is-down
      - { alertname: ForebayPeerUnreachable, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_lane_has_leader{job="forebay",instance="n1",lane="0"}'
        values: 1x9 0x29 1x99
    alert_rule_test:
      - { alertname: ForebayLaneWithoutLeader, eval_time: 10m }
      - alertname: ForebayLaneWithoutLeader
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", lane: "0", severity: "critical" }
            exp_annotations:
              summary: "Lane 0 has no leader, so it cannot ingest or deliver records."
              runbook: ops/RUNBOOK.md#a-lane-has-no-leader
      - { alertname: ForebayLaneWithoutLeader, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_peer_certificate_valid_until_timestamp_seconds{job="forebay",instance="n1"}'
        values: 0x9 86400x29 70000000x99
    alert_rule_test:
      - { alertname: ForebayCertificateExpires, eval_time: 14m }
      - alertname: ForebayCertificateExpires
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", instance: "n1", severity: "warning" }
            exp_annotations:
              summary: "A certificate of node n1 expires soon or has expired. Run `forebay status` to see which one."
              runbook: ops/RUNBOOK.md#certificates
      - { alertname: ForebayCertificateExpires, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_last_damage_timestamp_seconds{job="forebay",instance="n1"}'
        values: 0x9 600x129
    alert_rule_test:
      - { alertname: ForebayLogDamaged, eval_time: 9m }
      - alertname: ForebayLogDamaged
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", instance: "n1", severity: "critical" }
            exp_annotations:
              summary: "Damage was detected in the log on node n1: data on its disk was corrupted."
              runbook: ops/RUNBOOK.md#the-log-is-damaged
      - { alertname: ForebayLogDamaged, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_log_damaged{job="forebay",instance="n1",lane="0"}'
        values: 0x9 1x29 0x99
    alert_rule_test:
      - { alertname: ForebayLogDamaged, eval_time: 9m }
      - alertname: ForebayLogDamaged
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", instance: "n1", severity: "critical" }
            exp_annotations:
              summary: "Damage was detected in the log on node n1: data on its disk was corrupted."
              runbook: ops/RUNBOOK.md#the-log-is-damaged
      - { alertname: ForebayLogDamaged, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_intake_problem{job="forebay",instance="n1",lane="0"}'
        values: 0x9 1x29 0x99
    alert_rule_test:
      - { alertname: ForebayReceiverInTrouble, eval_time: 14m }
      - alertname: ForebayReceiverInTrouble
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", severity: "critical" }
            exp_annotations:
              summary: "A receiver of gateway forebay is reporting a problem. Run `forebay status` to see the cause."
              runbook: ops/RUNBOOK.md#the-node-is-not-ready
      - { alertname: ForebayReceiverInTrouble, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_intake_partitions{job="forebay",instance="n1",lane="0",state="outOfRange"}'
        values: 0x9 2x29 0x99
      - series: 'forebay_intake_partitions{job="forebay",instance="n1",lane="0",state="consuming"}'
        values: 5x139
    alert_rule_test:
      - { alertname: ForebayPartitionStopped, eval_time: 14m }
      - alertname: ForebayPartitionStopped
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", severity: "critical" }
            exp_annotations:
              summary: "Partitions that are not being consumed: 2. Run `forebay status` to see why."
              runbook: ops/RUNBOOK.md#a-partition-is-not-consumed
      - { alertname: ForebayPartitionStopped, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_receiver_lag_records{job="forebay",instance="n1",lane="0",topic="t",partition="0"}'
        values: 0x9 20000+1000x29 40000-100x99
    alert_rule_test:
      - { alertname: ForebayKafkaLagGrows, eval_time: 24m }
      - alertname: ForebayKafkaLagGrows
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", severity: "warning" }
            exp_annotations:
              summary: "The consumer lag of gateway forebay exceeds 10,000 records and is growing."
              runbook: ops/RUNBOOK.md#ingestion-is-stalled
      - { alertname: ForebayKafkaLagGrows, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_last_gap_timestamp_seconds{job="forebay",instance="n1",lane="0"}'
        values: 0x9 600x129
    alert_rule_test:
      - { alertname: ForebayGapRecorded, eval_time: 9m }
      - alertname: ForebayGapRecorded
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", severity: "critical" }
            exp_annotations:
              summary: "Gateway forebay recorded a gap: some records were never consumed, or were skipped by a backfill. Run `forebay gaps list` for details."
              runbook: ops/RUNBOOK.md#records-are-lost
      - { alertname: ForebayGapRecorded, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_log_undelivered_bytes{job="forebay",instance="n1",lane="0"}'
        values: 10x9 60x29 10x99
      - series: 'forebay_log_limit_bytes{job="forebay",instance="n1"}'
        values: 100x139
    alert_rule_test:
      - { alertname: ForebayLogFillsUp, eval_time: 14m }
      - alertname: ForebayLogFillsUp
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", instance: "n1", severity: "warning" }
            exp_annotations:
              summary: "The log on node n1 is filling up: undelivered batches use more than half of wal.maxBytes."
              runbook: ops/RUNBOOK.md#the-log-or-the-disk-fills-up
      - { alertname: ForebayLogFillsUp, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_disk_free_bytes{job="forebay",instance="n1"}'
        values: 10x139
      - series: 'forebay_disk_min_free_bytes{job="forebay",instance="n1"}'
        values: 10x139
      - series: 'forebay_log_bytes{job="forebay",instance="n1",lane="0"}'
        values: 100x139
      - series: 'forebay_log_undelivered_bytes{job="forebay",instance="n1",lane="0"}'
        values: 0x9 95x29 0x99
    alert_rule_test:
      - { alertname: ForebayDiskFillsUp, eval_time: 14m }
      - alertname: ForebayDiskFillsUp
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", instance: "n1", severity: "warning" }
            exp_annotations:
              summary: "The disk of node n1 is filling up: the available space is less than twice wal.minFree."
              runbook: ops/RUNBOOK.md#the-log-or-the-disk-fills-up
      - { alertname: ForebayDiskFillsUp, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_intake_held{job="forebay",instance="n1",lane="0",reason="wal.maxBytes"}'
        values: 0x9 1x29 0x99
    alert_rule_test:
      - { alertname: ForebayIntakeHeld, eval_time: 11m }
      - alertname: ForebayIntakeHeld
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", reason: "wal.maxBytes", severity: "critical" }
            exp_annotations:
              summary: "Ingestion is paused because a storage limit was reached (wal.maxBytes). New records are waiting in Kafka."
              runbook: ops/RUNBOOK.md#ingestion-is-stalled
      - { alertname: ForebayIntakeHeld, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_intake_drained{job="forebay",instance="n1",lane="0"}'
        values: 0x9 1x49 0x99
    alert_rule_test:
      - { alertname: ForebayLeftDrained, eval_time: 35m }
      - alertname: ForebayLeftDrained
        eval_time: 50m
        exp_alerts:
          - exp_labels: { job: "forebay", severity: "warning" }
            exp_annotations:
              summary: "Gateway forebay is still drained, so it is not ingesting records."
              runbook: ops/RUNBOOK.md#ingestion-is-stalled
      - { alertname: ForebayLeftDrained, eval_time: 80m }

  # One wrong token, a lasting limit, and one election.
  - interval: 1m
    input_series:
      - series: 'forebay_posts_refused_total{job="forebay",instance="n1",receiver="web",code="401"}'
        values: 0x9 1x99
      - series: 'forebay_posts_refused_total{job="forebay",instance="n1",receiver="web",code="429"}'
        values: 0x9 5+5x19 100x79
      - series: 'forebay_posts_refused_total{job="forebay",instance="n1",receiver="web",code="503"}'
        values: 0x9 50x99
    alert_rule_test:
      - { alertname: ForebayPostsRefused, eval_time: 12m }
      - alertname: ForebayPostsRefused
        eval_time: 16m
        exp_alerts:
          - exp_labels: { job: "forebay", receiver: "web", code: "401", severity: "warning" }
            exp_annotations:
              summary: "Receiver web has rejected HTTP requests with status 401."
              runbook: ops/RUNBOOK.md#http-requests-are-rejected
          - exp_labels: { job: "forebay", receiver: "web", code: "429", severity: "warning" }
            exp_annotations:
              summary: "Receiver web has rejected HTTP requests with status 429."
              runbook: ops/RUNBOOK.md#http-requests-are-rejected
      - { alertname: ForebayPostsRefused, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_sink_state{job="forebay",instance="n1",lane="0",sink="pages",state="blocked"}'
        values: _x10 1x29 stale
    alert_rule_test:
      - { alertname: ForebaySinkStopped, eval_time: 10m }
      - alertname: ForebaySinkStopped
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "pages", state: "blocked", severity: "critical" }
            exp_annotations:
              summary: "Sink pages is in the blocked state and needs an operator. Run `forebay status` to see the cause."
              runbook: ops/RUNBOOK.md#a-sink-is-blocked-or-failing
      - { alertname: ForebaySinkStopped, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_sink_retries{job="forebay",instance="n1",lane="0",sink="pages"}'
        values: 0x9 7x29 0x99
    alert_rule_test:
      - { alertname: ForebaySinkFailing, eval_time: 19m }
      - alertname: ForebaySinkFailing
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "pages", severity: "critical" }
            exp_annotations:
              summary: "Deliveries to sink pages keep failing and are being retried. Run `forebay status` to see the error."
              runbook: ops/RUNBOOK.md#a-sink-is-blocked-or-failing
      - { alertname: ForebaySinkFailing, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_sink_behind_seconds{job="forebay",instance="n1",lane="0",sink="pages"}'
        values: 6x9 90x29 6x99
      - series: 'forebay_batch_interval_seconds{job="forebay",instance="n1"}'
        values: 5x139
    alert_rule_test:
      - { alertname: ForebaySinkBehind, eval_time: 24m }
      - alertname: ForebaySinkBehind
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "pages", severity: "warning" }
            exp_annotations:
              summary: "Sink pages is 1m 30s behind."
              runbook: ops/RUNBOOK.md#a-sink-is-behind
      - { alertname: ForebaySinkBehind, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_sink_parked_records{job="forebay",instance="n1",lane="0",sink="pages"}'
        values: 0x9 2x29 0x99
    alert_rule_test:
      - { alertname: ForebayRecordsParked, eval_time: 14m }
      - alertname: ForebayRecordsParked
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "pages", severity: "warning" }
            exp_annotations:
              summary: "Sink pages has parked records (2). Run `forebay parked list` to review them."
              runbook: ops/RUNBOOK.md#records-are-parked
      - { alertname: ForebayRecordsParked, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_sink_dropped_records{job="forebay",instance="n1",lane="0",sink="pages"}'
        values: 3x9 4x129
    alert_rule_test:
      - { alertname: ForebayRecordsDropped, eval_time: 9m }
      - alertname: ForebayRecordsDropped
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "pages", severity: "warning" }
            exp_annotations:
              summary: "Sink pages has dropped records."
              runbook: ops/RUNBOOK.md#records-are-lost
      - { alertname: ForebayRecordsDropped, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_sink_lost_batches_total{job="forebay",instance="n1",lane="0",sink="pages"}'
        values: 0x9 1x129
    alert_rule_test:
      - { alertname: ForebayRecordsDropped, eval_time: 9m }
      - alertname: ForebayRecordsDropped
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "pages", severity: "warning" }
            exp_annotations:
              summary: "Sink pages has dropped records."
              runbook: ops/RUNBOOK.md#records-are-lost
      - { alertname: ForebayRecordsDropped, eval_time: 80m }

  # n1 is Raft's leader, and n2 knows that. n1 declines the lane. From minute 60 on, n1 is at work
  # and Prometheus cannot reach it.
  - interval: 1m
    input_series:
      - series: 'forebay_lane_leading{job="forebay",instance="n1",lane="0"}'
        values: 1x59 stale
      - series: 'forebay_lane_has_leader{job="forebay",instance="n1",lane="0"}'
        values: 1x9 0x29 1x19 stale
      - series: 'forebay_lane_leading{job="forebay",instance="n2",lane="0"}'
        values: 0x99
      - series: 'forebay_lane_has_leader{job="forebay",instance="n2",lane="0"}'
        values: 1x99
    alert_rule_test:
      - { alertname: ForebayLaneWithoutLeader, eval_time: 10m }
      - alertname: ForebayLaneWithoutLeader
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", lane: "0", severity: "critical" }
            exp_annotations:
              summary: "Lane 0 has no leader, so it cannot ingest or deliver records."
              runbook: ops/RUNBOOK.md#a-lane-has-no-leader
      - { alertname: ForebayLaneWithoutLeader, eval_time: 50m }
      - { alertname: ForebayLaneWithoutLeader, eval_time: 80m }

  # n2 is cut off. Its copy has no batch that the sink lacks, and a record that is long discarded.
  - interval: 1m
    input_series:
      - series: 'forebay_lane_leading{job="forebay",instance="n1",lane="0"}'
        values: 1x39
      - series: 'forebay_lane_leading{job="forebay",instance="n2",lane="0"}'
        values: 0x39
      - series: 'forebay_sink_behind_seconds{job="forebay",instance="n1",lane="0",sink="a"}'
        values: 90x39
      - series: 'forebay_sink_behind_seconds{job="forebay",instance="n2",lane="0",sink="a"}'
        values: 0x39
      - series: 'forebay_sink_parked_records{job="forebay",instance="n1",lane="0",sink="a"}'
        values: 0x39
      - series: 'forebay_sink_parked_records{job="forebay",instance="n2",lane="0",sink="a"}'
        values: 1x39
      - series: 'forebay_batch_interval_seconds{job="forebay",instance="n1"}'
        values: 5x39
    alert_rule_test:
      - { alertname: ForebayRecordsParked, eval_time: 35m }
      - alertname: ForebaySinkBehind
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "a", severity: "warning" }
            exp_annotations:
              summary: "Sink a is 1m 30s behind."
              runbook: ops/RUNBOOK.md#a-sink-is-behind

  # Two nodes have a copy of one lane, and one of them lags.
  - interval: 1m
    input_series:
      - series: 'forebay_lane_leading{job="forebay",instance="n1",lane="0"}'
        values: 1x9
      - series: 'forebay_sink_parked_records{job="forebay",instance="n1",lane="0",sink="a"}'
        values: 2x9
      - series: 'forebay_sink_parked_records{job="forebay",instance="n2",lane="0",sink="a"}'
        values: 2x9
      - series: 'forebay_sink_behind_seconds{job="forebay",instance="n1",lane="0",sink="a"}'
        values: 1x9
      - series: 'forebay_sink_behind_seconds{job="forebay",instance="n2",lane="0",sink="a"}'
        values: 500x9
      - series: 'forebay_receiver_records_total{job="forebay",instance="n1",lane="0"}'
        values: 0+600x9
      - series: 'forebay_receiver_records_total{job="forebay",instance="n2",lane="1"}'
        values: 0+60x9
      - series: 'forebay_sink_delivered_records_total{job="forebay",instance="n1",lane="0",sink="a"}'
        values: 0+600x9
      - series: 'forebay_batch_total_delay_seconds_bucket{job="forebay",instance="n1",lane="0",sink="a",le="1"}'
        values: 0+60x9
      - series: 'forebay_batch_total_delay_seconds_bucket{job="forebay",instance="n1",lane="0",sink="a",le="+Inf"}'
        values: 0+60x9
    promql_expr_test:
      - expr: job_sink:forebay_sink_parked_records:sum
        eval_time: 8m
        exp_samples: [{ labels: 'job_sink:forebay_sink_parked_records:sum{job="forebay",sink="a"}', value: 2 }]
      - expr: job_sink:forebay_sink_behind_seconds:max
        eval_time: 8m
        exp_samples: [{ labels: 'job_sink:forebay_sink_behind_seconds:max{job="forebay",sink="a"}', value: 1 }]
      - expr: job:forebay_receiver_records:rate5m
        eval_time: 8m
        exp_samples: [{ labels: 'job:forebay_receiver_records:rate5m{job="forebay"}', value: 11 }]
      - expr: job_sink:forebay_sink_delivered_records:rate5m
        eval_time: 8m
        exp_samples: [{ labels: 'job_sink:forebay_sink_delivered_records:rate5m{job="forebay",sink="a"}', value: 10 }]
      - expr: job_sink:forebay_batch_total_delay_seconds:p99_5m
        eval_time: 8m
        exp_samples: [{ labels: 'job_sink:forebay_batch_total_delay_seconds:p99_5m{job="forebay",sink="a"}', value: 0.99 }]

  - interval: 1m
    input_series:
      - series: 'forebay_backfill_stalled{job="forebay",instance="n1",lane="0",sink="a"}'
        values: 0x9 1x29 0x99
    alert_rule_test:
      - { alertname: ForebayBackfillStalled, eval_time: 24m }
      - alertname: ForebayBackfillStalled
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "a", severity: "warning" }
            exp_annotations:
              summary: "Sink a is detached from the log and is not catching up."
              runbook: ops/RUNBOOK.md#a-backfill-does-not-finish
      - { alertname: ForebayBackfillStalled, eval_time: 80m }

  - interval: 1m
    input_series:
      - series: 'forebay_backfill_retention_near{job="forebay",instance="n1",lane="0",sink="a"}'
        values: 0x9 1x29 0x99
    alert_rule_test:
      - { alertname: ForebayBackfillNearRetention, eval_time: 14m }
      - alertname: ForebayBackfillNearRetention
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "a", severity: "critical" }
            exp_annotations:
              summary: "Kafka is about to delete, or has already deleted, records that sink a has not received."
              runbook: ops/RUNBOOK.md#a-backfill-does-not-finish
      - { alertname: ForebayBackfillNearRetention, eval_time: 80m }

  # A sink at work may have fetched the deleted offsets in time.
  - interval: 1m
    input_series:
      - series: 'forebay_backfill_expired_offsets{job="forebay",instance="n1",lane="0",sink="a"}'
        values: 7x139
      - series: 'forebay_backfill_stalled{job="forebay",instance="n1",lane="0",sink="a"}'
        values: 0x9 1x29 0x99
    alert_rule_test:
      - { alertname: ForebayBackfillNearRetention, eval_time: 14m }
      - alertname: ForebayBackfillNearRetention
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "a", severity: "critical" }
            exp_annotations:
              summary: "Kafka is about to delete, or has already deleted, records that sink a has not received."
              runbook: ops/RUNBOOK.md#a-backfill-does-not-finish
      - { alertname: ForebayBackfillNearRetention, eval_time: 80m }

  # With node.sinkSeries = "compact", n1 and n2 each report the sink for the lanes that they lead.
  - interval: 1m
    input_series:
      - series: 'forebay_lane_leading{job="forebay",instance="n1",lane="0"}'
        values: 1x139
      - series: 'forebay_lane_leading{job="forebay",instance="n2",lane="1"}'
        values: 1x139
      - series: 'forebay_batch_interval_seconds{job="forebay",instance="n1"}'
        values: 5x139
      - series: 'forebay_sink_behind_seconds{job="forebay",instance="n1",sink="a"}'
        values: 6x139
      - series: 'forebay_sink_behind_seconds{job="forebay",instance="n2",sink="a"}'
        values: 6x9 90x29 6x99
      - series: 'forebay_sink_parked_records{job="forebay",instance="n1",sink="a"}'
        values: 0x9 2x29 0x99
      - series: 'forebay_sink_parked_records{job="forebay",instance="n2",sink="a"}'
        values: 0x9 3x29 0x99
      - series: 'forebay_sink_dropped_records{job="forebay",instance="n1",sink="a"}'
        values: 3x9 4x129
      - series: 'forebay_sink_dropped_records{job="forebay",instance="n2",sink="a"}'
        values: 3x10 4x128
      - series: 'forebay_sink_state{job="forebay",instance="n1",sink="a",state="idle"}'
        values: 1x139
      - series: 'forebay_sink_state{job="forebay",instance="n1",sink="a",state="blocked"}'
        values: _x10 1x29 stale
      - series: 'forebay_sink_retries{job="forebay",instance="n1",sink="a"}'
        values: 0x9 7x29 0x99
      - series: 'forebay_backfill_stalled{job="forebay",instance="n2",sink="a"}'
        values: 0x9 1x29 0x99
      - series: 'forebay_backfill_expired_offsets{job="forebay",instance="n2",sink="a"}'
        values: 7x139
    alert_rule_test:
      - alertname: ForebaySinkBehind
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "a", severity: "warning" }
            exp_annotations:
              summary: "Sink a is 1m 30s behind."
              runbook: ops/RUNBOOK.md#a-sink-is-behind
      - { alertname: ForebaySinkBehind, eval_time: 80m }
      - alertname: ForebayRecordsParked
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "a", severity: "warning" }
            exp_annotations:
              summary: "Sink a has parked records (5). Run `forebay parked list` to review them."
              runbook: ops/RUNBOOK.md#records-are-parked
      - { alertname: ForebayRecordsParked, eval_time: 80m }
      - alertname: ForebayRecordsDropped
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "a", severity: "warning" }
            exp_annotations:
              summary: "Sink a has dropped records."
              runbook: ops/RUNBOOK.md#records-are-lost
      - { alertname: ForebayRecordsDropped, eval_time: 80m }
      - alertname: ForebaySinkStopped
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "a", state: "blocked", severity: "critical" }
            exp_annotations:
              summary: "Sink a is in the blocked state and needs an operator. Run `forebay status` to see the cause."
              runbook: ops/RUNBOOK.md#a-sink-is-blocked-or-failing
      - { alertname: ForebaySinkStopped, eval_time: 80m }
      - alertname: ForebaySinkFailing
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "a", severity: "critical" }
            exp_annotations:
              summary: "Deliveries to sink a keep failing and are being retried. Run `forebay status` to see the error."
              runbook: ops/RUNBOOK.md#a-sink-is-blocked-or-failing
      - { alertname: ForebaySinkFailing, eval_time: 80m }
      - alertname: ForebayBackfillStalled
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "a", severity: "warning" }
            exp_annotations:
              summary: "Sink a is detached from the log and is not catching up."
              runbook: ops/RUNBOOK.md#a-backfill-does-not-finish
      - { alertname: ForebayBackfillStalled, eval_time: 80m }
      - alertname: ForebayBackfillNearRetention
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "a", severity: "critical" }
            exp_annotations:
              summary: "Kafka is about to delete, or has already deleted, records that sink a has not received."
              runbook: ops/RUNBOOK.md#a-backfill-does-not-finish
      - { alertname: ForebayBackfillNearRetention, eval_time: 80m }

  # Sink a differs from minute 10 to minute 39, and n2 takes over the audit in minute 20. The audit of
  # sink b stalls. Sink c cannot be verified, which is not a failure.
  - interval: 1m
    input_series:
      - series: 'forebay_audit_state{job="forebay",instance="n1",sink="a",state="verified"}'
        values: 1x9 stale
      - series: 'forebay_audit_state{job="forebay",instance="n1",sink="a",state="differs"}'
        values: _x10 1x9 stale
      - series: 'forebay_audit_state{job="forebay",instance="n2",sink="a",state="differs"}'
        values: _x20 1x19 stale
      - series: 'forebay_audit_state{job="forebay",instance="n2",sink="a",state="verified"}'
        values: _x40 1x19
      - series: 'forebay_audit_state{job="forebay",instance="n2",sink="b",state="stalled"}'
        values: _x25 1x14 stale
      - series: 'forebay_audit_state{job="forebay",instance="n2",sink="c",state="unverified"}'
        values: _x20 1x39
    alert_rule_test:
      - { alertname: ForebayAuditFailed, eval_time: 14m }
      - alertname: ForebayAuditFailed
        eval_time: 21m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "a", state: "differs", severity: "warning" }
            exp_annotations:
              summary: "The continuous audit of sink a is in the state differs. Run `forebay status` to see the cause and the next step."
              runbook: ops/RUNBOOK.md#the-audit-has-failed
      - alertname: ForebayAuditFailed
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", sink: "a", state: "differs", severity: "warning" }
            exp_annotations:
              summary: "The continuous audit of sink a is in the state differs. Run `forebay status` to see the cause and the next step."
              runbook: ops/RUNBOOK.md#the-audit-has-failed
          - exp_labels: { job: "forebay", sink: "b", state: "stalled", severity: "warning" }
            exp_annotations:
              summary: "The continuous audit of sink b is in the state stalled. Run `forebay status` to see the cause and the next step."
              runbook: ops/RUNBOOK.md#the-audit-has-failed
      - { alertname: ForebayAuditFailed, eval_time: 45m }

  # With compact series, n2 takes over n1's lane in minute 10. No total changes.
  - interval: 1m
    input_series:
      - series: 'forebay_sink_parked_records{job="forebay",instance="n1",sink="a"}'
        values: 2x9 stale
      - series: 'forebay_sink_parked_records{job="forebay",instance="n2",sink="a"}'
        values: 3x9 5x9
      - series: 'forebay_sink_dropped_records{job="forebay",instance="n1",sink="a"}'
        values: 4x19
      - series: 'forebay_sink_dropped_records{job="forebay",instance="n2",sink="a"}'
        values: 4x19
      - series: 'forebay_sink_delivered_records_total{job="forebay",instance="n1",sink="a"}'
        values: 0+600x9 5400x9
      - series: 'forebay_sink_delivered_records_total{job="forebay",instance="n2",sink="a"}'
        values: 0+600x9 6600+1200x9
      - series: 'forebay_batch_total_delay_seconds_bucket{job="forebay",instance="n2",sink="(all)",le="1"}'
        values: 0+60x19
      - series: 'forebay_batch_total_delay_seconds_bucket{job="forebay",instance="n2",sink="(all)",le="+Inf"}'
        values: 0+60x19
    alert_rule_test:
      - { alertname: ForebayRecordsDropped, eval_time: 12m }
    promql_expr_test:
      - expr: job_sink:forebay_sink_parked_records:sum
        eval_time: 8m
        exp_samples: [{ labels: 'job_sink:forebay_sink_parked_records:sum{job="forebay",sink="a"}', value: 5 }]
      - expr: job_sink:forebay_sink_parked_records:sum
        eval_time: 12m
        exp_samples: [{ labels: 'job_sink:forebay_sink_parked_records:sum{job="forebay",sink="a"}', value: 5 }]
      - expr: job_sink:forebay_sink_delivered_records:rate5m
        eval_time: 12m
        exp_samples: [{ labels: 'job_sink:forebay_sink_delivered_records:rate5m{job="forebay",sink="a"}', value: 20 }]
      - expr: job_sink:forebay_batch_total_delay_seconds:p99_5m
        eval_time: 12m
        exp_samples: [{ labels: 'job_sink:forebay_batch_total_delay_seconds:p99_5m{job="forebay",sink="(all)"}', value: 0.99 }]

  # n1 has compact series and leads lane 0. n2 has full series, leads lane 1, and has a stale copy of
  # lane 0. The leader of lane 2 is not scraped.
  - interval: 1m
    input_series:
      - series: 'forebay_lane_leading{job="forebay",instance="n1",lane="0"}'
        values: 1x9
      - series: 'forebay_lane_leading{job="forebay",instance="n2",lane="0"}'
        values: 0x9
      - series: 'forebay_lane_leading{job="forebay",instance="n2",lane="1"}'
        values: 1x9
      - series: 'forebay_lane_leading{job="forebay",instance="n2",lane="2"}'
        values: 0x9
      - series: 'forebay_sink_parked_records{job="forebay",instance="n1",sink="a"}'
        values: 1x9
      - series: 'forebay_sink_parked_records{job="forebay",instance="n2",lane="0",sink="a"}'
        values: 1000x9
      - series: 'forebay_sink_parked_records{job="forebay",instance="n2",lane="1",sink="a"}'
        values: 10x9
      - series: 'forebay_sink_parked_records{job="forebay",instance="n2",lane="2",sink="a"}'
        values: 100x9
      - series: 'forebay_sink_behind_seconds{job="forebay",instance="n1",sink="a"}'
        values: 7x9
      - series: 'forebay_sink_behind_seconds{job="forebay",instance="n2",lane="0",sink="a"}'
        values: 500x9
      - series: 'forebay_sink_behind_seconds{job="forebay",instance="n2",lane="1",sink="a"}'
        values: 1x9
    promql_expr_test:
      - expr: job_sink:forebay_sink_parked_records:sum
        eval_time: 8m
        exp_samples: [{ labels: 'job_sink:forebay_sink_parked_records:sum{job="forebay",sink="a"}', value: 111 }]
      - expr: job_sink:forebay_sink_behind_seconds:max
        eval_time: 8m
        exp_samples: [{ labels: 'job_sink:forebay_sink_behind_seconds:max{job="forebay",sink="a"}', value: 7 }]

  # A reload switches to compact series in minute 10. The sum of earlier drops is not a new drop.
  - interval: 1m
    input_series:
      - series: 'forebay_sink_dropped_records{job="forebay",instance="n1",lane="0",sink="a"}'
        values: 3x9 stale
      - series: 'forebay_sink_dropped_records{job="forebay",instance="n1",lane="1",sink="a"}'
        values: 4x9 stale
      - series: 'forebay_sink_dropped_records{job="forebay",instance="n1",sink="a"}'
        values: _x10 7x9
    alert_rule_test:
      - { alertname: ForebayRecordsDropped, eval_time: 15m }

  # The node decides when a short-lived certificate is overdue.
  - interval: 1m
    input_series:
      - series: 'forebay_problems{job="forebay",instance="n1",code="certificateExpiring",severity="warning",subject="n1",acknowledged="false"}'
        values: _x10 1x29 stale
      - series: 'forebay_peer_certificate_valid_until_timestamp_seconds{job="forebay",instance="n1"}'
        values: 86400x139
      - series: 'forebay_certificate_valid_until_timestamp_seconds{job="forebay",instance="n1",file="n1.crt"}'
        values: 86400x139
    alert_rule_test:
      - { alertname: ForebayCertificateExpires, eval_time: 14m }
      - alertname: ForebayCertificateExpires
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", instance: "n1", severity: "warning" }
            exp_annotations:
              summary: "A certificate of node n1 expires soon or has expired. Run `forebay status` to see which one."
              runbook: ops/RUNBOOK.md#certificates
      - { alertname: ForebayCertificateExpires, eval_time: 80m }

  # Every node reports the parked records, which gives one alert.
  - interval: 1m
    input_series:
      - series: 'forebay_problems{job="forebay",instance="n1",code="parkedNearLimit",severity="warning",acknowledged="false"}'
        values: _x10 1x29 stale
      - series: 'forebay_problems{job="forebay",instance="n1",code="batchesNearLimit",severity="warning",acknowledged="false"}'
        values: _x10 1x29 stale
      - series: 'forebay_problems{job="forebay",instance="n1",code="valuesNearLimit",severity="warning",acknowledged="false"}'
        values: _x10 1x29 stale
      - series: 'forebay_problems{job="forebay",instance="n2",code="parkedNearLimit",severity="warning",acknowledged="false"}'
        values: _x10 1x29 stale
    alert_rule_test:
      - { alertname: ForebayLimitNear, eval_time: 14m }
      - alertname: ForebayLimitNear
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", code: "parkedNearLimit", severity: "warning" }
            exp_annotations:
              summary: "Gateway forebay is close to a limit (parkedNearLimit). Run `forebay status` to see what uses it."
              runbook: ops/RUNBOOK.md#a-limit-is-near
          - exp_labels: { job: "forebay", code: "batchesNearLimit", severity: "warning" }
            exp_annotations:
              summary: "Gateway forebay is close to a limit (batchesNearLimit). Run `forebay status` to see what uses it."
              runbook: ops/RUNBOOK.md#a-limit-is-near
          - exp_labels: { job: "forebay", code: "valuesNearLimit", severity: "warning" }
            exp_annotations:
              summary: "Gateway forebay is close to a limit (valuesNearLimit). Run `forebay status` to see what uses it."
              runbook: ops/RUNBOOK.md#a-limit-is-near
      - { alertname: ForebayLimitNear, eval_time: 80m }

  # A change of the code does not restart the wait. Acknowledged warnings and slow sinks do not count.
  - interval: 1m
    input_series:
      - series: 'forebay_problems{job="forebay",instance="n1",code="sinkRefusing",severity="warning",subject="orders",acknowledged="false"}'
        values: _x10 1x12 stale
      - series: 'forebay_problems{job="forebay",instance="n1",code="sinkParked",severity="warning",subject="orders",acknowledged="false"}'
        values: _x23 1x16 stale
      - series: 'forebay_problems{job="forebay",instance="n1",code="sinkSkipped",severity="warning",subject="accepted",acknowledged="true"}'
        values: _x10 1x29 stale
      - series: 'forebay_problems{job="forebay",instance="n1",code="slowLookups",severity="warning",subject="slow",acknowledged="false"}'
        values: _x10 1x29 stale
    alert_rule_test:
      - { alertname: ForebayDataAtRisk, eval_time: 24m }
      - alertname: ForebayDataAtRisk
        eval_time: 35m
        exp_alerts:
          - exp_labels: { job: "forebay", subject: "orders", severity: "warning" }
            exp_annotations:
              summary: "The destination of sink orders may have missing or wrong data. Run `forebay status` to see the cause and the next step."
              runbook: ops/RUNBOOK.md#data-is-missing-or-wrong
      - { alertname: ForebayDataAtRisk, eval_time: 80m }
