# Building and installing
#   make demo             Build ./forebay and run its demo with the flags in DEMO (default: --crash).
#   make install          Install the program, systemd unit, man pages and shell completions into PREFIX.
#   make uninstall        Remove those files.
#   make packages         Build a .deb, .rpm, .tar.gz and container image for each of ARCHES, with
#                         checksums, in dist/.
#   make try-packages     Install, upgrade, run and remove those packages on THIS machine.
#                         Requires root, Debian, Java 25 and Maven.
#   make try-vm           Run the package, the image, the chart and the manifests in a virtual machine.
#                         Requires root, Debian, Java 25, Maven and micromamba.
#
# Tests
#   make test             Run the tests that require only Go, and report which tests were skipped.
#   make test-long        Run the seeded scenarios and other CPU-heavy tests that `make test` leaves
#                         out. Requires only Go.
#   make check            Run lint (formatting, linter and vet), race (the pipeline's packages),
#                         race-rest, example and cross.
#   make lint-web         Check the web UI's scripts with oxlint and TypeScript. Requires Node.js 26
#                         and npm.
#   make cross            Build and vet everything, including the tests, for the other platforms,
#                         without running anything.
#   make e2e              Run the end-to-end tests against a real Kafka, and check the unit file.
#                         Requires Java 25, Maven and systemd-analyze.
#   make scenarios        Run selected tests from gateway/internal/test/e2e, for example with
#                         ONLY='KillNine|MaxRate'.
#   make sinks            Test the sinks against real PostgreSQL, MariaDB, MySQL, Kafka and MinIO
#                         servers, which .ci/servers installs.
#   make smoke            Run one short test each against a real Iceberg catalog, OpenSearch and
#                         ClickHouse, which `.ci/run smoke` installs.
#   make debezium         Copy a table and whole databases with a real Debezium through three nodes,
#                         and test `audit --source`.
#                         Requires Java 25, Maven, PostgreSQL and MySQL.
#   make connect          Compare imported connectors with a real Kafka Connect, and switch over.
#                         `.ci/run connect` installs what it requires.
#   make last-manual      Run the examples and recipes in the last release's manual against this
#                         source. `.ci/run last-manual` installs what it requires.
#   make last-tables      Deliver 100 seeds of records with the last release and with this source, and
#                         compare the tables. ONLY=postgres selects one sink, and FOREBAY_SEEDS=5 runs
#                         fewer seeds. `.ci/run last-tables` installs what it requires.
#   make lake             Test HDFS, Iceberg and the GCS and Azure emulators, and read the results with
#                         Spark and other tools. `.ci/run lake` installs them.
#   make bulk             Test OpenSearch, Elasticsearch, ClickHouse and a second Forebay as
#                         destinations. `.ci/run bulk` installs them.
#   make kubernetes       Test the manifests and the Helm chart on a real control plane that runs no
#                         pods. Requires .ci/install-kubernetes.
#
# Fault injection and long-running tests
#   make faults           Inject every fault that a three-node cluster must survive. Takes about half an
#                         hour. Requires root, /dev/fuse and /dev/net/tun.
#   make soak-sinks       Deliver from three nodes to real servers, while nodes are killed 30 times and
#                         each server 10 times.
#   make soak-cluster     Run kill -9 on one of three nodes 100 times under load, and print a table of
#                         how long ingestion takes to resume.
#   make torture          Test the log with crash states, corruption and fuzzing. Takes 10 minutes.
#                         Requires Linux, root and /dev/fuse.
#   make seeds            Run a modeled cluster 10,000 times, and the real Raft implementation on real
#                         storage 500 times.
#   make seeds-recovery   Run 300 randomly generated scenarios of failures and repairs, and 20 more
#                         against real servers. Requires Java 25, Maven and .ci/servers.
#
# Benchmarks (PROFILE=DIR saves CPU profiles of bench-typed, -jdbc, -tables, -iceberg and -merge)
#   make bench            Measure the gateway's resource usage as the workload grows, its recovery time,
#                         record latency, and where it spends its time. Requires root, Java 25, Maven
#                         and 70 GB of disk space.
#   make peers            Compare Forebay with Kafka Connect, Flume and Spark on the same topics. Takes
#                         more than an hour. Requires Java 25, Maven and 20 GB of disk space.
#   make bench-log        Measure the log's append, read, open, retention and verify operations.
#                         Requires 10 GB of disk space.
#   make bench-cluster    Compare three nodes with a bare Raft loop, and measure how a wiped node
#                         catches up. Requires 15 GB of disk space.
#   make bench-sinks      Compare each sink with its bare client library.
#   make bench-typed      Compare the conversion of JSON, Avro and Protobuf to typed Parquet with
#                         DuckDB (ONLY=BesideDuckDB), and measure the cost of transforms
#                         (ONLY=Transforms). Takes five minutes. Requires pip.
#   make bench-size       Compare the size of Parquet files with pyarrow's. Takes two minutes.
#                         Requires pip.
#   make bench-jdbc       Deliver RECORDS=600000 records from Kafka to PostgreSQL, and compare with
#                         Debezium's JDBC sink. ONLY=JDBC, JDBCAvro or JDBCUpserts selects one part, and
#                         ONLY=Changes delivers change events to a distant PostgreSQL and MySQL.
#                         Requires Java 25, Maven, those servers and .ci/install-registry.
#   make bench-tables     Deliver 200 topics to 200 PostgreSQL tables, and compare with Debezium's JDBC
#                         sink (ONLY=Tables, or Tables/many-sinks, Tables/one-sink or Tables/jdbc).
#                         Also measures a backlog of 10,000 batches (ONLY=CatchUp), 300 Parquet sinks
#                         (ONLY=ParquetSinks) and the cost of the continuous audit (ONLY=Audit).
#                         ONLY=SourceAudit compares 10 million rows with `audit --source`.
#                         SCALE=0.1 runs a tenth of that, and IDLE=600 extends the idle phase to 600 s.
#                         Requires Java 25, Maven and PostgreSQL.
#   make bench-iceberg    Deliver RECORDS=3000000 records from Kafka to Iceberg, and compare with
#                         iceberg-kafka-connect. ONLY=Iceberg or ONLY=IcebergAvro selects one format.
#                         Requires .ci/install-iceberg, .ci/install-readers and .ci/install-registry.
#   make bench-merge      Apply 100,000 upserts to an Iceberg table of 10 million rows, and compare with
#                         Spark's MERGE. SCALE=0.1 runs a tenth of that. Has the same requirements as
#                         bench-iceberg.
#   make bench-slow-store Add 30 ms to each request to MinIO. ONLY=Files applies 1,000 upserts to 1,000
#                         files, and compares with Spark's MERGE. ONLY=Tables copies 200 tables with one
#                         sink. Takes 15 minutes. Has the same requirements as bench-iceberg, and .ci/servers.
#   make bench-runs       Measure peak memory when delivering runs of 64 MiB and 1 GiB to Iceberg and S3.
#                         Requires .ci/install-iceberg and .ci/servers.
#   make bench-replay     Compare a replay of GB=5 gigabytes with a recovery, and measure a sink's delay
#                         during a rewind. Requires Java 25, Maven and 20 GB of disk space.
#   make bench-backfill   Compare a backfill of GB=5 gigabytes with normal ingestion, and measure
#                         another sink's delay. ONLY=file or ONLY=postgres selects one sink.
#                         Requires Java 25, Maven, PostgreSQL and 20 GB of disk space.

GO       ?= go
TOOLS    := $(CURDIR)/.tools
GOFUMPT  := $(TOOLS)/gofumpt
LINT     := $(TOOLS)/golangci-lint
NFPM     := $(TOOLS)/nfpm

# These targets have the same flags, so they share Go's build cache. They leave out the data for
# debuggers, which does not change the machine code. Only the race detector needs cgo.
BUILDING = build demo install uninstall
TESTING = test test-long test-program check lint api race race-rest example cross e2e scenarios sinks smoke lake bulk kubernetes debezium connect last-manual last-tables soak-sinks soak faults soak-cluster try-vm \
  torture torture-quick seeds seeds-recovery fuzz bench peers bench-cluster bench-sinks bench-log bench-replay bench-typed bench-size bench-jdbc bench-tables bench-iceberg bench-merge bench-slow-store bench-runs
$(BUILDING) $(TESTING): export GOFLAGS := -gcflags=all=-dwarf=false $(shell $(GO) env GOFLAGS)
$(BUILDING) $(filter-out check race race-rest,$(TESTING)): export CGO_ENABLED := 0

# The compiler trades memory for time if it collects its garbage less often.
LESS_GC = GOGC=$${GOGC:-400} GOMEMLIMIT=$${GOMEMLIMIT:-1500MiB}

.PHONY: $(BUILDING) $(TESTING) lint-web packages try-packages fmt corpus tools clean

build:
	@echo "building ./forebay; the first build takes several minutes"
	@$(LESS_GC) $(GO) build -ldflags=-w -o forebay ./cmd/forebay

DEMO ?= --crash
demo: build
	./forebay demo $(DEMO)

# The build runs as you. With SUDO=sudo, only the copying runs as root.
PREFIX  ?= /usr/local
DESTDIR ?=
SUDO    ?=
INSTALLER = set -e; tree=$$(mktemp -d); trap 'rm -rf "$$tree"' EXIT; \
  $(LESS_GC) $(GO) run ./ops/pack -go '$(GO)' -tree "$$tree"; \
  $(SUDO) env PREFIX='$(PREFIX:~/%=$(HOME)/%)' DESTDIR='$(DESTDIR)' sh "$$tree/install.sh"
install:
	@$(INSTALLER)

uninstall:
	@$(INSTALLER) --uninstall

ARCHES     ?= amd64 arm64
MAINTAINER ?=
packages: $(NFPM)
	rm -rf dist
	$(GO) run ./ops/pack -go '$(GO)' -nfpm '$(NFPM)' -arches '$(ARCHES)' $(if $(MAINTAINER),-maintainer '$(MAINTAINER)') -out dist

# `.ci/install-packaging --all` installs the tools. A part: make try-packages ARCHES=amd64 ONLY=Deb
try-packages: $(NFPM)
	FOREBAY_E2E=1 FOREBAY_TRY_PACKAGES='$(ARCHES)' FOREBAY_NFPM='$(NFPM)' \
	  $(GO) test -count 1 -timeout 60m -v -run '^TestPackages$$/($(ONLY))|^TestKubeconform' ./gateway/internal/test/opstest

# The first test downloads and builds what the second needs, because the second has no network.
# A part: make try-vm ONLY=Kubernetes/Chart
TRY_VM = FOREBAY_E2E=1 FOREBAY_KUBERNETES=1 FOREBAY_TRY_VM=1 FOREBAY_NFPM='$(NFPM)' $(GO) test -count 1 -v ./gateway/internal/test/opstest
try-vm: $(NFPM)
	.ci/install-vm
	$(MAKE) packages ARCHES=amd64
	$(TRY_VM) -timeout 30m -run '^TestPrepareVM$$'
	$(TRY_VM) -timeout 120m -run '^TestVM$$/$(ONLY)' -exec 'unshare --net'

# Many tests wait for timers. So more packages run at once than a small machine has cores, and the
# slowest start first. A higher GOGC saves the linker and the tests some work.
# `-count 1` turns off Go's cache of results. That cache looks at every file that a test has
# opened, which costs a tenth of the run.
# The test programs stay in .tools/tests, so Go links only those whose code has changed. Each is
# named after its folder, so two folders with tests cannot have the same name.
# The program itself is built once, for all tests that start it.
# The tests' files go into /dev/shm, if it has 2 GiB free and TMPDIR is not set. `make check` uses the disk.
SLOWEST   = ./gateway/internal/node ./gateway/internal/cli ./receiver ./gateway/internal/recovery/adopt ./replicate/peer ./replicate ./sinks/internal/kind/iceberg \
  ./sinks/internal/kind/webhook ./sinks/file ./wal
TESTED    = $$($(GO) list -e -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./...)
IN_MEMORY = $(shell [ -z "$$TMPDIR" ] && [ -w /dev/shm ] && ! grep -qs ' /dev/shm .*noexec' /proc/mounts && \
  df -Pk /dev/shm | awk 'NR == 2 && $$4 >= 2097152 { print "TMPDIR=/dev/shm" }')
RUN_TESTS = $(GO) test -count 1 -ldflags='-s -w' -o '$(TOOLS)/tests/'
test-program:
	$(LESS_GC) $(GO) build -ldflags='-s -w' -o '$(TOOLS)/tests/bin/' ./cmd/forebay

# These tests need the most CPU time: seeded scenarios, crashes at every step, and repeated processes.
LONG = Recovery Seeds AcrossFormats UpsertsEqualThoseOfSQL EachTableReceivesEachRecordOnceThroughFaults \
  EveryStep AdoptionAfterEveryStep AmendAtEachCrashPoint Budgets \
  DemoCrash ToolsOnALane AMemberGetsAnotherAddress RemediesInACluster BothAuditsJudgeTheSameDamage AskingGoesOnThroughStartAndStop
LONG_TESTS = Test($(shell echo $(LONG) | tr ' ' '|'))
RUN_WITH_PROGRAM = FOREBAY_TEST_BIN='$(TOOLS)/tests/bin' GOGC=$${GOGC:-400} $(IN_MEMORY) $(RUN_TESTS) -p 6
test-long: test-program
	$(RUN_WITH_PROGRAM) -run '^$(LONG_TESTS)$$' $(TESTED)

test: test-program
	$(RUN_WITH_PROGRAM) -skip '^$(LONG_TESTS)$$' $(SLOWEST) $(TESTED)
	@echo "skipped: the seeded scenarios and other CPU-heavy tests (make test-long)"
	@echo "skipped: end-to-end tests against a real Kafka (make e2e, requires Java 25 and Maven), sink tests against real servers (make sinks) and benchmarks (make bench)"
	@echo "skipped: tests of the web UI in Chromium, the alerts in Prometheus and HTTP ingestion while nodes are killed (make e2e), the packages (make try-packages), systemd, Docker and running pods (make try-vm) and the Helm chart (make kubernetes)"
	@[ "$$(id -u)" = 0 ] || echo "skipped: the test of file ownership after a repair run as root (requires root)"
	@[ "$$(uname)" = Linux ] || echo "skipped: the test of an Iceberg table written by release 0.5 (requires Linux)"
	@command -v systemd-analyze >/dev/null || echo "skipped: the checks of ops/forebay.service (require systemd-analyze)"

check: lint race race-rest example cross

# golangci-lint runs the analyzers of `go vet` too.
lint: tools
	@unformatted=$$($(GOFUMPT) -l $$(git ls-files '*.go')); \
	  if [ -n "$$unformatted" ]; then echo "these files are not formatted; run make fmt:"; echo "$$unformatted"; exit 1; fi
	$(LINT) run ./...

# Neither tool has dependencies besides its own binary, so these versions need no lock file. The
# directory is named after them, so that a change of version causes a new installation.
OXLINT     = 1.101.0
TYPESCRIPT = 7.1.2
WEB_TOOLS  = $(TOOLS)/web-$(OXLINT)-$(TYPESCRIPT)
WEB_UI     = gateway/internal/server/page
lint-web: $(WEB_TOOLS)/node_modules/.bin/tsc
	cd $(WEB_UI) && '$(<D)/oxlint' --deny-warnings assets && '$<'

$(WEB_TOOLS)/node_modules/.bin/tsc:
	npm install --ignore-scripts --no-audit --no-fund --prefix '$(WEB_TOOLS)' oxlint@$(OXLINT) typescript@$(TYPESCRIPT)

# With the flags of the tests, this reuses the packages that they have compiled.
api:
	.ci/api

RACE     = $(if $(filter 1,$(shell $(GO) env CGO_ENABLED)),-race,$(warning running WITHOUT the race detector because it requires a C compiler))
PIPELINE = ./receiver/... ./sinks ./sinks/store ./replicate/... ./wal/... ./batcher/... ./internal/record
# TestBudgets computes on one goroutine, and takes ten times as long here. `make test-long` runs it.
race:
	GOGC=$${GOGC:-400} $(GO) test -count 1 -skip '^TestBudgets$$' $(RACE) $(PIPELINE)

# The node runs by itself. Beside another package, its clusters can get too little CPU to keep a leader.
race-rest:
	$(GO) test -count 1 $(RACE) ./gateway/internal/node
	$(GO) test -count 1 -timeout 20m $(RACE) $$($(GO) list ./... | grep -vxF "$$($(GO) list $(PIPELINE) ./gateway/internal/node)")

# The example is a module of its own, which ./... leaves out. After a change of go.mod, run `go mod tidy` there too.
example: tools
	cd sinks/example && $(LINT) run ./... && $(GO) test -count 1 ./...

PLATFORMS ?= darwin/arm64 darwin/amd64 linux/arm64 linux/amd64
cross:
	@set -e; for platform in $(filter-out $(shell $(GO) env GOHOSTOS)/$(shell $(GO) env GOHOSTARCH),$(PLATFORMS)); do \
	  echo "building and vetting for $$platform"; \
	  export CGO_ENABLED=0 GOOS=$${platform%/*} GOARCH=$${platform#*/}; \
	  $(GO) build -o /dev/null ./cmd/forebay; $(GO) vet ./...; done

fmt: tools
	$(GOFUMPT) -w $$(git ls-files '*.go')

e2e:
	FOREBAY_E2E=1 $(GO) test -count 1 ./gateway/internal/test/opstest
	FOREBAY_E2E=1 FOREBAY_MYSQL_GROUPS=1 $(GO) test -count 1 -run '^TestLimitsOfGroups' ./sinks/mysql
	FOREBAY_E2E=1 $(GO) test -count 1 -run '^Test(Posts|TheRunbookGrows)' ./gateway/internal/cli
	FOREBAY_E2E=1 $(GO) test -count 1 -timeout 70m -p 1 -skip '^Test($(SKIP))$$' ./gateway/internal/test/e2e ./gateway/internal/test/recoverytest ./internal/test/realkafka

# A name that fits no test is an error, because Go would pass it in silence.
scenarios: test-program
	@for name in $(or $(subst |, ,$(ONLY)),$(error set ONLY to the names of the tests to run)); do \
	  grep -q "^func Test$$name(" gateway/internal/test/e2e/*_test.go || { echo "Test$$name does not exist in gateway/internal/test/e2e"; exit 1; }; done
	FOREBAY_E2E=1 FOREBAY_TEST_BIN='$(TOOLS)/tests/bin' $(RUN_TESTS) -timeout 40m -run '^Test($(ONLY))$$' ./gateway/internal/test/e2e

# The rooms whose tests use a real server or a reader of others. `make test` runs the subtests on
# the fake Kafka, and all of sinks/format but TestOthersRead….
# The servers' files can be in memory, because these tests kill processes and never the machine.
WITH_SERVERS = ./sinks/postgres ./sinks/mysql ./sinks/kafka ./sinks/s3 ./sinks/format
sinks:
	FOREBAY_E2E=1 $(IN_MEMORY) $(RUN_TESTS) -timeout 30m -p 1 -skip '/^fake$$' $(filter-out ./sinks/format,$(WITH_SERVERS))
	FOREBAY_E2E=1 $(IN_MEMORY) $(RUN_TESTS) -run '^TestOthersRead' ./sinks/format
	FOREBAY_E2E=1 $(IN_MEMORY) $(RUN_TESTS) -run '^TestRehearsalIn(Postgres|MySQL|MinIO)$$' ./gateway/internal/setup/validate
	FOREBAY_E2E=1 $(GO) test -count 1 -run '^Test(ARotatedHashKey|MasksAreCompared)/^(Postgres|MariaDB)$$' ./gateway/internal/cli

# $(call subtest,KIND,TEST) also fails if TEST did not run, which Go would pass in silence.
subtest = out=$$(FOREBAY_E2E=1 $(RUN_TESTS) -v -run '^$(subst /,$$/^,$2)$$' ./sinks/internal/kind/$1) && \
  echo "$$out" | grep -F -e '--- PASS: $2 ' || { echo "$$out"; echo 'FAIL: $2 did not pass'; exit 1; }
smoke:
	@$(call subtest,iceberg,TestIcebergOnTheRealCatalog/Cases/Rest)
	@$(call subtest,opensearch,TestOnOpenSearch/Rewind)
	@$(call subtest,clickhouse,TestOnDebiansServer/Types)

STORES = ./sinks/internal/kind/hdfs ./sinks/internal/kind/gcs ./sinks/internal/kind/azure
lake:
	FOREBAY_E2E=1 $(GO) test -count 1 -timeout 30m -p 1 $(STORES) ./sinks/internal/kind/iceberg/...
	FOREBAY_E2E=1 $(GO) test -count 1 -timeout 30m -run '^TestLake' ./gateway/internal/test/e2e
	FOREBAY_E2E=1 $(GO) test -count 1 -run '^TestRehearsalInIceberg$$' ./gateway/internal/setup/validate
	FOREBAY_E2E=1 $(GO) test -count 1 -run '^TestARotatedHashKey/^Iceberg' ./gateway/internal/cli

BULK = ./sinks/internal/kind/webhook ./sinks/internal/kind/opensearch ./sinks/internal/kind/clickhouse
bulk:
	FOREBAY_E2E=1 $(GO) test -count 1 -timeout 30m -p 1 $(BULK)
	FOREBAY_E2E=1 $(GO) test -count 1 -timeout 30m -run '^TestBulk' ./gateway/internal/test/e2e
	FOREBAY_E2E=1 $(GO) test -count 1 -run '^TestRehearsalInOpenSearch$$' ./gateway/internal/setup/validate
	FOREBAY_E2E=1 $(GO) test -count 1 -run '^TestARotatedHashKey/^(ClickHouse|OpenSearch)$$' ./gateway/internal/cli

# `make e2e` skips these tests, for want of FOREBAY_KUBERNETES.
kubernetes:
	FOREBAY_E2E=1 FOREBAY_KUBERNETES=1 $(IN_MEMORY) $(RUN_TESTS) -timeout 30m -run '^TestKubernetes' ./gateway/internal/test/opstest

debezium:
	FOREBAY_E2E=1 $(GO) test -count 1 -timeout 20m -run '^TestSourceAudit' ./gateway/internal/cli
	FOREBAY_E2E=1 FOREBAY_DEBEZIUM=1 $(GO) test -count 1 -timeout 30m -p 1 -v -run 'Recording$$|^TestDebezium' ./internal/test/debezium ./gateway/internal/test/e2e

connect:
	FOREBAY_E2E=1 FOREBAY_DEBEZIUM=1 $(GO) test -count 1 -timeout 30m -run '^TestConnectIsReplaced$$' ./gateway/internal/test/e2e

# These tests take their commands and configurations from the manual.
BY_THE_MANUAL = ExamplesOfTheLastReleaseKeepTheirSettings Quickstart RecoveryRecipes MovingOver TheCloudEventsSDKPosts \
  AMappingReadsPostedTables LakeReadersReadEachExample ADamagedLogIsMendedFromACopy ADamagedLogIsCutAndReadAgain \
  ASinkAheadOfARepairedLog ClusterRunbookOfADay ClusterRunbookFromOneToThree ClusterRunbookOfTheLastDisk
last-manual:
	set -e; export FOREBAY_MANUAL=$$(mktemp -d); trap 'rm -rf "$$FOREBAY_MANUAL"' EXIT; \
	  git archive $$(awk 'END { print $$2 }' internal/test/releaselist/releases.txt) | tar -xC "$$FOREBAY_MANUAL"; \
	  $(RUN_TESTS) -run '^TestDocs(CommandsParse|ConfigurationsLoad)$$' ./gateway/internal/cli; \
	  FOREBAY_FAULTS=1 $(MAKE) --no-print-directory scenarios ONLY="$$(echo $(BY_THE_MANUAL) | tr ' ' '|')"

last-tables: test-program
	FOREBAY_E2E=1 FOREBAY_TEST_BIN='$(TOOLS)/tests/bin' GOGC=$${GOGC:-400} $(IN_MEMORY) $(RUN_TESTS) -timeout 60m -v \
	  -run '^TestTablesEqualThoseOfTheLastRelease$$/^($(or $(ONLY),.*))$$' ./sinks/internal/lasttables

soak-sinks:
	FOREBAY_E2E=1 FOREBAY_SOAK=1 $(GO) test -count 1 -timeout 90m -v -run '^Test(StoresThroughKills|TheLakeThroughKills|TheLakeIsAdopted|BulkThroughKills)$$' ./gateway/internal/test/e2e
	FOREBAY_E2E=1 FOREBAY_SOAK=1 $(GO) test -count 1 -v -run '^TestKafkaKeepsTheMarkOfAnIdleSink$$' ./sinks/kafka

# The long versions: 50 rounds of kill -9, a million records, …
soak:
	FOREBAY_E2E=1 FOREBAY_SOAK=1 $(GO) test -timeout 180m -p 1 -v ./gateway/internal/test/e2e ./internal/test/realkafka
	FOREBAY_E2E=1 FOREBAY_SOAK=1 $(GO) test -count 1 -timeout 30m -v -run '^TestPostsOfAThousand' ./gateway/internal/cli

# The scenarios of three nodes; then the tests of one gateway that gateway/internal/test/e2e/FAULTS.md names for three nodes, too.
ON_THREE = $(shell awk -F'|' '/^\|/ { print $$5 }' gateway/internal/test/e2e/FAULTS.md | grep -o 'Test[A-Za-z]*' | grep -v '^TestCluster' | sort -u | paste -sd'|')
faults:
	FOREBAY_E2E=1 FOREBAY_FAULTS=1 $(GO) test -count 1 -timeout 90m -v -run '^TestCluster' ./gateway/internal/test/e2e
	FOREBAY_E2E=1 FOREBAY_NODES=3 $(GO) test -count 1 -timeout 60m -v -run '^($(ON_THREE))$$' ./gateway/internal/test/e2e

soak-cluster:
	FOREBAY_E2E=1 FOREBAY_SOAK=1 $(GO) test -count 1 -timeout 180m -v -run '^TestClusterKilledAHundredTimes$$' ./gateway/internal/test/e2e

# How long to try crash states and damages, and each fuzz target.
TORTURE      ?= 6m
TORTURE_FUZZ ?= 5s
torture:
	@out=$$(mktemp); trap 'rm -f $$out $$out.failed' EXIT; \
	  { FOREBAY_E2E=1 FOREBAY_TORTURE=$(TORTURE) $(GO) test -count 1 -timeout 60m -v ./internal/test/torture 2>&1 || touch $$out.failed; \
	    $(MAKE) --no-print-directory fuzz FUZZTIME=$(TORTURE_FUZZ) 2>&1 || touch $$out.failed; } | tee $$out; \
	  echo; echo "totals:"; grep -E '(states|damages|sectors) tried' $$out; \
	  awk '/^fuzz: elapsed/ { for (i = 1; i < NF; i++) if ($$i == "execs:") sum += $$(i+1) } \
	    END { print "fuzz: " sum " executions" }' $$out; \
	  [ ! -e $$out.failed ]

torture-quick:
	FOREBAY_E2E=1 $(GO) test -count 1 ./internal/test/faultfs
	FOREBAY_E2E=1 $(GO) test -count 1 -v ./internal/test/torture

# What failed is played again by its number: FOREBAY_SEED=n FOREBAY_SEEDS=1, or FOREBAY_RUN=n FOREBAY_RUNS=1.
SEEDS ?= 10000
RUNS  ?= 500
seeds:
	FOREBAY_SEEDS=$(SEEDS) $(GO) test -count 1 -timeout 60m -v -run TestSeeds ./replicate/model
	@out=$$(mktemp); trap 'rm -f $$out' EXIT; [ ! -d /dev/shm ] || export TMPDIR=/dev/shm; \
	  FOREBAY_RUNS=$(RUNS) $(GO) test -count 1 -timeout 60m -v -run TestRuns ./internal/test/seeds >$$out 2>&1; code=$$?; \
	  grep -vE '^ *(=== |--- PASS)' $$out; exit $$code

# REAL is the number of seeds on three nodes, with Kafka, PostgreSQL and MySQL.
STORIES ?= 300
REAL    ?= 20
RECOVERY = FOREBAY_TEST_BIN='$(TOOLS)/tests/bin' $(IN_MEMORY) $(RUN_TESTS) -timeout 60m ./gateway/internal/test/recoverytest
seeds-recovery: test-program
	FOREBAY_SEEDS=$(STORIES) $(RECOVERY) -parallel 10 -run '^TestRecovery$$'
	FOREBAY_SEEDS=$(REAL) FOREBAY_E2E=1 $(RECOVERY) -parallel 3 -run '^TestRecoveryOnRealServers$$'

# A part, or a small run: make bench ONLY=Latency SCALE=0.05; make peers SCALE=0.1 ROUNDS=1 ONLY='1 KiB/Kafka'. OUT gets the tables, peers.json and peers.svg.
# RELEASES='0.3 0.4' runs those beside this source, in Pairs, CommitPause and Backpressure.
# In bench-jdbc and bench-iceberg, one release takes the place of the peer.
SCALE  ?= 1
ROUNDS ?= 3
ONLY   ?=
OUT    ?= bench/whole/results
bench:
	FOREBAY_E2E=1 FOREBAY_BENCH=1 FOREBAY_BENCH_RELEASES='$(RELEASES)' FOREBAY_BENCH_SCALE=$(SCALE) FOREBAY_BENCH_OUT='$(abspath $(OUT))' \
	  $(GO) test -count 1 -timeout 90m -v -run '^Test($(or $(ONLY),Curves|Recovery|Latency|Profile|Backpressure|Spread|Pairs|CommitPause))$$' ./bench/whole

peers:
	FOREBAY_E2E=1 FOREBAY_BENCH=1 FOREBAY_BENCH_SCALE=$(SCALE) FOREBAY_PEERS_ROUNDS=$(ROUNDS) FOREBAY_PEERS_ONLY='$(ONLY)' FOREBAY_BENCH_OUT='$(abspath $(OUT))' \
	  $(GO) test -count 1 -timeout 180m -v -run TestPeers ./bench/whole

GB ?= 5
bench-replay:
	FOREBAY_E2E=1 FOREBAY_BENCH=1 FOREBAY_BENCH_GB=$(GB) FOREBAY_BENCH_OUT='$(abspath $(OUT))' \
	  $(GO) test -count 1 -timeout 60m -v -run '^Test($(or $(ONLY),Replay|Rewind))$$' ./bench/whole

bench-backfill:
	FOREBAY_E2E=1 FOREBAY_BENCH=1 FOREBAY_BENCH_GB=$(GB) FOREBAY_BENCH_OUT='$(abspath $(OUT))' \
	  $(GO) test -count 1 -timeout 60m -v -run '^TestBackfill$$/$(ONLY)' ./bench/whole

bench-cluster:
	FOREBAY_BENCH=1 $(GO) test -count 1 -timeout 60m -v -run TestCluster ./bench

bench-sinks:
	FOREBAY_E2E=1 FOREBAY_BENCH=1 FOREBAY_BENCH_SCALE=$(SCALE) $(GO) test -count 1 -timeout 60m -p 1 -v -run '^TestSpeed$$' $(WITH_SERVERS) $(STORES) $(BULK)

$(TOOLS)/python/duckdb $(TOOLS)/python/pyarrow:
	python3 -m pip install -q --target '$(TOOLS)/python' $(@F)

bench-typed: $(TOOLS)/python/duckdb test-program
	FOREBAY_TEST_BIN='$(TOOLS)/tests/bin' FOREBAY_E2E=1 FOREBAY_BENCH=1 FOREBAY_BENCH_SCALE=$(SCALE) FOREBAY_TEST_SERVERS='$(TOOLS)' FOREBAY_BENCH_PROFILE='$(abspath $(PROFILE))' \
	  $(GO) test -count 1 -timeout 20m -v -run '^Test$(or $(ONLY),(BesideDuckDB|Transforms))' ./bench/duckdb

bench-size: $(TOOLS)/python/pyarrow
	FOREBAY_E2E=1 FOREBAY_BENCH=1 FOREBAY_BENCH_SCALE=$(SCALE) FOREBAY_TEST_SERVERS='$(TOOLS)' \
	  $(GO) test -count 1 -timeout 10m -v -run TestSizeBesidePyarrow ./bench/duckdb

bench-jdbc:
	FOREBAY_E2E=1 FOREBAY_BENCH=1 FOREBAY_BENCH_RELEASES='$(RELEASES)' FOREBAY_BENCH_RECORDS=$(RECORDS) FOREBAY_BENCH_OUT='$(abspath $(OUT))' FOREBAY_BENCH_PROFILE='$(abspath $(PROFILE))' \
	  $(GO) test -count 1 -timeout 60m -v -run '^Test($(or $(ONLY),JDBC|JDBCAvro|JDBCUpserts|Changes))$$' ./bench/whole

bench-tables: test-program
	FOREBAY_TEST_BIN='$(TOOLS)/tests/bin' FOREBAY_E2E=1 FOREBAY_BENCH=1 FOREBAY_BENCH_SCALE=$(SCALE) FOREBAY_BENCH_IDLE=$(IDLE) \
	  FOREBAY_BENCH_OUT='$(abspath $(OUT))' FOREBAY_BENCH_PROFILE='$(abspath $(PROFILE))' \
	  $(GO) test -count 1 -timeout 60m -v -run '^Test$(or $(ONLY),(Tables|CatchUp|ParquetSinks|Audit))' ./bench/whole

bench-iceberg:
	FOREBAY_E2E=1 FOREBAY_BENCH=1 FOREBAY_BENCH_RELEASES='$(RELEASES)' FOREBAY_BENCH_RECORDS=$(RECORDS) FOREBAY_BENCH_OUT='$(abspath $(OUT))' FOREBAY_BENCH_PROFILE='$(abspath $(PROFILE))' \
	  $(GO) test -count 1 -timeout 60m -v -run '^Test($(or $(ONLY),Iceberg|IcebergAvro))$$' ./bench/whole

bench-merge:
	FOREBAY_E2E=1 FOREBAY_BENCH=1 FOREBAY_BENCH_SCALE=$(SCALE) FOREBAY_BENCH_OUT='$(abspath $(OUT))' FOREBAY_BENCH_PROFILE='$(abspath $(PROFILE))' \
	  $(GO) test -count 1 -timeout 60m -v -run '^TestMerge$$' ./bench/whole

bench-slow-store:
	FOREBAY_E2E=1 FOREBAY_BENCH=1 FOREBAY_BENCH_OUT='$(abspath $(OUT))' FOREBAY_BENCH_PROFILE='$(abspath $(PROFILE))' \
	  $(GO) test -count 1 -timeout 60m -v -run '^TestSlowStore$(ONLY)' ./bench/whole

bench-runs:
	FOREBAY_E2E=1 FOREBAY_BENCH=1 FOREBAY_BENCH_SCALE=$(SCALE) FOREBAY_BENCH_OUT='$(abspath $(OUT))' \
	  $(GO) test -count 1 -timeout 60m -v -run '^TestMemoryOfRuns$$' ./bench/whole

bench-log:
	FOREBAY_BENCH=1 $(GO) test -count 1 -timeout 30m -v -run TestLog ./bench

FUZZTIME ?= 10s
fuzz:
	@GO=$(GO) .ci/fuzz $(FUZZTIME)

# Keeps, of what fuzzing has found interesting in the formats, the small inputs: `go test` tries them all.
corpus:
	@cache=$$($(GO) env GOCACHE)/fuzz/forebay; \
	for at in $$(cd $$cache && find wal internal/storage/logfile internal/storage/lanefile internal/storage/repair gateway/internal/recovery/waltool internal/record replicate -type d -name 'Fuzz*'); do \
	  to=$$(dirname $$at)/testdata/fuzz/$$(basename $$at); mkdir -p $$to; \
	  ls -Sr $$cache/$$at | head -24 | while read -r name; do cp -n $$cache/$$at/$$name $$to/; done; done

tools: $(GOFUMPT) $(LINT)

$(GOFUMPT):
	GOBIN=$(TOOLS) $(GO) install mvdan.cc/gofumpt@v0.12.0

$(LINT):
	$(LESS_GC) GOBIN=$(TOOLS) $(GO) install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@v2.16.0

$(NFPM):
	GOBIN=$(TOOLS) $(GO) install github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.49.1

clean:
	rm -rf forebay dist $(TOOLS)
