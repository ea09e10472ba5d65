package whole

import (
	"embed"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"text/template"
	"time"

	"forebay/internal/test/realkafka"
)

// A peer is one line of the table.
type peer struct {
	name    string
	durable string // describes when and where a record is durable
	only    string // its only scenario; "" means all
	program program
}

// A program reads all records of a topic and writes their values into files, one per line.
type program interface {
	// plan writes the files for one run below the job's directory. It starts nothing.
	plan(job) (*plan, error)
}

// A job is one run of a peer. Its fields are exported for the configuration templates.
type job struct {
	Dir     string // empty, and for this run only
	Brokers string
	Topic   string
	Group   string // new for each run
	Forebay string // the program
	Ports   []int  // free ports of 127.0.0.1: two for each of three nodes
	scenario
}

// A plan says what to start and what to watch.
type plan struct {
	commands []*exec.Cmd
	// files are name patterns below the job's directory. Each pattern gets all records.
	files []string
	// bytes is the final size of these files. With 0, the run ends when they stop growing.
	bytes int64
	// interval is the time between two batches, during which the files may not grow.
	interval time.Duration
	// discards says that the files hold no records to count.
	discards bool
}

const syncedTwice = "log synced before the offset is committed, then exactly-once files, synced"

var fastestConnect = peer{name: "Kafka Connect, two connectors", durable: "page cache", program: connect{connectors: 2}}

var peers = []peer{
	{name: "Forebay", durable: syncedTwice, program: forebay{}},
	{name: "Forebay, JSON lines", durable: "the same", program: forebay{jsonl: true}},
	{name: "Forebay, `wal.compression = \"none\"`", durable: "the same", only: "JSON", program: forebay{uncompressed: true}},
	{name: "Forebay, three nodes on this machine", durable: "log synced on two of three nodes before the offset is committed, then exactly-once files, synced", program: forebay{nodes: 3}},
	fastestConnect,
	{name: "Kafka Connect, one connector", durable: "page cache", program: connect{connectors: 1}},
	{name: "Flume, file channel", durable: "log synced before the offset is committed; files page cache", program: flume{}},
	{name: "Spark Streaming, receiver with log", durable: "log flushed, not synced, before the offset is committed; files page cache", program: spark{}},
	{name: "limit: a sarama consumer that throws all away", durable: "nothing is kept", program: bare{}},
}

// peers returns the lines of a scenario's table. The rates of the others are compared with that of the first.
func (s scenario) peers() []peer {
	if s.name == longJSON {
		return []peer{{name: "Forebay, JSON lines", durable: syncedTwice, program: forebay{jsonl: true, interval: 5 * time.Second}}, fastestConnect}
	}
	return peers
}

// Pattern selects the job's topics. It is "" for one topic that is read by its name.
func (j job) Pattern() string {
	if j.topics == 0 {
		return ""
	}
	return j.Topic + "-.*"
}

// lines returns the size of files that hold each value once, with a newline.
func (j job) lines() int64 { return j.bytes() + int64(j.records) }

//go:embed connect flume forebay log4j2.properties spark
var files embed.FS

// configure fills in a template, and returns the path of the result.
func configure(dir, name string, data any) (string, error) {
	t, err := template.New(filepath.Base(name)).Option("missingkey=error").ParseFS(files, name)
	if err != nil {
		return "", err
	}
	var text strings.Builder
	if err := t.Execute(&text, data); err != nil {
		return "", err
	}
	path := filepath.Join(dir, filepath.Base(name))
	return path, os.WriteFile(path, []byte(text.String()), 0o644)
}

// jars returns the sorted class path of a peer's pom.xml, and the path of its log configuration.
func jars(name string) (classes, log4j string, err error) {
	pom, err := files.ReadFile(name + "/pom.xml")
	if err != nil {
		return "", "", err
	}
	properties, err := files.ReadFile("log4j2.properties")
	if err != nil {
		return "", "", err
	}
	dir, err := realkafka.Fetch(name, pom, properties)
	if err != nil {
		return "", "", err
	}
	all, err := filepath.Glob(filepath.Join(dir, "lib", "*.jar"))
	if err != nil {
		return "", "", err
	}
	slices.Sort(all)
	return strings.Join(all, string(filepath.ListSeparator)), filepath.Join(dir, "log4j2.properties"), nil
}
