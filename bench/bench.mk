## make bench NAME=… runs one of these. docs/figures.md has the results and the methods.
##
## With Kafka, which requires Java 25 and Maven:
##   node        One node or cluster alone. This is the default, and requires root and 70 GB of disk space.
##               ONLY=Curves, Recovery, Latency, Profile, Backpressure, Spread, Pairs or CommitPause
##   peers       Into files, beside Kafka Connect, Flume and Spark. Takes over an hour, and 20 GB.
##               ROUNDS=3, and ONLY='1 KiB/Kafka' for the rows that contain that text
##   jdbc        Into PostgreSQL and MySQL, beside Debezium's JDBC sink. Requires .ci/servers and .ci/install-registry.
##               RECORDS=600000, and ONLY=JDBC, JDBCAvro, JDBCUpserts or Changes
##   tables      Many tables and sinks, and the audits. Requires .ci/servers. IDLE=600 extends the idle phase.
##               ONLY=Tables, Tables/many-sinks, Tables/one-sink, Tables/jdbc, CatchUp, ParquetSinks, Audit or SourceAudit
##   iceberg     Into Iceberg, beside iceberg-kafka-connect. Requires .ci/install-iceberg, -readers and -registry.
##               RECORDS=3000000, and ONLY=Iceberg or IcebergAvro
##   merge       Iceberg upserts, beside Spark's MERGE. Requires the same as iceberg.
##   slow-store  Iceberg upserts with 30 ms per request. Also requires .ci/servers. ONLY=Files or Tables
##   runs        The memory of large gathered files. Requires .ci/install-iceberg and .ci/servers.
##   replay      A replay and a rewind of GB=5 gigabytes. Requires 20 GB. ONLY=Replay or Rewind
##   backfill    A backfill of GB=5 gigabytes. Requires .ci/servers and 20 GB. ONLY=file or postgres
##   sinks       Each sink beside its bare client library. Requires the servers of `make sinks lake bulk`.
##   idle        The traffic of 500 empty partitions, beside Kafka's console consumer.
##   web-ui      The web UI's first paint and CPU time. Requires .ci/install-chromium.
## Without Kafka:
##   typed       JSON, Avro and Protobuf into Parquet, beside DuckDB. Requires pip. ONLY=BesideDuckDB or Transforms
##   size        The size of Parquet files, beside pyarrow's. Requires pip.
##   upkeep      Thousands of small Iceberg commits with compaction. Requires .ci/install-iceberg.
##   http        The HTTP receiver's rate and latency.
##   log         The log's append, read, open, trim and verify. Requires 10 GB.
##   cluster     Three nodes beside a bare Raft loop, and a wiped node that catches up. Requires 15 GB.
##   parts       Go's benchmarks of single components. ONLY selects packages, such as ./internal/record.
##
## SCALE=0.1 runs a tenth of the load. OUT=DIR receives the tables and plots, and PROFILE=DIR the CPU profiles.
## RELEASES='0.5 0.6' adds releases to Pairs, CommitPause and Backpressure. In jdbc and iceberg, one replaces the peer.

# NAME is not read from the environment, because some systems set it to the host's name.
NAME    = node
SCALE  ?= 1
ROUNDS ?= 3
GB     ?= 5
OUT    ?= bench/whole/results

# The arguments of `go test` for each benchmark.
whole = ./bench/whole -run '^Test($(or $(ONLY),$1))$$'
BENCH_node       = $(call whole,Curves|Recovery|Latency|Profile|Backpressure|Spread|Pairs|CommitPause)
BENCH_peers      = ./bench/whole -run '^TestPeers$$'
BENCH_jdbc       = $(call whole,JDBC|JDBCAvro|JDBCUpserts|Changes)
BENCH_tables     = ./bench/whole -run '^Test$(or $(ONLY),(Tables|CatchUp|ParquetSinks|Audit))'
BENCH_iceberg    = $(call whole,Iceberg|IcebergAvro)
BENCH_merge      = ./bench/whole -run '^TestMerge$$'
BENCH_slow-store = ./bench/whole -run '^TestSlowStore$(ONLY)'
BENCH_runs       = ./bench/whole -run '^TestMemoryOfRuns$$'
BENCH_replay     = $(call whole,Replay|Rewind)
BENCH_backfill   = ./bench/whole -run '^TestBackfill$$/$(ONLY)'
BENCH_sinks      = $(WITH_SERVERS) $(STORES) $(BULK) -run '^TestSpeed$$'
BENCH_idle       = ./gateway/internal/test/e2e -run IdlePartitions
BENCH_web-ui     = ./gateway/internal/test/e2e -run '^TestMeasureThePage'
BENCH_typed      = ./bench/duckdb -run '^Test$(or $(ONLY),(BesideDuckDB|Transforms))'
BENCH_size       = ./bench/duckdb -run '^TestSizeBesidePyarrow$$'
BENCH_upkeep     = ./sinks/internal/kind/iceberg -run ThousandsOfSmallCommits
BENCH_http       = ./gateway/internal/cli -run '^TestPostFigures$$'
BENCH_log        = ./bench -run '^TestLog'
BENCH_cluster    = ./bench -run '^TestCluster'
BENCH_parts      = $(or $(ONLY),./internal/record ./sinks/mapping ./sinks/sqlite ./sinks/lines ./replicate/state) -run '^$$' -bench .

PYTHON_typed = $(TOOLS)/python/duckdb
PYTHON_size  = $(TOOLS)/python/pyarrow
$(PYTHON_typed) $(PYTHON_size):
	python3 -m pip install -q --target '$(TOOLS)/python' $(@F)

BENCH_SETTINGS = FOREBAY_E2E=1 FOREBAY_BENCH=1 FOREBAY_TEST_BIN='$(TOOLS)/tests/bin' $(if $(PYTHON_$(NAME)),FOREBAY_TEST_SERVERS='$(TOOLS)') \
  FOREBAY_BENCH_SCALE=$(SCALE) FOREBAY_BENCH_RECORDS=$(RECORDS) FOREBAY_BENCH_GB=$(GB) FOREBAY_BENCH_IDLE=$(IDLE) \
  FOREBAY_BENCH_RELEASES='$(RELEASES)' FOREBAY_PEERS_ROUNDS=$(ROUNDS) FOREBAY_PEERS_ONLY='$(ONLY)' \
  FOREBAY_BENCH_OUT='$(abspath $(OUT))' FOREBAY_BENCH_PROFILE='$(abspath $(PROFILE))'

ifeq ($(value BENCH_$(NAME)),)
bench:
	@sed -n 's/^## \{0,1\}//p' bench/bench.mk
	@[ '$(NAME)' = help ] || { echo "unknown benchmark '$(NAME)'; choose one from the list above" >&2; exit 2; }
else
# Go passes if ONLY matches no test, so the output must show that one has run.
bench: test-program $(PYTHON_$(NAME))
	@out=$$(mktemp); trap 'rm -f $$out $$out.failed' EXIT; \
	  { $(BENCH_SETTINGS) $(GO) test -count 1 -timeout 180m -p 1 -v $(BENCH_$(NAME)) || touch $$out.failed; } | tee $$out; \
	  [ ! -e $$out.failed ] || exit 1; \
	  grep -E '^ok ' $$out | grep -qvF '[no tests to run]' || { echo "ONLY='$(ONLY)' matches no benchmark; see make bench NAME=help" >&2; exit 2; }
endif

# Earlier releases had a target for each benchmark.
FORMER_TARGETS = peers $(addprefix bench-,log cluster sinks typed size jdbc tables iceberg merge slow-store runs replay backfill)
.PHONY: $(FORMER_TARGETS)
$(FORMER_TARGETS):
	@$(MAKE) --no-print-directory bench NAME=$(@:bench-%=%)
