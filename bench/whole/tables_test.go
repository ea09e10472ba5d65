package whole

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"forebay/bench/internal/orders"
	"forebay/internal/test/await"
	"forebay/internal/test/debezium"
)

const (
	// tableLanes is the number of Forebay's nodes and lanes, of the connector's tasks, and of the
	// partitions of each topic.
	tableLanes = 3
	// One in quietEvery records belongs to a quiet topic. At steadyRate, each of 190 quiet topics
	// receives a record about every ten seconds.
	quietEvery = 250

	manySinks, oneSink, jdbcSink = "many-sinks", "one-sink", "jdbc"
)

// TestTables delivers 200 topics, ten of them busy, to 200 PostgreSQL tables. Each contender is a
// subtest with its own broker and database. These variables configure it:
//
//	FOREBAY_BENCH_SCALE    scales the topics, the backlog and the length of the phases (default 1)
//	FOREBAY_BENCH_IDLE     the length of the idle phase in seconds (default 20, scaled)
//	FOREBAY_BENCH_PROFILE  a directory for the first node's CPU profile of each phase
func TestTables(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures the delivery to 200 tables beside Debezium's JDBC sink; run it with `make bench NAME=tables`")
	}
	size := tablesSize{topics: scaled(t, 200, 6), busy: scaled(t, 10, 2), backlog: scaled(t, 600_000, 1000), steady: scaled(t, 15, 2)}
	size.idle = int(setting(t, "FOREBAY_BENCH_IDLE", float64(scaled(t, 20, 2))))
	report := tablesReport{size: size}
	defer func() { publish(t, "tables", report.markdown()) }()
	for _, c := range []struct {
		name  string
		start func(*tablesRun) tableWriter
	}{
		{manySinks, (*tablesRun).startManySinks},
		{oneSink, (*tablesRun).startOneSink},
		{jdbcSink, (*tablesRun).startJDBC},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorkload(t, orders.New().WithSchema().Append, spread{size.topics, tableLanes, size.topicOf})
			run := &tablesRun{workload: w, size: size, db: newDatabase(t, w.names)}
			result := run.measure(c.start)
			result.name = c.name
			report.results = append(report.results, result)
		})
	}
}

type tablesSize struct {
	topics, busy int
	backlog      int // records
	steady, idle int // seconds
}

// topicOf puts the busy topics first.
func (s tablesSize) topicOf(number int) int {
	if number%quietEvery == 0 {
		return s.busy + number/quietEvery%(s.topics-s.busy)
	}
	return number % s.busy
}

// tablesRun is the run of one contender.
type tablesRun struct {
	*workload
	size tablesSize
	db   *database
}

// A tableWriter is a running contender.
type tableWriter struct {
	usage func() (usage, error)
	// await waits for a condition, without sending requests to the contender.
	await func(what string, ok func() bool)
	// awaitBalance waits until the partitions are evenly assigned.
	awaitBalance func()
	// gateway is nil for the connector.
	gateway *live
}

func (r *tablesRun) startManySinks() tableWriter {
	var sinks []sinkTable
	for _, topic := range r.names {
		sinks = append(sinks, sinkTable{Name: topic, Topics: []string{topic}, Keys: r.db.sinkKeys(topic)})
	}
	return r.startForebay(sinks)
}

func (r *tablesRun) startOneSink() tableWriter {
	return r.startForebay([]sinkTable{{Name: "orders", Keys: r.db.sinkKeys("{topic}")}})
}

func (r *tablesRun) startForebay(sinks []sinkTable) tableWriter {
	l := r.deploy(deployment{nodes: tableLanes, Sinks: sinks})
	return tableWriter{
		usage: l.usage, gateway: l,
		await: func(what string, ok func() bool) {
			l.until(r.t, what, func(context.Context) bool { return ok() })
		},
		awaitBalance: func() {
			await.That(r.t, "a lane for each node", func() bool { return l.balanced(r.t.Context(), tableLanes) })
		},
	}
}

func (r *tablesRun) startJDBC() tableWriter {
	const name = "orders"
	connector := debezium.Sink(name, r.db.server.Addr, strings.Join(r.names, ","),
		"collection.name.format=${topic}", "schema.evolution=none", fmt.Sprint("tasks.max=", tableLanes), "batch.size=5000",
		// By default, each task opens more connections than it uses.
		"connection.pool.min_size=1", "connection.pool.acquire_increment=1")
	// The connector writes after every poll. These settings let it collect records for up to a
	// second under a moderate load, as Forebay does.
	w := r.worker(connector, "consumer.fetch.min.bytes=4194304", "consumer.fetch.max.wait.ms=1000")
	return tableWriter{
		usage:        func() (usage, error) { return usageOf(w.PID()) },
		await:        func(what string, ok func() bool) { await.Within(r.t, what, await.Patience, ok, w.Log) },
		awaitBalance: func() { r.awaitTasks(w, name, tableLanes) },
	}
}

func (r *tablesRun) measure(start func(*tablesRun) tableWriter) (result tablesResult) {
	began := time.Now()
	writer := start(r)
	awaitRows := func(what string) { writer.await(what, func() bool { return r.arrived(r.db) }) }
	awaitRows("the first row of each partition")
	result.startup = time.Since(began)
	writer.awaitBalance()
	r.produce(r.direct, r.size.backlog/4)
	awaitRows("the warm-up")

	r.db.exec("CHECKPOINT")
	r.stageBacklog(r.size.backlog)
	result.backlog = r.phase(writer, "backlog", 3*r.size.steady, func() {
		r.commit()
		awaitRows("the backlog")
	})

	r.db.exec("CHECKPOINT")
	result.steady = r.phase(writer, "steady", r.size.steady, func() {
		r.produceSteadily(r.size.steady)
		awaitRows("the steady load")
	})
	result.databaseMemory = r.db.memory()

	time.Sleep(time.Second) // for the work that follows the last delivery
	result.idle = r.phase(writer, "idle", r.size.idle, func() { time.Sleep(time.Duration(r.size.idle) * time.Second) })

	used, err := writer.usage()
	r.check(err)
	result.memory, result.connections = used.peak, r.db.connections()
	r.verify(r.db)
	return result
}

// phase measures what both sides use while work runs. A CPU profile covers profiled seconds.
func (r *tablesRun) phase(writer tableWriter, name string, profiled int, work func()) phaseCost {
	if writer.gateway != nil {
		defer r.startProfile(writer.gateway, r.t.Name()+"/"+name, profiled)()
	}
	databaseBefore := r.db.work()
	before, err := writer.usage()
	r.check(err)
	began := time.Now()
	work()
	seconds := time.Since(began).Seconds()
	after, err := writer.usage()
	r.check(err)
	cost := phaseCost{seconds: seconds, cpu: after.cpu - before.cpu, database: r.db.work().since(databaseBefore)}
	r.t.Logf("%s: %+v", name, cost)
	return cost
}
