package whole

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"forebay/bench/internal/orders"
	"forebay/internal/api/apiclient"
	"forebay/internal/test/await"
	"forebay/internal/test/debezium"
	"forebay/internal/test/testserver"
)

const (
	// byConnect names a topic and its table.
	byConnect = "by_connect"

	// commitInterval is short, because the wait for the last commit is on the clock.
	commitInterval = 2 * time.Second
)

// TestIceberg copies JSON into Iceberg tables, by Forebay and by iceberg-kafka-connect. It takes
// the variables of [TestJDBC].
func TestIceberg(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures Forebay beside iceberg-kafka-connect; run it with `make bench NAME=iceberg`")
	}
	measureLake(t, "iceberg", encoding{record: orders.New().Append, converter: []string{debezium.WithoutSchemas}})
}

// TestIcebergAvro is [TestIceberg] with Avro and a schema registry.
func TestIcebergAvro(t *testing.T) {
	if os.Getenv("FOREBAY_BENCH") == "" {
		t.Skip("skipped: measures Avro beside iceberg-kafka-connect; run it with `make bench NAME=iceberg`")
	}
	measureLake(t, "iceberg-avro", avroOrders(t))
}

func measureLake(t *testing.T, name string, e encoding) {
	records := max(100, int(setting(t, "FOREBAY_BENCH_RECORDS", 3_000_000)))
	k := &lake{
		staging: newStaging(t, e.record), catalog: testserver.Iceberg(t, testserver.Options{}),
		warm: records / 4, timed: records, pace: time.Tick(200 * time.Millisecond),
	}
	k.encoding = e
	k.ask(http.MethodPost, "", `{"namespace":["db"]}`)
	own := k.byForebay(k.program, byForebay)
	rivalName, rival := k.rival()
	middle, verdict := k.inTurns(k, [2]contender{own, rival}, k.warm, k.timed)
	if a, b := k.digest(byForebay), k.digest(byConnect); a != b {
		t.Fatalf("the rows and their hash are %s by Forebay, and %s by %s", a, b, rivalName)
	}
	var out strings.Builder
	fmt.Fprintf(&out, "%d records of about %d bytes, after %d to warm up. The tables have the same rows.\n\n",
		k.timed, len(k.record(nil, k.timed)), k.warm)
	out.WriteString("| | records/s | seconds | own CPU s | Kafka's | peak MiB | files | their MiB |\n|---|---|---|---|---|---|---|---|\n")
	row := func(name string, f copied, s summary) {
		fmt.Fprintf(&out, "| %s | %.0f | %.1f | %.1f | %.1f | %d | %d | %.1f |\n",
			name, float64(k.timed)/f.seconds, f.seconds, f.own, f.kafka, f.peak>>20, s.Files, float64(s.Bytes)/(1<<20))
	}
	row("Forebay", middle.ours, k.summary(byForebay))
	row(rivalName, middle.theirs, k.summary(byConnect))
	row("DuckDB, from memory to one Parquet file", middle.limit, summary{})
	publish(t, name, out.String()+verdict)
}

// lake holds the servers that both programs use, in turns.
type lake struct {
	*staging
	catalog     *testserver.Server
	warm, timed int // records
	// pace keeps the questions to the catalog from taking the programs' CPU.
	pace <-chan time.Time
}

// create makes a topic and its table. Left to itself, Connect would store times as text and prices
// as floats.
func (k *lake) create(name string) {
	types := map[string]string{"int": "long", "float": "double", "bool": "boolean", "timestamp": "timestamptz"}
	var fields []string
	for i, f := range orders.New() {
		fields = append(fields, fmt.Sprintf(`{"id":%d,"name":%q,"type":%q,"required":false}`, i+1, f.Name, cmp.Or(types[f.Type], f.Type)))
	}
	k.ask(http.MethodPost, "/db/tables", fmt.Sprintf(`{"name":%q,"schema":{"type":"struct","fields":[%s]}}`, name, strings.Join(fields, ",")))
	k.createTopic(name, orderPartitions)
}

// startLake starts a gateway with further lines for its tables batch and sinks.orders.
func (s *staging) startLake(topic, batch, sink string) *live {
	return s.startLakeOf(s.program, topic, batch, sink)
}

// startLakeOf is startLake for any build of Forebay.
func (s *staging) startLakeOf(program, topic, batch, sink string) *live {
	j := s.job(s.t, scenario{partitions: orderPartitions}, topic)
	j.Forebay = program
	path, err := configure(j.Dir, "forebay/lake.toml", struct {
		job
		HTTP, Batch, Sink, Registry string
		Fields                      orders.Fields
	}{j, j.address(1), batch, sink, s.registry, orders.New()})
	s.check(err)
	return startWith(s.t, j, path)
}

// startWith starts a gateway with the configuration at path.
func startWith(t *testing.T, j job, path string) *live {
	l := &live{job: j, client: apiclient.New(j.address(1), ""), plan: &plan{commands: []*exec.Cmd{exec.Command(j.Forebay, "run", "-c", path)}}}
	l.begin(t)
	return l
}

func icebergKeys(catalog *testserver.Server, table string) string {
	return fmt.Sprintf(`iceberg = { catalog = "http://%s", table = "db.%s" }`, catalog.Addr, table)
}

func (k *lake) rival() (name string, _ contender) {
	if release, ok := k.rivalRelease(k.t); ok {
		return "Forebay " + release.name, k.byForebay(release.path, byConnect)
	}
	return "iceberg-kafka-connect, with a heap of 1 GiB", k.byConnect()
}

func (k *lake) byForebay(program, table string) contender {
	k.create(table)
	wait := commitInterval - time.Second // it counts from the end of the first batch
	l := k.startLakeOf(program, table, "", fmt.Sprintf("gather = { time = %q }\n%s", wait, icebergKeys(k.catalog, table)))
	k.t.Cleanup(l.stop)
	k.warmUp(table, func(done func() bool) { l.until(k.t, "the warm-up", func(context.Context) bool { return done() }) })
	return l.contender()
}

func (k *lake) byConnect() contender {
	k.create(byConnect)
	k.createTopic("control-iceberg", 1)
	// An idle task answers its coordinator only when its poll ends, at the next flush of offsets.
	// With the default, the last commit would wait for up to a minute.
	w := k.worker(debezium.Connector{Name: byConnect, Plugin: debezium.IcebergSink, Set: []string{
		"connector.class=org.apache.iceberg.connect.IcebergSinkConnector", "tasks.max=2",
		"topics=" + byConnect, "iceberg.tables=db." + byConnect, "iceberg.kafka.bootstrap.servers=" + k.cluster.Brokers()[0],
		"iceberg.catalog.type=rest", "iceberg.catalog.uri=http://" + k.catalog.Addr,
		"iceberg.catalog.io-impl=org.apache.iceberg.hadoop.HadoopFileIO",
		fmt.Sprint("iceberg.control.commit.interval-ms=", commitInterval.Milliseconds()), "iceberg.control.commit.timeout-ms=5000",
	}}, "offset.flush.interval.ms=200")
	k.t.Cleanup(w.Kill9)
	k.awaitTasks(w, byConnect, 2)
	k.warmUp(byConnect, func(done func() bool) { w.Await("the warm-up", done) })
	return contender{table: byConnect, pid: w.PID(), log: w.Log}
}

// warmUp lasts until its records are committed, so Connect's slow first commit is not timed.
func (k *lake) warmUp(table string, wait func(done func() bool)) {
	k.stage(table, 0, k.warm)
	k.commit()
	wait(func() bool { return k.summary(table).Rows >= k.warm })
}

// drain measures from the release of the staged records to the commit of the last.
func (k *lake) drain(by contender, all int) copied {
	table, pid, broker := by.table, by.pid, k.cluster.PID(0)
	own, kafka, began := k.used(pid), k.used(broker), time.Now()
	k.commit()
	await.Within(k.t, "all rows of "+table, runTimeout, func() bool { return k.summary(table).Rows >= all }, by.log)
	seconds, now := time.Since(began).Seconds(), k.used(pid)
	if rows := k.summary(table).Rows; rows != all {
		k.t.Fatalf("%s has %d rows, want %d", table, rows, all)
	}
	return copied{seconds: seconds, own: now.cpu - own.cpu, kafka: k.used(broker).cpu - kafka.cpu, peak: now.peak}
}

// summary is that of a table's current snapshot.
type summary struct {
	Rows  int `json:"total-records,string"`
	Files int `json:"total-data-files,string"`
	Bytes int `json:"total-files-size,string"`
}

func (k *lake) summary(table string) (current summary) {
	<-k.pace
	var answer struct {
		Metadata struct{ Snapshots []struct{ Summary summary } }
	}
	k.check(json.Unmarshal(k.ask(http.MethodGet, "/db/tables/"+table+"?snapshots=refs", ""), &answer))
	for _, snapshot := range answer.Metadata.Snapshots {
		current = snapshot.Summary
	}
	return current
}

func (k *lake) ask(method, path, body string) []byte {
	request, err := http.NewRequestWithContext(k.t.Context(), method, "http://"+k.catalog.Addr+"/v1/namespaces"+path, strings.NewReader(body))
	k.check(err)
	answer, err := http.DefaultClient.Do(request)
	k.check(err)
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK {
		k.t.Fatalf("the catalog answers %s: %s %v", answer.Status, text, err)
	}
	return text
}

// digest counts and hashes the rows of a table's committed files.
func (k *lake) digest(table string) string {
	return k.query(table, `print(db.execute("SELECT count(*), sum(hash(t)) FROM read_parquet(?) t", [files]).fetchone(), end="")`)
}

// limit loads the rows into DuckDB's memory, and measures how long DuckDB takes to write and sync
// them as Parquet, with the same compression.
func (k *lake) limit(first, count int) (cost copied) {
	printed := k.query(byForebay, fmt.Sprintf(`
db.execute("CREATE TABLE rows AS FROM read_parquet(?) WHERE id >= %d AND id < %d", [files])
out, cpu, began = %q, time.process_time(), time.perf_counter()
db.execute(f"COPY rows TO '{out}' (FORMAT parquet, COMPRESSION zstd)")
os.fsync(os.open(out, os.O_RDONLY))
print(time.perf_counter() - began, time.process_time() - cpu)
os.remove(out)`, first, first+count, filepath.Join(k.t.TempDir(), "rows.parquet")))
	_, err := fmt.Sscan(printed, &cost.seconds, &cost.own)
	k.check(err)
	return cost
}

// query runs Python statements, for which db is DuckDB and files lists a table's committed files.
func (k *lake) query(table, statements string) (printed string) {
	const preamble = `
import os, sys, time, duckdb
from pyiceberg.catalog.rest import RestCatalog
tasks = RestCatalog("lake", uri=sys.argv[1]).load_table(sys.argv[2]).scan().plan_files()
files = ["/" + task.file.file_path.removeprefix("file:").lstrip("/") for task in tasks]
db = duckdb.connect(config={"autoinstall_known_extensions": False})
db.execute("SET enable_progress_bar = false")
`
	cmd := exec.CommandContext(k.t.Context(), "python3", "-c", preamble+statements, "http://"+k.catalog.Addr, "db."+table)
	cmd.Env, cmd.Stderr = append(os.Environ(), "PYTHONPATH="+testserver.Installed("readers")), os.Stderr
	out, err := cmd.Output()
	k.check(err)
	return string(out)
}
