package e2e_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/internal/test/await"
	"forebay/internal/test/debezium"
	"forebay/internal/test/realkafka"
)

// A live Debezium copies a database into tables that Forebay creates, and into a dump of the
// source's schema. Each copy has three nodes, which only `init` and `sinks prepare` have set up.
// The oracle is the source database, which the test reads with its own SQL.
func TestDebeziumCopiesADatabase(t *testing.T) {
	debezium.Needed(t)
	for name, start := range map[string]func(*testing.T) *copyEngine{"postgres": startPostgresEngine, "mysql": startMySQLEngine} {
		t.Run(name, func(t *testing.T) {
			s := &copyScenario{t: t, engine: start(t), b: newBroker(t, sharedKafka(t)), random: newRandom(t), began: time.Now()}
			s.snapshot()
			s.streamThroughKills()
			s.auditAndRepair()
		})
	}
}

// The names of the databases. The source's name is that of the schema in MySQL's topics.
const (
	sourceDatabase   = "shop"
	createdDatabase  = "created"
	restoredDatabase = "restored"
	signalTable      = "ops.debezium_signal"
)

type copyScenario struct {
	t      *testing.T
	engine *copyEngine
	b      *broker
	random *rand.Rand
	began  time.Time

	worker *debezium.Worker
	load   *copyWorkload
	copies []*copyPipeline
}

// copyPipeline is a destination with the cluster that fills it.
type copyPipeline struct {
	*newcomer
	database, sink string
}

// forebay runs a command with the first node's configuration.
func (c *copyPipeline) forebay(args ...string) (stdout, stderr string, code int) {
	return c.nodes[0].command(append(args, "-c", c.nodes[0].path("forebay.toml"))...)
}

// diagnosis returns what an operator would read first.
func (c *copyPipeline) diagnosis() string {
	status, statusErr, _ := c.forebay("status")
	parked, _, _ := c.forebay("parked", "list", "--limit", "20")
	return fmt.Sprintf("status of the copy %q:\n%s%s\n%s", c.database, status, statusErr, parked)
}

func (s *copyScenario) phase(name string) {
	s.t.Helper()
	s.t.Logf("%s: %s", time.Since(s.began).Round(time.Second), name)
}

func (s *copyScenario) topic(table string) string {
	return s.engine.connector.Name + "." + s.engine.schema + "." + table
}

func (s *copyScenario) events(table string) int64 { return sum(s.b.ends(s.topic(table))) }

func (s *copyScenario) snapshot() {
	s.phase("Debezium's snapshot")
	s.b.create(s.topic("carts"), 1) // so that its truncates can be applied
	connector := s.engine.connector
	connector.Set = append(connector.Set, "topic.creation.default.partitions=3", "topic.creation.default.replication.factor=1",
		"skipped.operations=none", "signal.data.collection="+signalTable, "message.key.columns="+s.engine.schema+".stock:sku", "poll.interval.ms=100")
	s.worker = debezium.Start(s.t, debezium.Options{
		Brokers: s.b.cluster.Brokers(), Connectors: []debezium.Connector{connector}, Set: []string{"offset.flush.interval.ms=5000"},
	})
	s.worker.Await("the snapshot's first committed offset", func() bool { return strings.Contains(s.offsets(), `"offset"`) }, s.offsets)
	s.phase("init and sinks prepare")
	for _, database := range []string{createdDatabase, restoredDatabase} {
		s.copies = append(s.copies, s.setUp(database))
	}
	s.awaitEqual("after the snapshot")
}

func (s *copyScenario) offsets() string { return s.worker.Offsets(s.engine.connector.Name) }

func (s *copyScenario) setUp(database string) *copyPipeline {
	c := &copyPipeline{newcomer: newNewcomer(s.t), database: database}
	var hosts []string
	for _, port := range realkafka.FreePorts(s.t, nodes) {
		hosts = append(hosts, fmt.Sprint("127.0.0.1:", port))
	}
	printed := c.initialize(fmt.Sprintf(`forebay init --brokers %s --topic-pattern %s\.(%s)\..+ --to %s --nodes %s`,
		s.b.cluster.Brokers()[0], s.engine.connector.Name, s.engine.schemas, s.engine.sinkURL(database), strings.Join(hosts, ",")))
	step := regexp.MustCompile(`forebay sinks prepare (\S+)`).FindStringSubmatch(printed)
	if step == nil || !strings.Contains(printed, "forebay audit --source") {
		s.t.Fatal("init does not name `sinks prepare` and `audit --source`")
	}
	c.sink = step[1]
	if s.engine.name == "mysql" && database == restoredDatabase {
		// The source logs its cascades, but its events do not say so. The warning advises this step.
		c.edit(`(?m)^refused`, "acknowledge = [\"unloggedCascades\"]\nrefused")
	}
	script, stderr, code := c.forebay("sinks", "prepare", c.sink)
	if code != 0 {
		s.t.Fatalf("sinks prepare for the copy %q: exit code %d\n%s", database, code, stderr)
	}
	s.t.Logf("$ forebay sinks prepare %s\n%s", c.sink, script)
	s.engine.pipe(database, script)
	for _, n := range c.nodes {
		n.start()
	}
	return c
}

// awaitEqual requires that the source is idle.
func (s *copyScenario) awaitEqual(when string) {
	s.t.Helper()
	s.phase("comparing " + when)
	source, err := s.engine.readSource()
	must(s.t, err)
	for _, c := range s.copies {
		var differences []string
		s.worker.Await(fmt.Sprintf("the copy %q to equal the source %s", c.database, when), func() bool {
			for _, n := range c.nodes {
				n.alive()
			}
			differences = s.engine.differences(source, c.database)
			return len(differences) == 0
		}, func() string { return lines(differences) }, c.diagnosis)
	}
}

func (s *copyScenario) streamThroughKills() {
	s.load = newCopyWorkload(s.t, s.engine, rand.New(rand.NewPCG(s.random.Uint64(), 0)))
	s.load.start()
	rounds := size(2, 10)
	for round := range rounds {
		s.phase(fmt.Sprint("kills, round ", round+1))
		// Everything from this commit to the kill is repeated. A kill before the first commit after
		// the snapshot would repeat the snapshot, which omits the rows that were deleted meanwhile.
		before := s.offsets()
		s.worker.Await("Debezium to commit an offset", func() bool {
			now := s.offsets()
			return now != before && strings.Contains(now, `"offset"`) && !strings.Contains(now, `"snapshot"`)
		}, s.offsets)
		if round == 0 {
			s.engine.pipe(sourceDatabase, "ALTER TABLE customers ADD nickname varchar(20)")
		}
		s.awaitTransactions()
		s.phase("killing Debezium")
		s.worker.Restart()
		s.awaitTransactions()
		s.phase("killing nodes")
		for _, c := range s.copies {
			victims := c.nodes[round%nodes:][:1]
			if round%2 == 1 {
				victims = c.nodes
			}
			victims[0].killSoon(s.random)
			for _, n := range victims {
				n.kill9()
			}
			for _, n := range victims {
				n.start()
			}
		}
	}
	s.awaitTransactions()
	s.load.stop()
	s.load.completeCoverage()
	s.awaitEqual("after the kills")

	// Each row of journal has one event, unless Debezium has repeated it.
	var rows int64
	must(s.t, s.engine.open(sourceDatabase).QueryRowContext(s.t.Context(), "SELECT count(*) FROM journal").Scan(&rows))
	repeated := s.events("journal") - rows
	s.t.Logf("%d transactions, of which Debezium repeated %d", rows-1, repeated)
	if repeated <= 0 {
		s.t.Error("the kills did not make Debezium repeat any event")
	}
	for _, c := range s.copies {
		await.Within(s.t, "status --check to pass", time.Minute, func() bool {
			_, _, code := c.forebay("status", "--check")
			return code == 0
		}, c.diagnosis)
	}
}

// awaitTransactions waits until Kafka has received about two more passes over the workload.
func (s *copyScenario) awaitTransactions() {
	s.t.Helper()
	want := s.events("journal") + 40
	s.worker.Await("Debezium to stream the workload", func() bool { return s.events("journal") >= want })
}

func (s *copyScenario) auditAndRepair() {
	s.phase("audit --source under load")
	s.load.start()
	for _, c := range s.copies {
		s.audit(c).expect(0)
	}

	s.phase("audit --source with planted differences")
	s.engine.pipe(sourceDatabase, "TRUNCATE sessions; INSERT INTO sessions VALUES (7)")
	var repairs []sourceAudit
	for _, c := range s.copies {
		s.engine.pipe(c.database, "UPDATE products SET name = 'wrong' WHERE id = 3; UPDATE products SET id = 99 WHERE id = 4")
		await.That(s.t, "status to report the refused truncate", func() bool {
			status, _, _ := c.forebay("status", "-o", "json")
			return strings.Contains(status, "truncateRefused")
		}, c.diagnosis)
		report := s.audit(c)
		report.expect(1, "products absent 1 [id=4]", "products changed 1 [id=3]", "products deleted 1 [id=99]", "sessions deleted 29")
		repairs = append(repairs, report)
	}
	// A signal repairs both copies, so the repairs begin only after both audits.
	for i, report := range repairs {
		s.engine.pipe(s.copies[i].database, strings.Join(report.Checks[0].Repair.Copy, ";\n"))
		s.engine.pipe(sourceDatabase, strings.Join(report.Checks[0].Repair.Source, ";\n"))
	}
	s.awaitTransactions()
	s.load.stop()
	s.awaitEqual("after the printed repair")

	s.phase("audit --source --strict")
	for _, c := range s.copies {
		report := s.audit(c, "--strict")
		if c.database == createdDatabase && report.code == 6 {
			report.expectVerifiedExcept(s.engine.reshaped)
			continue
		}
		report.expect(0)
	}
	s.phase("done")
}

// sourceAudit is the outcome of `audit --source`.
type sourceAudit struct {
	Checks []struct {
		Tables []struct {
			Source, Verdict string
			Unproved        []json.RawMessage
			Differences     []struct {
				Kind  string
				Count int
				Keys  []string
			}
		}
		Repair struct{ Copy, Source []string }
	}
	of     *copyPipeline
	output string
	code   int
}

func (s *copyScenario) audit(c *copyPipeline, flags ...string) sourceAudit {
	s.t.Helper()
	stdout, stderr, code := c.forebay(append([]string{"audit", "--source", s.engine.auditURL, "--signal-table", signalTable, "-o", "json"}, flags...)...)
	report := sourceAudit{of: c, output: stdout + stderr, code: code}
	if err := json.Unmarshal([]byte(stdout), &report); err != nil || len(report.Checks) != 1 || len(report.Checks[0].Tables) == 0 {
		s.t.Fatalf("audit --source of the copy %q compared no tables: exit code %d, %v\n%s", c.database, code, err, report.output)
	}
	return report
}

// expect requires exactly these differences, each as "TABLE KIND COUNT", with the key if there is only one.
func (a sourceAudit) expect(code int, want ...string) {
	a.of.t.Helper()
	var got []string
	for _, table := range a.Checks[0].Tables {
		for _, d := range table.Differences {
			text := fmt.Sprint(withoutSchema(table.Source), " ", d.Kind, " ", d.Count)
			if d.Count == 1 {
				text += fmt.Sprint(" ", d.Keys)
			}
			got = append(got, text)
		}
	}
	slices.Sort(got)
	if a.code != code || !slices.Equal(got, want) {
		a.of.t.Fatalf("audit --source: exit code %d with the differences %q, want %d with %q\n%s\n%s", a.code, got, code, want, a.output, a.of.diagnosis())
	}
}

func (a sourceAudit) expectVerifiedExcept(excused []string) {
	a.of.t.Helper()
	for _, table := range a.Checks[0].Tables {
		isVerified := table.Verdict == "equal" && len(table.Unproved) == 0
		if !isVerified && !slices.Contains(excused, withoutSchema(table.Source)) {
			a.of.t.Fatalf("audit --source did not verify %s in the copy %q\n%s", table.Source, a.of.database, a.output)
		}
	}
}

func withoutSchema(table string) string { return table[strings.LastIndex(table, ".")+1:] }
