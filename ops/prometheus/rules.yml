# Recording rules. A lane's series move between nodes when its leader changes, and some values are
# reported by every node. These rules aggregate them into one series per gateway or sink.
#
# With node.sinkSeries = "compact", the series of a sink have no lane label. The rules work with
# either value of that setting, even if it differs between the nodes of a gateway.
groups:
  - name: forebay-rules
    rules:
      - record: job:forebay_receiver_records:rate5m
        expr: sum by (job) (rate(forebay_receiver_records_total[5m]))
      - record: job:forebay_receiver_lag_records:sum
        expr: sum by (job) (forebay_receiver_lag_records)
      - record: job_sink:forebay_sink_delivered_records:rate5m
        expr: sum by (job, sink) (rate(forebay_sink_delivered_records_total[5m]))
      # Only the leader can report whether it is active. If its value is missing, use the followers'.
      - record: job_lane:forebay_lane_has_leader:max
        expr: |
          max by (job, lane) (forebay_lane_has_leader and on (job, instance, lane) forebay_lane_leading == 1)
          or max by (job, lane) (forebay_lane_has_leader)
      # A follower's copy may be stale, so use the leader's value. If it is missing, use the worst one.
      # A series without a lane label covers only the lanes that its node leads.
      - record: job_sink:forebay_sink_behind_seconds:max
        expr: |
          max by (job, sink) (
            max by (job, sink, lane) (forebay_sink_behind_seconds and on (job, instance, lane) forebay_lane_leading == 1)
            or max by (job, sink, lane) (forebay_sink_behind_seconds unless on (job, lane) forebay_lane_leading == 1)
          )
      - record: job_sink:forebay_sink_parked_records:sum
        expr: |
          sum by (job, sink) (
            max by (job, sink, lane) (forebay_sink_parked_records and on (job, instance, lane) forebay_lane_leading == 1)
            or max by (job, sink, lane) (forebay_sink_parked_records{lane!=""} unless on (job, lane) forebay_lane_leading == 1)
            or sum by (job, sink) (forebay_sink_parked_records{lane=""})
          )
      # This value never decreases, so the highest value is the most recent. A series without a lane
      # label covers all lanes.
      - record: job_sink_lane:forebay_sink_dropped_records:max
        expr: max by (job, sink, lane) (forebay_sink_dropped_records)
      - record: job_sink:forebay_batch_total_delay_seconds:p99_5m
        expr: histogram_quantile(0.99, sum by (job, sink, le) (rate(forebay_batch_total_delay_seconds_bucket[5m])))
      - record: instance:forebay_log_undelivered:ratio
        expr: sum by (job, instance) (forebay_log_undelivered_bytes) / on (job, instance) forebay_log_limit_bytes
      # Delivered batches are deleted when the disk is short of space, so they count as free.
      - record: instance:forebay_disk_available_bytes:sum
        expr: |
          sum by (job, instance) (forebay_disk_free_bytes)
          + sum by (job, instance) (forebay_log_bytes)
          - sum by (job, instance) (forebay_log_undelivered_bytes)
