// Package debezium runs the real Debezium in Kafka Connect, for tests and benchmarks. It also
// provides events that were recorded from Debezium, so that other tests can run without Java.
package debezium

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"forebay/internal/base/loopback"
	"forebay/internal/base/system"
	"forebay/internal/test/await"
	"forebay/internal/test/subprocess"
)

// Needed skips the test unless the real Debezium was asked for.
func Needed(tb testing.TB) {
	tb.Helper()
	if os.Getenv("FOREBAY_DEBEZIUM") == "" {
		tb.Skip("skipped: needs a real Debezium; run make debezium (Java 25, Maven, PostgreSQL, MySQL)")
	}
}

// Connector is one connector of a worker.
type Connector struct {
	Name   string
	Plugin Plugin
	// Set holds properties, as "key=value". A later one replaces an earlier one.
	Set []string
}

// WithoutSchemas is an entry of Connector.Set.
const WithoutSchemas = "key.converter.schemas.enable=false\nvalue.converter.schemas.enable=false"

const converters = `key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
value.converter.replace.null.with.default=false`

// Source reads the publication of [Publication], in the database "postgres" at addr. The server
// needs wal_level=logical. Its topics are NAME.public.TABLE, with one partition.
func Source(name, addr string, set ...string) Connector {
	host, port, _ := net.SplitHostPort(addr)
	return Connector{name, PostgresSource, append([]string{
		"connector.class=io.debezium.connector.postgresql.PostgresConnector", "plugin.name=pgoutput",
		"database.hostname=" + host, "database.port=" + port, "database.dbname=postgres",
		"database.user=postgres", "database.password=unused", "slot.name=" + name, "topic.prefix=" + name,
		"topic.creation.default.partitions=1", "topic.creation.default.replication.factor=1",
	}, set...)}
}

// Sink appends a topic to the table NAME, which it makes in the database "postgres" at addr.
func Sink(name, addr, topic string, set ...string) Connector {
	return Connector{name, JDBCSink, append([]string{
		"connector.class=io.debezium.connector.jdbc.JdbcSinkConnector", "topics=" + topic,
		"connection.url=jdbc:postgresql://" + addr + "/postgres?reWriteBatchedInserts=true",
		"connection.username=postgres", "connection.password=unused",
		"collection.name.format=" + name, "schema.evolution=basic",
	}, set...)}
}

// AvroValues returns the entries of Connector.Set with which [AvroConverter] reads Confluent's wire format.
// registry is the URL of an Apicurio server, without a path.
func AvroValues(registry string) []string { return avroConverter("value", registry) }

// AvroKeys is [AvroValues] for the keys.
func AvroKeys(registry string) []string { return avroConverter("key", registry) }

func avroConverter(part, registry string) []string {
	registrySetting := part + ".converter.apicurio.registry."
	return []string{
		part + ".converter=io.apicurio.registry.utils.converter.AvroConverter", registrySetting + "url=" + registry + "/apis/registry/v2",
		registrySetting + "as-confluent=true", registrySetting + "use-id=contentId",
	}
}

// Options shape a worker.
type Options struct {
	Brokers    []string
	Connectors []Connector
	// Plugins has those that no connector names, such as converters.
	Plugins []Plugin
	// Set adds or replaces the worker's properties, as "key=value".
	Set []string
	// Java replaces the options of the virtual machine. The default starts fast and runs slowly,
	// so a benchmark must set its own.
	Java []string
}

// Worker is a standalone worker of Kafka Connect. It ends with its test.
type Worker struct {
	tb       testing.TB
	dir, url string
	command  []string
	process  *subprocess.Process
}

// Start fetches the jars once into the user's cache, and starts a worker. It does not wait for the
// connectors.
func Start(tb testing.TB, o Options) *Worker {
	tb.Helper()
	jars := workerJars(tb)
	addr, err := loopback.Free()
	check(tb, err)
	w := &Worker{tb: tb, dir: tb.TempDir(), url: "http://" + addr}
	if o.Java == nil {
		o.Java = []string{"-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"}
	}
	var plugins, files []string
	for _, p := range o.Plugins {
		plugins = append(plugins, p.jars(tb))
	}
	seen := map[Plugin]bool{}
	for _, c := range o.Connectors {
		if !seen[c.Plugin] {
			seen[c.Plugin], plugins = true, append(plugins, c.Plugin.jars(tb))
		}
		files = append(files, w.properties("connector-"+c.Name, c.Set, "name="+c.Name))
	}
	discovery := "service_load"
	if slices.Contains(o.Plugins, AvroConverter) { // it has no service manifest
		discovery = "hybrid_warn"
	}
	w.command = append(slices.Clone(o.Java), "-Dlog4j2.configurationFile="+filepath.Join(jars, "log4j2.properties"),
		"-cp", filepath.Join(jars, "lib", "*"), "org.apache.kafka.connect.cli.ConnectStandalone",
		w.properties("worker", o.Set, "bootstrap.servers="+strings.Join(o.Brokers, ","), "listeners="+w.url,
			"offset.storage.file.filename="+filepath.Join(w.dir, "offsets"),
			"plugin.discovery="+discovery, "plugin.path="+strings.Join(plugins, ",")))
	w.command = append(w.command, files...)
	w.start()
	return w
}

func (w *Worker) properties(name string, set []string, defaults ...string) (path string) {
	path = filepath.Join(w.dir, name+".properties")
	check(w.tb, os.WriteFile(path, []byte(converters+"\n"+strings.Join(append(defaults, set...), "\n")), 0o644))
	return path
}

func (w *Worker) start() {
	cmd := exec.Command("java", w.command...)
	out, err := os.Create(filepath.Join(w.dir, "log"))
	check(w.tb, err)
	defer out.Close()
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = out, out, system.Child(true)
	w.process = subprocess.ForTest(w.tb, cmd)
}

// URL is that of the worker's REST API.
func (w *Worker) URL() string { return w.url }

// Properties is the path of the worker's configuration.
func (w *Worker) Properties() string { return filepath.Join(w.dir, "worker.properties") }

// Stop stops a connector, and keeps its offsets.
func (w *Worker) Stop(connector string) {
	w.tb.Helper()
	request, err := http.NewRequestWithContext(w.tb.Context(), http.MethodPut, w.url+"/connectors/"+connector+"/stop", nil)
	check(w.tb, err)
	request.Close = true
	answer, err := http.DefaultClient.Do(request)
	check(w.tb, err)
	defer answer.Body.Close()
	if answer.StatusCode >= http.StatusMultipleChoices {
		w.tb.Fatalf("stopping %s: %s", connector, answer.Status)
	}
}

// PID is the worker's process id.
func (w *Worker) PID() int { return w.process.PID() }

// Kill9 ends the worker at once.
func (w *Worker) Kill9() { w.process.Kill() }

// Restart is Kill9 and a new start, which repeats the events since the last committed offsets.
func (w *Worker) Restart() {
	w.Kill9()
	w.start()
}

// Offsets returns a connector's committed offsets as JSON, or "" while the worker is starting.
func (w *Worker) Offsets(connector string) string {
	return string(w.get("/connectors/" + connector + "/offsets"))
}

// Log is the end of what the worker has printed.
func (w *Worker) Log() string {
	text, _ := os.ReadFile(filepath.Join(w.dir, "log"))
	return string(text[max(0, len(text)-4000):])
}

// Await waits for a condition. It fails the test as soon as the worker or one of its tasks fails.
func (w *Worker) Await(what string, ok func() bool, state ...func() string) {
	w.tb.Helper()
	w.AwaitWithin(what, await.Patience, ok, state...)
}

// AwaitWithin is Await with another time limit.
func (w *Worker) AwaitWithin(what string, limit time.Duration, ok func() bool, state ...func() string) {
	w.tb.Helper()
	await.Within(w.tb, what, limit, func() bool {
		check(w.tb, w.failure())
		return ok()
	}, append(state, w.Log)...)
}

var stackFrame = regexp.MustCompile(`\\n\\t(at|\.\.\.) [^\\"]*`)

func (w *Worker) failure() error {
	if w.process.Exited() {
		return fmt.Errorf("the worker has ended:\n%s", w.Log())
	}
	if status := w.get("/connectors?expand=status"); bytes.Contains(status, []byte(`"FAILED"`)) {
		return fmt.Errorf("a task has failed: %s", stackFrame.ReplaceAll(status, nil))
	}
	return nil
}

// get returns nil while the worker is starting. A starting worker can leave a request unanswered.
func (w *Worker) get(path string) []byte {
	ctx, cancel := context.WithTimeout(w.tb.Context(), 5*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, w.url+path, nil)
	check(w.tb, err)
	request.Close = true
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil
	}
	defer answer.Body.Close()
	body, _ := io.ReadAll(answer.Body)
	return body
}
