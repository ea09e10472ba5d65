## Building
##   build                 Write ./forebay. This is the default target.
##   demo                  Run the demo with the flags in DEMO (default: --crash).
##   install, uninstall    Add the program to PREFIX, or remove it.
##   packages              Build the .deb, .rpm, .tar.gz and image in dist/.
## Tests that require only Go
##   test, test-long       Run the ordinary tests, or the CPU-heavy ones.
##   check                 Run lint, race, race-rest, example and cross.
##   seeds, fuzz           Simulate a cluster, or fuzz the parsers.
## Tests against real servers (`.ci/run TARGET` also installs the servers)
##   e2e                   Test the whole program against Kafka.
##   sinks, lake, bulk     Test one of the three groups of sinks.
##   debezium, connect     Compare with a source database, or with Kafka Connect.
##   last-manual           Run the last release's examples against this source.
##   last-tables           Compare tables with those of the last release.
## Long tests before a release
##   faults, torture       Inject faults into a cluster, or into the log.
##   seeds-recovery        Run random scenarios of failures and repairs.
##   soak-sinks, soak-cluster, soak-aging
##                         Kill servers, kill nodes, or look for slow growth.
##   try-packages, try-vm  Install the packages on THIS machine, or in a VM.
## Benchmarks
##   bench NAME=jdbc       Run one benchmark. `make bench NAME=help` lists them.
## CONTRIBUTING.md describes all targets, and what each requires.

GO       ?= go
TOOLS    := $(CURDIR)/.tools
GOFUMPT  := $(TOOLS)/gofumpt
LINT     := $(TOOLS)/golangci-lint
NFPM     := $(TOOLS)/nfpm

# These targets have the same flags, so they share Go's build cache. They leave out the data for
# debuggers, which does not change the machine code. Only the race detector needs cgo.
BUILDING = build demo install uninstall
TESTING = test test-long test-program check lint api race race-rest race-postgres example cross e2e scenarios sinks smoke lake bulk kubernetes debezium connect last-manual last-tables \
  soak-sinks soak faults soak-cluster soak-aging try-vm torture torture-quick seeds seeds-recovery fuzz bench
$(BUILDING) $(TESTING): export GOFLAGS := -gcflags=all=-dwarf=false $(shell $(GO) env GOFLAGS)
$(BUILDING) $(filter-out check race race-rest race-postgres,$(TESTING)): export CGO_ENABLED := 0

# The compiler trades memory for time if it collects its garbage less often.
LESS_GC = GOGC=$${GOGC:-400} GOMEMLIMIT=$${GOMEMLIMIT:-1500MiB}

.PHONY: $(BUILDING) $(TESTING) help lint-web packages try-packages fmt corpus tools clean

build:
	@echo "building ./forebay; the first build takes several minutes"
	@$(LESS_GC) $(GO) build -ldflags=-w -o forebay ./cmd/forebay

help:
	@sed -n 's/^## //p' Makefile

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

# `-count 1` turns off Go's cache of results. That cache looks at every file that a test has
# opened, which costs a tenth of the run. `make lint` vets all packages, so the tests need not.
# The program itself is built once, for all tests that start it.
# The tests' files go into /dev/shm, if it has 2 GiB free and TMPDIR is not set. The race checks of the pipeline use the disk.
SLOWEST   = ./gateway/internal/node ./gateway/internal/cli ./receiver ./gateway/internal/recovery/adopt ./replicate/peer ./replicate ./sinks/internal/kind/iceberg \
  ./sinks/internal/kind/webhook ./sinks/file ./wal
TESTED    = $$($(GO) list -e -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./...)
IN_MEMORY = $(shell [ -z "$$TMPDIR" ] && [ -w /dev/shm ] && ! grep -qs ' /dev/shm .*noexec' /proc/mounts && \
  df -Pk /dev/shm | awk 'NR == 2 && $$4 >= 2097152 { print "TMPDIR=/dev/shm" }')
GO_TEST   = $(GO) test -count 1 -vet=off -ldflags='-s -w'
# Several targets run parts of the same few packages, so their test programs stay in .tools/tests.
RUN_TESTS = $(GO_TEST) -o '$(TOOLS)/tests/'
test-program:
	$(LESS_GC) $(GO) build -ldflags='-s -w' -o '$(TOOLS)/tests/bin/' ./cmd/forebay

# These tests need the most CPU time: seeded scenarios, crashes at every step, and repeated processes.
LONG = Recovery Seeds AcrossFormats UpsertsEqualThoseOfSQL EachTableReceivesEachRecordOnceThroughFaults \
  EveryStep AdoptionAfterEveryStep AmendAtEachCrashPoint Budgets \
  DemoCrash ToolsOnALane AMemberGetsAnotherAddress RemediesInACluster BothAuditsJudgeTheSameDamage AskingGoesOnThroughStartAndStop
LONG_TESTS = Test($(shell echo $(LONG) | tr ' ' '|'))
WITH_LONG  = $$(grep -rlE --include '*_test.go' '^func $(LONG_TESTS)\(' * | sed 's|/[^/]*$$||; s|^|./|' | sort -u)

# Many tests wait for timers. So more packages run at once than a small machine has cores, and the
# slowest start first. The compiler and the linker yield to them, because a starved cluster keeps losing its
# leaders, which makes its test many times slower. A higher GOGC saves the linker and the tests some work.
RUN_WITH_PROGRAM = FOREBAY_TEST_BIN='$(TOOLS)/tests/bin' GOGC=$${GOGC:-400} $(IN_MEMORY) $(GO_TEST) -toolexec nice -p 6 -timeout 20m
test-long: test-program
	$(RUN_WITH_PROGRAM) -run '^$(LONG_TESTS)$$' $(WITH_LONG)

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
# SQLite is translated from C, and checking each of its pointer conversions would more than double its time.
RACE_TEST = $(GO_TEST) $(RACE) -gcflags='modernc.org/...=-dwarf=false -d=checkptr=0' -timeout 20m
PIPELINE = ./receiver/... ./sinks ./sinks/store ./sinks/sqlite ./sinks/sqlsink/... ./sinks/internal/connpool \
  ./replicate/... ./wal/... ./batcher/... ./internal/record
NODE     = ./gateway/internal/node
# These tests take ten times as long under the race detector, so they are left to race-rest.
SLOW_RACES = ^Test(AcrossFormats|FieldCases|ATentativeRunWithTooManyTablesFails)$$
# The node runs by itself. Beside another package, its clusters can get too little CPU to keep a leader.
race:
	GOGC=$${GOGC:-400} $(RACE_TEST) -toolexec nice -skip '$(SLOW_RACES)' $(PIPELINE)
	GOGC=$${GOGC:-200} $(IN_MEMORY) $(RACE_TEST) -skip '^$(LONG_TESTS)$$' $(NODE)

race-rest:
	$(RACE_TEST) -run '$(SLOW_RACES)' ./sinks/sqlite
	$(RACE_TEST) -run '^$(LONG_TESTS)$$' $(NODE)
	$(RACE_TEST) $$($(GO) list ./... | grep -vxF "$$($(GO) list $(PIPELINE) $(NODE))")

# SQLite has neither a pool of connections nor pipelined statements.
race-postgres:
	FOREBAY_E2E=1 $(IN_MEMORY) $(RACE_TEST) -run '^TestPostgres$$/^Conformance$$|^Test(DefinitionsAndPipelines|PooledConnection)$$' ./sinks/postgres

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
	FOREBAY_E2E=1 $(GO) test -count 1 ./gateway/internal/test/opstest ./internal/test/testserver
	FOREBAY_E2E=1 FOREBAY_MYSQL_GROUPS=1 $(GO) test -count 1 -run '^TestLimitsOfGroups' ./sinks/mysql
	FOREBAY_E2E=1 $(GO) test -count 1 -run '^Test(Posts|TheRunbookGrows)' ./gateway/internal/cli
	FOREBAY_E2E=1 $(GO) test -count 1 -timeout 100m -p 1 -skip '^Test($(SKIP))$$' ./gateway/internal/test/e2e ./gateway/internal/test/recoverytest ./internal/test/realkafka

# A name that fits no test is an error, because Go would pass it in silence.
scenarios: test-program
	@for name in $(or $(subst |, ,$(ONLY)),$(error set ONLY to the names of the tests to run)); do \
	  grep -q "^func Test$$name(" gateway/internal/test/e2e/*_test.go || { echo "Test$$name does not exist in gateway/internal/test/e2e"; exit 1; }; done
	FOREBAY_E2E=1 FOREBAY_TEST_BIN='$(TOOLS)/tests/bin' $(RUN_TESTS) -timeout 40m -run '^Test($(ONLY))$$' ./gateway/internal/test/e2e

# The packages whose tests use a real server or a reader of others. `make test` runs the subtests on
# the fake Kafka, and all of sinks/format but TestOthersRead….
# The servers' files can be in memory, because these tests kill processes and never the machine.
# A test and its server mostly take turns, so two packages run at once, and the slowest start first.
WITH_SERVERS = ./sinks/mysql ./sinks/postgres ./sinks/kafka ./sinks/s3 ./sinks/format
sinks:
	FOREBAY_E2E=1 $(IN_MEMORY) $(RUN_TESTS) -timeout 30m -p 2 -skip '/^fake$$' $(filter-out ./sinks/format,$(WITH_SERVERS))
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
	FOREBAY_E2E=1 FOREBAY_SOAK=1 $(GO) test -timeout 180m -p 1 -v -skip '^TestAging$$' ./gateway/internal/test/e2e ./internal/test/realkafka
	FOREBAY_E2E=1 FOREBAY_SOAK=1 $(GO) test -count 1 -timeout 30m -v -run '^TestPostsOfAThousand' ./gateway/internal/cli

# The scenarios of three nodes; then the tests of one gateway that gateway/internal/test/e2e/FAULTS.md names for three nodes, too.
ON_THREE = $(shell awk -F'|' '/^\|/ { print $$5 }' gateway/internal/test/e2e/FAULTS.md | grep -o 'Test[A-Za-z]*' | grep -v '^TestCluster' | sort -u | paste -sd'|')
faults:
	FOREBAY_E2E=1 FOREBAY_FAULTS=1 $(GO) test -count 1 -timeout 90m -v -run '^TestCluster' ./gateway/internal/test/e2e
	FOREBAY_E2E=1 FOREBAY_NODES=3 $(GO) test -count 1 -timeout 60m -v -run '^($(ON_THREE))$$' ./gateway/internal/test/e2e

soak-cluster:
	FOREBAY_E2E=1 FOREBAY_SOAK=1 $(GO) test -count 1 -timeout 180m -v -run '^TestClusterKilledAHundredTimes$$' ./gateway/internal/test/e2e

# The files are in memory, because a slow disk cannot sync 30 batches a second.
# FOREBAY_DAYS=12 checks the test itself, but is too short for the gauges to settle.
soak-aging: test-program
	FOREBAY_E2E=1 FOREBAY_SOAK=1 FOREBAY_TEST_BIN='$(TOOLS)/tests/bin' $(IN_MEMORY) $(RUN_TESTS) -timeout 90m -v -run '^TestAging$$' ./gateway/internal/test/e2e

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

include bench/bench.mk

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
