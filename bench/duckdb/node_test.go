package duckdb

import (
	"bufio"
	"bytes"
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

	"forebay/bench/internal/orders"
	"forebay/internal/api/apiclient"
	"forebay/internal/test/await"
	"forebay/internal/test/realkafka"
	"forebay/internal/test/subprocess"
)

// node is a running Forebay with default settings, an HTTP receiver and one sink of typed Parquet.
type node struct {
	t            *testing.T
	client       *apiclient.Client
	admin, posts string
}

// runNode fills the log while the sink is paused. It measures the whole process, from the sink's
// resumption to its last file.
func runNode(t *testing.T, cores, input, out string) cost {
	t.Helper()
	ports := realkafka.FreePorts(t, 2)
	n := node{t: t, admin: fmt.Sprint("127.0.0.1:", ports[0]), posts: fmt.Sprint("127.0.0.1:", ports[1])}
	n.client = apiclient.New(n.admin, "")
	cmd := exec.Command(filepath.Join(os.Getenv("FOREBAY_TEST_BIN"), "forebay"), "run", "-c", n.configure(fieldsOf(input), out))
	cmd.Env = append(os.Environ(), "GOMAXPROCS="+cores)
	process, err := subprocess.Start(cmd)
	must(t, err)
	defer process.Kill()

	await.Success(t, "the sink to pause", func() error { return n.client.PauseSink(t.Context(), "lake", true) })
	records := n.post(input)
	await.That(t, "the last cut", func() bool { return n.cut() == records })
	syscall.Sync()

	cpu, began := n.metric("process_cpu_seconds_total"), time.Now()
	must(t, n.client.PauseSink(t.Context(), "lake", false))
	pace := time.Tick(50 * time.Millisecond)
	await.That(t, "the delivery", func() bool {
		<-pace
		status, err := n.client.Status(t.Context())
		return err == nil && status.Lanes[0].Sinks[0].Behind == 0
	})
	spent := cost{wall: time.Since(began).Seconds(), processor: n.metric("process_cpu_seconds_total") - cpu}
	process.Kill()
	spent.rss = float64(process.State().SysUsage().(*syscall.Rusage).Maxrss)
	return spent
}

func (n node) configure(fields orders.Fields, out string) (path string) {
	var columns string
	for _, f := range fields {
		columns += fmt.Sprintf("{ name = %q, type = %q },", f.Name, f.Type)
	}
	dir := n.t.TempDir()
	path = filepath.Join(dir, "forebay.toml")
	must(n.t, os.WriteFile(path, fmt.Appendf(nil, `
node = { dataDir = %q, http = %q }
receivers.web.http = { listen = %q, topics = ["orders"] }
[sinks.lake]
mapping = { fields = "json", columns = [%s] }
file = { dir = %q, format = "parquet", compression = "snappy" }
`, filepath.Join(dir, "data"), n.admin, n.posts, columns, out), 0o600))
	return path
}

// post sends the lines in requests of about the size of a block from Kafka.
func (n node) post(input string) (records int64) {
	file, err := os.Open(input)
	must(n.t, err)
	defer func() { _ = file.Close() }()
	lines := bufio.NewScanner(file)
	for {
		var body []byte
		for len(body) < 256<<10 && lines.Scan() {
			body = append(append(body, lines.Bytes()...), '\n')
			records++
		}
		if body == nil {
			must(n.t, lines.Err())
			return records
		}
		n.ask(http.MethodPost, n.posts+"/topics/orders", body)
	}
}

// cut counts the records that are in batches.
func (n node) cut() (records int64) {
	page, err := n.client.Batches(n.t.Context(), 0, 0, 500)
	must(n.t, err)
	for _, b := range page.Batches {
		records += b.Records
	}
	return records
}

func (n node) metric(name string) (value float64) {
	_, rest, _ := strings.Cut(n.ask(http.MethodGet, n.admin+"/metrics", nil), "\n"+name+" ")
	_, err := fmt.Sscan(rest, &value)
	must(n.t, err)
	return value
}

func (n node) ask(method, address string, body []byte) string {
	request, err := http.NewRequestWithContext(n.t.Context(), method, "http://"+address, bytes.NewReader(body))
	must(n.t, err)
	response, err := http.DefaultClient.Do(request)
	must(n.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		n.t.Fatalf("%s: %s: %s %v", address, response.Status, text, err)
	}
	return string(text)
}
