package cli

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"forebay/internal/base/certs"
)

func (g *postGateway) says(text string, words ...string) {
	g.t.Helper()
	for _, w := range words {
		if !strings.Contains(text, w) {
			g.t.Errorf("%q is missing in:\n%.3000s", w, text)
		}
	}
}

func (n *postNode) metrics() string {
	n.t.Helper()
	response, err := http.Get("http://" + n.admin + "/metrics")
	if err != nil {
		n.t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return string(text)
}

// TestPostsInTheLog follows posted records through a kill, a sink that parks one, the offline
// commands, and a repair that gives up the end of the log.
func TestPostsInTheLog(t *testing.T) {
	t.Parallel()
	n := newPostGateway(t, 1, postFiles+`
[sinks.short]
refused = "park"
[sinks.short.mapping]
columns = [{ name = "n", value = 'len(value) > 100 ? 0 : int(value)' }]
[sinks.short.file]
dir = "DIR/short"
format = "csv"
`).nodes[0]
	large, last := noiseText(2<<20, 1), noiseText(200, 2)
	n.start()
	n.post("first", "1\nno number")
	n.post("large", large)
	n.kill()
	n.start()
	if a, b := n.post("first", "1\nno number"), n.post("large", large); !a.Repeated || !b.Repeated || b.Offset != 2 {
		t.Errorf("after a kill, the repeats get %+v and %+v", a, b)
	}
	if got := n.delivered(3); len(got) != 3 || got[2].Value != large || got[0] != (deliveredRecord{"web", "events", "1", 0, 0}) {
		t.Errorf("the sink has %.200v", got)
	}
	n.await("a record is parked", func() bool { return strings.Contains(n.command("parked", "list", "--addr", n.admin), "events") })
	n.post("last", last)
	n.delivered(4)
	n.says(n.metrics(), `forebay_posts_repeated_total{receiver="web"} 2`, `forebay_idempotency_keys{lane="0",receiver="web"} 3`)
	n.says(n.command("status", "--addr", n.admin), "web")
	n.stop()

	at, export := []string{"-c", n.config()}, filepath.Join(n.dir, "export")
	wal := func(args ...string) string { return n.command(append(append([]string{"wal"}, args...), at...)...) }
	if got := wal("cat", "--raw", "--since", "2000-01-01T00:00:00Z"); got != "1\nno number\n"+large+"\n"+last+"\n" {
		t.Errorf("wal cat gives %.200q", got)
	}
	n.says(wal("ls", "--entries"), "posted to web with 1 idempotency keys")
	wal("export", export)
	n.damage(large[1<<20:][:100])
	n.says(wal("import", export), " restored in ")
	n.says(wal("verify"), "intact")

	n.damage(last)
	n.says(wal("repair", "--lose-acknowledged", "--yes-lose", "forebay"), "web:events/0 was received over HTTP: its records from offset 3 onward will be LOST")
	n.start()
	if a, b := n.post("large", large), n.post("last", last); !a.Repeated || b.Repeated || b.Offset <= 3 {
		t.Errorf("after the repair, a kept POST gets %+v and the lost one %+v", a, b)
	}
	n.delivered(5)
	n.stop()
}

// damage changes a byte of the log, where it holds the text.
func (n *postNode) damage(text string) {
	n.t.Helper()
	names, _ := filepath.Glob(filepath.Join(n.dir, n.name, "lanes", "0", "log", "*"))
	for _, name := range names {
		data, _ := os.ReadFile(name)
		if i := bytes.Index(data, []byte(text)); i >= 0 {
			data[i] ^= 1
			if err := os.WriteFile(name, data, 0o600); err != nil {
				n.t.Fatal(err)
			}
			return
		}
	}
	n.t.Fatal("the log does not hold the text")
}

func TestPostsWithTLSAndAToken(t *testing.T) {
	t.Parallel()
	n := newPostGateway(t, 1, "tokens = [\"hunter2\"]\ntls = { cert = \"DIR/web.crt\", key = \"DIR/web.key\" }\n"+postFiles).nodes[0]
	// renew makes a certificate of a new authority, and a client that trusts only that one.
	renew := func() *http.Client {
		for _, name := range []string{"ca.crt", "ca.key", "web.crt", "web.key"} {
			_ = os.Remove(filepath.Join(n.dir, name))
		}
		if err := certs.Make(n.dir, []string{"web"}, time.Hour); err != nil {
			t.Fatal(err)
		}
		authority, _ := os.ReadFile(filepath.Join(n.dir, "ca.crt"))
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(authority)
		return &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "web"}}}
	}
	client := renew()
	post := func(scheme, token string) int {
		return postTo(t.Context(), client, scheme+n.listen, strings.NewReader(token), "Authorization", "Bearer "+token, "Idempotency-Key", "k").Code
	}
	n.start()
	n.await("a POST is stored", func() bool { return post("https://", "hunter2") == http.StatusOK })
	if wrong, plain := post("https://", "hunter3"), post("http://", "hunter2"); wrong != http.StatusUnauthorized || plain != 0 {
		t.Errorf("a wrong token gets %d, and plain HTTP %d", wrong, plain)
	}
	client = renew()
	n.await("the new certificate is served", func() bool { return post("https://", "hunter2") == http.StatusOK })
	n.stop()
	if strings.Contains(n.log(), "hunter") {
		t.Error("the log shows a token")
	}
}

// TestPostsLeaveTheLogItsFiles opens more connections than the process may have files.
func TestPostsLeaveTheLogItsFiles(t *testing.T) {
	t.Parallel()
	n := newPostGateway(t, 1, postFiles).nodes[0]
	n.start("sh", "-c", `ulimit -n 128 && exec "$@"`, "sh")
	n.awaitReady()
	for range 150 {
		conn, err := net.Dial("tcp", n.listen)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
	}
	for i := range 3 { // the log begins a new segment
		if a := n.post(fmt.Sprint(i), noiseText(2<<20, 1)); a.Code != http.StatusOK {
			t.Fatalf("%+v", a)
		}
	}
	n.delivered(3)
	n.stop()
	if log := n.log(); !strings.Contains(log, "fewer connections than its maxConnections") || strings.Contains(log, "too many open files") {
		t.Error("the limit was not said, or not kept")
	}
}

// POSTs to a full log are refused until the sink has taken the backlog. No POST that got 200 is
// lost.
func TestPostsToAFullLog(t *testing.T) {
	needsE2E(t, "it fills a log of 64 MiB")
	t.Parallel()
	n := newPostGateway(t, 1, postFiles).nodes[0]
	n.edit("[wal]\n", "[wal]\nmaxBytes = \"64MiB\"\n")
	n.start()
	n.post("first", "first")
	n.command("sinks", "pause", "files", "--addr", n.admin)
	body, stored := noiseText(4<<20, 1), 1
	var a postAnswer
	for ; stored < 100; stored++ {
		if a = postTo(t.Context(), http.DefaultClient, "http://"+n.listen, strings.NewReader(body)); a.Code != http.StatusOK {
			break
		}
	}
	if a.Code != http.StatusServiceUnavailable || a.Stored != "no" || !strings.Contains(a.Error, "out of space") {
		t.Fatalf("after %d POSTs: %+v", stored, a)
	}
	n.awaitProbe(http.StatusServiceUnavailable, "out of space")
	if a := n.post("first", "first"); !a.Repeated {
		t.Errorf("a repeat gets %+v", a)
	}
	n.command("sinks", "resume", "files", "--addr", n.admin)
	if a := n.post("last", "last"); a.Offset != int64(stored) {
		t.Errorf("after %d records, the next gets %+v", stored, a)
	}
	n.delivered(stored + 1)
}

func TestPostsFollowAReloadAndALimit(t *testing.T) {
	t.Parallel()
	n := newPostGateway(t, 1, "tokens = [\"old\"]\n"+postFiles).nodes[0]
	post := func(token string) postAnswer {
		return postTo(t.Context(), http.DefaultClient, "http://"+n.listen, strings.NewReader(strings.Repeat("a\n", 1000)), "Authorization", "Bearer "+token)
	}
	n.start()
	n.await("a POST is stored", func() bool { return post("old").Code == http.StatusOK })
	n.awaitReady()
	n.edit(`["old"]`, `["new"]`)
	n.command("config", "reload", "--addr", n.admin)
	n.await("the old token is refused", func() bool { return post("old").Code == http.StatusUnauthorized })
	n.command("receiver", "limit", "--max-rate", "1", "--for", "1h", "--addr", n.admin)
	n.await("the limit holds", func() bool { return post("new").Code == http.StatusTooManyRequests })
	n.command("receiver", "limit", "--clear", "--addr", n.admin)
	n.await("the limit is lifted", func() bool { return post("new").Code == http.StatusOK })
}
