package cli

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"forebay/internal/api/apiclient"
	"forebay/internal/test/await"
	"forebay/internal/test/subprocess"
)

// postPatience bounds every wait of the tests of the HTTP receiver.
const postPatience = 2 * time.Minute

func freeAddresses(t *testing.T, n int) (addresses []string) {
	t.Helper()
	for range n {
		addresses = append(addresses, freeAddress(t))
	}
	return addresses
}

func needsE2E(t *testing.T, why string) {
	t.Helper()
	if os.Getenv("FOREBAY_E2E") == "" && os.Getenv("FOREBAY_SOAK") == "" {
		t.Skip("set FOREBAY_E2E=1: " + why)
	}
}

// postGateway is a gateway of real processes. It has the HTTP receiver "web" and no Kafka.
type postGateway struct {
	t     *testing.T
	dir   string
	nodes []*postNode
}

type postNode struct {
	*postGateway
	name, admin, listen string
	process             *subprocess.Process
}

// postFiles is the sink that delivered reads.
const postFiles = "[sinks.files.file]\ndir = \"DIR/files\"\nencoding = \"utf8\"\nshared = true\n"

// oftenSnapshots makes the nodes of a test start from snapshots.
const oftenSnapshots = "snapshotBytes = \"4MiB\"\n"

// newPostGateway writes the files. more continues the table of the receiver. DIR in it stands for
// the gateway's directory.
func newPostGateway(t *testing.T, nodes int, more string) *postGateway {
	t.Helper()
	g, addresses, cluster := &postGateway{t: t, dir: t.TempDir()}, freeAddresses(t, 3*nodes), ""
	for i := range nodes {
		g.nodes = append(g.nodes, &postNode{postGateway: g, name: fmt.Sprint("n", i+1), admin: addresses[3*i], listen: addresses[3*i+1]})
		cluster += fmt.Sprintf("n%d = %q\n", i+1, addresses[3*i+2])
	}
	cluster = "[cluster.peers]\n" + cluster
	if nodes == 1 {
		cluster = ""
	}
	for _, n := range g.nodes {
		text := fmt.Sprintf("[node]\nid = %q\ndataDir = \"DIR/%[1]s\"\nhttp = %q\n%s[wal]\nminFree = \"64MiB\"\n%s[batch]\ninterval = \"500ms\"\n"+
			"[receivers.web.http]\nlisten = %q\ntopics = [\"events\"]\n%s", n.name, n.admin, cluster, oftenSnapshots, n.listen, more)
		if err := os.WriteFile(n.config(), []byte(strings.ReplaceAll(text, "DIR", g.dir)), 0o600); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			n.kill()
			log := n.log()
			if t.Failed() {
				t.Logf("%s said:\n%s", n.name, log[max(0, len(log)-6000):])
			}
		})
	}
	return g
}

func (n *postNode) config() string { return filepath.Join(n.dir, n.name+".toml") }

// edit replaces a text in the node's file.
func (n *postNode) edit(old, fresh string) {
	n.t.Helper()
	text, err := os.ReadFile(n.config())
	if err == nil {
		err = os.WriteFile(n.config(), bytes.Replace(text, []byte(old), []byte(fresh), 1), 0o600)
	}
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *postNode) log() string {
	text, _ := os.ReadFile(filepath.Join(n.dir, n.name+".log"))
	return string(text)
}

// start starts the process. through is a command that wraps it, such as a shell.
func (n *postNode) start(through ...string) {
	n.t.Helper()
	log, err := os.OpenFile(filepath.Join(n.dir, n.name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		n.t.Fatal(err)
	}
	defer log.Close()
	args := append(through, "forebay", "run", "-c", n.config())
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	n.process, err = subprocess.Start(cmd)
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *postNode) kill() {
	if n.process != nil {
		n.process.Kill()
		n.process = nil
	}
}

func (n *postNode) stop() {
	n.t.Helper()
	_ = n.process.Signal(syscall.SIGTERM)
	if err := n.process.Wait(); err != nil {
		n.t.Errorf("%s ended with %v", n.name, err)
	}
	n.process = nil
}

func (g *postGateway) await(what string, ok func() bool) {
	g.t.Helper()
	await.That(g.t, what, ok)
}

func (n *postNode) awaitReady() {
	n.t.Helper()
	n.await(n.name+" is ready", func() bool {
		reasons, err := apiclient.New(n.admin, "").Ready(n.t.Context())
		return err == nil && len(reasons) == 0
	})
}

// command runs forebay, and returns all that it printed.
func (g *postGateway) command(args ...string) string {
	g.t.Helper()
	var out bytes.Buffer
	if code := (&program{out: &out, err: &out}).run(bounded(g.t), args); code != 0 {
		g.t.Fatalf("forebay %s: exit code %d\n%s", strings.Join(args, " "), code, &out)
	}
	return out.String()
}

// postAnswer is the answer to a POST. Code is 0 if there was none.
type postAnswer struct {
	Code          int
	Records       int
	Partition     int32
	Offset        int64
	Repeated      bool
	Error, Stored string
}

// postTo posts a body. headers are pairs of a name and a value.
func postTo(ctx context.Context, client *http.Client, base string, body io.Reader, headers ...string) (a postAnswer) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, base+"/topics/events", body)
	if err != nil {
		return postAnswer{Error: err.Error()}
	}
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	response, err := client.Do(request)
	if err != nil {
		return postAnswer{Error: err.Error()}
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || json.Unmarshal(text, &a) != nil {
		return postAnswer{Error: string(text)}
	}
	a.Code = response.StatusCode
	return a
}

// post repeats a POST while it gets no answer or 503.
func (n *postNode) post(key, body string) (a postAnswer) {
	n.t.Helper()
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	n.await("a POST is answered", func() bool {
		a = postTo(n.t.Context(), client, "http://"+n.listen, strings.NewReader(body), "Idempotency-Key", key)
		return a.Code != 0 && a.Code != http.StatusServiceUnavailable
	})
	return a
}

// deliveredRecord is a line of the file sink.
type deliveredRecord struct {
	Receiver, Topic, Value string
	Partition              int32
	Offset                 int64
}

// delivered waits until the sink "files" has at least that many records, and returns all.
func (g *postGateway) delivered(least int) (records []deliveredRecord) {
	g.t.Helper()
	read := map[string]bool{}
	g.await(fmt.Sprint(least, " records are delivered"), func() bool {
		names, _ := filepath.Glob(filepath.Join(g.dir, "files", "batch-*.jsonl"))
		for _, name := range names {
			if read[name] {
				continue
			}
			read[name] = true
			text, err := os.ReadFile(name)
			lines := bufio.NewScanner(bytes.NewReader(text))
			for lines.Buffer(nil, 64<<20); err == nil && lines.Scan(); {
				records = append(records, deliveredRecord{})
				err = json.Unmarshal(lines.Bytes(), &records[len(records)-1])
			}
			if err != nil {
				g.t.Fatal(err)
			}
		}
		return len(records) >= least
	})
	return records
}
