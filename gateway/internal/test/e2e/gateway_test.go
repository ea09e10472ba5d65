package e2e_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"forebay/internal/api/apiclient"
	"forebay/internal/base/system"
	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
	"forebay/internal/test/subprocess"
)

// settings are a test's changes to the default configuration.
type settings struct {
	brokers []string
	group   string
	topics  []string
	dataDir string // default: "data" in the gateway's own directory
	files   string // the default sink's directory; default: "files" beside "data"
	// Further lines of each table, in TOML.
	node, wal, receiver, kafka, batch, parked string
	// cluster is the [cluster] table in TOML. "" means a single node.
	cluster string
	// sinks is TOML. The default is a file sink named "files", with jsonl in base64.
	sinks string
}

// gateway is the program with its configuration, running or not. It belongs to one test, and is
// killed when that test ends.
//
// With FOREBAY_NODES=3 it is a cluster, and others holds the second and third node. Starting,
// asking, stopping or killing the gateway then applies to all three.
type gateway struct {
	others   []*gateway
	t        *testing.T
	dir      string
	settings settings
	http     string
	client   *apiclient.Client
	host     *host               // its network namespace; nil is the machine's
	prepare  func(*exec.Cmd)     // may change how the program is started
	run      *subprocess.Process // nil while it does not run
	runs     int
	// powerless marks the starts that lost their disk. A panic in their output is ignored.
	powerless map[int]bool
}

func newGateway(t *testing.T, s settings) *gateway {
	t.Helper()
	if !clusterMode() {
		return newNode(t, s)
	}
	s.cluster = peersTable(t, func(int) string { return "127.0.0.1" })
	g := newNode(t, s)
	for range nodes - 1 {
		g.others = append(g.others, newNode(t, s))
	}
	g.configure()
	return g
}

// clusterMode reports whether each test's gateway is a cluster.
func clusterMode() bool { return os.Getenv("FOREBAY_NODES") == fmt.Sprint(nodes) }

// peersTable returns the [cluster] lines for three nodes, each on a free port of its host.
func peersTable(t *testing.T, host func(node int) string) string {
	t.Helper()
	var entries []string
	for i, port := range realkafka.FreePorts(t, nodes) {
		entries = append(entries, fmt.Sprintf("%s = \"%s:%d\"", nodeID(i), host(i), port))
	}
	return "peers = { " + strings.Join(entries, ", ") + " }"
}

// all returns the gateway's nodes.
func (g *gateway) all() []*gateway { return append([]*gateway{g}, g.others...) }

// newNode configures one process.
func newNode(t *testing.T, s settings) *gateway {
	t.Helper()
	program(t)
	g := &gateway{t: t, dir: t.TempDir(), settings: s, http: fmt.Sprintf("127.0.0.1:%d", realkafka.FreePort(t))}
	g.client = apiclient.New(g.http, "")
	g.configure()
	t.Cleanup(g.cleanup)
	return g
}

// cleanup kills the gateway, and prints its log if the test failed. It fails the test if the
// program panicked or had a data race.
func (g *gateway) cleanup() {
	g.kill9()
	text := g.log()
	for start, part := range strings.Split(text, startLine) {
		for _, bad := range []string{"WARNING: DATA RACE", "\npanic: ", "\nfatal error: "} {
			if i := strings.Index(part, bad); i >= 0 && !g.powerless[start] {
				g.t.Errorf("start %d of the program said:\n%s", start, part[i:min(len(part), i+6000)])
			}
		}
	}
	if g.t.Failed() {
		g.t.Logf("log of the gateway (%d starts):\n%s", g.runs, text[max(0, len(text)-12000):])
	}
}

func (g *gateway) path(name string) string { return filepath.Join(g.dir, name) }

// files is the directory of the default sink.
func (g *gateway) files() string {
	if g.settings.files != "" {
		return g.settings.files
	}
	return g.path("files")
}

func (g *gateway) dataDir() string {
	if g.settings.dataDir != "" {
		return g.settings.dataDir
	}
	return g.path("data")
}

// configure writes the configuration from the settings, for the next start.
func (g *gateway) configure() {
	g.t.Helper()
	if g.settings.sinks == "" {
		g.settings.sinks = fileSink("files", g.files(), "")
	}
	g.write(g.settings)
	for i, other := range g.others {
		s := g.settings // the nodes differ only in id and data directory
		s.node, s.dataDir = fmt.Sprintf("id = %q\n%s", nodeID(i+1), s.node), ""
		other.settings = s
		other.write(s)
	}
}

func (g *gateway) write(s settings) {
	g.t.Helper()
	var b strings.Builder
	table := func(name, more string, lines ...string) {
		fmt.Fprintf(&b, "[%s]\n", name)
		for _, line := range lines {
			if key, _, _ := strings.Cut(line, " "); !regexp.MustCompile(`(?m)^\s*` + key + `\s*=`).MatchString(more) {
				fmt.Fprintln(&b, line)
			}
		}
		fmt.Fprintln(&b, more)
	}
	table("node", s.node, fmt.Sprintf("dataDir = %q", g.dataDir()), fmt.Sprintf("http = %q", g.http))
	table("wal", s.wal, `minFree = "64MiB"`, `retention = "2h"`)
	table("receiver", s.receiver)
	table("receiver.kafka", s.kafka, "brokers = "+list(s.brokers), fmt.Sprintf("group = %q", s.group),
		"topics = "+list(s.topics))
	table("batch", s.batch, `interval = "200ms"`)
	table("parked", s.parked)
	if s.cluster != "" {
		table("cluster", s.cluster)
	}
	fmt.Fprintln(&b, s.sinks)
	if err := os.WriteFile(g.path("forebay.toml"), []byte(b.String()), 0o600); err != nil {
		g.t.Fatal(err)
	}
}

// fileSink returns a file sink in TOML. more holds lines of the sink's own table.
func fileSink(name, dir, more string) string {
	return fmt.Sprintf("[sinks.%s]\n%s\n[sinks.%s.file]\ndir = %q\nshared = %t\n", name, more, name, dir, clusterMode())
}

func list(items []string) string {
	text, _ := json.Marshal(items) // a list of strings is the same in TOML
	return string(text)
}

// startLine precedes the output of each start.
const startLine = "--- start "

// start starts the program and returns at once.
func (g *gateway) start() {
	g.t.Helper()
	for _, n := range g.all() {
		n.startNode()
	}
}

func (g *gateway) startNode() {
	g.t.Helper()
	if g.run != nil {
		g.t.Fatal("the gateway runs already")
	}
	out, err := os.OpenFile(g.path("log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		g.t.Fatal(err)
	}
	defer out.Close()
	g.runs++
	fmt.Fprintf(out, startLine+"%d at %s\n", g.runs, time.Now().Format("15:04:05.000"))
	cmd := exec.Command(program(g.t), "run", "-c", g.path("forebay.toml"))
	if g.prepare != nil {
		g.prepare(cmd)
	}
	cmd.Stdout, cmd.Stderr = out, out
	cmd.SysProcAttr = system.Child(true)
	if g.host != nil {
		g.run, err = subprocess.StartInNamespace(cmd, g.host.enter)
	} else {
		g.run, err = subprocess.Start(cmd)
	}
	must(g.t, err)
}

// up starts the program and waits until it is ready.
func (g *gateway) up() {
	g.t.Helper()
	g.start()
	g.ready(30 * time.Second)
}

// ready waits until the program reports that it is ready.
func (g *gateway) ready(within time.Duration) {
	g.t.Helper()
	var reasons []string
	var err error
	await.Within(g.t, "the gateway to be ready", within, func() bool {
		g.alive()
		for _, n := range g.all() {
			if reasons, err = n.client.Ready(g.t.Context()); err != nil || len(reasons) > 0 {
				return false
			}
		}
		return true
	}, func() string { return fmt.Sprintf("reasons %q, error %v", reasons, err) })
}

// alive fails the test if the process has exited.
func (g *gateway) alive() {
	g.t.Helper()
	for _, n := range g.all() {
		if n.run.Exited() {
			g.t.Fatalf("the gateway ended by itself with exit code %d", n.run.State().ExitCode())
		}
	}
}

// kill9 kills the running processes, and waits for them.
func (g *gateway) kill9() {
	for _, n := range g.all() {
		n.signal(syscall.SIGKILL)
	}
	for _, n := range g.all() {
		if n.run != nil {
			<-n.run.Done()
			n.run = nil
		}
	}
}

// signal sends a signal to the running processes.
func (g *gateway) signal(s syscall.Signal) {
	for _, n := range g.all() {
		if n.run != nil {
			_ = n.run.Signal(s)
		}
	}
}

// exit waits for the processes to exit. It returns the last exit code that is not 0.
func (g *gateway) exit(within time.Duration) (code int) {
	g.t.Helper()
	for _, n := range g.all() {
		if c := n.exitNode(within); c != 0 {
			code = c
		}
	}
	return code
}

func (g *gateway) exitNode(within time.Duration) int {
	g.t.Helper()
	select {
	case <-g.run.Done():
	case <-time.After(within):
		_ = g.run.Signal(syscall.SIGQUIT) // dumps its goroutines into the log
		<-g.run.Done()
		g.run = nil
		g.t.Fatalf("the gateway did not end within %s", within)
	}
	code := g.run.State().ExitCode()
	g.run = nil
	return code
}

// stop sends SIGTERM. The process must exit in time, with code 0.
func (g *gateway) stop() {
	g.t.Helper()
	g.signal(syscall.SIGTERM)
	if code := g.exit(35 * time.Second); code != 0 {
		g.t.Errorf("exit code %d after SIGTERM, want 0", code)
	}
}

// fails starts the program, which must print the words and exit with the code.
func (g *gateway) fails(code int, words ...string) {
	g.t.Helper()
	before := len(g.log())
	g.start()
	if got := g.exit(30 * time.Second); got != code {
		g.t.Errorf("exit code %d, want %d", got, code)
	}
	said := strings.ReplaceAll(g.log()[before:], `\"`, `"`) // the log escapes quotes
	for _, word := range words {
		if !strings.Contains(said, word) {
			g.t.Errorf("it does not say %q but:\n%s", word, said)
		}
	}
}
